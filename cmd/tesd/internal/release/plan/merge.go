package plan

import "slices"

// Omissions compares a proposal with the plan of its merge, and returns the proposed releases that
// are not written in that plan. It leaves out the excluded packages that nothing needs, which are
// only proposed because they inherit their version.
func (p *Plan) Omissions(merge *Plan) (omissions []*Release) {
	written := merge.Only(merge.isWritten).Names()
	wanted := p.Bases.wanted()
	for _, r := range p.Releases {
		if wanted[r.Base] && !slices.Contains(written, r.String()) {
			omissions = append(omissions, r)
		}
	}
	return omissions
}

// wanted returns the packages that are not excluded, and all that the users of the public ones need.
func (bs *Bases) wanted() map[*Base]bool {
	wanted := make(map[*Base]bool)
	queue := slices.DeleteFunc(slices.Clone(bs.List), func(b *Base) bool { return b.Excluded })
	for ; len(queue) > 0; queue = queue[1:] {
		b := queue[0]
		if wanted[b] {
			continue
		}
		wanted[b] = true
		for _, d := range b.Dependencies {
			if on := bs.target(d); !b.Private && on.Excluded && on.reachesUsersThrough(d) {
				queue = append(queue, on)
			}
		}
	}
	return wanted
}
