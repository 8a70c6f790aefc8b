// Gives each simulated member a `ReplicatedState`, in memory or on a disk that loses unsynced
// transactions, and serves its clients.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "replog/client_service.hpp"
#include "sim/log_cluster.hpp"
#include "sim/proposals/command_history.hpp"
#include "sim/state_thread.hpp"

namespace cluster::sim {

struct ProposalPlan {
  bool is_durable = false;
  bool has_small_table = false;  // Sessions expire, and results are evicted.
  bool has_failing_states = false;
  bool has_slow_states = false;  // They also hang, and their stores are small.
  Duration think_max{};
  bool has_keys = false;
  bool has_times = false;
  bool has_session_store = false;
};

class ProposalHosts final : public LogTenant {
 public:
  explicit ProposalHosts(const ProposalPlan& plan) : plan_(plan) {}
  void attach(LogCluster& cluster) { cluster_ = &cluster; }

  ReplicatedState* make_state(LogMember&) override;
  void configure(LogMember&, LogOptions&) override;
  void started(LogMember&) override;
  void leave(LogMember&) override;

  // Makes the member's state slow, or lets it hang, until `end` at the latest.
  void hinder_state(LogMember&, Time end);

  CommandHistory& history() { return history_; }
  const StateCheckpoint& checkpoint_of(const LogMember& member) const {
    return replicas_.at(member.directory).disk.back().checkpoint;
  }
  std::size_t applied_by(const LogMember& member) const {
    return replicas_.at(member.directory).count;
  }

 private:
  template <class Base>
  class State;
  class DiskState;
  struct Transaction {
    std::size_t count = 0;
    StateCheckpoint checkpoint;
    std::map<std::string, Bytes> sessions{};
  };
  struct Replica {
    std::size_t count = 0;                         // Of applied commands; this is the whole state.
    std::vector<Transaction> disk{Transaction{}};  // Only the first one is synced.
    std::shared_ptr<StateThread> thread;
    std::unique_ptr<ReplicatedState> state;
    std::unique_ptr<replog::ClientService> service;
  };

  void check_store(const LogMember&);
  bool injects_failure(LogMember&);

  ProposalPlan plan_;
  LogCluster* cluster_ = nullptr;
  CommandHistory history_;
  std::map<std::uint64_t, Replica> replicas_;  // By directory.
};

}  // namespace cluster::sim
