package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// view returns what node n1, n2 or n3 says about the cluster. nodes has a word for each of them: its role,
// "down", or one of these with a problem behind a colon. A node with ! serves although it has a problem.
func view(by, clusterID string, nodes ...string) client.ClusterStatus {
	s := client.ClusterStatus{ClusterID: clusterID, Term: 3, Node: by}
	for i, text := range nodes {
		role, problem, _ := strings.Cut(text, ":")
		id := "n" + string(rune('1'+i))
		n := client.NodeStatus{ID: id, Address: id + ":9001", Voter: role != "nonvoter", Reachable: role != "down", Problem: problem}
		if n.Reachable {
			role, serves := strings.CutSuffix(role, "!")
			n.Role, n.Ready = &role, new(serves || problem == "")
		}
		if role == "leader" {
			s.Leader = id
		}
		s.Nodes = append(s.Nodes, n)
	}
	return s
}

// TestStatusSaysWhatIsWrong checks the first lines of "tesd status" for clusters in trouble, and the exit code
// of --ready.
func TestStatusSaysWhatIsWrong(t *testing.T) {
	const startAgain = " does not answer. Start it before another node fails. If it exits again, check the end of its log.\n"
	const noSpare = "One more failure stops writes.\n\n"
	const unknown = "it is empty; to make it a member, run: tesd node add n2=n2:9001"
	const awaited = "waiting for n2 to become voters of the restored cluster"
	empty := view("n2", "", "down", "nonvoter:"+unknown)
	moved := view("n1", "c", "leader")
	moved.Nodes[0].MovedTo = "new:9001"
	for _, c := range []struct {
		name    string
		reports []client.ClusterStatus
		want    string
		ready   bool
	}{
		{"all is well", []client.ClusterStatus{view("n1", "c", "leader", "follower", "follower")},
			"The cluster accepts writes, and all its nodes are ready.\n\n", true},
		{"one is down", []client.ClusterStatus{view("n1", "c", "leader", "follower", "down")}, "n3" + startAgain + noSpare, true},
		{"one of five is down", []client.ClusterStatus{view("n1", "c", "leader", "follower", "down", "follower", "follower")}, "n3" + startAgain + "\n", true},
		{"two are down", []client.ClusterStatus{view("n1", "c", "candidate", "down", "down")},
			"No quorum: only n1 answers. Start n2 or n3.\n\n", false},
		{"three of five are down", []client.ClusterStatus{view("n1", "c", "candidate", "down", "follower", "down", "down")},
			"No quorum: only n1 and n3 answer. Start n2, n4 or n5.\n\n", false},
		{"four of five are down", []client.ClusterStatus{view("n1", "c", "candidate", "down", "down", "down", "down")},
			"No quorum: only n1 answers. Start 2 of n2, n3, n4 and n5.\n\n", false},
		{"one is down, one has lost its disk", []client.ClusterStatus{view("n1", "c", "candidate", "down:run: x", "down")},
			"No quorum: only n1 answers. Start n3.\nn2: run: x\n\n", false},
		{"two have lost their disks", []client.ClusterStatus{view("n1", "c", "candidate", "down:empty", "down:empty")},
			"No quorum: only n1 answers with the cluster's data. Start the other voters with their original data directories. If those are lost, see \"When the majority is gone\" in docs/cluster/operations.md.\nn2: empty\nn3: empty\n\n", false},
		{"an election", []client.ClusterStatus{view("n2", "c", "down", "follower", "candidate")},
			"No leader, although n2 and n3 answer. If this lasts longer than a few seconds, check that they can reach each other at n2:9001 and n3:9001.\n\n", false},
		{"the only voter has a problem", []client.ClusterStatus{view("n1", "c", "follower:raft.db was removed")}, "n1: raft.db was removed\n\n", false},
		{"the only voter is starting", []client.ClusterStatus{view("n1", "c", "follower", "nonvoter")},
			"No leader, although n1 is the only voter. If this lasts longer than a few seconds, read its log.\n\n", false},
		{"a node has a problem", []client.ClusterStatus{view("n1", "c", "leader", "follower:another key", "follower")}, "n2: another key\n\n", true},
		{"one node is old, another one down", []client.ClusterStatus{view("n1", "c", "leader", "follower!:upgrade it", "down")},
			"n3" + startAgain + "n2: upgrade it\n" + noSpare, true},
		{"the leader has a problem", []client.ClusterStatus{view("n1", "c", "leader:no space", "follower", "follower")}, "n1: no space\n\n", false},
		{"not founded", []client.ClusterStatus{view("n1", "", "nonvoter:waiting for n2", "down")},
			"n1 is not part of a cluster yet: waiting for n2\n\n", false},
		{"a node is cut off", []client.ClusterStatus{view("n1", "c", "candidate", "down", "down"), view("n2", "c", "down", "leader", "follower")},
			"n1: it answers this client, but n2 cannot reach it at n1:9001; check the network between the nodes\n" + noSpare, true},
		{"all nodes are cut off", []client.ClusterStatus{view("n1", "c", "candidate", "down", "down"), view("n2", "c", "down", "candidate", "down"), view("n3", "c", "down", "down", "candidate")},
			"No leader, although n1, n2 and n3 answer. ", false},
		{"a node that is cut off knows why", []client.ClusterStatus{view("n1", "c", "candidate:it has moved", "down", "down"), view("n2", "c", "down", "leader", "follower")},
			"n1: it has moved\n" + noSpare, true},
		{"an empty node that only it knows of", []client.ClusterStatus{view("n1", "c", "leader", "follower"), view("n3", "", "down", "down", "nonvoter:run: x")}, "n3: run: x\n\n", true},
		{"no quorum for a replacement", []client.ClusterStatus{view("n1", "c", "candidate", "down:"+unknown, "down")},
			"No quorum: only n1 answers. Start n3.\nn2: it is empty; it can be added only once the cluster has a leader\n\n", false},
		{"a node waits to be added", []client.ClusterStatus{view("n1", "c", "leader"), empty}, "n2: " + unknown + "\n\n", true},
		{"a node has just been added", []client.ClusterStatus{view("n1", "c", "leader", "nonvoter:"+unknown), empty},
			"n2: it has just been added; wait until it has caught up\n\n", true},
		{"the only voter has moved", []client.ClusterStatus{moved, empty},
			"n2: it is empty; to make it a member, run: tesd node add n1=new:9001 && tesd node add n2=n2:9001\n\n", true},
		{"a restored node is loading", []client.ClusterStatus{view("n1", "c", "nonvoter:the node is starting"), empty},
			"No leader yet. Wait for the nodes that are starting, and start any that are down.\n", false},
		{"a restored node adds its peers", []client.ClusterStatus{view("n1", "c", "leader:"+awaited), empty},
			"n1: " + awaited + "\nn2: it has not joined yet; wait, because the restored node adds its peers by itself\n\n", false},
		{"two clusters", []client.ClusterStatus{view("n1", "c", "leader"), view("n1", "d", "leader")}, "The endpoints belong to different clusters, ", true},
		{"nodes of the first release", []client.ClusterStatus{{ClusterID: "c", Leader: "n1", Nodes: []client.NodeStatus{{ID: "n1", Voter: true, Reachable: true, Role: new("leader")}}}},
			"The cluster accepts writes, and all its nodes are ready.\n\n", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			var endpoints []string
			for _, report := range c.reports {
				node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("Tes-Request-Id", "r1")
					answer(w, report)
				}))
				defer node.Close()
				endpoints = append(endpoints, node.URL)
			}
			var out, log bytes.Buffer
			code := run(t.Context(), []string{"status", "--ready", "--endpoints", strings.Join(endpoints, ",")}, nil, nil, &out, &log)
			isWell := strings.HasPrefix(c.want, "The cluster accepts writes")
			if !isWell {
				c.want = map[bool]string{true: "The cluster accepts writes.\n", false: "The cluster does not accept writes.\n"}[c.ready] + c.want
			}
			if !strings.HasPrefix(out.String(), c.want) {
				t.Errorf("status says\n%s\nwant\n%s\n%s", &out, c.want, &log)
			}
			if want := map[bool]int{true: cli.ExitDone, false: cli.ExitUnavailable}[c.ready]; code != want {
				t.Errorf("with --ready, the exit code is %d, want %d", code, want)
			}
			code = run(t.Context(), []string{"status", "--strict", "--endpoints", strings.Join(endpoints, ",")}, nil, nil, &out, &log)
			if want := map[bool]int{true: cli.ExitDone, false: cli.ExitUnavailable}[isWell]; code != want {
				t.Errorf("with --strict, the exit code is %d, want %d", code, want)
			}
		})
	}
}

// TestStatusShowsStateOfOlderNodes asks a node of 0.6.0, which reports the size of each node but not that of the cluster.
func TestStatusShowsStateOfOlderNodes(t *testing.T) {
	report := view("n1", "c", "leader", "follower", "follower", "nonvoter")
	for i, limit := range []int64{900, 500, 0, 200} {
		report.Nodes[i].StateBytes = 100
		report.Nodes[i].StateLimit = limit
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Tes-Request-Id", "r1")
		answer(w, report)
	}))
	defer node.Close()
	const want = "100 B, with a state-limit of 500 B"
	if got := tesd(t, nil, "status", "--endpoints", node.URL); !strings.Contains(got, want) {
		t.Errorf("status says\n%s\nwant %q", got, want)
	}
}
