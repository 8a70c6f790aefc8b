#include "replog/driver/member_moves.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "replog/driver.hpp"

namespace cluster::replog {

struct MemberMoves::Addition {
  AddMember newcomer;
  Promise<JoinToken> promise;
  runtime::CallTerms terms;
  Error failure{};  // Sums up the attempts so far.
};

struct MemberMoves::Replacement {
  NodeId from;
  NodeId to;
  Promise<Members> promise;
  runtime::CallTerms terms;
  Error failure{};  // Sums up the attempts so far.
};

template <class T, class F>
Promise<T> MemberMoves::continue_with(F next) {
  Promise<T> promise;
  promise.op().then(lifeline_.guard([this, next = std::move(next)](Result<T> result) mutable {
    runner_.host().post(
        lifeline_.guard([next = std::move(next), result = std::move(result)]() mutable {
          next(std::move(result));
        }));
  }));
  return promise;
}

template <class Call>
void MemberMoves::retry(Call call, Error why) {
  const Time now = runner_.host().now();
  const bool is_late = now >= call.terms.deadline;
  if (call.failure.outcome == Outcome::maybe) why.outcome = Outcome::maybe;
  if (is_late && why.code != Errc::no_leader) {
    // An attempt that the deadline cut short says less than the one before it.
    if (why.code == Errc::timed_out && !call.failure.context.empty())
      why.context = call.failure.context;
    why.code = Errc::timed_out;
  }
  if (is_late || why.code == Errc::cancelled || runner_.has_failed()) {
    return call.promise.complete(std::move(why));
  }
  call.failure = std::move(why);
  if (!alarm_) {
    alarm_ = runner_.host().make_alarm([this] {
      for (Callback& due : std::exchange(retries_, {})) due();
    });
  }
  if (retries_.empty()) alarm_->set(now + runner_.options().heartbeat_interval);
  retries_.emplace_back([this, call = std::move(call)]() mutable { attempt(std::move(call)); });
}

// A command is sent only once, so an attempt must end in time for another.
CallOptions MemberMoves::remaining(const runtime::CallTerms& terms) const {
  const Time now = runner_.host().now();
  const Time end = std::min(terms.deadline, now + 4 * runner_.options().election_timeout);
  return {.timeout = std::max<Duration>(end - now, Duration(1)), .cancel = terms.cancel};
}

void MemberMoves::add(AddMember newcomer, Promise<JoinToken> promise, const CallOptions& options) {
  attempt(Addition{std::move(newcomer), std::move(promise), runner_.terms_of(options)});
}

void MemberMoves::attempt(Addition call) {
  const AddMember newcomer = call.newcomer;
  const CallOptions options = remaining(call.terms);
  auto next = [this, call = std::move(call)](Result<JoinToken> token) mutable {
    const bool is_final = token || runner_.refusal() ||
                          token.error().code == Errc::invalid_argument ||
                          token.error().code == Errc::already_exists;
    if (is_final) return call.promise.complete(std::move(token));
    retry(std::move(call), std::move(token).error());
  };
  commands_.add_member(newcomer, continue_with<JoinToken>(std::move(next)), options);
}

void MemberMoves::replace(NodeId from, NodeId to, Promise<Members> promise,
                          const CallOptions& options) {
  if (!from || !to || from == to) {
    return promise.complete(
        Error{Errc::invalid_argument, "replace_member needs the ids of two different members"});
  }
  attempt(Replacement{from, to, std::move(promise), runner_.terms_of(options)});
}

// Catches up first, because old members could make the move look complete or impossible.
void MemberMoves::attempt(Replacement call) {
  const CallOptions options = remaining(call.terms);
  auto next = [this, call = std::move(call)](Result<LogRange> range) mutable {
    if (range || runner_.core().is_removed()) return change(std::move(call));
    retry(std::move(call), std::move(range).error());
  };
  driver_.catch_up(continue_with<LogRange>(std::move(next)), options);
}

void MemberMoves::change(Replacement call) {
  const Configuration& members = runner_.core().configuration();
  const Member* to = members.find(call.to);
  if (to != nullptr && to->role == MemberRole::voter && !members.has(call.from)) {
    return call.promise.complete(driver_.members());
  }
  auto refuse = [&](std::string why, Errc code = Errc::invalid_argument) {
    call.promise.complete(Error{code, std::move(why), call.failure.outcome});
  };
  if (auto refusal = runner_.refusal()) return refuse(refusal->context, refusal->code);
  if (to == nullptr || to->role == MemberRole::witness) {
    return refuse("there is no learner " + to_field(call.to) + "; call add_member first");
  }
  if (!members.has(call.from)) {
    return refuse("there is no member " + to_field(call.from) + "; `members` lists them");
  }
  std::vector<MemberEdit> edits{SetMemberRole{call.to, MemberRole::voter}, RemoveMember{call.from}};
  const CallOptions options = remaining(call.terms);
  auto next = [this, call = std::move(call)](Result<Members> result) mutable {
    if (result) return call.promise.complete(std::move(result));
    retry(std::move(call), std::move(result).error());
  };
  commands_.change_members(std::move(edits), continue_with<Members>(std::move(next)), options);
}

}  // namespace cluster::replog
