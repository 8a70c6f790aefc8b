package main

import (
	"bytes"
	"context"
	"io"

	"libcluster.internal/cluster"
)

type clusterReplica struct{ *cluster.Log }

func openCluster(index int, addresses []string, directory string) (replica, error) {
	runtime, err := cluster.NewRuntime(cluster.RuntimeOptions{Insecure: true})
	if err != nil {
		return nil, err
	}
	log, err := runtime.OpenLog(cluster.Options{
		Directory: directory, Cluster: 1, Self: uint64(index + 1), Members: numbered(addresses),
		State: &clusterState{},
	})
	return clusterReplica{log}, err
}

func (r clusterReplica) isLeader() bool {
	status, err := r.Status()
	return err == nil && status.IsLeader
}

func (r clusterReplica) propose(command []byte) error {
	_, err := r.Propose(context.Background(), command)
	return err
}

type clusterState struct{ counter }

func (s *clusterState) Apply(cluster.Entry) ([]byte, error) { return s.add(), nil }
func (s *clusterState) BeginSnapshot() (io.WriterTo, error) { return bytes.NewReader(s.bytes()), nil }
func (s *clusterState) Restore(from io.Reader) error        { return s.read(from) }
