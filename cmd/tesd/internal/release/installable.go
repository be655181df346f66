package release

// checkInstallable returns an error if users could not install a release. A rerun is past that point.
func (p *Plan) checkInstallable() error {
	if p.rerun != nil {
		return nil
	}
	return p.CheckInstallable()
}
