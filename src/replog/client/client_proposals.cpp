#include "replog/client/client_proposals.hpp"

#include <utility>

#include "replog/protocol/run.hpp"

namespace cluster::replog {

ClientProposals::ClientProposals(runtime::Host& host, ClientKnowledge& known)
    : link_(host, known, *this),
      proposer_(host, *this, {known.options.queue_bytes_max, known.options.request_timeout}) {}

ClientProposals::~ClientProposals() {
  proposer_.fail({Errc::closed, "the client was closed"});
  proposer_.close_session();
}

void ClientProposals::propose(std::vector<ProposeCall> calls) {
  proposer_.propose(std::move(calls));
  fail_if_unsupported();
  link_.on_calls_opened();
}

void ClientProposals::on_welcome() {
  fail_if_unsupported();
  proposer_.on_usable();
}

void ClientProposals::on_response(std::uint64_t tag, ClientBody response) {
  const auto* outcomes = std::get_if<std::vector<ProposalOutcome>>(&response);
  if (outcomes == nullptr) return proposer_.on_failed(tag);
  proposer_.on_outcomes(*outcomes);
  link_.on_progress();
}

void ClientProposals::on_left() { proposer_.on_gap(); }

void ClientProposals::submit(std::vector<Bytes> entries, std::uint64_t round) {
  if (link_.welcome().version < log_client_version_of_runs)
    entries = split_runs(std::move(entries));
  link_.send({round, ClientPropose{std::move(entries)}});
}

void ClientProposals::fail_if_unsupported() {
  if (!link_.has_stateless_leader()) return;
  proposer_.fail(
      {Errc::unsupported,
       "the leader takes no proposals: it needs a ReplicatedState in LogOptions::state"});
}

}  // namespace cluster::replog
