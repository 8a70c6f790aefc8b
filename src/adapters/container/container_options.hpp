// The options of a container that Docker defined and other systems took over, and their conversion
// into task settings. Adapters only parse their syntax into `ContainerOptions`.
//
// The value of an option decides what becomes of it. One that changes results or protects something
// is obeyed or refused, and a harmless one is accepted (docs/adr/0051-container-options.md).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/task_settings.hpp"

namespace cluster::container {

// Provides the values of the options that are not set.
enum class ProcessModel : std::uint8_t {
  docker,  // The command is PID 1, has its own /sys, and may run setuid programs.
  native,  // The defaults of job files. Tasks without an image always have this model.
};

// A time or count of 0 means the value of the image, or else Docker's default.
struct HealthOptions {
  // {"NONE"}, {"CMD", PROGRAM, ...} or {"CMD-SHELL", LINE}. Empty: the image's HEALTHCHECK.
  std::vector<std::string> test{};
  CheckPurpose purpose = CheckPurpose::readiness;
  Duration interval{};
  Duration timeout{};
  Duration start_period{};
  Duration start_interval{};
  std::uint32_t retries = 0;
};

struct Ulimit {
  std::string name{};
  double soft = 0;  // Negative: unlimited.
  double hard = 0;
};

struct Device {
  std::string source{};
  std::string target{};       // Empty: `source`.
  std::string permissions{};  // Letters of "rwm". Empty: all.
};

struct Tmpfs {
  std::string target{};
  std::string options{};  // As for mount(8): "size=64m,mode=1770,uid=70".
};

struct HostEntry {
  std::string name{};
  std::string address{};
};

struct ContainerOptions {
  ProcessModel model = ProcessModel::docker;
  std::optional<bool> init{};
  bool tty = false;
  bool stdin_open = false;
  std::optional<HealthOptions> health{};  // Unset: no check, not even that of the image.

  bool privileged = false;
  bool read_only = false;
  std::vector<std::string> cap_add{};  // In any case, with or without "CAP_".
  std::vector<std::string> cap_drop{};
  std::vector<std::string> security_options{};  // "no-new-privileges", "seccomp=unconfined" ...
  std::vector<std::string> groups{};

  std::vector<Ulimit> ulimits{};
  std::vector<Device> devices{};
  std::vector<Tmpfs> tmpfs{};
  double shm_size = 0;  // In bytes; 0: the default.
  std::map<std::string, std::string> sysctls{};

  std::string hostname{};
  std::string domainname{};
  std::vector<std::string> dns{};
  std::vector<std::string> dns_search{};
  std::vector<std::string> dns_options{};
  std::vector<HostEntry> extra_hosts{};  // A name may have several entries.

  // The modes of namespaces: "", "private", "host", "container:NAME" ...
  std::string pid_mode{};
  std::string ipc_mode{};
  std::string uts_mode{};
  std::string userns_mode{};
  std::string cgroup_mode{};
  std::string runtime{};
  std::string log_driver{};
  bool has_gpus = false;  // The task reserves some, so it needs no special runtime for them.
};

// Names the members of `ContainerOptions` that can cause a loss.
enum class Option : std::uint8_t {
  health,
  privileged,
  cap_add,
  cap_drop,
  security_options,
  ulimits,
  devices,
  tmpfs,
  sysctls,
  extra_hosts,
  pid_mode,
  ipc_mode,
  uts_mode,
  userns_mode,
  cgroup_mode,
  runtime,
  log_driver,
};

enum class Severity : std::uint8_t {
  note,     // The container behaves the same without the value.
  warning,  // Most containers work without it.
  // Docker rejects it, and so do the APIs. Importers warn, because deployed files may have it.
  invalid,
  refusal,  // The container must not run.
};

struct Loss {
  Option option{};
  Severity severity{};
  std::string what{};  // Follows the option's name in a sentence: "has x, which ...".
  friend bool operator==(const Loss&, const Loss&) = default;
};
using Losses = std::vector<Loss>;

// Adds the options to `settings`, whose `image` and `network.mode` must be final. Lists and maps
// are extended, and an empty `hostname` keeps the present one. A tmpfs replaces a mount at its
// target.
Losses apply_options(const ContainerOptions&, TaskSettings& settings,
                     std::map<std::string, std::string>& environment);

// The same for a further container of a task, after the call for its main one. `container` gets its
// own health check, and its own privileges if they differ from the task's. Its tmpfs mounts name
// it. The task gets its devices, groups, sysctls and DNS settings, and the higher of two ulimits.
// `init`, `tty` and `stdin_open` are those of the main container.
Losses apply_options(const ContainerOptions&, TaskSettings& settings, TaskContainer& container);

}  // namespace cluster::container
