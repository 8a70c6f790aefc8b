#include "agentlib/container/confinement.hpp"

#include <linux/capability.h>
#include <sched.h>
#include <unistd.h>

#include <filesystem>
#include <map>

#include "agentlib/container/capabilities.hpp"
#include "base/files/address_range.hpp"

namespace cluster::agentlib {
namespace {

constexpr const char* machine_directories[] = {"/bin",    "/etc", "/lib",  "/lib32", "/lib64",
                                               "/libx32", "/opt", "/sbin", "/usr"};
constexpr const char* own_configuration = "/etc/cluster";
constexpr const char* confined_program_directory = "/run/cluster-bin";
// With these, a task could remove its packet filter, send packets past it, or uncover hidden files.
constexpr std::uint64_t escaping_capabilities =
    1U << CAP_NET_ADMIN | 1U << CAP_NET_RAW | 1U << CAP_SYS_ADMIN;

// Says for paths without links whether they are visible. The innermost entry counts.
class MachineView {
 public:
  explicit MachineView(const ConfinementOptions& options) {
    for (const char* path : machine_directories) add(path, true);
    for (const std::string& path : options.visible_paths) add(path, true);
    add(options.program, true);
    add(own_configuration, false);
    for (const std::string& path : options.hidden_paths) add(path, false);
  }

  bool shows(std::string path) const {
    for (; path.starts_with('/'); path.resize(path.rfind('/'))) {
      if (const auto found = paths_.find(path); found != paths_.end()) return found->second;
    }
    return false;
  }

  void add_to(ContainerPlan& plan) const {
    for (const auto& [path, is_visible] : paths_) {  // A directory precedes its contents.
      if (is_visible == shows(path.substr(0, path.rfind('/')))) continue;
      if (is_visible) {
        plan.mounts.push_back({.target = path, .source = path, .read_only = true});
      } else if (std::error_code error; std::filesystem::is_directory(path, error)) {
        plan.mounts.push_back(
            {.target = path, .type = "tmpfs", .options = "mode=755,size=4k", .read_only = true});
      } else {
        plan.masked.push_back(path);
      }
    }
    plan.links.insert(plan.links.end(), links_.begin(), links_.end());
  }

 private:
  void add(std::string path, bool is_visible) {
    while (path.ends_with('/')) path.pop_back();
    std::error_code error;
    const std::string real = std::filesystem::canonical(path, error).string();
    if (error) return;
    paths_[real] = is_visible;
    if (is_visible && real != path) links_.push_back({.target = path, .leads_to = real});
  }

  std::map<std::string, bool> paths_;
  std::vector<LinkPlan> links_;
};

std::string why_not_confinable(const ContainerPlan& plan, const TaskSettings& settings) {
  if ((plan.namespaces & CLONE_NEWNET) == 0)
    return "use the machine's network; set network.mode to cluster, bridge or none";
  if (settings.host_users) return "have host_users";
  const auto added = parse_capabilities(settings.add_capabilities);
  if (added && (*added & escaping_capabilities) != 0)
    return "add the capabilities NET_ADMIN, NET_RAW and SYS_ADMIN";
  if (!settings.image.empty()) return {};
  if (!settings.add_capabilities.empty()) return "add capabilities without an image";
  if (plan.user == 0) return "run as root without an image; leave out user";
  return {};
}

}  // namespace

std::string problem_of_confinement(const ConfinementOptions& options) {
  for (const std::string& path : options.visible_paths) {
    if (path.starts_with('/') && std::filesystem::path(path).lexically_normal().has_relative_path())
      continue;
    return "a path that confined tasks may read must be below /, unlike \"" + path + "\"";
  }
  for (const std::string& range : options.blocked_ranges) {
    if (parse_address_range(range)) continue;
    return "a blocked range is an address or a CIDR block such as 192.0.2.0/24, not \"" + range +
           "\"";
  }
  return {};
}

Result<void> confine_plan(ContainerPlan& plan, const TaskSettings& settings,
                          const ConfinementOptions& options) {
  if (const std::string why = why_not_confinable(plan, settings); !why.empty())
    return Error{Errc::invalid_argument, "a confined task cannot " + why};
  plan.capabilities &= ~escaping_capabilities;
  plan.blocked_ranges = options.blocked_ranges;
  plan.has_empty_root = settings.image.empty();
  // A user without an account would have root's group.
  if (plan.has_empty_root && plan.group == 0 && ::geteuid() == 0) plan.group = plan.user;
  return {};
}

void add_machine_view(ContainerPlan& plan, const ConfinementOptions& options) {
  for (const char* path : {"/tmp", "/var/tmp"}) {
    plan.mounts.push_back(
        {.target = path, .type = "tmpfs", .options = "mode=1777", .read_only = plan.read_only});
  }
  MachineView(options).add_to(plan);
  if (options.program.empty()) return;
  plan.links.push_back({.target = std::string(confined_program_directory) + "/cluster",
                        .leads_to = options.program});
}

void add_program_to_path(std::vector<std::string>& environment) {
  for (std::string& variable : environment) {
    if (variable.starts_with("PATH=")) variable.append(":").append(confined_program_directory);
  }
}

bool is_visible_when_confined(const std::string& path, const ConfinementOptions& options) {
  return MachineView(options).shows(path);
}

}  // namespace cluster::agentlib
