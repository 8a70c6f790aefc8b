#include "replog/client/client_proposals.hpp"

#include <algorithm>
#include <utility>

namespace cluster::replog {
namespace {

// The tolerated silence doubles with each member, because handshakes or commands may be slow.
constexpr Duration member_silence_min = std::chrono::seconds(2);
constexpr Duration member_silence_max = std::chrono::seconds(16);
constexpr Duration avoid_member_for = std::chrono::seconds(2);

}  // namespace

ClientProposals::ClientProposals(runtime::Host& host, const LogClientOptions& options)
    : host_(host),
      link_(host, options, *this),
      proposer_(host, *this, {options.queue_bytes_max, options.request_timeout}),
      silence_max_(member_silence_min),
      silence_alarm_(host.make_alarm([this] { on_silence(); })) {}

ClientProposals::~ClientProposals() {
  proposer_.fail({Errc::closed, "the client was closed"});
  proposer_.close_session();
}

void ClientProposals::propose(std::vector<ProposeCall> calls) {
  proposer_.propose(std::move(calls));
  fail_if_unsupported();
  if (!expects_outcome_) expect_outcome();
}

void ClientProposals::on_welcome(const ClientWelcome& welcome) {
  command_bytes_max_ = welcome.command_bytes_max;
  std::erase_if(avoided_, [&](const auto& member) { return member.second <= host_.now(); });
  if (!link_.leader().host.empty() && !avoided_.contains(link_.leader())) {
    link_.move_to_leader();
    proposer_.on_gap();
  } else if (command_bytes_max_ == 0 && !welcome.leads) {
    link_.lose({Errc::unreachable, to_string(link_.member()) + " is not ready, or has no state"});
  } else {
    fail_if_unsupported();
    proposer_.on_usable();
    expect_outcome();
  }
}

void ClientProposals::on_response(std::uint64_t tag, ClientBody response) {
  const auto* outcomes = std::get_if<std::vector<ProposalOutcome>>(&response);
  if (outcomes == nullptr) return proposer_.on_failed(tag);
  proposer_.on_outcomes(*outcomes);
  silence_max_ = member_silence_min;
  expect_outcome();
}

void ClientProposals::on_lost(const Error&) {
  avoided_[link_.member()] = host_.now() + avoid_member_for;
  proposer_.on_gap();
}

void ClientProposals::submit(std::vector<Bytes> entries, std::uint64_t round) {
  link_.send({round, ClientPropose{std::move(entries)}});
}

Error ClientProposals::timeout_error() const {
  if (is_usable()) return {Errc::timed_out, "no result came in time"};
  return {Errc::timed_out, "no member answered in time: " + link_.last_failure().message()};
}

void ClientProposals::fail_if_unsupported() {
  if (!link_.is_open() || command_bytes_max_ != 0) return;
  proposer_.fail(
      {Errc::unsupported,
       "the leader takes no proposals: it needs a ReplicatedState in LogOptions::state"});
}

// The wait outlasts calls that time out, so callers with short timeouts also get another member.
void ClientProposals::expect_outcome() {
  expects_outcome_ = proposer_.open_calls() != 0;
  silence_alarm_->set(expects_outcome_ ? host_.now() + silence_max_ : time_never);
}

void ClientProposals::on_silence() {
  if (!link_.is_resting()) {
    silence_max_ = std::min(silence_max_ * 2, member_silence_max);
    link_.lose({Errc::timed_out, to_string(link_.member()) + " reported no results"});
  }
  expect_outcome();
}

}  // namespace cluster::replog
