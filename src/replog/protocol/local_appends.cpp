#include "replog/protocol/local_appends.hpp"

#include <algorithm>

#include "replog/protocol/run.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t forward_bytes_max = 1u << 20;
// How many unanswered appends `send_again` looks at in one call.
constexpr std::size_t forward_looks_max = 8192;

// The leader answers only when it has replicated an append, which takes long on a narrow link. So
// each of these amounts of data delays the repetition once more, up to a limit.
constexpr std::size_t forward_bytes_per_delay = 32u << 10;
constexpr std::size_t forward_delays_max = 20;

int delays_of(const Proposal& proposal) {
  return static_cast<int>(
      std::min(1 + proposal.data.size() / forward_bytes_per_delay, forward_delays_max));
}

}  // namespace

void LocalAppends::send(NodeId leader, Ballot ballot, Time heard_at, Effects& effects) {
  while (!waiting_.empty()) {
    Forward forward{.ballot = ballot, .items = {}};
    std::size_t bytes = 0;
    while (!waiting_.empty() && bytes < forward_bytes_max) {
      Proposal& proposal = waiting_.front();
      bytes += proposal.data.size();
      forward.items.push_back({proposal.tag, proposal.data, proposal.kind});
      sent_total_ += 1;
      if (sent_.empty()) send_again_at_ = heard_at + retry_after_;
      // A member only follows a leader that it heard from recently, so `heard_at` is close to now.
      sent_.insert_or_assign(proposal.tag, Sent{ballot, std::move(proposal), heard_at});
      waiting_.pop_front();
    }
    effects.now.push_back(Send{leader, std::move(forward)});
  }
}

void LocalAppends::send_again(Time now, NodeId leader, Ballot ballot, Effects& effects) {
  send_again_at_ = now + retry_after_;
  if (!leader) return;
  Forward forward{.ballot = ballot, .items = {}};
  std::size_t bytes = 0;
  auto at = sent_.lower_bound(next_tag_);
  std::size_t looks = std::min(sent_.size(), forward_looks_max);
  for (; looks > 0 && bytes < forward_bytes_max; --looks) {
    if (at == sent_.end()) at = sent_.begin();
    auto& [tag, sent] = *at++;
    if (sent.sent_at + retry_after_ * delays_of(sent.proposal) > now || sent.ballot != ballot)
      continue;
    sent.sent_at = now;
    bytes += sent.proposal.data.size();
    forward.items.push_back({tag, sent.proposal.data, sent.proposal.kind});
  }
  next_tag_ = at == sent_.end() ? 0 : at->first;
  if (!forward.items.empty()) effects.now.push_back(Send{leader, std::move(forward)});
}

bool LocalAppends::on(NodeId from, const ForwardResponse& response, Effects& effects) {
  if (response.ballot.member != from) return false;
  bool needs_next_leader = false;
  for (const ForwardResponse::Item& item : response.items) {
    auto at = sent_.find(item.tag);
    if (at == sent_.end() || at->second.ballot != response.ballot) continue;
    if (item.errc == Errc::ok) {
      effects.now.push_back(Appended{item.tag, item.position});
    } else if (item.outcome == Outcome::not_applied && item.errc != Errc::overloaded) {
      waiting_.push_back(std::move(at->second.proposal));
      needs_next_leader = true;
    } else {
      effects.now.push_back(AppendFailed{
          item.tag, Error{item.errc, "the leader did not carry it out", item.outcome}});
    }
    sent_.erase(at);
  }
  return needs_next_leader;
}

void LocalAppends::fail_sent(std::string_view why, Effects& effects) {
  for (auto& [tag, sent] : sent_) {
    effects.now.push_back(
        AppendFailed{tag, Error{Errc::no_leader, std::string(why), Outcome::maybe}});
  }
  sent_.clear();
}

void LocalAppends::fail_waiting(const Error& why, Effects& effects) {
  for (const Proposal& proposal : waiting_) effects.now.push_back(AppendFailed{proposal.tag, why});
  waiting_.clear();
}

void LocalAppends::fail_runs(Effects& effects) {
  std::erase_if(waiting_, [&](const Proposal& waiting) {
    if (!is_run(waiting.kind, waiting.data)) return false;
    effects.now.push_back(AppendFailed{waiting.tag, {Errc::no_leader, "the leader has changed"}});
    return true;
  });
}

void LocalAppends::forget(const std::vector<std::uint64_t>& tags,
                          std::vector<std::uint64_t>& never_sent) {
  for (std::uint64_t tag : tags) sent_.erase(tag);
  std::erase_if(waiting_, [&](const Proposal& waiting) {
    if (!std::binary_search(tags.begin(), tags.end(), waiting.tag)) return false;
    never_sent.push_back(waiting.tag);
    return true;
  });
}

}  // namespace cluster::replog
