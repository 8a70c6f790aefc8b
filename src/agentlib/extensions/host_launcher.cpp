#include "agentlib/extensions/host_launcher.hpp"

#include <filesystem>
#include <mutex>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/process/task_directory.hpp"
#include "api/wire/spec_codec.hpp"

namespace cluster::agentlib {

// Leads from any thread to the agent as long as that exists: the launcher may report later.
struct HostLauncher::Gate {
  std::mutex mutex;  // Guards `host`.
  runtime::Host* host = nullptr;
  // These are used only on the node thread.
  LaunchObserver* observer = nullptr;

  template <class Tell>
  static void tell(const std::shared_ptr<Gate>& gate, Tell tell) {
    std::lock_guard lock(gate->mutex);
    if (gate->host == nullptr) return;
    gate->host->post([gate, tell = std::move(tell)] {
      if (gate->observer != nullptr) tell(*gate->observer);
    });
  }
};

HostLauncher::HostLauncher(runtime::Host& host, const AgentOptions& options)
    : directory_(options.directory),
      launcher_(options.launcher),
      gate_(std::make_shared<Gate>()),
      keeper_(options.directory, options.sandboxes_max, options.sandbox_age_max,
              SandboxKeeper::delete_now, {options.log_bytes_max, options.log_age_max}) {
  gate_->host = &host;
  thread_ = std::thread([this] {
    while (loop_.run_commands()) loop_.wait(-1, [](std::uint64_t) {});
  });
}

HostLauncher::~HostLauncher() {
  loop_.close();
  thread_.join();
  for (const TaskKey& key : bound_) launcher_->destroy(key.framework, key.task);
  gate_->observer = nullptr;
  std::lock_guard lock(gate_->mutex);
  gate_->host = nullptr;
}

void HostLauncher::start(LaunchObserver& observer, const std::vector<TaskRow>& known) {
  gate_->observer = &observer;
  for (const TaskRow& row : known) {
    if (is_terminal(row.status.state) || row.is_restarting) continue;
    loop_.give([this, row] {
      run(row.key, row.spec, row.restarts, true);
      // Its agent has ended.
      if (row.ends_with_agent) launcher_->destroy(row.key.framework, row.key.task);
    });
  }
}

void HostLauncher::launch(const TaskKey& key, const Bytes& spec, bool ends_with_agent) {
  loop_.give([this, key, spec, ends_with_agent] {
    if (ends_with_agent) bound_.insert(key);
    remove_tree(task_directory(directory_, key));  // An earlier task with this id may have left it.
    keeper_.drop(key);
    run(key, spec, 0, false);
  });
}

void HostLauncher::restart(const TaskKey& key, const Bytes& spec, bool, std::uint32_t restarts) {
  loop_.give([this, key, spec, restarts] { run(key, spec, restarts, false); });
}

void HostLauncher::run(const TaskKey& key, const Bytes& bytes, std::uint32_t restarts,
                       bool is_known) {
  LaunchEvents events = events_of(key);
  auto spec = wire::decode_task_spec(bytes.view());
  const std::string sandbox = sandbox_directory(directory_, key);
  std::error_code error;
  std::filesystem::create_directories(sandbox, error);
  if (!spec) return events.on_ended({.reason = "launch_failed", .message = spec.error().context});
  if (error) {
    return events.on_ended(
        {.reason = "disk",
         .message = "cannot make its sandbox " + sandbox + ": " + error.message()});
  }
  const LaunchedTask task{.framework = key.framework,
                          .spec = *std::move(spec),
                          .sandbox = sandbox,
                          .restarts = restarts};
  if (is_known) {
    launcher_->recover(task, std::move(events));
  } else {
    launcher_->launch(task, std::move(events));
  }
}

LaunchEvents HostLauncher::events_of(const TaskKey& key) const {
  return {
      .on_progress =
          [gate = gate_, key](const std::string& message) {
            Gate::tell(gate, [key, message](LaunchObserver& observer) {
              observer.on_task_progress(key, message);
            });
          },
      .on_started =
          [gate = gate_, key] {
            Gate::tell(gate, [key](LaunchObserver& observer) { observer.on_task_started(key); });
          },
      .on_ended =
          [gate = gate_, key](const LaunchedTaskEnd& end) {
            const TaskEnd how{.exit = end.exit, .reason = end.reason, .message = end.message};
            Gate::tell(gate,
                       [key, how](LaunchObserver& observer) { observer.on_task_ended(key, how); });
          }};
}

void HostLauncher::terminate(const TaskKey& key) {
  loop_.give([this, key] { launcher_->terminate(key.framework, key.task); });
}

void HostLauncher::destroy(const TaskKey& key) {
  loop_.give([this, key] { launcher_->destroy(key.framework, key.task); });
}

void HostLauncher::forget(const TaskKey& key) {
  loop_.give([this, key] {
    bound_.erase(key);
    keeper_.add(key, SandboxKeeper::Clock::now());
    keeper_.collect(SandboxKeeper::Clock::now());
  });
}

}  // namespace cluster::agentlib
