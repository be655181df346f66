package main

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// The cluster ids that a node can report.
const (
	ourCluster   = "c"
	otherCluster = "d"
	noCluster    = ""
)

// reportBy returns what node n1, n2 or n3 says about the cluster. nodes has a word for each of them: its role,
// "down", or one of these with a problem behind a colon. A "ready follower" serves although it has a problem.
func reportBy(by, clusterID string, nodes ...string) client.ClusterStatus {
	s := client.ClusterStatus{ClusterID: clusterID, Term: 3, Node: by}
	for i, text := range nodes {
		role, problem, _ := strings.Cut(text, ":")
		id := "n" + string(rune('1'+i))
		n := client.NodeStatus{ID: id, Address: id + ":9001", Voter: role != "nonvoter", Reachable: role != "down", Problem: problem}
		if n.Reachable {
			role, serves := strings.CutPrefix(role, "ready ")
			n.Role, n.Ready = &role, new(serves || problem == "")
		}
		if role == "leader" {
			s.Leader = id
		}
		s.Nodes = append(s.Nodes, n)
	}
	return s
}

// TestStatusSaysWhatIsWrong checks that "tesd status" begins with what is wrong and what to do. With --ready, it succeeds if the
// endpoints belong to one cluster that accepts writes, and with --strict only if nothing is wrong.
//
// Each report is the response of one endpoint. It lists how that node sees n1, n2 and so on: as "down" or with a role, followed
// by any problem after a colon. A problem makes a node unready, except for a "ready follower". "run: x" stands for any advice.
//
// The cluster accepts writes if its leader has no problem. Status starts from a report that has a leader, if there is one, and adds
// what the other endpoints say about themselves. It asks to start a node that is down only if no problem explains its absence.
func TestStatusSaysWhatIsWrong(t *testing.T) {
	const startAgain = " does not answer. Start it before another node fails. If it exits again, check the end of its log.\n"
	// Status adds this if a voter is down, and the others are only just a majority.
	const noSpare = "One more failure stops writes.\n\n"
	const askToBeAdded = "it is empty; to make it a member, run: tesd node add n2=n2:9001"
	const awaited = "waiting for n2 to become voters of the restored cluster"
	empty := reportBy("n2", noCluster, "down", "nonvoter:"+askToBeAdded)
	moved := reportBy("n1", ourCluster, "leader")
	moved.Nodes[0].MovedTo = "new:9001"
	for _, c := range []struct {
		name     string
		reports  []client.ClusterStatus
		want     string // follows the line on whether writes are accepted, unless all is well
		ready    bool   // --ready succeeds
		headline string // the first line, if it does not follow from ready
	}{
		{
			name:    "all is well",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "leader", "follower", "follower")},
			want:    "The cluster accepts writes, and all its nodes are ready.\n\n",
			ready:   true,
		},
		{
			name:    "one is down",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "leader", "follower", "down")},
			want:    "n3" + startAgain + noSpare,
			ready:   true,
		},
		{
			name:    "the spare voter is behind",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "leader", "follower", "follower:this node is behind the leader")},
			want:    "n3: this node is behind the leader\n" + noSpare,
			ready:   true,
		},
		{
			name:    "the spare voter cannot forward",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "leader", "follower", "follower:this node cannot forward writes to the leader")},
			want:    "n3: this node cannot forward writes to the leader\n" + noSpare,
			ready:   true,
		},
		{
			name:    "the leader cannot commit",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "leader:this leader cannot commit writes", "follower", "follower")},
			want:    "n1: this leader cannot commit writes\n\n",
		},
		{
			name: "one of five is behind",
			reports: []client.ClusterStatus{
				reportBy("n1", ourCluster, "leader", "follower", "follower:this node is behind the leader", "follower", "follower"),
			},
			want:  "n3: this node is behind the leader\n\n",
			ready: true,
		},
		{
			name: "only a follower reaches the other in time",
			reports: []client.ClusterStatus{
				reportBy("n1", ourCluster, "leader", "follower", "down"),
				reportBy("n2", ourCluster, "leader", "follower", "follower"),
			},
			want:  "n3 answers n2, but did not answer n1 in time. If this persists, check the network between them.\n" + noSpare,
			ready: true,
		},
		{
			name:    "one of five is down",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "leader", "follower", "down", "follower", "follower")},
			want:    "n3" + startAgain + "\n",
			ready:   true,
		},
		{
			name:    "two are down",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "candidate", "down", "down")},
			want:    "No quorum: only n1 answers. Start n2 or n3.\n\n",
			ready:   false,
		},
		{
			name:    "three of five are down",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "candidate", "down", "follower", "down", "down")},
			want:    "No quorum: only n1 and n3 answer. Start n2, n4 or n5.\n\n",
			ready:   false,
		},
		{
			name:    "four of five are down",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "candidate", "down", "down", "down", "down")},
			want:    "No quorum: only n1 answers. Start 2 of n2, n3, n4 and n5.\n\n",
			ready:   false,
		},
		{
			name:    "one is down, one has lost its disk",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "candidate", "down:run: x", "down")},
			want:    "No quorum: only n1 answers. Start n3.\nn2: run: x\n\n",
			ready:   false,
		},
		{
			name:    "two have lost their disks",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "candidate", "down:empty", "down:empty")},
			want: "No quorum: only n1 answers with the cluster's data. Start the other voters with their original data directories. " +
				"If those are lost, see \"When the majority is gone\" in docs/cluster/operations.md.\nn2: empty\nn3: empty\n\n",
			ready: false,
		},
		{
			name:    "an election",
			reports: []client.ClusterStatus{reportBy("n2", ourCluster, "down", "follower", "candidate")},
			want: "No leader, although n2 and n3 answer. " +
				"If this lasts longer than a few seconds, check that they can reach each other at n2:9001 and n3:9001.\n\n",
			ready: false,
		},
		{
			name:    "the only voter has a problem",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "follower:raft.db was removed")},
			want:    "n1: raft.db was removed\n\n",
			ready:   false,
		},
		{
			name:    "the only voter is starting",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "follower", "nonvoter")},
			want:    "No leader, although n1 is the only voter. If this lasts longer than a few seconds, read its log.\n\n",
			ready:   false,
		},
		{
			name:    "a node has a problem",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "leader", "follower:another key", "follower")},
			want:    "n2: another key\n\n",
			ready:   true,
		},
		{
			name:    "one node is old, another one down",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "leader", "ready follower:upgrade it", "down")},
			want:    "n3" + startAgain + "n2: upgrade it\n" + noSpare,
			ready:   true,
		},
		{
			name:    "the leader has a problem",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "leader:no space", "follower", "follower")},
			want:    "n1: no space\n\n",
			ready:   false,
		},
		{
			name:    "not founded",
			reports: []client.ClusterStatus{reportBy("n1", noCluster, "nonvoter:waiting for n2", "down")},
			want:    "n1 is not part of a cluster yet: waiting for n2\n\n",
			ready:   false,
		},
		{
			name: "a node is cut off",
			reports: []client.ClusterStatus{
				reportBy("n1", ourCluster, "candidate", "down", "down"),
				reportBy("n2", ourCluster, "down", "leader", "follower"),
			},
			want:  "n1: it answers this client, but n2 cannot reach it at n1:9001; check the network between the nodes\n" + noSpare,
			ready: true,
		},
		{
			name: "all nodes are cut off",
			reports: []client.ClusterStatus{
				reportBy("n1", ourCluster, "candidate", "down", "down"),
				reportBy("n2", ourCluster, "down", "candidate", "down"),
				reportBy("n3", ourCluster, "down", "down", "candidate"),
			},
			want:  "No leader, although n1, n2 and n3 answer. ",
			ready: false,
		},
		{
			name: "a node that is cut off knows why",
			reports: []client.ClusterStatus{
				reportBy("n1", ourCluster, "candidate:it has moved", "down", "down"),
				reportBy("n2", ourCluster, "down", "leader", "follower"),
			},
			want:  "n1: it has moved\n" + noSpare,
			ready: true,
		},
		{
			name: "an empty node that only it knows of",
			reports: []client.ClusterStatus{
				reportBy("n1", ourCluster, "leader", "follower"),
				reportBy("n3", noCluster, "down", "down", "nonvoter:run: x"),
			},
			want:  "n3: run: x\n\n",
			ready: true,
		},
		{
			name:    "no quorum for a replacement",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "candidate", "down:"+askToBeAdded, "down")},
			want:    "No quorum: only n1 answers. Start n3.\nn2: it is empty; it can be added only once the cluster has a leader\n\n",
			ready:   false,
		},
		{
			name:    "a node waits to be added",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "leader"), empty},
			want:    "n2: " + askToBeAdded + "\n\n",
			ready:   true,
		},
		{
			name:    "a node has just been added",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "leader", "nonvoter:"+askToBeAdded), empty},
			want:    "n2: it has just been added; wait until it has caught up\n\n",
			ready:   true,
		},
		{
			name:    "the only voter has moved",
			reports: []client.ClusterStatus{moved, empty},
			want:    "n2: it is empty; to make it a member, run: tesd node add n1=new:9001 && tesd node add n2=n2:9001\n\n",
			ready:   true,
		},
		{
			name:    "a restored node is loading",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "nonvoter:the node is starting"), empty},
			want:    "No leader yet. Wait for the nodes that are starting, and start any that are down.\n",
			ready:   false,
		},
		{
			name:    "a restored node adds its peers",
			reports: []client.ClusterStatus{reportBy("n1", ourCluster, "leader:"+awaited), empty},
			want:    "n1: " + awaited + "\nn2: it has not joined yet; wait, because the restored node adds its peers by itself\n\n",
			ready:   false,
		},
		{
			name:     "two clusters",
			reports:  []client.ClusterStatus{reportBy("n1", ourCluster, "leader"), reportBy("n1", otherCluster, "leader")},
			want:     "The endpoints belong to different clusters, ",
			ready:    false,
			headline: "Do not write through these endpoints.\n",
		},
		{
			name: "nodes of the first release do not report readiness, and count as ready",
			reports: []client.ClusterStatus{{
				ClusterID: "c", Leader: "n1",
				Nodes: []client.NodeStatus{{ID: "n1", Voter: true, Reachable: true, Role: new("leader")}},
			}},
			want:  "The cluster accepts writes, and all its nodes are ready.\n\n",
			ready: true,
		},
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
				usual := map[bool]string{true: "The cluster accepts writes.\n", false: "The cluster does not accept writes.\n"}[c.ready]
				c.want = cmp.Or(c.headline, usual) + c.want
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
			out.Reset()
			run(t.Context(), []string{"status", "-o", "json", "--endpoints", strings.Join(endpoints, ",")}, nil, nil, &out, &log)
			if want := fmt.Sprintf(`"acceptsWrites": %t`, c.ready); !strings.Contains(out.String(), want) {
				t.Errorf("the JSON lacks %s:\n%s", want, &out)
			}
		})
	}
}
