#include "replog/driver/writer_queue.hpp"

#include <algorithm>
#include <utility>

namespace cluster::replog {

void WriterQueue::add(Promise<std::uint64_t> promise, const CallOptions& options) {
  if (auto refusal = runner_.refusal()) return promise.complete(*std::move(refusal));
  const Member* self = runner_.core().configuration().find(runner_.identity().member);
  if (self != nullptr && self->role != MemberRole::voter) {
    return promise.complete(Error{Errc::unsupported, "a " + std::string(to_string(self->role)) +
                                                         " does not lead; promote it first"});
  }
  if (runner_.core().priority() == 0) {
    return promise.complete(
        Error{Errc::unsupported, "a member of priority 0 does not lead; call set_priority first"});
  }
  if (options.cancel.stop_requested()) {
    return promise.complete(runtime::cancelled_error(Outcome::not_applied));
  }
  auto give_up = [this](std::uint64_t call, Errc why) { this->give_up(call, why); };
  waiting_.push_back(
      {std::move(promise), runner_.calls().open(runner_.terms_of(options), std::move(give_up))});
  serve(runner_.status().leadership);
}

void WriterQueue::on_leadership(const Leadership& leadership) {
  last_term_ = std::max(last_term_, leadership.term);
  serve(leadership);
}

void WriterQueue::serve(const Leadership& leadership) {
  if (campaign_ == Campaign::running && !waiting_.empty()) {
    Promise<std::uint64_t>& first = waiting_.front().promise;
    if (leadership.is_self && leadership.term > campaign_above_) {
      runner_.core().name_leader(leadership.term);
      first.complete(leadership.term);
    } else if (leadership.leader && leadership.leader != runner_.identity().member) {
      first.complete(
          Error{Errc::fenced, "member " + to_field(leadership.leader) + " took over meanwhile"});
    } else {
      return;
    }
    waiting_.pop_front();
    campaign_ = Campaign::none;
  }
  if (waiting_.empty() || campaign_ != Campaign::none) return;
  campaign_ = Campaign::requested;
  // Posted, because we may be inside the effects that brought us here. News of the old leader that
  // comes before does not concern the campaign, and the caller may have given up by then.
  runner_.host().post(lifeline_.guard([this] {
    campaign_ = waiting_.empty() ? Campaign::none : Campaign::running;
    campaign_above_ = last_term_;
    if (campaign_ == Campaign::none) return;
    runner_.step(
        [&](Core& core, Effects& effects) { core.on_campaign(runner_.host().now(), effects); });
  }));
}

// A running election continues, for the next writer or for none.
void WriterQueue::give_up(std::uint64_t call, Errc why) {
  auto at = std::find_if(waiting_.begin(), waiting_.end(),
                         [&](const Waiting& one) { return one.call.id() == call; });
  bool has_begun = at == waiting_.begin() && campaign_ == Campaign::running;
  Waiting given_up = std::move(*at);
  waiting_.erase(at);
  if (has_begun) campaign_ = Campaign::none;
  given_up.promise.complete(
      runner_.given_up(why, has_begun ? Outcome::maybe : Outcome::not_applied));
  serve(runner_.status().leadership);
}

void WriterQueue::fail(const Error& why) {
  for (Waiting& one : std::exchange(waiting_, {})) one.promise.complete(why);
  campaign_ = Campaign::none;
}

}  // namespace cluster::replog
