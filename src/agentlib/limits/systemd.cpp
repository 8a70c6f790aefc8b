#include "agentlib/limits/systemd.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <thread>
#include <utility>

#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

// Returns the cgroup directory of a process if systemd runs this machine with cgroup v2 alone,
// otherwise "". A container may see the host's /run, but has another first process.
std::string group_under_systemd(const std::vector<CgroupPlace>& places) {
  if (::access("/run/systemd/system", F_OK) != 0) return {};
  if (read_file("/proc/1/comm").value_or("systemd\n") != "systemd\n") return {};
  const auto unified = std::ranges::find_if(places, [](const CgroupPlace& place) {
    return place.mount.is_v2 && place.mount.directory == "/sys/fs/cgroup";
  });
  return unified == places.end() ? std::string() : unified->directory;
}

// Slices contain units. Whatever is below a unit belongs to that unit.
std::string unit_in(const std::filesystem::path& below_manager) {
  for (const auto& part : below_manager) {
    if (part.extension() == ".service" || part.extension() == ".scope") return part.string();
  }
  return {};
}

}  // namespace

SubprocessOptions Systemd::command(std::vector<std::string> arguments) const {
  SubprocessOptions options{.arguments = std::move(arguments)};
  options.arguments.insert(options.arguments.begin() + 1, is_user ? "--user" : "--system");
  if (is_user) options.environment["XDG_RUNTIME_DIR"] = fmt::format("/run/user/{}", ::geteuid());
  return options;
}

Result<void> Systemd::run(std::vector<std::string> arguments) const {
  auto tool = Subprocess::start(command(std::move(arguments)));
  if (!tool) return std::move(tool).error();
  return (*tool)->finish();
}

std::optional<Systemd> find_systemd(const std::vector<CgroupPlace>& places) {
  const std::string own = group_under_systemd(places);
  if (own.empty()) return std::nullopt;
  Systemd systemd{.is_user = ::geteuid() != 0};
  if (systemd.is_user) {
    const std::string service = fmt::format("/user@{}.service", ::geteuid());
    const std::size_t at = own.find(service + "/");
    if (at == std::string::npos) return std::nullopt;
    systemd.group = own.substr(0, at) + service;
  } else {
    const std::filesystem::path init = group_under_systemd(find_places(
        read_file("/proc/self/mountinfo").value_or(""), read_file("/proc/1/cgroup").value_or("")));
    if (init.filename() != "init.scope") return std::nullopt;
    systemd.group = init.parent_path().string();
  }
  if (own.starts_with(systemd.group)) systemd.unit = unit_in(own.substr(systemd.group.size()));
  return systemd;
}

Result<void> leave_login_session(const std::string& scope) {
  const bool is_in_session = unit_in(group_under_systemd(own_places())).starts_with("session-");
  if (::geteuid() == 0 || !is_in_session) return {};
  // systemd-run can put only a new command into a scope.
  auto requested = Systemd{.is_user = true}.run(
      {"busctl", "--quiet", "call", "org.freedesktop.systemd1", "/org/freedesktop/systemd1",
       "org.freedesktop.systemd1.Manager", "StartTransientUnit", "ssa(sv)a(sa(sv))", scope, "fail",
       "2", "PIDs", "au", "1", std::to_string(::getpid()), "CollectMode", "s", "inactive-or-failed",
       "0"});
  if (!requested) return requested;
  // The call only queues a job.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (!find_systemd(own_places())) {
    if (std::chrono::steady_clock::now() >= deadline) {
      return Error{Errc::timed_out, "systemd did not start " + scope};
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return {};
}

std::string delegation_advice(const std::vector<CgroupPlace>& places) {
  const std::string own = group_under_systemd(places);
  if (own.empty() || ::geteuid() == 0 || find_systemd(places)) return {};
  if (unit_in(own).ends_with(".service")) {
    return "run the agent as root, or set Delegate=yes and DelegateSubgroup=main in its unit";
  }
  return "log in as this user, and start the agent with `systemd-run --user --scope`";
}

}  // namespace cluster::agentlib
