#include "agentlib/container/process_limits.hpp"

#include <linux/capability.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <map>

#include "agentlib/container/capabilities.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

const std::map<std::string, int, std::less<>>& limit_numbers() {
  static const std::map<std::string, int, std::less<>> numbers{
      {"as", RLIMIT_AS},           {"core", RLIMIT_CORE},         {"cpu", RLIMIT_CPU},
      {"data", RLIMIT_DATA},       {"fsize", RLIMIT_FSIZE},       {"locks", RLIMIT_LOCKS},
      {"memlock", RLIMIT_MEMLOCK}, {"msgqueue", RLIMIT_MSGQUEUE}, {"nice", RLIMIT_NICE},
      {"nofile", RLIMIT_NOFILE},   {"nproc", RLIMIT_NPROC},       {"rss", RLIMIT_RSS},
      {"rtprio", RLIMIT_RTPRIO},   {"rttime", RLIMIT_RTTIME},     {"sigpending", RLIMIT_SIGPENDING},
      {"stack", RLIMIT_STACK}};
  return numbers;
}

// Returns the highest limit that the agent can give to a task.
std::uint64_t highest_limit(int resource) {
  std::uint64_t highest = UINT64_MAX;
  rlimit own{};
  const bool may_raise = (own_capabilities() >> CAP_SYS_RESOURCE & 1) != 0;
  if (!may_raise && ::getrlimit(static_cast<__rlimit_resource>(resource), &own) == 0) {
    highest = own.rlim_max;
  }
  std::string files = read_file("/proc/sys/fs/nr_open").value_or("");
  files.resize(std::min(files.find('\n'), files.size()));
  if (std::uint64_t most = 0; resource == RLIMIT_NOFILE && parse_number(files, most)) {
    highest = std::min(highest, most);
  }
  return highest;
}

}  // namespace

Result<std::vector<ResourceLimit>> resolve_process_limits(const TaskSettings& settings) {
  // Files for Docker raise limits further than an ordinary user may.
  const bool lowers = settings.own_system_files && ::geteuid() != 0;
  std::vector<ResourceLimit> limits;
  for (const auto& [name, limit] : settings.limits) {
    auto number = limit_numbers().find(name);
    if (number == limit_numbers().end()) {
      return Error{Errc::invalid_argument,
                   "limits: there is no limit '" + name + "'; setrlimit(2) lists them"};
    }
    const std::uint64_t highest = highest_limit(number->second);
    const auto resolved = [&](std::uint64_t value) {
      return value == unlimited_process_limit || (lowers && value > highest) ? highest : value;
    };
    if (resolved(limit.hard) > highest) {
      return Error{Errc::invalid_argument, "limits: " + name + " can be at most " +
                                               std::to_string(highest) + " on this agent, not " +
                                               std::to_string(limit.hard)};
    }
    limits.push_back({.resource = number->second,
                      .soft = std::min(resolved(limit.soft), highest),
                      .hard = resolved(limit.hard)});
  }
  return limits;
}

}  // namespace cluster::agentlib
