// Callers of `propose`, `propose_once` and `query`: one in each member's process, and two in
// processes of their own.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "replog/client/client_proposals.hpp"
#include "replog/client/client_queries.hpp"
#include "sim/proposals/proposal_hosts.hpp"
#include "sim/workload.hpp"

namespace cluster::sim {

class ProposalClients final : public Workload {
 public:
  ProposalClients(LogCluster&, ProposalHosts&, const ProposalPlan&);

  void stop() override { is_stopped_ = true; }
  // Also has the callers propose in turn, until each one has got a result.
  bool is_settled() override;
  std::string check() override;
  std::size_t operations() const override { return commands_; }

 private:
  struct Caller {
    LogMember* member = nullptr;  // Null for a client.
    Process* process = nullptr;
    replog::ClientKnowledge known;
    std::unique_ptr<replog::ClientProposals> client;
    std::unique_ptr<replog::ClientQueries> queries;
    std::size_t open = 0;
    bool has_result = false;  // Since the faults ended.
  };
  struct KeyedCommand {
    std::string command;  // It is also the key.
    Process* first_proposer = nullptr;
  };

  void act(Caller&);
  void propose_once(Caller&);
  void on_keyed_result(const KeyedCommand&, bool is_reuse, const Result<Bytes>&);
  void query(Caller&);
  void submit(Caller&, std::vector<replog::ProposeCall>);
  void observe(const std::string& command, const Result<Bytes>&);
  bool is_up(Caller&);
  void propose(Caller&, std::size_t count, bool is_patient);
  void on_result(Caller&, const std::string& command, bool is_patient, const Result<Bytes>&);
  Caller* unfinished_caller();
  const LogMember* lagging_member();
  Position unapplied_append();
  bool has_state(const LogMember&);

  LogCluster& cluster_;
  ProposalHosts& hosts_;
  ProposalPlan plan_;
  std::deque<Caller> callers_;
  std::size_t commands_ = 0;
  std::vector<KeyedCommand> keyed_;
  std::size_t observed_ = 0;  // Some caller has seen that so many commands are applied.
  bool is_stopped_ = false;
  Time next_attempt_at_{};
};

}  // namespace cluster::sim
