#include "agentlib/limits/cgroup_place.hpp"

#include <fcntl.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "base/files/owned_file.hpp"
#include "base/files/spawn.hpp"
#include "base/files/whole_file.hpp"
#include "base/text/parse.hpp"

namespace cluster::agentlib {

namespace {

// Limits of v1 above this mean "no limit": the kernel rounds the largest number to whole pages.
constexpr std::int64_t no_memory_limit = std::int64_t{1} << 60;

// mountinfo writes a space in a path as "\040".
std::string unescape(std::string_view path) {
  std::string plain;
  for (std::size_t i = 0; i < path.size(); ++i) {
    const bool is_escape = path[i] == '\\' && i + 3 < path.size();
    if (const auto code = is_escape ? to_number<int>(path.substr(i + 1, 3), 8) : std::nullopt) {
      plain += static_cast<char>(*code);
      i += 3;
    } else {
      plain += path[i];
    }
  }
  return plain;
}

// Returns nothing for "max".
std::optional<std::int64_t> number_in(std::string_view text) {
  return take_number<std::int64_t>(text);
}

std::optional<std::int64_t> read_number(const std::string& directory, const char* file) {
  return number_in(read_file(directory + "/" + file).value_or(std::string()));
}

template <class T>
void lower(std::optional<T>& limit, const T& other) {
  if (!limit || other < *limit) limit = other;
}

void lower_cpus(CgroupLimits& limits, std::optional<std::int64_t> quota,
                std::optional<std::int64_t> period) {
  if (!quota || !period || *quota <= 0 || *period <= 0) return;
  lower(limits.cpus, Scalar::thousandths(std::max<std::int64_t>(*quota * 1000 / *period, 1)));
}

void lower_by_group(CgroupLimits& limits, const CgroupMount& mount, const std::string& group) {
  if (mount.is_v2) {
    std::string text = read_file(group + "/cpu.max").value_or(std::string());
    auto words = split(text, " ", EmptyFields::drop);
    if (words.size() == 2) lower_cpus(limits, number_in(words[0]), number_in(words[1]));
    if (auto bytes = read_number(group, "memory.max")) lower(limits.mem_bytes, *bytes);
    return;
  }
  if (mount.has("cpu")) {
    lower_cpus(limits, read_number(group, "cpu.cfs_quota_us"),
               read_number(group, "cpu.cfs_period_us"));
  }
  if (!mount.has("memory")) return;
  if (auto bytes = read_number(group, "memory.limit_in_bytes"); bytes && *bytes < no_memory_limit) {
    lower(limits.mem_bytes, *bytes);
  }
  // This value also covers groups around a container, which are not visible from inside.
  std::string stat = read_file(group + "/memory.stat").value_or(std::string());
  constexpr std::string_view name = "hierarchical_memory_limit ";
  if (std::size_t at = stat.find(name); at != std::string::npos) {
    auto bytes = number_in(std::string_view(stat).substr(at + name.size()));
    if (bytes && *bytes < no_memory_limit) lower(limits.mem_bytes, *bytes);
  }
}

// Returns `group` and the groups around it, up to the mount's.
std::vector<std::string> with_parents(const CgroupPlace& place) {
  std::vector<std::string> groups{place.directory};
  while (groups.back().size() > place.mount.directory.size()) {
    groups.push_back(std::filesystem::path(groups.back()).parent_path().string());
  }
  return groups;
}

// systemd sets an attribute on delegated groups; older versions show it only to the superuser.
bool is_marked_delegated(const std::string& group) {
  for (const char* name : {"user.delegate", "trusted.delegate"}) {
    char value = 0;
    if (::getxattr(group.c_str(), name, &value, 1) == 1 && value == '1') return true;
  }
  return false;
}

bool is_writable(const std::string& group) {
  return ::access(group.c_str(), W_OK) == 0 &&
         ::access((group + "/cgroup.procs").c_str(), W_OK) == 0 &&
         ::access((group + "/cgroup.subtree_control").c_str(), W_OK) == 0;
}

// Asks systemd how it stops a service. Returns "" if there is no answer.
std::string kill_mode_of(const std::string& unit, bool is_users) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return {};
  OwnedFile answer(ends[0]);
  OwnedFile its_output(ends[1]);
  Spawn systemctl{.arguments = {"systemctl", "show", "--property=KillMode", "--value", "--", unit},
                  .searches_path = true,
                  .files = {Spawn::inherited, its_output.get(), Spawn::null_output}};
  if (is_users) systemctl.arguments.insert(systemctl.arguments.begin() + 1, "--user");
  const pid_t child = systemctl.start();
  if (child < 0) return {};
  its_output.close();
  constexpr std::size_t answer_size_max = 32;
  std::string mode = read_rest(answer.get(), answer_size_max).value_or("");
  answer.close();
  reap_child(child);
  while (mode.ends_with('\n')) mode.pop_back();
  return mode;
}

}  // namespace

bool CgroupMount::has(std::string_view option) const {
  auto all = split(controllers, ",");
  return std::find(all.begin(), all.end(), option) != all.end();
}

std::vector<CgroupMount> parse_mounts(std::string_view mountinfo) {
  // "36 35 98:0 /root /mount/point rw,noatime shared:1 - cgroup cgroup rw,cpu,cpuacct"
  std::vector<CgroupMount> mounts;
  for (std::string_view line : split(mountinfo, "\n")) {
    auto words = split(line, " ", EmptyFields::drop);
    auto dash = std::find(words.begin(), words.end(), "-");
    if (words.size() < 6 || words.end() - dash < 4) continue;
    if (dash[1] != "cgroup" && dash[1] != "cgroup2") continue;
    mounts.push_back({.directory = unescape(words[4]),
                      .is_v2 = dash[1] == "cgroup2",
                      .controllers = std::string(dash[3]),
                      .root = unescape(words[3])});
  }
  return mounts;
}

std::vector<CgroupPlace> find_places(std::string_view mountinfo, std::string_view own_groups) {
  std::vector<CgroupPlace> places;
  for (CgroupMount& mount : parse_mounts(mountinfo)) {
    std::string directory = mount.directory;
    // A line is "4:cpu,cpuacct:/system.slice/a.service", or "0::/system.slice/a.service" for v2.
    for (std::string_view line : split(own_groups, "\n")) {
      std::size_t first = line.find(':');
      std::size_t second = first == line.npos ? line.npos : line.find(':', first + 1);
      if (second == line.npos) continue;
      std::string_view controllers = line.substr(first + 1, second - first - 1);
      if (mount.is_v2 ? !controllers.empty()
                      : controllers.empty() || !mount.has(split(controllers, ",").front())) {
        continue;
      }
      std::string_view path = line.substr(second + 1);
      std::string_view root = mount.root == "/" ? std::string_view() : std::string_view(mount.root);
      if (!path.starts_with(root) || path.starts_with("/..")) break;
      path.remove_prefix(root.size());
      std::string own = mount.directory + std::string(path == "/" ? std::string_view() : path);
      // Some containers see the machine's paths but only their own groups.
      if (path.starts_with("/") && ::access(own.c_str(), F_OK) == 0) directory = std::move(own);
      break;
    }
    places.push_back({.mount = std::move(mount), .directory = std::move(directory)});
  }
  return places;
}

std::vector<CgroupPlace> own_places() {
  return find_places(read_file("/proc/self/mountinfo").value_or(std::string()),
                     read_file("/proc/self/cgroup").value_or(std::string()));
}

CgroupLimits smallest_limits(const std::vector<CgroupPlace>& places) {
  CgroupLimits limits;
  for (const CgroupPlace& place : places) {
    for (const std::string& group : with_parents(place)) lower_by_group(limits, place.mount, group);
  }
  return limits;
}

std::string delegated_group(const CgroupPlace& place) {
  std::vector<std::string> groups = with_parents(place);
  for (const std::string& group : groups) {
    if (is_marked_delegated(group)) return group;
  }
  if (::geteuid() == 0) return place.mount.directory;
  std::string highest = place.mount.directory;
  for (const std::string& group : groups) {
    if (!is_writable(group)) break;
    highest = group;
  }
  return highest;
}

std::string service_that_kills(const std::vector<CgroupPlace>& places,
                               const std::vector<std::string>& groups) {
  for (const CgroupPlace& place : places) {
    if (!place.mount.is_v2 && !place.mount.has("name=systemd")) continue;
    std::vector<std::string> around = with_parents(place);
    auto own = std::find_if(around.begin(), around.end(), [](const std::string& group) {
      return group.ends_with(".service") || group.ends_with(".scope");
    });
    if (own == around.end() || own->ends_with(".scope")) continue;
    const std::string& service = *own;
    bool is_outside = std::any_of(groups.begin(), groups.end(), [&](const std::string& group) {
      return group.starts_with(place.mount.directory + "/") && !group.starts_with(service + "/");
    });
    if (is_outside) continue;
    std::string unit = std::filesystem::path(service).filename().string();
    std::string mode = kill_mode_of(unit, service.find("/user@") != service.npos);
    if (mode != "process" && mode != "none") return unit;
  }
  return {};
}

}  // namespace cluster::agentlib
