// One program of a task: the task's own command, a sidecar or an init container. It runs as a plain
// process or in a container, and its output goes to files of its own.
#pragma once

#include <poll.h>
#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>

#include "agentlib/process/run_files.hpp"
#include "base/task/exit_rules.hpp"
#include "container/container.hpp"
#include "container/shared_spaces.hpp"
#include "launch_report.hpp"
#include "output_copier.hpp"
#include "task_process.hpp"

class Member {
 public:
  enum class Kind { command, init, sidecar, essential_sidecar };

  // `run` is the directory of its order. The name is empty for the task's own command.
  Member(Kind kind, std::string name, std::string run, cluster::agentlib::LaunchOrder order,
         bool ignores_exit = false, cluster::ExitRule rule = {})
      : kind_(kind),
        ignores_exit_(ignores_exit),
        name_(std::move(name)),
        run_(std::move(run)),
        order_(std::move(order)),
        rule_(std::move(rule)) {}
  Member(const Member&) = delete;

  Kind kind() const { return kind_; }
  bool ignores_exit() const { return ignores_exit_; }
  bool is_sidecar() const { return kind_ == Kind::sidecar || kind_ == Kind::essential_sidecar; }
  const std::string& run() const { return run_; }
  // "" for the task's own command, otherwise "the container proxy ", to begin a sentence.
  std::string title() const { return name_.empty() ? "" : "the container " + name_ + " "; }

  // Call it before `start` with all secrets of the task. The program can read only its own.
  void withhold_others(const cluster::agentlib::SecretTexts& secrets);
  // Sets the program's input. Call it before `start`; by default it reads nothing.
  void set_input(const InputFiles& input) { input_ = input; }
  // Returns none once the program runs, and otherwise why it does not.
  std::optional<cluster::agentlib::ExitRecord> start(SharedSpaces& shared);
  void log_terminal(int terminal) { output_->read_from(terminal); }
  pid_t process() const { return process_; }  // 0: it does not run.
  void ask_to_end() const;                    // With the signal of its order.
  void kill() const;                          // Its process group.
  // Call it after its process was reaped. Returns the status of the program, as of waitpid.
  int on_reaped(int status);

  // True if it is a sidecar that starts again after this end. `status` is as of waitpid.
  bool restarts_after(int status) const;
  // Returns when a running init container exceeds its time limit, in milliseconds; 0: never.
  std::int64_t overdue_at() const;
  // Plans the next start of a sidecar that has ended. The pause doubles each time, until it has run
  // for a while.
  void plan_restart(std::int64_t now_ms);
  std::int64_t restart_at() const { return restart_at_; }  // In milliseconds; 0: not planned.

  static constexpr int file_count = 2;
  void fill(pollfd* files) const;  // Fills in `file_count` entries.
  void copy_output(const pollfd* files);
  bool waits_for_reader() const;  // True: call `copy_output` again soon, also without an event.
  // Call it after everything that the program has started is dead: copies the rest of its output
  // and disconnects its network.
  int finish();  // Returns 0, or the errno with which the disk has refused a log.

 private:
  pid_t start_process(int report, SharedSpaces& shared, std::string& problem);
  std::optional<cluster::agentlib::ExitRecord> open_outputs();

  const Kind kind_;
  const bool ignores_exit_;
  const std::string name_;
  const std::string run_;
  const cluster::agentlib::LaunchOrder order_;
  InputFiles input_;
  const cluster::ExitRule rule_;
  bool hides_memory_ = false;
  std::optional<Container> container_;
  std::optional<OutputCopier> output_;
  std::optional<OutputCopier> error_;
  pid_t process_ = 0;
  std::int64_t started_at_ = 0;
  std::int64_t restart_at_ = 0;
  std::int64_t pause_ms_ = 0;
};

std::int64_t now_ms();  // On a clock that only goes forward.
