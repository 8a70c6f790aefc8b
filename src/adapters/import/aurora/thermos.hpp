// Turns the processes of an Aurora task into one command. They share a file system and may run in
// any partial order, which the containers of a task cannot, so a Bash script supervises them as
// Aurora's executor Thermos did. Aurora's command lines need Bash anyway. Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "cluster/job_spec.hpp"

namespace cluster::importing::aurora {

// Command lines may contain this; the script replaces it by the machine's name.
inline constexpr const char* hostname_reference = "{{mesos.hostname}}";

struct ThermosProcess {
  std::string name{};
  std::string line{};
  std::uint32_t failures_max = 1;  // 0: no limit.
  std::uint32_t pause_seconds = 5;
  bool is_daemon = false;
  bool is_ephemeral = false;
  bool is_final = false;
  std::set<std::size_t> after{};  // These processes must have succeeded first.
};

// The task gets this POST request, and some time, before its processes are signalled.
struct ShutdownRequest {
  std::string port{};
  std::string path{};
  std::uint32_t wait_seconds = 5;
};

struct ThermosTask {
  std::vector<ThermosProcess> processes{};
  std::uint32_t failures_max = 1;  // 0: no limit.
  std::uint32_t running_max = 0;   // 0: no limit.
  std::uint32_t finalization_seconds = 30;
  std::vector<ShutdownRequest> shutdown{};
};

// Returns why the order of the processes can never be fulfilled, or "".
std::string problem_of_order(const ThermosTask&);

// Sets the stage's command, and how it is stopped.
void set_command(const ThermosTask&, StageSpec&);

}  // namespace cluster::importing::aurora
