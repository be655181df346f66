package archtest

import "slices"

// tool is the directory of the packages of the command tesd.
const tool = "cmd/tesd/internal/"

// planningDirs returns the directories that decide versions and notes.
func planningDirs() []string { return []string{tool + "plan", tool + "intent", tool + "changelog"} }

// layeredDirs returns the directories that [refuseLayer] names.
func layeredDirs() []string {
	return append(planningDirs(), tool+"adopt", tool+"release", tool+"stamp")
}

// refuseLayer is the part of [refuse] that keeps the planner free of I/O, and inference out of everything but a release.
func refuseLayer(dir, pkg string) string {
	doesIO := slices.ContainsFunc([]string{"os", module + tool + "git", module + "client"}, func(p string) bool { return within(pkg, p) })
	switch {
	case doesIO && slices.Contains(planningDirs(), dir):
		return "a plan is a function of its arguments"
	case pkg == module+tool+"adopt" && dir != tool+"release":
		return "only release may infer settings"
	case pkg == module+tool+"release" && dir == tool+"stamp":
		return "scan and stamp get groups and tags from plan"
	}
	return ""
}
