package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
)

// etcd builds the version in go.mod. It keeps the version of each entity under a key, and clients use its HTTP gateway,
// because release jobs use curl.
func etcd(ctx context.Context, place workplace) (system, error) {
	binary, err := place.build(ctx, ".", "go.etcd.io/etcd/server/v3")
	versions := new(knownVersions)
	return system{
		name:     "etcd",
		watching: etcdWatch{},
		command: func(n node, dir string, peers []string) []string {
			return []string{binary, "--name", n.id, "--data-dir", dir, "--listen-client-urls", "http://" + n.api, "--advertise-client-urls", "http://" + n.api,
				"--listen-peer-urls", "http://" + n.peer, "--initial-advertise-peer-urls", "http://" + n.advertised(peers),
				"--initial-cluster", fmt.Sprintf("n1=http://%s,n2=http://%s,n3=http://%s", peers[0], peers[1], peers[2])}
		},
		status: func(n node) (leads bool, term int, err error) {
			var status struct {
				Header struct {
					Member string `json:"member_id"`
				}
				Leader string
				Term   int `json:"raftTerm,string"`
			}
			err = call(n, "POST", "/v3/maintenance/status", "{}", &status)
			return status.Leader == status.Header.Member, status.Term, err
		},
		prepare: func(leader node) error {
			c := newConn(leader)
			defer c.close()
			for i := range versions {
				if _, err := c.do("POST", "/v3/kv/put", fmt.Sprintf(`{"key":"%s","value":"%s"}`, keyOf(i), encode("0"))); err != nil {
					return err
				}
				versions[i].Store(0)
			}
			return nil
		},
		loads: []load{
			{name: "bumps over all nodes", do: func(w *worker) error { return versions.bump(w.next(), rand.IntN(entities)) }},
			{name: "linearizable reads", do: func(w *worker) error {
				_, err := w.next().do("POST", "/v3/kv/range", `{"key":"`+keyOf(rand.IntN(entities))+`"}`)
				return err
			}},
		},
	}, err
}

// knownVersions are the versions that were last seen under each key. All clients share them, so that most bumps
// need one request. Separate release jobs would have to read the version first.
type knownVersions [entities]atomic.Int64

// bump writes the next version if nobody else was faster. Otherwise etcd returns the version, and bump tries again.
func (v *knownVersions) bump(c *conn, i int) error {
	key := keyOf(i)
	for {
		known := v[i].Load()
		text, err := c.do("POST", "/v3/kv/txn", fmt.Sprintf(`{"compare":[{"key":"%s","target":"VALUE","value":"%s"}],`+
			`"success":[{"request_put":{"key":"%[1]s","value":"%[3]s"}}],"failure":[{"request_range":{"key":"%[1]s"}}]}`,
			key, encode(strconv.FormatInt(known, 10)), encode(strconv.FormatInt(known+1, 10))))
		if err != nil {
			return err
		}
		var response struct {
			Succeeded bool
			Responses []struct {
				Range struct {
					Kvs []struct{ Value []byte }
				} `json:"response_range"`
			}
		}
		if err := json.Unmarshal(text, &response); err != nil {
			return err
		}
		if response.Succeeded {
			v[i].Store(known + 1)
			return nil
		}
		if len(response.Responses) != 1 || len(response.Responses[0].Range.Kvs) != 1 {
			return fmt.Errorf("etcd does not know the version: %s", text)
		}
		found, err := strconv.ParseInt(string(response.Responses[0].Range.Kvs[0].Value), 10, 64)
		if err != nil {
			return err
		}
		v[i].Store(found)
	}
}

// The gateway expects keys and values in base64.
func keyOf(i int) string { return encode(entityID(i)) }

func encode(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
