package oidc

import (
	"errors"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// CheckOwner returns an error if a trust would admit the jobs of strangers: its issuer gives tokens
// to anyone, and none of its claims names an owner.
func CheckOwner(t *fsm.Trust) error {
	var example string
	switch strings.TrimRight(strings.ToLower(t.Issuer), "/") {
	case "https://token.actions.githubusercontent.com":
		example = "repository_id=ID or repository=OWNER/*"
	case "https://gitlab.com":
		example = "project_id=ID or project_path=GROUP/*"
	case "https://agent.buildkite.com":
		example = "organization_id=ID or organization_slug=NAME"
	default: // the issuer is taken for a private one, whose users are known
		return nil
	}
	if slices.ContainsFunc(t.Claims, namesOwner) {
		return nil
	}
	return errors.New("no claim names a whole owner, and anyone can get a token from this issuer; require a claim such as " + example)
}

// namesOwner reports whether a claim spells out a whole owner before any wildcard. So harbor/*
// does, but harbor* also matches harbor-fans. The claim job_workflow_ref never counts, because
// strangers can call a reusable workflow.
func namesOwner(c fsm.Claim) bool {
	name, pattern := c.Name, c.Glob
	if name == "sub" { // it begins with another claim, as in repo:harbor@42/ui@4711:ref:refs/heads/main
		name, pattern, _ = strings.Cut(pattern, ":")
		pattern, _, _ = strings.Cut(strings.Replace(pattern, "@", "/", 1), ":")
		if name == "repo" {
			name = "repository"
		}
	}
	switch name {
	case "repository", "repository_id", "repository_owner", "repository_owner_id", "workflow_ref",
		"enterprise", "enterprise_id", // GitHub
		"project_path", "project_id", "namespace_path", "namespace_id",
		"job_project_path", "job_project_id", "job_namespace_path", "job_namespace_id", // GitLab
		"organization", "organization_id", "organization_slug": // Buildkite
		owner, _, _ := strings.Cut(pattern, "/")
		return owner != "" && !strings.ContainsAny(owner, "*?")
	}
	return false
}
