#include "adapters/v1client/executor_driver.hpp"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <thread>
#include <utility>
#include <vector>

#include "adapters/v1client/protobuf.hpp"

namespace cluster::v1client {

namespace {

// Types of mesos.v1.executor.Call.
constexpr std::uint64_t call_subscribe = 1;
constexpr std::uint64_t call_update = 2;
constexpr std::uint64_t call_message = 3;

// Types of mesos.v1.executor.Event.
enum class ExecutorEvent : std::uint64_t {
  subscribed = 1,
  launch = 2,
  kill = 3,
  acknowledged = 4,
  message = 5,
  error = 6,
  shutdown = 7,
  launch_group = 8,
};

// Field numbers of mesos.v1.TaskStatus that the driver fills in.
constexpr std::uint32_t update_state = 2;
constexpr std::uint32_t update_agent_id = 5;
constexpr std::uint32_t update_timestamp = 6;
constexpr std::uint32_t update_executor_id = 7;
constexpr std::uint32_t update_source = 9;
constexpr std::uint32_t update_uuid = 11;

constexpr std::uint64_t task_staging = 6;

// An agent sends heartbeats every half an hour, so only a broken connection tells that it is lost.
constexpr std::chrono::hours silence_limit{24};

MessageWriter begin_executor_call(const ExecutorSettings& settings, std::uint64_t type) {
  MessageWriter call;
  call.bytes(1, MessageWriter().bytes(1, settings.executor_id).take());
  call.bytes(2, MessageWriter().bytes(1, settings.framework_id).take());
  call.number(3, type);
  return call;
}

std::string update_call(const ExecutorSettings& settings, std::string_view status) {
  return begin_executor_call(settings, call_update)
      .bytes(5, MessageWriter().bytes(1, status).take())
      .take();
}

// Ends the process and those that it started, unless it ends by itself before. The thread is not
// joined, because a framework that hangs must not prevent it.
void kill_process_after(std::chrono::milliseconds delay) {
  std::thread([delay] {
    std::this_thread::sleep_for(delay);
    // The whole group, if it is the executor's own.
    if (::getpgrp() == ::getpid()) ::kill(0, SIGKILL);
    ::_exit(1);
  }).detach();
}

}  // namespace

ExecutorDriver::ExecutorDriver(Result<ExecutorSettings> settings, Executor& executor, Logger log)
    : settings_(std::move(settings)), executor_(executor), log_(std::move(log)) {}

DriverStatus ExecutorDriver::start() {
  if (!settings_) {
    if (life_.start({}, nullptr, *this)) executor_.error(settings_.error().context);
    return status();
  }
  const ClientOptions options{
      .path = "/api/v1/executor",
      .authorization = settings_->token.empty() ? std::string() : "Bearer " + settings_->token,
      .tls = settings_->tls,
      .silence_max = silence_limit,
      .backoff_max = settings_->backoff_max,
      .log = log_};
  auto agent = find_masters(to_string(settings_->agent));
  life_.start(options, agent ? *std::move(agent) : nullptr, *this);
  return status();
}

std::string ExecutorDriver::subscribe_call() const {
  MessageWriter body;
  for (const auto& [id, task] : tasks_) body.bytes(1, task);
  for (const auto& uuid : update_order_) {
    body.bytes(2, MessageWriter().bytes(1, updates_.at(uuid)).take());
  }
  return begin_executor_call(*settings_, call_subscribe).bytes(4, body.take()).take();
}

void ExecutorDriver::on_connected() {
  const std::lock_guard lock(mutex_);
  if (life_.client().subscribe(subscribe_call())) unsent_.clear();
}

void ExecutorDriver::on_disconnected() {
  int count = 0;
  {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(is_subscribed_, false)) return;
    count = subscription_count_;
  }
  if (!settings_->has_checkpoint) return shut_down();
  life_.call([this] { executor_.disconnected(); });
  life_.call_after(settings_->recovery_timeout, [this, count] {
    {
      const std::lock_guard lock(mutex_);
      if (subscription_count_ != count) return;
    }
    log_.warning("the agent did not return in time");
    shut_down();
  });
}

void ExecutorDriver::on_refused(Refusal refusal) {
  const auto type = find_number(refusal.call, 3);
  if (type == call_subscribe) return fail("The agent refused the executor: " + refusal.text);
  // The agent has restarted, or is about to. The next subscription repeats the updates.
  if (refusal.status == 403 || refusal.status == 503) life_.client().reconnect();
}

void ExecutorDriver::on_event(std::string event) {
  switch (static_cast<ExecutorEvent>(find_number(event, 1).value_or(0))) {
    case ExecutorEvent::subscribed: return on_subscribed(bytes_of(event, 2));
    case ExecutorEvent::acknowledged: return on_acknowledged(bytes_of(event, 3));
    case ExecutorEvent::launch: return on_launch(bytes_of(bytes_of(event, 4), 1));
    case ExecutorEvent::launch_group:
      for (const auto task : all_bytes_of(bytes_of(bytes_of(event, 8), 1), 1)) on_launch(task);
      return;
    case ExecutorEvent::kill:
      return life_.call([this, event = std::move(event)] {
        executor_.kill_task(bytes_of(bytes_of(event, 5), 1));
      });
    case ExecutorEvent::message:
      return life_.call([this, event = std::move(event)] {
        executor_.framework_message(bytes_of(bytes_of(event, 6), 1));
      });
    case ExecutorEvent::error: return fail(std::string(bytes_of(bytes_of(event, 7), 1)));
    case ExecutorEvent::shutdown: return shut_down();
    default: return;  // Heartbeats, and events of later versions.
  }
}

void ExecutorDriver::on_subscribed(std::string_view body) {
  const std::string executor(bytes_of(body, 1));
  const std::string framework(bytes_of(body, 2));
  const std::string agent(bytes_of(body, 3));
  bool is_new = false;
  {
    const std::lock_guard lock(mutex_);
    is_subscribed_ = true;
    for (std::string& call : std::exchange(unsent_, {})) life_.client().send(std::move(call));
    ++subscription_count_;
    is_new = !std::exchange(was_registered_, true);
  }
  life_.call([this, is_new, executor, framework, agent] {
    if (is_new) {
      executor_.registered(executor, framework, agent);
    } else {
      executor_.reregistered(agent);
    }
  });
}

void ExecutorDriver::on_launch(std::string_view task) {
  {
    const std::lock_guard lock(mutex_);
    tasks_[std::string(bytes_of(task, 2))] = task;
  }
  life_.call([this, copy = std::string(task)] { executor_.launch_task(copy); });
}

void ExecutorDriver::on_acknowledged(std::string_view body) {
  const std::lock_guard lock(mutex_);
  const std::string uuid(bytes_of(body, 2));
  tasks_.erase(std::string(bytes_of(body, 1)));
  updates_.erase(uuid);
  std::erase(update_order_, uuid);
}

void ExecutorDriver::shut_down() {
  kill_process_after(settings_->shutdown_grace_period);
  life_.call([this] { executor_.shutdown(); });
}

void ExecutorDriver::fail(std::string text) {
  life_.call([this, text = std::move(text)] {
    abort();
    executor_.error(text);
  });
}

// Returns the status with the fields that the agent requires.
std::string ExecutorDriver::complete(std::string_view status) const {
  std::string rest(status);
  for (const auto field :
       {update_agent_id, update_timestamp, update_executor_id, update_source, update_uuid}) {
    rest = without(rest, field);
  }
  const std::chrono::duration<double> now = std::chrono::system_clock::now().time_since_epoch();
  return MessageWriter(std::move(rest))
      .bytes(update_agent_id, MessageWriter().bytes(1, settings_->agent_id).take())
      .real(update_timestamp, now.count())
      .bytes(update_executor_id, MessageWriter().bytes(1, settings_->executor_id).take())
      .number(update_source, 2)  // SOURCE_EXECUTOR
      .bytes(update_uuid, make_uuid())
      .take();
}

DriverStatus ExecutorDriver::send_update(std::string_view status) {
  if (!life_.is_running()) return this->status();
  if (find_number(status, update_state) == task_staging) {
    fail("The executor sent TASK_STAGING, which only a master may do");
    return this->status();
  }
  const std::string update = complete(status);
  const std::string uuid(bytes_of(update, update_uuid));
  const std::lock_guard lock(mutex_);
  updates_[uuid] = update;
  update_order_.push_back(uuid);
  if (is_subscribed_) {
    life_.client().send(update_call(*settings_, update));
  } else {
    unsent_.push_back(update_call(*settings_, update));
  }
  return this->status();
}

DriverStatus ExecutorDriver::send_message(std::string_view data) {
  const std::lock_guard lock(mutex_);
  if (life_.is_running() && is_subscribed_) {
    life_.client().send(begin_executor_call(*settings_, call_message)
                            .bytes(6, MessageWriter().bytes(2, data).take())
                            .take());
  }
  return status();
}

}  // namespace cluster::v1client
