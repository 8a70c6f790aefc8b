#include "replog/driver/proposals.hpp"

#include <string>
#include <utility>

#include "replog/protocol/run.hpp"

namespace cluster::replog {

void Proposals::propose(std::vector<ProposeCall> calls) {
  if (auto refused = refusal()) {
    refused->outcome = Outcome::not_applied;
    for (ProposeCall& call : calls) call.promise.complete(*refused);
    return;
  }
  if (!proposer_) {
    const LogOptions& options = runner_.options();
    ProposalRoute& route = *this;
    proposer_ = std::make_unique<Proposer>(
        runner_.host(), route, ProposerOptions{options.queue_bytes_max, options.request_timeout});
  }
  proposer_->propose(std::move(calls));
}

void Proposals::close() {
  if (!proposer_) return;
  proposer_->fail({Errc::closed, "the log was closed"});
  proposer_->close_session();
}

std::optional<Error> Proposals::refusal(std::string_view call) const {
  if (auto refused = runner_.refusal()) return refused;
  if (runner_.core().acceptor().is_witness()) {
    return Error{Errc::unsupported,
                 "a witness has no state; " + std::string(call) + " at another member"};
  }
  if (runner_.options().state != nullptr) return std::nullopt;
  return Error{Errc::unsupported,
               std::string(call) + " needs a ReplicatedState in LogOptions::state"};
}

void Proposals::append(std::vector<Bytes> entries, std::function<void(const Error&)> on_failed) {
  const NodeId leader = runner_.status().leadership.leader;
  if (!runner_.core().knows_runs(leader)) entries = split_runs(std::move(entries));
  Promise<std::vector<Position>> promise;
  promise.op().then([on_failed = std::move(on_failed)](Result<std::vector<Position>> appended) {
    if (!appended) on_failed(appended.error());
  });
  auto batch = std::make_unique<AppendBatch>(AppendBatch{{}, std::move(promise)});
  batch->entries.reserve(entries.size());
  for (Bytes& data : entries) batch->entries.push_back({std::move(data), Kind::proposal});
  std::vector<AppendCall> calls;
  calls.push_back({.promise = Promise<Position>::none(), .batch = std::move(batch)});
  appends_.append(std::move(calls));
}

bool Proposals::awaits_outcomes() const {
  return proposer_ != nullptr || (observer_ != nullptr && observer_->awaits_outcomes());
}

void Proposals::on_outcomes(std::span<const ProposalOutcome> outcomes) {
  if (observer_ != nullptr) observer_->on_outcomes(outcomes);
  if (proposer_) proposer_->on_outcomes(outcomes);
}

void Proposals::on_restored() {
  if (observer_ != nullptr) observer_->on_gap({Errc::truncated, "the member restored a snapshot"});
  if (proposer_) proposer_->on_gap();
}

void Proposals::on_step_end() {
  if (observer_ == nullptr) return;
  const Position since = runner_.core().configuration().since();
  if (std::exchange(members_since_, since) != since) observer_->on_members_changed();
}

void Proposals::on_role_change() {
  if (auto refused = refusal()) return fail(*refused);
  if (proposer_) proposer_->on_usable();
}

void Proposals::fail(const Error& why) {
  if (observer_ != nullptr) observer_->on_gap(why);
  if (proposer_) proposer_->fail(why);
}

// Without a leader commands stay in the proposer, so a timeout can say that they were not applied.
bool Proposals::is_usable() const { return runner_.status().leadership.leader && !refusal(); }

void Proposals::submit(std::vector<Bytes> entries, std::uint64_t round) {
  append(std::move(entries),
         lifeline_.guard([this, round](const Error&) { proposer_->on_failed(round); }));
}

Error Proposals::timeout_error() const {
  if (!is_usable()) return runner_.given_up(Errc::timed_out, Outcome::maybe);
  return runner_.with_cause(
      {Errc::timed_out, "the command was not chosen and applied on this member in time"});
}

}  // namespace cluster::replog
