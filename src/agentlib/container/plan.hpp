// The container part of a launch order: plain data that tells the supervisor how to isolate a task.
// The agent resolves all names (users, capabilities, limits) before it writes the plan.
//
// Paths of the machine are those that the supervisor sees. Paths of the container are absolute and
// are resolved inside the new root file system, so links in an image cannot lead out of it.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cluster::agentlib {

// A task with an image finds its sandbox here. Other tasks see it at its path on the machine.
inline constexpr const char* sandbox_in_image = "/sandbox";

// The ids [inside, inside + count) of a user namespace are [outside, outside + count) around it.
struct IdRange {
  std::uint32_t inside = 0;
  std::uint32_t outside = 0;
  std::uint32_t count = 1;
  friend bool operator==(const IdRange&, const IdRange&) = default;
};

struct MountPlan {
  std::string target{};  // In the container. Created if it is missing in an image.
  std::string source{};  // A file or directory of the machine, with everything mounted below it.
  std::string type = "bind";  // Or a file system without `source`: "tmpfs", "proc", "devpts" ...
  std::string options{};      // The file system's options: "size=65536,mode=1777".
  bool read_only = false;
  bool has_devices = false;  // Device files in `source` can be used.
  bool is_optional = false;  // Skipped if `source` or the file system is unavailable.
  bool maps_ids = false;     // Its files have the same owners inside the user namespace as outside.
  bool no_exec = false;
  std::string sub_path{};  // Only this part of `source` is mounted. It is created if it is missing.
  std::optional<std::uint32_t> group{};  // All of `source` is first shared with this group.
  // With `has_host_users`: its files are stored with the outside ids of the plan's maps.
  bool is_shifted = false;
  friend bool operator==(const MountPlan&, const MountPlan&) = default;
};

struct LinkPlan {
  std::string target{};  // The link's path in the container.
  std::string leads_to{};
  friend bool operator==(const LinkPlan&, const LinkPlan&) = default;
};

// A limit of setrlimit(2).
struct ResourceLimit {
  int resource = 0;  // RLIMIT_*
  std::uint64_t soft = 0;
  std::uint64_t hard = 0;
  friend bool operator==(const ResourceLimit&, const ResourceLimit&) = default;
};

// A plugin of the Container Network Interface (CNI). It runs on the machine as the agent's user.
struct NetworkPlugin {
  std::string program{};  // Its path.
  std::string config{};   // A JSON object.
  friend bool operator==(const NetworkPlugin&, const NetworkPlugin&) = default;
};

// The points at which the OCI runtime specification runs hooks. The numbers are stored.
enum class HookStage : std::uint8_t {
  create_runtime,
  create_container,
  start_container,
  poststart,
  poststop
};

struct HookPlan {
  HookStage stage = HookStage::create_container;
  std::string program{};
  std::vector<std::string> arguments{};  // They begin with the program's name.
  std::vector<std::string> environment{};
  std::uint32_t timeout_seconds = 60;
  friend bool operator==(const HookPlan&, const HookPlan&) = default;
};

struct ContainerPlan {
  std::uint32_t namespaces = 0;  // CLONE_NEW* of clone(2), as a set of flags.
  std::vector<IdRange> users{};  // Required with CLONE_NEWUSER, like `groups`.
  std::vector<IdRange> groups{};

  // The plugins that connect the task's own network, in this order, and their name for the task.
  std::vector<NetworkPlugin> plugins{};
  std::string plugin_path{};  // The directories with plugins, separated by ':'.
  std::string network_id{};
  std::string mac_address{};  // Empty: the plugins choose it.
  // A name for the address that the task gets from the plugins, for its /etc/hosts; empty: none.
  std::string name_of_address{};

  // The root file system: layers on top of each other, the lowest first, and `upper` above them,
  // which takes all changes. Without `upper`, the only layer is a copy that belongs to the task.
  // No layers: the machine's root.
  std::vector<std::string> layers{};
  std::string upper{};
  std::string work{};  // An empty directory beside `upper`, for overlayfs.
  bool read_only = false;

  // Directories of the image that the task can write although its root is read-only. They are
  // created if they are missing.
  std::vector<std::string> volumes{};
  std::vector<MountPlan> mounts{};  // In this order.
  std::vector<LinkPlan> links{};
  std::vector<std::string> masked{};           // Paths that appear empty.
  std::vector<std::string> read_only_paths{};  // Paths that cannot be written.

  std::string hostname{};   // Empty: unchanged.
  std::string directory{};  // The working directory, in the container.

  // False: the task keeps the ids and capabilities of the agent's user.
  bool sets_user = false;
  std::uint32_t user = 0;  // Inside the user namespace, if there is one.
  std::uint32_t group = 0;
  std::vector<std::uint32_t> more_groups{};
  bool keeps_groups = false;               // It has the agent's supplementary groups instead.
  std::uint64_t capabilities = 0;          // The most that any process of the task can get.
  std::uint64_t ambient_capabilities = 0;  // A task that is not root starts with these.

  bool new_privileges = false;  // Set-user-id programs gain privileges.
  std::string seccomp{};        // A program of `sock_filter` instructions; empty: no filter.
  std::vector<ResourceLimit> limits{};

  bool omits_init = false;            // The command itself is PID 1 of its pid namespace.
  bool has_own_system_files = false;  // See `TaskSettings::own_system_files`.
  // The part of `more_groups` that commands of other users in the task get, too.
  std::vector<std::uint32_t> added_groups{};
  std::string domainname{};
  std::vector<std::string> sysctls{};  // "NAME=VALUE"
  bool has_empty_root = false;  // Without layers: the root has only the plan's mounts and links.
  std::vector<std::string> blocked_ranges{};  // See `ConfinementOptions`.
  std::vector<HookPlan> hooks{};              // Only with layers.

  friend bool operator==(const ContainerPlan&, const ContainerPlan&) = default;
};

// False if the container sees the machine's root file system.
bool has_own_root(const ContainerPlan& plan);
// True if PID 1 of the container is a process of the supervisor, and the command is its child.
bool has_init(const ContainerPlan& plan);
// True if the container has an image but no user namespace. Its id maps then apply only to files.
bool has_host_users(const ContainerPlan& plan);

// Appends the plan's fields to a launch order.
void put_plan(std::string& out, const ContainerPlan& plan);
// Takes a field of a launch order. Returns false if its value is malformed; ignores fields that do
// not belong to a plan.
bool take_plan_field(ContainerPlan& plan, std::string_view name, std::string_view value);

}  // namespace cluster::agentlib
