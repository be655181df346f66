package git

import "testing"

// TestVetoOfAnyHook checks that a veto counts even if other hooks have passed. Only recent versions
// of git run several hooks for one event, so the test has an abridged trace.
func TestVetoOfAnyHook(t *testing.T) {
	const events = `{"event":"child_start","sid":"a","child_id":1,"hook_name":"pre-push"}
{"event":"child_exit","sid":"a","child_id":1,"code":0}
{"event":"child_start","sid":"a","child_id":2,"hook_name":"pre-push"}
{"event":"child_exit","sid":"a","child_id":2,"code":1}
{"event":"child_start","sid":"a","child_id":3,"hook_name":"pre-push"}
{"event":"child_exit","sid":"a","child_id":3,"code":0}
`
	if code, hasRun := prePushExit(events); code != 1 || !hasRun {
		t.Errorf("prePushExit() = %d, %t; want 1, true", code, hasRun)
	}
}
