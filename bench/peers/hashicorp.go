package main

import (
	"io"
	"path/filepath"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

type hashicorpReplica struct{ *raft.Raft }

// openHashicorp turns on the options that raise throughput without weakening durability.
func openHashicorp(index int, addresses []string, directory string) (replica, error) {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(addresses[index])
	config.LogOutput = io.Discard
	config.BatchApplyCh = true
	config.MaxAppendEntries = 1024
	store, err := boltdb.New(boltdb.Options{
		Path:        filepath.Join(directory, "raft.db"),
		BoltOptions: &bbolt.Options{NoFreelistSync: true},
	})
	if err != nil {
		return nil, err
	}
	cache, err := raft.NewLogCache(4096, store)
	if err != nil {
		return nil, err
	}
	snapshots, err := raft.NewFileSnapshotStore(directory, 1, io.Discard)
	if err != nil {
		return nil, err
	}
	transport, err := raft.NewTCPTransport(addresses[index], nil, replicas, timeout, io.Discard)
	if err != nil {
		return nil, err
	}
	node, err := raft.NewRaft(config, &hashicorpState{}, cache, store, snapshots, transport)
	if err != nil {
		return nil, err
	}
	var servers []raft.Server
	for _, address := range addresses {
		servers = append(servers, raft.Server{ID: raft.ServerID(address), Address: raft.ServerAddress(address)})
	}
	return hashicorpReplica{node}, node.BootstrapCluster(raft.Configuration{Servers: servers}).Error()
}

func (r hashicorpReplica) isLeader() bool               { return r.State() == raft.Leader }
func (r hashicorpReplica) propose(command []byte) error { return r.Apply(command, 0).Error() }

type hashicorpState struct{ counter }

func (s *hashicorpState) Apply(*raft.Log) any { return s.add() }
func (s *hashicorpState) Snapshot() (raft.FSMSnapshot, error) {
	return hashicorpSnapshot(s.bytes()), nil
}
func (s *hashicorpState) Restore(from io.ReadCloser) error { return s.read(from) }

type hashicorpSnapshot []byte

func (s hashicorpSnapshot) Release() {}

func (s hashicorpSnapshot) Persist(to raft.SnapshotSink) error {
	if _, err := to.Write(s); err != nil {
		return err
	}
	return to.Close()
}
