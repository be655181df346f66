package upload

// applyPublicRules adds what the public index is certain to refuse to the findings of an artifact. That refusal would come
// after the push, so the commit that repairs the mistake would skip the version.
//
// Another index may accept the artifact, so only an upload to the public one is refused. A dry run warns whichever the index,
// because the job that releases often has other settings than the one that rehearses. If the versions are spent, the
// rules only warn, because the artifact may be one that is already uploaded.
func (b *Batch) applyPublicRules(i *inspection) {
	refuses := i.artifact.destination.leadsToPublic() && !b.isSpent()
	for _, mistake := range i.publicMistakes {
		finding := "the public index refuses " + mistake
		switch {
		case refuses && b.IsDryRun:
			i.Warnings = append(i.Warnings, "a real run would stop here, because "+finding)
		case refuses:
			i.Refusals = append(i.Refusals, finding)
		default:
			i.Warnings = append(i.Warnings, finding)
		}
	}
}

// leadsToPublic reports whether an index is the public one, whichever address leads there. No other
// one adds provenance.
func (x index) leadsToPublic() bool { return x.public || x.addsProvenance }

// publicRule notes a mistake that the public index refuses, if the artifact has it.
func (i *inspection) publicRule(isBroken bool, mistake string) {
	if isBroken && i.hasPublicRules {
		i.publicMistakes = append(i.publicMistakes, mistake)
	}
}
