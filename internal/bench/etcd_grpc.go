package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// etcdGRPC is etcd at its fastest: plain puts and gets through its own client.
func etcdGRPC(ctx context.Context, place workplace) (system, error) {
	return etcdWithClient(ctx, place, "etcd over gRPC", put)
}

// etcdCAS is etcd as a release job would have to use it to allocate a version.
func etcdCAS(ctx context.Context, place workplace) (system, error) {
	return etcdWithClient(ctx, place, "etcd with read and compare-and-set", readAndSet)
}

// An etcdOperation is what a worker does with the key of an entity.
type etcdOperation func(ctx context.Context, client *clientv3.Client, key string) error

func get(ctx context.Context, client *clientv3.Client, key string) error {
	_, err := client.Get(ctx, key)
	return err
}

func put(ctx context.Context, client *clientv3.Client, key string) error {
	_, err := client.Put(ctx, key, "1.0.1")
	return err
}

// readAndSet reads a key, and writes it unless another worker has done so in between. In that case it tries again.
func readAndSet(ctx context.Context, client *clientv3.Client, key string) error {
	for {
		read, err := client.Get(ctx, key)
		if err != nil {
			return err
		}
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "<", read.Header.Revision+1)
		written, err := client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, "1.0.1")).Commit()
		if err != nil || written.Succeeded {
			return err
		}
	}
}

// etcdWithClient is etcd behind its Go client. All workers share that client, which spreads their requests over one
// connection to each node. A second client calls only the first leader.
func etcdWithClient(ctx context.Context, place workplace, name string, bump etcdOperation) (system, error) {
	s, err := etcd(ctx, place)
	var client, atLeader *clientv3.Client
	s.connect = func(nodes []node, leader node) (_ func() error, err error) {
		var config clientv3.Config
		for _, n := range nodes {
			config.Endpoints = append(config.Endpoints, n.api)
		}
		if client, err = clientv3.New(config); err != nil {
			return nil, err
		}
		if atLeader, err = clientv3.NewFromURL(leader.api); err != nil {
			return nil, errors.Join(err, client.Close())
		}
		return func() error { return errors.Join(client.Close(), atLeader.Close()) }, nil
	}
	do := func(op etcdOperation, client *clientv3.Client) error {
		ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
		defer cancel()
		return op(ctx, client, entityID(rand.IntN(entities)))
	}
	s.name = name
	s.loads = []load{
		{name: "bumps over all nodes", do: func(*worker) error { return do(bump, client) }},
		{name: "bumps at the leader", do: func(*worker) error { return do(bump, atLeader) }},
		{name: "linearizable reads", do: func(*worker) error { return do(get, client) }},
	}
	return s, err
}
