package main

import (
	"context"
	"math/rand/v2"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// etcdGRPC is etcd at its fastest: plain puts and gets through its own client. All workers share that client, which
// spreads their requests over one connection to each node.
func etcdGRPC(ctx context.Context, place workplace) (system, error) {
	s, err := etcd(ctx, place)
	var client *clientv3.Client
	s.connect = func(nodes []node) (_ func() error, err error) {
		var config clientv3.Config
		for _, n := range nodes {
			config.Endpoints = append(config.Endpoints, n.api)
		}
		if client, err = clientv3.New(config); err != nil {
			return nil, err
		}
		return client.Close, nil
	}
	do := func(op clientv3.Op) error {
		ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
		defer cancel()
		_, err := client.Do(ctx, op)
		return err
	}
	s.name = "etcd over gRPC"
	s.loads = []load{
		{"bumps over all nodes", func(*worker) error { return do(clientv3.OpPut(entityID(rand.IntN(entities)), "1.0.1")) }},
		{"linearizable reads", func(*worker) error { return do(clientv3.OpGet(entityID(rand.IntN(entities)))) }},
	}
	return s, err
}
