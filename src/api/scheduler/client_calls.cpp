// The part of the client's core that handles offers, tasks and updates. The session is in
// client_core.cpp.
#include <algorithm>

#include "api/scheduler/client_core.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/spec_rules.hpp"
#include "runtime/transport.hpp"

namespace cluster::scheduler {

namespace {

constexpr std::size_t message_overhead = 4096;  // The size of an Accept message without its tasks.

TaskStatus unsent(const TaskId& task, TaskState state, WallTime at, std::string reason,
                  std::string message) {
  return TaskStatus{.task = task,
                    .state = state,
                    .reason = std::move(reason),
                    .message = std::move(message),
                    .at = at};
}

// No message may contain an invalid id: it would end this session, and every later one that asked
// for the task again.
std::string problem_of(const TaskId& task) {
  return rules::problem_of_scoped_id("the task's id", task.value());
}

}  // namespace

void ClientCore::on(Time now, WallTime wall, const ClientCall& call, ClientEffects& effects) {
  if (state_ == State::ended || (teardown_until_ && !std::holds_alternative<StopCall>(call))) {
    return;
  }
  const bool connected = state_ == State::subscribed;
  if (const auto* accepted = std::get_if<AcceptCall>(&call)) {
    accept(wall, *accepted, effects);
  } else if (const auto* declined = std::get_if<DeclineCall>(&call)) {
    decline(*declined, effects);
  } else if (std::holds_alternative<SuppressCall>(call)) {
    suppressed_ = true;
    revive_due_ = false;
    if (connected) effects.now.emplace_back(Send{wire::Suppress{}});
  } else if (std::holds_alternative<ReviveCall>(call)) {
    suppressed_ = false;
    revive_due_ = !connected;
    if (connected) effects.now.emplace_back(Send{wire::Revive{}});
  } else if (const auto* killed = std::get_if<KillCall>(&call)) {
    kill(*killed, effects);
  } else if (const auto* asked = std::get_if<ReconcileCall>(&call)) {
    reconcile(*asked, effects);
  } else if (const auto* heard = std::get_if<AcknowledgeCall>(&call)) {
    acknowledge(*heard, effects);
  } else if (const auto* message = std::get_if<SendCall>(&call)) {
    send(*message, effects);
  } else if (std::holds_alternative<ExplainCall>(call)) {
    explain(effects);
  } else if (std::holds_alternative<StopCall>(call)) {
    std::optional<Error> unfinished;
    if (teardown_until_) {
      unfinished = Error{Errc::closed, "stopped before the removal was confirmed", Outcome::maybe};
    }
    effects.now.emplace_back(Hangup{});
    end(std::move(unfinished), effects);
  } else {
    teardown(now, effects);
  }
}

void ClientCore::take_offers(const wire::Offers& message, ClientEffects& effects) {
  TellOffers news;
  news.offers.reserve(message.offers.size());
  for (const wire::Offer& offer : message.offers) {
    const OfferId ours(next_offer_++);
    offers_.emplace(ours, offer.id);
    news.offers.push_back({ours, offer.agent, offer.hostname, offer.resources, offer.problem,
                           offer.features, offer.attributes});
  }
  counts_.offers += news.offers.size();
  if (!news.offers.empty()) tell(std::move(news), effects);
}

void ClientCore::take_rescind(const wire::Rescind& message, ClientEffects& effects) {
  const auto at = std::find_if(offers_.begin(), offers_.end(),
                               [&](const auto& pair) { return pair.second == message.offer; });
  if (at == offers_.end()) return;  // The rescind and our answer to the offer crossed.
  const OfferId ours = at->first;
  offers_.erase(at);
  tell(TellRescind{ours}, effects);
}

// An update is new if its sequence number is higher than any before. The end of a task is an
// exception: it may come from the registry (if the agent was lost), whose numbers do not continue
// the agent's.
void ClientCore::take_update(const wire::Update& message, ClientEffects& effects) {
  const TaskStatus& status = message.status;
  const bool over = is_terminal(status.state);
  launching_.erase(status.task);
  if (over) kills_.erase(status.task);
  if (status.sequence == 0) {
    ++counts_.updates;
    return tell(TellUpdate{status}, effects);
  }

  Reported& reported = reported_[status.task];
  const bool known = over ? reported.over : reported.over || status.sequence <= reported.shown;
  if (known) {
    ++counts_.repeated_updates;
    if (status.sequence <= reported.acknowledged || (reported.over && !over)) {
      effects.now.emplace_back(Send{wire::Acknowledge{status.task, status.sequence}});
    }
    return;
  }
  reported.shown = std::max(reported.shown, status.sequence);
  if (over) {
    reported.over = true;
    // An acknowledgement of an earlier update must not count for the end.
    reported.acknowledged = 0;
    remember_end(status.task);
  }
  ++counts_.updates;
  tell(TellUpdate{status}, effects);
}

void ClientCore::remember_end(const TaskId& task) {
  ended_.push_back(task);
  if (ended_.size() <= limits_.ended_max) return;
  reported_.erase(ended_.front());
  ended_.pop_front();
}

void ClientCore::acknowledge(const AcknowledgeCall& call, ClientEffects& effects) {
  if (call.sequence == 0 || !rules::is_scoped_id(call.task.value())) return;
  const auto reported = reported_.find(call.task);
  if (reported != reported_.end()) {
    reported->second.acknowledged = std::max(reported->second.acknowledged, call.sequence);
  }
  // Without a session nothing needs to be queued: the next master repeats every update that is not
  // acknowledged, and gets the acknowledgement then.
  if (state_ == State::subscribed) {
    effects.now.emplace_back(Send{wire::Acknowledge{call.task, call.sequence}});
  }
}

void ClientCore::send(const SendCall& call, ClientEffects& effects) {
  std::string problem = problem_of(call.executor);
  if (call.data.size() + message_overhead > runtime::message_size_max) {
    problem = "a message of " + std::to_string(call.data.size()) +
              " bytes is too large for an executor; write it to a file that both can read";
  }
  if (!problem.empty()) {
    tell(TellError{Error{Errc::invalid_argument, std::move(problem)}, false}, effects);
  } else if (state_ == State::subscribed) {
    // The master knows on which agent the executor runs.
    effects.now.emplace_back(
        Send{wire::ExecutorMessage{.agent = {}, .executor = call.executor, .data = call.data}});
  }
}

// Removes the offers and returns the master's ids of those that were still valid.
std::vector<OfferId> ClientCore::use_offers(const std::vector<OfferId>& ids) {
  std::vector<OfferId> valid;
  for (OfferId id : ids) {
    const auto at = offers_.find(id);
    if (at == offers_.end()) continue;
    valid.push_back(at->second);
    offers_.erase(at);
  }
  return valid;
}

void ClientCore::accept(WallTime wall, const AcceptCall& call, ClientEffects& effects) {
  const std::vector<OfferId> valid = use_offers(call.offers);
  const auto refuse_all = [&](TaskState state, const std::string& reason,
                              const std::string& message) {
    if (!valid.empty()) effects.now.emplace_back(Send{wire::Decline{valid, call.refuse}});
    counts_.dropped += call.tasks.size();
    for (const TaskSpec& task : call.tasks) {
      tell(TellUpdate{unsent(task.id, state, wall, reason, message)}, effects);
    }
  };
  if (state_ != State::subscribed) {
    return refuse_all(TaskState::dropped, "disconnected",
                      "there was no connection to a leading master; its offers are void");
  }
  if (valid.size() != call.offers.size() || valid.empty()) {
    return refuse_all(TaskState::dropped, "invalid_offers",
                      "an offer was used, rescinded, or made by an earlier leader");
  }
  wire::Accept message{.offers = valid, .tasks = {}, .refuse = call.refuse};
  std::size_t size = message_overhead + valid.size() * sizeof(OfferId);
  for (const TaskSpec& task : call.tasks) {
    if (!rules::is_scoped_id(task.id.value())) continue;
    message.tasks.push_back(wire::encode(task));
    size += message.tasks.back().size() + sizeof(std::uint64_t) * 2;
  }
  if (size > runtime::message_size_max) {
    return refuse_all(TaskState::error, "too_large",
                      "the tasks of one accept are larger than a message may be");
  }
  for (const TaskSpec& task : call.tasks) {
    if (std::string problem = problem_of(task.id); !problem.empty()) {
      ++counts_.dropped;
      tell(TellUpdate{unsent(task.id, TaskState::error, wall, "invalid_task", std::move(problem))},
           effects);
      continue;
    }
    ++counts_.tasks;
    launching_.insert(task.id);
  }
  effects.now.emplace_back(Send{std::move(message)});
}

void ClientCore::decline(const DeclineCall& call, ClientEffects& effects) {
  std::vector<OfferId> valid = use_offers(call.offers);
  if (valid.empty()) return;
  effects.now.emplace_back(Send{wire::Decline{std::move(valid), call.refuse}});
}

void ClientCore::reconcile(const ReconcileCall& call, ClientEffects& effects) {
  for (const TaskId& task : call.tasks) {
    std::string problem = problem_of(task);
    if (problem.empty()) continue;
    return tell(TellError{Error{Errc::invalid_argument, std::move(problem)}, false}, effects);
  }
  if (state_ == State::subscribed) {
    effects.now.emplace_back(Send{wire::Reconcile{call.tasks}});
  } else if (call.tasks.empty()) {
    reconcile_all_due_ = true;
  } else {
    reconcile_due_.insert(call.tasks.begin(), call.tasks.end());
  }
}

void ClientCore::explain(ClientEffects& effects) {
  if (state_ != State::subscribed) {
    return tell(TellExplained{"there is no connection to a leading master"}, effects);
  }
  is_asking_why_ = true;
  effects.now.emplace_back(Send{wire::Explain{}});
}

// A kill is remembered until the task's end is known, because the session that carries it may
// break.
void ClientCore::kill(const KillCall& call, ClientEffects& effects) {
  if (std::string problem = problem_of(call.task); !problem.empty()) {
    return tell(TellError{Error{Errc::invalid_argument, std::move(problem)}, false}, effects);
  }
  const bool room = kills_.size() < limits_.kills_max || kills_.contains(call.task);
  if (room) kills_.insert(call.task);
  if (state_ == State::subscribed) {
    effects.now.emplace_back(Send{wire::Kill{call.task}});
  } else if (!room) {
    tell(TellError{Error{Errc::overloaded, "too many kills wait for a master; ask again later"},
                   false},
         effects);
  }
}

void ClientCore::teardown(Time now, ClientEffects& effects) {
  const bool nothing_to_remove = framework_.empty() && state_ != State::subscribing;
  if (nothing_to_remove) {
    effects.now.emplace_back(Hangup{});
    return end(std::nullopt, effects);
  }
  teardown_until_ = now + limits_.teardown_timeout;
  if (state_ == State::subscribed) effects.now.emplace_back(Send{wire::Teardown{}});
}

}  // namespace cluster::scheduler
