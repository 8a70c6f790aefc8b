#include "agentlib/executor_client/core.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "api/wire/spec_codec.hpp"

namespace cluster::executor {

namespace {

constexpr std::size_t waiting_data_max = 4 << 20;
// The tasks of an executor without an agent end within this time, or by force.
constexpr Duration lonely_grace = std::chrono::seconds(5);

}  // namespace

Core::Core(FrameworkId framework, TaskId self, Time now, Logger logger, Times times)
    : framework_(std::move(framework)),
      self_(std::move(self)),
      logger_(std::move(logger)),
      times_(times),
      wake_at_(now),
      give_up_at_(now + times.agent_timeout),
      pause_(times.pause_min) {}

Time Core::deadline() const {
  return state_ == State::over ? time_never : std::min(wake_at_, give_up_at_);
}

void Core::on_time(Time now, Effects& effects) {
  if (state_ == State::over) return;
  if (now >= give_up_at_) {
    return give_up({Errc::unreachable, "there was no agent for too long"}, effects);
  }
  if (now < wake_at_) return;
  if (state_ == State::resting) {
    state_ = State::dialing;
    wake_at_ = now + times_.answer_timeout;
    effects.emplace_back(Dial{});
  } else {
    effects.emplace_back(Hangup{});
    lose(now, {Errc::timed_out, "the agent did not answer in time"});
  }
}

void Core::on_open(Time, Effects& effects) {
  if (state_ != State::dialing) return;
  state_ = State::subscribing;
  wire::SubscribeExecutor request{
      .framework = framework_, .executor = self_, .tasks = {tasks_.begin(), tasks_.end()}};
  for (const Update& update : open_) request.updates.push_back(update.message());
  last_in_subscription_ = last_update_;
  effects.emplace_back(Send{std::move(request)});
}

void Core::on_close(Time now, const Error& why, Effects&) {
  if (state_ != State::over && state_ != State::resting) lose(now, why);
}

void Core::lose(Time now, const Error& why) {
  if (state_ == State::subscribed) {
    logger_.info("lost the agent", "why", why.message());
    give_up_at_ = now + times_.agent_timeout;
  }
  state_ = State::resting;
  wake_at_ = now + pause_;
  pause_ = std::min(pause_ * 2, times_.pause_max);
}

void Core::on_message(Time now, const wire::ExecutorSocketMessage& message, Effects& effects) {
  if (const auto* refused = std::get_if<wire::ExecutorRefused>(&message)) {
    effects.emplace_back(Hangup{});
    // `fenced`: another process has taken its place.
    if (refused->error.code == Errc::closed || refused->error.code == Errc::fenced) {
      return give_up(refused->error, effects);
    }
    logger_.warning("the agent refused", "why", refused->error.message());
    return lose(now, refused->error);
  }
  if (std::holds_alternative<wire::ExecutorSubscribed>(message)) {
    if (state_ != State::subscribing) return;
    state_ = State::subscribed;
    wake_at_ = give_up_at_ = time_never;
    pause_ = times_.pause_min;
    for (const Update& update : open_) {
      if (update.number > last_in_subscription_) effects.emplace_back(Send{update.message()});
    }
    data_size_ = 0;
    for (Bytes& data : std::exchange(data_, {})) {
      effects.emplace_back(Send{wire::ExecutorData{std::move(data)}});
    }
    return;
  }
  if (state_ != State::subscribed) return;
  if (const auto* launch = std::get_if<wire::LaunchInExecutor>(&message)) {
    receive(*launch, effects);
  } else if (const auto* kill = std::get_if<wire::KillInExecutor>(&message)) {
    if (tasks_.contains(kill->task)) effects.emplace_back(Tell{TellKill{kill->task, kill->grace}});
  } else if (const auto* data = std::get_if<wire::ExecutorData>(&message)) {
    effects.emplace_back(Tell{TellMessage{data->data}});
  } else if (const auto* end = std::get_if<wire::ShutDownExecutor>(&message)) {
    shut_down(end->grace, effects);
  } else if (const auto* stored = std::get_if<wire::ExecutorUpdateStored>(&message)) {
    const auto last = std::find_if(open_.begin(), open_.end(), [&](const Update& update) {
      return std::to_string(update.number) == stored->id;
    });
    if (last == open_.end()) return;
    const std::uint64_t number = last->number;
    std::erase_if(open_, [&](const Update& update) {
      return update.number <= number && update.status.task == stored->task;
    });
    check_end(effects);
  }
}

void Core::receive(const wire::LaunchInExecutor& launch, Effects& effects) {
  if (!tasks_.insert(launch.task).second) return;
  auto spec = wire::decode_task_spec(launch.spec.view());
  if (!spec || is_ending_) {
    return update({.task = launch.task,
                   .state = spec ? TaskState::killed : TaskState::error,
                   .reason = spec ? "" : "invalid_task",
                   .message = spec ? "its executor was ending" : spec.error().context},
                  effects);
  }
  effects.emplace_back(Tell{TellLaunch{*std::move(spec)}});
}

void Core::shut_down(Duration grace, Effects& effects) {
  if (std::exchange(is_ending_, true)) return;
  effects.emplace_back(Tell{TellShutdown{grace}});
  for (const TaskId& task : tasks_) effects.emplace_back(Tell{TellKill{task, grace}});
  check_end(effects);
}

void Core::give_up(Error why, Effects& effects) {
  logger_.error("this executor ends without its agent", "why", why.message());
  effects.emplace_back(Hangup{});
  state_ = State::over;
  lost_ = std::move(why);
  shut_down(lonely_grace, effects);
  check_end(effects);
}

void Core::check_end(Effects& effects) {
  const bool may_end = is_ending_ && tasks_.empty() && (open_.empty() || lost_);
  if (may_end && !std::exchange(has_ended_, true)) effects.emplace_back(Tell{TellEnded{lost_}});
}

void Core::update(TaskStatus status, Effects& effects) {
  if (!tasks_.contains(status.task)) {
    logger_.warning("ignored the status of a task that does not run here", "task", status.task,
                    "state", to_string(status.state));
    return;
  }
  if (is_terminal(status.state)) tasks_.erase(status.task);
  open_.push_back({.number = ++last_update_, .status = std::move(status)});
  if (state_ == State::subscribed) effects.emplace_back(Send{open_.back().message()});
  check_end(effects);
}

void Core::send(Bytes data, Effects& effects) {
  if (state_ == State::subscribed) {
    effects.emplace_back(Send{wire::ExecutorData{std::move(data)}});
  } else if (data_size_ + data.size() <= waiting_data_max) {
    data_size_ += data.size();
    data_.push_back(std::move(data));
  }
}

std::uint64_t Core::stored_until() const {
  return open_.empty() ? last_update_ + 1 : open_.front().number;
}

}  // namespace cluster::executor
