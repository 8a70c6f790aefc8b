// Runs tasks as real processes: each has its own supervisor that outlives this process, a sandbox
// directory, and cgroups if available.
//
// A thread of its own does everything that may block for a moment (creating directories, starting
// processes, reading how they ended). What takes longer, such as pulling an image, happens on a
// thread for each task, so it delays no other task and a kill interrupts it. Destroy the launcher
// on the node thread; tasks continue to run.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <future>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "agentlib/files/tree_remover.hpp"
#include "agentlib/launcher.hpp"
#include "agentlib/limits/cgroup.hpp"
#include "agentlib/limits/group_remover.hpp"
#include "agentlib/limits/machine_watch.hpp"
#include "agentlib/preparation/disk_watch.hpp"
#include "agentlib/preparation/task_files.hpp"
#include "agentlib/process/directory_holder.hpp"
#include "agentlib/process/launch_loop.hpp"
#include "agentlib/process/launch_stages.hpp"
#include "agentlib/process/life_mark.hpp"
#include "agentlib/process/output_limiter.hpp"
#include "agentlib/process/run_files.hpp"
#include "agentlib/process/sandbox_keeper.hpp"
#include "agentlib/process/supervisor_server.hpp"
#include "agentlib/process/task_scope.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

struct ProcessLauncherOptions {
  std::string directory;  // The agent's directory; absolute.
  AgentId agent;
  std::string hostname;
  std::string supervisor;                      // The program's path; absolute.
  std::unique_ptr<Cgroups> cgroups;            // None: the limits of tasks are not enforced.
  std::vector<std::string> supervisor_groups;  // Cgroups that supervisors enter if they may.
  std::string isolation;
  std::uint32_t sandboxes_max = 200;
  std::chrono::system_clock::duration sandbox_age_max = std::chrono::hours(24);
  LogLimits log_limits{};
  std::uint64_t output_bytes_max = 64 << 20;  // Per output; 0: no limit.
  std::uint32_t output_files = 4;             // How many files have the output.
  TaskFilesOptions files{};                   // Without directories: they are below `directory`.
  std::unique_ptr<TaskScope> scope{};         // None without systemd.
};

class ProcessLauncher final : public Launcher {
 public:
  ProcessLauncher(runtime::Host& host, ProcessLauncherOptions options);
  ~ProcessLauncher() override;

  void start(LaunchObserver& observer, const std::vector<TaskRow>& known) override;
  void give_secrets(const TaskKey& key, const std::vector<wire::TaskSecret>& values) override;
  void launch(const TaskKey& key, const Bytes& spec, bool ends_with_agent) override;
  void restart(const TaskKey& key, const Bytes& spec, bool ends_with_agent,
               std::uint32_t restarts) override;
  void terminate(const TaskKey& key) override;
  void destroy(const TaskKey& key) override;
  void destroy_without_disk(const TaskKey& key) override;
  void restart_container(const TaskKey& key, const std::string& name) override;
  void set_limits(const TaskKey& key, const Bytes& spec, const Resources& for_tasks) override;
  void forget(const TaskKey& key) override;
  void release_files(const std::vector<TaskId>& tasks, const OnHeldFiles& done) override;
  void resolve_image(const wire::ResolveImage& request, OnDigest done) override;
  Result<wire::FetchedJobFiles> fetch_job_files(const wire::FetchJobFiles& request) override;
  std::string isolation() const override { return options_.isolation; }

 private:
  struct Request {  // Says what to run, and how.
    Bytes spec;
    bool ends_with_agent = false;
    std::uint32_t restarts = 0;  // How often it was restarted.
  };
  enum class Phase { preparing, starting, running, sealing, ended };
  struct Preparation {  // The result of a task's preparation.
    std::uint64_t number = 0;
    Request request;
    TaskSpec spec;
    Result<PreparedTask> prepared;
    LaunchStages stages;
  };
  struct Run {
    Phase phase = Phase::preparing;
    std::uint64_t preparation = 0;            // Identifies the result of `preparer`.
    std::jthread preparer;                    // While `preparing` or `sealing`.
    Images images;                            // Keeps their layers, also for a restart.
    std::shared_ptr<const void> image_files;  // The same for a task of an earlier agent.
    bool is_of_job = false;                   // It may have a result.
    bool has_outputs = false;
    bool starts_later = false;  // Its command may start long after its supervisor.
    bool has_network = false;   // Plugins connect it to a network of its own.
    // The loop's token: while `starting`, of the supervisor's answer, and then of its process.
    std::uint64_t watch = 0;
    bool wants_terminate = false;
    bool wants_destroy = false;
    bool has_told_start = false;
    bool was_told_to_end = false;
    bool has_failed = false;  // Set when it has ended.
    LaunchStages stages;
    std::uint64_t disk_bytes_max = 0;     // 0: no limit.
    std::vector<DiskWatchPlace> volumes;  // Only volumes with a size.
    std::vector<std::string> written_volumes;
    std::string disk_problem;  // Set when the task exceeded its limit.
    TaskCgroup cgroup;
    bool yields_memory = false;  // See `TaskLimits`.
  };

  struct Fetch {
    wire::FetchJobFiles request;
    Time asked_at{};
    std::future<wire::FetchedJobFiles> result;
    std::jthread thread;  // It calls `run_fetch`.
  };
  wire::FetchedJobFiles run_fetch(const wire::FetchJobFiles&, const std::stop_token& cancel);

  // Everything below is used only on the launcher's thread.
  void work();
  // Calls `f(observer)` on the node thread, unless there was another `start`.
  template <class F>
  void tell(F f) {
    host_.post(lifeline_.guard([this, start = current_, f = std::move(f)] {
      if (start == starts_) f(*observer_);
    }));
  }
  int pause_ms() const;
  void look_at_machine();
  // Returns the machine's problems before a launch. Launches in quick succession share one look.
  const std::vector<AgentProblem>& problems_now();
  void make_room();

  // launcher_job_files.cpp
  wire::FetchedJobFiles adopt_job_files(const std::string& staging, const wire::FetchJobFiles&,
                                        wire::FetchedJobFiles);

  // launcher_scope.cpp
  void look_at_scope();
  void hold_scope();
  void finish_shutdown();

  // recovery.cpp: finds the tasks of an earlier agent.
  void recover_all(const std::vector<TaskRow>& known);
  void look_for_reboot(const std::vector<TaskRow>& known) const;
  void recover(const TaskRow& row);
  void clean_up();

  // launcher_limits.cpp
  Result<void> limit(const TaskKey& key, Run& run, const TaskSpec& spec, LaunchOrder& order);
  void limit_running(const TaskKey& key, const Bytes& spec, const Resources& for_tasks);
  void limit_again(const TaskRow& row, const TaskCgroup& cgroup);
  void change_limits(const TaskKey& key, const TaskSpec& spec, const TaskCgroup& cgroup);
  void look_at_memory();
  void tell_oom_kills(const TaskKey& key, std::uint32_t total);
  void settle_oom_kills(const TaskKey& key, const Run& run, const ExitRecord& record, TaskEnd& end);
  void watch_disk(const TaskKey& key, const Run& run);
  void on_disk_exceeded(const TaskKey& key, const std::string& problem);

  // launching.cpp
  void launch_fresh(const TaskKey& key, const Request& request);
  void launch_again(const TaskKey& key, const Request& request);
  void begin(const TaskKey& key, Run& run, const Request& request);
  void prepare(const TaskKey& key, Run& run, const Request& request, PrepareRequest files);
  void on_prepared(const TaskKey& key, Preparation done);
  void run_order(const TaskKey& key, Run& run, const Request& request, const TaskSpec& spec,
                 LaunchOrder order);
  Result<void> list_outputs(const TaskKey& key, const TaskSettings& settings) const;
  Result<SecretTexts> secrets_of(const TaskKey& key, const TaskSpec& spec) const;
  void tell_progress(const TaskKey& key, std::uint64_t preparation, const std::string& message);

  void on_readable(std::uint64_t token);
  void on_answer(const TaskKey& key, Run& run, std::optional<SupervisorAnswer> answer);
  void attach(const TaskKey& key, Run& run, const ProcessMark& supervisor);
  void settle(const TaskKey& key, Run& run, WallTime ended_at = {});
  void end_with_results(const TaskKey& key, Run& run, TaskEnd how);
  void blame_volumes(const Run& run, TaskEnd& end) const;
  void tell_stages(const TaskKey& key, Run& run);
  void take_over_layer(const TaskKey&, const TaskSpec&);
  void tell_start(const TaskKey& key, Run& run);
  bool has_started(const TaskKey& key, const Run& run) const;
  void look_at_starts();
  void fail(const TaskKey& key, Run& run, std::string reason, std::string why);
  void end(const TaskKey& key, Run& run, TaskEnd end);
  void signal(const TaskKey& key, int number);
  void forget_run(const TaskKey& key);
  void watch(const TaskKey& key, Run& run, int file);
  void unwatch(Run& run);
  void abandon_runs();
  void leave_groups();

  runtime::Host& host_;
  const ProcessLauncherOptions options_;
  const LocalAgentMark mark_{options_.cgroups.get()};
  LaunchObserver* observer_ = nullptr;
  std::uint64_t starts_ = 0;   // Calls of `start`; node thread only.
  std::uint64_t current_ = 0;  // The one whose tasks `runs_` has.

  LaunchLoop loop_;
  SupervisorServer server_;
  TaskFiles files_;
  std::list<std::jthread> lookups_;  // They resolve images. Only the node thread uses the list.
  std::map<TaskKey, Run> runs_;      // Destroyed before `files_`, which their threads use.
  std::map<std::uint64_t, TaskKey> watched_;  // By the loop's tokens.
  // The node thread reads these too, because a disk may block the launcher's thread.
  std::map<TaskKey, ProcessMark> supervisors_;
  std::mutex supervisors_mutex_;
  std::uint64_t last_preparation_ = 0;
  std::set<TaskKey> starting_;  // Containers of these run, and their commands do not yet.
  std::map<TaskKey, SecretTexts> secrets_;  // Only in memory.
  GroupRemover groups_;
  TreeRemover removed_;
  SandboxKeeper keeper_;
  SandboxKeeper::Clock::time_point collect_at_{};
  OutputLimiter outputs_;
  MachineWatch machine_;
  std::vector<AgentProblem> problems_;  // As reported.
  std::vector<AgentProblem> latest_problems_;
  OutputLimiter::Clock::time_point latest_look_{};
  // When to check the machine again.
  OutputLimiter::Clock::time_point look_at_ = OutputLimiter::Clock::time_point::max();

  std::optional<AgentProblem> scope_problem_;  // Set while no task can start in the scope.
  std::uint64_t scope_watch_ = 0;              // The loop's token.
  // When to ask systemd for the scope again.
  OutputLimiter::Clock::time_point scope_retry_at_{};
  // When a shutdown stops waiting for the masters.
  OutputLimiter::Clock::time_point shutdown_deadline_{};

  std::stop_source thread_end_;           // It is requested when `thread_` has ended.
  std::map<std::string, Fetch> fetches_;  // By source. Only the node thread uses the map.

  LifeMark life_;
  runtime::Lifeline lifeline_;
  DiskWatch disks_;
  std::thread thread_;  // This is the last member, because the thread uses all others.
};

// Returns how often the task had been restarted when this order was written.
std::uint32_t restarts_of(const LaunchOrder& order);

}  // namespace cluster::agentlib
