// A process launcher on a directory of its own, for tests with real tasks.
#pragma once

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/complete_agent.hpp"
#include "agentlib/process/process_launcher.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "runtime/net/threads/threads_host.hpp"
#include "tests/unit/agentlib/support.hpp"

namespace agent_test {

inline const std::string test_cgroup_root = "cluster-test-" + std::to_string(::getpid());

class SeenTasks final : public LaunchObserver {
 public:
  void on_task_started(const TaskKey& key) override {
    std::lock_guard lock(mutex_);
    started_.push_back(key);
  }
  void on_task_stages(const TaskKey& key, const std::vector<wire::TaskSpan>& stages) override {
    std::lock_guard lock(mutex_);
    for (const wire::TaskSpan& stage : stages) {
      stages_[key] += stage.name + " ";
      is_in_order_ = is_in_order_ && stage.begins <= stage.ends;
    }
  }
  void on_task_ended(const TaskKey& key, const TaskEnd& end) override {
    std::lock_guard lock(mutex_);
    ended_.emplace(key, end);
  }
  void on_oom_kills(const TaskKey&, std::uint32_t count) override { oom_kills += count; }
  void on_problems(const std::vector<AgentProblem>& problems) override {
    std::lock_guard lock(mutex_);
    problems_ = problems;
  }

  bool has_problem(const std::string& kind) {
    std::lock_guard lock(mutex_);
    return std::ranges::count(problems_, kind, &AgentProblem::kind) > 0;
  }
  bool has_started(const std::string& task) {
    std::lock_guard lock(mutex_);
    return std::find(started_.begin(), started_.end(), key_of(task)) != started_.end();
  }
  std::optional<TaskEnd> end_of(const std::string& task) {
    std::lock_guard lock(mutex_);
    auto found = ended_.find(key_of(task));
    return found == ended_.end() ? std::nullopt : std::optional(found->second);
  }
  // The names of the task's stages.
  std::string stages_of(const std::string& task) {
    std::lock_guard lock(mutex_);
    return is_in_order_ ? stages_[key_of(task)] : "a stage ended before it began";
  }
  std::size_t ended() {
    std::lock_guard lock(mutex_);
    return ended_.size();
  }

  std::atomic<std::uint32_t> oom_kills = 0;

 private:
  std::mutex mutex_;
  std::vector<TaskKey> started_;
  std::map<TaskKey, std::string> stages_;
  bool is_in_order_ = true;
  std::map<TaskKey, TaskEnd> ended_;
  std::vector<AgentProblem> problems_;
};

inline bool has_process(pid_t pid) {
  auto stat = stat_of(pid);
  return stat && stat->state != 'Z';
}

// A launcher on a directory. Launchers can follow each other there, like restarts of an agent.
class LauncherWorld {
 public:
  explicit LauncherWorld(bool with_cgroups = false)
      : host_(RuntimeOptions{.security = Insecure{}}) {
    if (!with_cgroups) return;
    const CgroupOptions groups{.root = test_cgroup_root, .agent = "agent-test"};
    supervisor_groups_ = find_supervisor_groups(own_places(), groups);
    auto cgroups = open_cgroups(own_places(), groups);
    if (cgroups) {
      cgroups_ = std::move(*cgroups);
      roots_ = cgroups_->roots();
    } else {
      why_no_cgroups = cgroups.error().context;
    }
  }
  ~LauncherWorld() {
    for (const TaskSpec& spec : launched_) {  // Ends tasks that a failed test has left.
      auto supervisor = read_mark(run_directory(path(), {framework, spec.id}), supervisor_file);
      if (supervisor && is_alive(*supervisor)) {
        ::kill(supervisor->pid, destroy_signal);
        eventually([&] { return !has_process(supervisor->pid); });
      }
    }
    close();
  }

  // The next `open` uses these instead of the machine's cgroups.
  void use(std::unique_ptr<Cgroups> cgroups) { cgroups_ = std::move(cgroups); }
  const std::vector<std::string>& roots() const { return roots_; }
  const std::vector<std::string>& supervisor_groups() const { return supervisor_groups_; }

  std::uint64_t output_bytes_max = 64 << 20;
  std::unique_ptr<agentlib::TaskScope> scope;  // For the next `open`.

  void open(std::vector<TaskRow> known = {}, std::string supervisor = CLUSTER_TEST_SUPERVISOR) {
    seen = std::make_unique<SeenTasks>();
    runtime::run_on_node(host_, [&] {
      launcher_ = std::make_unique<ProcessLauncher>(
          host_, ProcessLauncherOptions{.directory = directory_.path(),
                                        .agent = AgentId("agent-test"),
                                        .supervisor = std::move(supervisor),
                                        .cgroups = std::move(cgroups_),
                                        .supervisor_groups = supervisor_groups_,
                                        .isolation = "test",
                                        .sandboxes_max = 3,
                                        .output_bytes_max = output_bytes_max,
                                        .files = {.modules = all_agent_modules()},
                                        .scope = std::move(scope)});
      launcher_->start(*seen, known);
    });
  }
  void close() {
    runtime::run_on_node(host_, [&] { launcher_.reset(); });
  }
  template <class F>
  void call(F f) {
    runtime::run_on_node(host_, [&] { f(*launcher_); });
  }
  void launch(const TaskSpec& spec) {
    launched_.push_back(spec);
    call([&](Launcher& launcher) { launcher.launch({framework, spec.id}, wire::encode(spec)); });
  }
  std::optional<TaskEnd> await_end(const std::string& task) {
    eventually([&] { return seen->end_of(task).has_value(); });
    return seen->end_of(task);
  }
  std::string output(const std::string& task, const char* file = "stdout") const {
    return contents_of(sandbox_directory(path(), key_of(task)) + "/" + file);
  }
  const std::string& path() const { return directory_.path(); }

  std::unique_ptr<SeenTasks> seen;
  std::string why_no_cgroups;

 private:
  TestDirectory directory_;
  net::ThreadsHost host_;
  std::unique_ptr<Cgroups> cgroups_;
  std::vector<std::string> roots_;
  std::vector<std::string> supervisor_groups_;
  std::unique_ptr<ProcessLauncher> launcher_;
  std::vector<TaskSpec> launched_;
};

inline TaskRow known_row(const TaskSpec& spec, TaskState state = TaskState::running) {
  return {.key = {framework, spec.id},
          .spec = wire::encode(spec),
          .status = {.task = spec.id, .state = state, .sequence = 2}};
}

inline pid_t pid_in(const std::string& text) { return static_cast<pid_t>(std::atoi(text.c_str())); }

}  // namespace agent_test
