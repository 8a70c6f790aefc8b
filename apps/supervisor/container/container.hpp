// Starts programs in containers.
//
//   supervisor -> first process in the new namespaces -> program
//
// With `has_init` the first process stays: it reaps what the program leaves behind, and
// everything in the namespace dies with it. Otherwise it becomes the program itself.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "agentlib/process/run_files.hpp"
#include "container/mapped_mounts.hpp"
#include "container/shared_spaces.hpp"
#include "network/network_link.hpp"
#include "task_process.hpp"

class Container {
 public:
  // `order` has a container. If `shared` is not empty, the container uses its namespaces. Otherwise
  // it writes the result of the network's plugins to the run directory. `hides_memory`: the
  // supervisor has secrets that are not for this container.
  Container(const cluster::agentlib::LaunchOrder& order, const std::string& run_directory,
            SharedSpaces& shared, bool hides_memory)
      : order_(order),
        run_directory_(run_directory),
        shared_(shared),
        hides_memory_(hides_memory),
        network_(*order.container) {}
  Container(const Container&) = delete;
  ~Container();

  // Starts the first process. It reports a failure through `report`, which ends without a message
  // once the command runs. Returns -1 and sets `problem` and errno if there is no process.
  pid_t start(const StandardFiles& files, int report, std::string& problem);

  // Returns the status of the command, as of waitpid, after the first process has ended. None: it
  // died before the command, or it was the command.
  std::optional<int> command_status() const;

  // Call it once the command runs. From then on, failures of hooks are ignored.
  void on_started(pid_t first) const;
  // Call it after everything in the container has ended.
  void disconnect();

 private:
  [[noreturn]] void run_first_process(const MappedMounts& mapped, const StandardFiles& files,
                                      const LaunchReport& report);
  [[noreturn]] void run_below_init(const InputFiles& input, const LaunchReport& report) const;
  void die_with_supervisor() const;
  bool name_address() const;
  std::string hook_id() const;
  void run_poststop_hooks();
  bool run_runtime_hooks(pid_t first, std::string& problem);
  void run_creation_hooks(const LaunchReport& report) const;

  const cluster::agentlib::LaunchOrder& order_;
  const std::string& run_directory_;
  SharedSpaces& shared_;
  const bool hides_memory_;
  NetworkLink network_;
  bool needs_poststop_ = false;
  int go_[2] = {-1, -1};      // The first process waits here until its namespaces are ready.
  int status_[2] = {-1, -1};  // The first process writes the command's status here.
};
