// A process launcher that prepares images, downloads and volumes of tasks, with the real
// supervisor.
#pragma once

#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/complete_agent.hpp"
#include "agentlib/container/host_features.hpp"
#include "agentlib/process/process_launcher.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "runtime/net/threads/threads_host.hpp"
#include "tests/unit/images/web_server.hpp"

namespace image_test {

class SeenRuns final : public LaunchObserver {
 public:
  void on_task_started(const TaskKey& key) override {
    std::lock_guard lock(mutex_);
    started_.push_back(key.task.value());
  }
  void on_task_ended(const TaskKey& key, const TaskEnd& end) override {
    std::lock_guard lock(mutex_);
    ended_.emplace(key.task.value(), end);
  }
  void on_task_progress(const TaskKey& key, const std::string& message) override {
    std::lock_guard lock(mutex_);
    progress_[key.task.value()] = message;
  }
  std::optional<TaskEnd> end_of(const std::string& task) {
    std::lock_guard lock(mutex_);
    const auto found = ended_.find(task);
    return found == ended_.end() ? std::nullopt : std::optional(found->second);
  }
  void forget(const std::string& task) {
    std::lock_guard lock(mutex_);
    ended_.erase(task);
  }
  std::string progress_of(const std::string& task) {
    std::lock_guard lock(mutex_);
    return progress_[task];
  }
  bool has_started(const std::string& task) {
    std::lock_guard lock(mutex_);
    return std::find(started_.begin(), started_.end(), task) != started_.end();
  }

 private:
  std::mutex mutex_;
  std::vector<std::string> started_;
  std::map<std::string, TaskEnd> ended_;
  std::map<std::string, std::string> progress_;
};

class PreparingWorld {
 public:
  PreparingWorld() : host_(RuntimeOptions{.security = Insecure{}}) {
    ::chmod(directory_.path().c_str(), 0755);
    support_ =
        find_host_support({.directory = directory_.path(), .supervisor = CLUSTER_TEST_SUPERVISOR});
    files.has_overlay = support_.no_overlay.empty();
  }
  ~PreparingWorld() {
    for (const std::string& task : launched_) destroy(task);
    for (const std::string& task : launched_) await_end(task);
    close();
  }

  // False, with a note, if tasks cannot have images here.
  bool has_images() const {
    if (!has_skopeo()) return false;
    if (support_.no_containers.empty()) return true;
    MARK_SKIPPED("this machine runs no containers: " << support_.no_containers);
    return false;
  }
  void open(const std::vector<TaskRow>& known = {}) {
    runtime::run_on_node(host_, [&] {
      launcher_ = std::make_unique<ProcessLauncher>(
          host_, ProcessLauncherOptions{.directory = directory_.path() + "/agent",
                                        .agent = AgentId("agent-test"),
                                        .supervisor = CLUSTER_TEST_SUPERVISOR,
                                        .isolation = "test",
                                        .files = files});
      launcher_->start(seen, known);
    });
  }
  void close() {
    runtime::run_on_node(host_, [&] { launcher_.reset(); });
  }
  void give_secrets(const std::string& task, const std::vector<wire::TaskSecret>& values) {
    runtime::run_on_node(host_, [&] { launcher_->give_secrets(key_of(task), values); });
  }
  void launch(const TaskSpec& spec) {
    launched_.push_back(spec.id.value());
    runtime::run_on_node(
        host_, [&] { launcher_->launch(key_of(spec.id.value()), wire::encode(spec), false); });
  }
  void destroy(const std::string& task) {
    runtime::run_on_node(host_, [&] {
      if (launcher_) launcher_->destroy(key_of(task));
    });
  }
  void terminate(const std::string& task) {
    runtime::run_on_node(host_, [&] { launcher_->terminate(key_of(task)); });
  }
  TaskEnd await_end(const std::string& task) {
    eventually([&] { return seen.end_of(task).has_value(); });
    return seen.end_of(task).value_or(TaskEnd{.reason = "it did not end"});
  }
  void restart(const TaskSpec& spec) {
    seen.forget(spec.id.value());
    runtime::run_on_node(
        host_, [&] { launcher_->restart(key_of(spec.id.value()), wire::encode(spec), false, 1); });
  }
  std::string output(const std::string& task, const char* file = "stdout") const {
    return contents_of(sandbox_directory(directory_.path() + "/agent", key_of(task)) + "/" + file);
  }
  const std::string& path() const { return directory_.path(); }

  TaskFilesOptions files{.modules = all_agent_modules()};
  SeenRuns seen;

 private:
  TestDirectory directory_;
  net::ThreadsHost host_;
  HostSupport support_;
  std::unique_ptr<ProcessLauncher> launcher_;
  std::vector<std::string> launched_;
};

inline TaskSpec image_task(const std::string& id, const std::string& image,
                           const std::string& shell) {
  TaskSpec spec = shell_task(id, shell);
  spec.settings.image = image;
  return spec;
}

inline TaskRow starting_row(const TaskSpec& spec) {
  return {.key = key_of(spec.id.value()),
          .spec = wire::encode(spec),
          .status = {.task = spec.id, .state = TaskState::starting, .sequence = 1}};
}

}  // namespace image_test
