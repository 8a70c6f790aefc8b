// Implements the public class `TaskExecutor`: a core and its session on the node thread, handlers
// where the runtime delivers, and the calls between them.
#include "cluster/executor.hpp"

#include <atomic>
#include <cstdlib>
#include <mutex>
#include <utility>
#include <vector>

#include "agentlib/executor_client/core.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/text.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster {

namespace {

constexpr std::size_t data_max = 960 << 10;  // See `MasterLimits::status_data_max`.

std::string variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

}  // namespace

struct TaskExecutor::Impl : std::enable_shared_from_this<Impl>, runtime::SessionHandler {
  Impl(runtime::Host& h, TaskExecutorHandlers given) : host(h), handlers(std::move(given)) {}

  // Node thread only, up to `deliver`.
  void begin(const TaskExecutorOptions& options) {
    socket = unix_endpoint(options.sandbox + "/" + wire::executor_socket);
    core.emplace(options.framework, options.executor, host.now(),
                 host.logger().with_part("executor"),
                 executor::Times{.agent_timeout = options.agent_timeout});
    alarm = host.make_alarm([this] {
      feed([this](executor::Effects& effects) { core->on_time(host.now(), effects); });
    });
    alarm->set(core->deadline());
  }
  void end() {
    hang_up();
    alarm.reset();
    core.reset();
    const Error closed{Errc::closed, "this executor was closed"};
    for (auto& [number, promise] : std::exchange(flushing, {})) promise.complete(closed);
    for (Promise<void>& promise : std::exchange(ending, {})) promise.complete(closed);
  }

  template <class Input>
  void feed(Input input) {
    if (!core) return;
    executor::Effects effects;
    input(effects);
    for (auto& effect : effects) {
      if (auto* message = std::get_if<executor::Send>(&effect)) {
        // If sending fails, the session's `on_close` is already on its way.
        if (session) host.transport().send(session, wire::encode(message->message));
      } else if (std::holds_alternative<executor::Dial>(effect)) {
        // On these sockets, the lane of agents belongs to executors.
        session = host.transport().dial(socket, runtime::Lane::agent, *this);
      } else if (std::holds_alternative<executor::Hangup>(effect)) {
        hang_up();
      } else {
        tell(std::get<executor::Tell>(std::move(effect)));
      }
    }
    complete_flushes();
    alarm->set(core->deadline());
  }
  void hang_up() {
    if (session) host.transport().close(std::exchange(session, runtime::SessionId()));
  }
  void complete_flushes() {
    std::erase_if(flushing, [this](auto& item) {
      if (core->stored_until() <= item.first && !core->is_over()) return false;
      item.second.complete(core->stored_until() > item.first
                               ? Result<void>()
                               : Error{Errc::unreachable, "there is no agent any more"});
      return true;
    });
  }

  void on_open(runtime::SessionId from, const Endpoint&) override {
    if (from != session) return;
    feed([this](executor::Effects& effects) { core->on_open(host.now(), effects); });
  }
  void on_message(runtime::SessionId from, Bytes bytes) override {
    if (from != session) return;
    const auto message = wire::decode_executor_message(bytes.view());
    if (!message) {
      hang_up();
      return feed([&](executor::Effects& effects) {
        core->on_close(host.now(), message.error(), effects);
      });
    }
    feed([&](executor::Effects& effects) { core->on_message(host.now(), *message, effects); });
  }
  void on_close(runtime::SessionId from, const Error& why) override {
    if (from != session) return;
    session = {};
    feed([&](executor::Effects& effects) { core->on_close(host.now(), why, effects); });
  }

  void tell(executor::Tell news) {
    if (const auto* over = std::get_if<executor::TellEnded>(&news)) {
      result = over->error ? Result<void>(*over->error) : Result<void>();
      for (Promise<void>& promise : std::exchange(ending, {})) promise.complete(*result);
      return;
    }
    host.delivery()->execute([self = shared_from_this(), news = std::move(news)] {
      const std::lock_guard running(self->handling);
      if (!self->is_closed) self->show(news);
    });
  }

  // Runs where the runtime delivers.
  void show(const executor::Tell& news) {
    if (const auto* launch = std::get_if<executor::TellLaunch>(&news)) {
      if (handlers.on_launch) handlers.on_launch(*face, launch->task);
    } else if (const auto* kill = std::get_if<executor::TellKill>(&news)) {
      if (handlers.on_kill) handlers.on_kill(*face, kill->task, kill->grace);
    } else if (const auto* message = std::get_if<executor::TellMessage>(&news)) {
      if (handlers.on_message) handlers.on_message(*face, message->data);
    } else if (const auto* shutdown = std::get_if<executor::TellShutdown>(&news)) {
      if (handlers.on_shutdown) handlers.on_shutdown(*face, shutdown->grace);
    }
  }

  // Any thread may call it.
  template <class F>
  void call(F f) {
    host.post([self = shared_from_this(), f = std::move(f)]() mutable { f(*self); });
  }

  runtime::Host& host;
  runtime::HostHold hold = host.hold();
  const TaskExecutorHandlers handlers;
  TaskExecutor* face = nullptr;

  // Held while a handler runs, so that the destructor can wait for it.
  std::mutex handling;
  std::atomic<bool> is_closed = false;  // No handler may start any more.

  // These are used only on the node thread.
  Endpoint socket;
  std::optional<executor::Core> core;  // None after the end.
  runtime::SessionId session;
  std::unique_ptr<runtime::Alarm> alarm;
  std::vector<std::pair<std::uint64_t, Promise<void>>> flushing;  // With the last update's number.
  std::vector<Promise<void>> ending;
  std::optional<Result<void>> result;  // `ended` completes with it.
};

Result<std::unique_ptr<TaskExecutor>> TaskExecutor::start(Runtime& runtime,
                                                          TaskExecutorHandlers handlers,
                                                          TaskExecutorOptions options) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  if (options.sandbox.empty()) options.sandbox = variable("CLUSTER_SANDBOX");
  if (!options.framework) options.framework = FrameworkId(variable("CLUSTER_FRAMEWORK"));
  if (!options.executor) options.executor = TaskId(variable("CLUSTER_TASK"));
  if (options.sandbox.empty() || !rules::is_id(options.framework.value()) ||
      !rules::is_scoped_id(options.executor.value())) {
    return Error{Errc::invalid_argument,
                 "CLUSTER_SANDBOX, CLUSTER_FRAMEWORK and CLUSTER_TASK do not name an executor; let "
                 "a framework launch this program as a task with is_executor"};
  }
  auto impl = std::make_shared<Impl>(runtime.host(), std::move(handlers));
  std::unique_ptr<TaskExecutor> face(new TaskExecutor(impl));
  impl->face = face.get();
  impl->call([options = std::move(options)](Impl& self) {
    if (!self.is_closed) self.begin(options);
  });
  return face;
}

TaskExecutor::TaskExecutor(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

TaskExecutor::~TaskExecutor() {
  if (impl_->host.is_forked()) {
    runtime::leave_to_parent(std::move(impl_));
    return;
  }
  const auto threads = std::move(impl_->hold.threads);
  impl_->is_closed = true;
  runtime::run_on_node(impl_->host, [this] { impl_->end(); });
  // Waits for a running handler, unless this call comes from that handler.
  if (!impl_->host.delivery()->is_current()) const std::lock_guard running(impl_->handling);
}

Result<void> TaskExecutor::update(TaskStatus status) {
  if (impl_->host.is_forked()) return runtime::forked_error();
  std::string problem = rules::problem_of_scoped_id("the task's id", status.task.value());
  if (status.state == TaskState::staging) problem = "a task of an executor is never staging";
  if (status.data.size() > data_max) {
    problem = "the data of a status has at most " + std::to_string(data_max) + " bytes, not " +
              std::to_string(status.data.size());
  }
  if (!problem.empty()) return Error{Errc::invalid_argument, std::move(problem)};
  impl_->call([status = std::move(status)](Impl& self) mutable {
    self.feed([&](executor::Effects& effects) { self.core->update(std::move(status), effects); });
  });
  return {};
}

void TaskExecutor::send(Bytes message) {
  impl_->call([message = std::move(message)](Impl& self) mutable {
    self.feed([&](executor::Effects& effects) { self.core->send(std::move(message), effects); });
  });
}

Op<void> TaskExecutor::flush() {
  if (impl_->host.is_forked()) return Op<void>::ready(runtime::forked_error());
  Promise<void> promise(impl_->host.delivery());
  Op<void> op = promise.op();
  impl_->call([promise = std::move(promise)](Impl& self) mutable {
    if (!self.core) return promise.complete(Error{Errc::closed, "this executor was closed"});
    self.flushing.emplace_back(self.core->updates(), std::move(promise));
    self.complete_flushes();
  });
  return op;
}

Op<void> TaskExecutor::ended() {
  if (impl_->host.is_forked()) return Op<void>::ready(runtime::forked_error());
  Promise<void> promise(impl_->host.delivery());
  Op<void> op = promise.op();
  impl_->call([promise = std::move(promise)](Impl& self) mutable {
    if (self.result) return promise.complete(*self.result);
    if (!self.core) return promise.complete(Error{Errc::closed, "this executor was closed"});
    self.ending.push_back(std::move(promise));
  });
  return op;
}

}  // namespace cluster
