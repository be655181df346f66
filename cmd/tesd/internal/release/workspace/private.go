package workspace

// HasBecomePublic reports whether an earlier content of the manifest is private, and today's is
// not. A package that only the settings make public has not changed in that way.
func (p *Package) HasBecomePublic(earlier []byte) bool {
	for _, m := range p.members {
		isUnchanged := m.at.File != nil && m.at.File.Text == string(earlier) // saves the parsing
		if m.private || isUnchanged {
			return false
		}
	}
	project := pythonProject{root: parseContent(p.Manifest, earlier)}
	return project.root.Str("private") == "true" || project.isPrivate() || namesNoRegistry(project.root.Get("package", "publish"))
}

// findPrivateDirs tells the root of each workspace where its private members are.
func (l *loader) findPrivateDirs() {
	for _, m := range l.members {
		isPrivate := m.private || m.pkg != nil && m.pkg.Private
		if !isPrivate || m.dir == m.root || auxiliary(m.dir) {
			continue
		}
		if root := l.index[memberKey{ecosystem: m.ecosystem, dir: m.root}]; root != nil {
			root.privateDirs = append(root.privateDirs, m.dir)
		}
	}
}
