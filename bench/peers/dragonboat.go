package main

import (
	"errors"
	"io"

	"github.com/lni/dragonboat/v3"
	"github.com/lni/dragonboat/v3/client"
	"github.com/lni/dragonboat/v3/config"
	"github.com/lni/dragonboat/v3/logger"
	"github.com/lni/dragonboat/v3/statemachine"
)

const shard = 1

type dragonboatReplica struct {
	host    *dragonboat.NodeHost
	self    uint64
	session *client.Session
}

// openDragonboat uses the default store, and the session that does not deduplicate.
func openDragonboat(index int, addresses []string, directory string) (replica, error) {
	for _, name := range []string{"config", "dragonboat", "logdb", "pebblekv", "raft", "rsm", "transport"} {
		logger.GetLogger(name).SetLevel(logger.CRITICAL)
	}
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: directory, RTTMillisecond: 60, RaftAddress: addresses[index],
	})
	if err != nil {
		return nil, err
	}
	self := uint64(index + 1)
	err = host.StartCluster(numbered(addresses), false,
		func(_, _ uint64) statemachine.IStateMachine { return &dragonboatState{} },
		config.Config{NodeID: self, ClusterID: shard, ElectionRTT: 10, HeartbeatRTT: 1, CheckQuorum: true})
	return dragonboatReplica{host, self, host.GetNoOPSession(shard)}, err
}

func (r dragonboatReplica) isLeader() bool {
	leader, isKnown, err := r.host.GetLeaderID(shard)
	return err == nil && isKnown && leader == r.self
}

func (r dragonboatReplica) propose(command []byte) error {
	request, err := r.host.Propose(r.session, command, timeout)
	if err != nil {
		return err
	}
	defer request.Release()
	if result := <-request.AppliedC(); !result.Completed() {
		return errors.New("a proposal was dropped or timed out")
	}
	return nil
}

type dragonboatState struct{ counter }

func (s *dragonboatState) Lookup(any) (any, error) { return s.count, nil }
func (s *dragonboatState) Close() error            { return nil }

func (s *dragonboatState) Update([]byte) (statemachine.Result, error) {
	return statemachine.Result{Data: s.add()}, nil
}

func (s *dragonboatState) SaveSnapshot(to io.Writer, _ statemachine.ISnapshotFileCollection, _ <-chan struct{}) error {
	_, err := to.Write(s.bytes())
	return err
}

func (s *dragonboatState) RecoverFromSnapshot(from io.Reader, _ []statemachine.SnapshotFile, _ <-chan struct{}) error {
	return s.read(from)
}
