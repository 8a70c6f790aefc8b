// How a task runs beyond its command and its resources: image, isolation, network, files, health
// checks and restarts.
//
// Everything is optional: default settings run the command as a plain process on the agent's
// machine. The names of the fields are also the keys in job files and in JSON
// (docs/reference/jobfile.md). An agent that does not know a setting, or whose machine does not
// support it, never gets the task.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/backup_policy.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

enum class LinuxNamespace : std::uint8_t { pid, mount, ipc, uts, network, user, cgroup };

enum class NetworkMode : std::uint8_t {
  host = 0,     // The machine's network.
  none = 1,     // Only a loopback interface.
  bridge = 2,   // A private network with a way out; `ports` are reachable from outside.
  cni = 3,      // The CNI network that `NetworkSettings::name` names.
  cluster = 4,  // An address of its own, which its project reaches from all machines.
};

// Makes a port of the task reachable at a port of its machine.
struct PortMapping {
  std::string name{};            // Sets PORT_<NAME> in the environment; optional.
  std::uint16_t port = 0;        // The port that the task listens on. 0: the same as outside.
  std::string protocol = "tcp";  // Or "udp".
  // Clients use this port at the address of the task's service. 0: `port`.
  std::uint16_t service_port = 0;
  // The port of the machine, which the task's resources contain. 0: the lowest remaining one.
  std::uint16_t host_port = 0;
  friend bool operator==(const PortMapping&, const PortMapping&) = default;
};

// Opens a port of a service on the machines of all agents, like `ports` in a Compose file.
struct PublishedPort {
  std::string address{};  // An IPv4 address of a machine. Empty: all addresses.
  // The machine's port. 0: one from 20000 to 29999 that is derived from the service's name.
  std::uint16_t port = 0;
  std::uint16_t target = 0;      // The port that the task listens on.
  std::string protocol = "tcp";  // Or "udp".
  friend bool operator==(const PublishedPort&, const PublishedPort&) = default;
};

// A port that clients use with an alias.
struct ServiceAliasPort {
  std::uint16_t port = 0;
  std::uint16_t target = 0;      // The port that the task listens on. 0: `port`.
  std::string protocol = "tcp";  // Or "udp".
  std::string name{};            // For SRV queries; optional.
  friend bool operator==(const ServiceAliasPort&, const ServiceAliasPort&) = default;
};

// Another DNS name of a service in its project, like a Service of Kubernetes.
struct ServiceAlias {
  std::string name{};
  std::vector<ServiceAliasPort> ports{};  // All other ports are those of the service's own name.
  bool headless = false;  // The name resolves to the instances instead of a virtual IP address.
  friend bool operator==(const ServiceAlias&, const ServiceAlias&) = default;
};

struct NetworkSettings {
  NetworkMode mode = NetworkMode::host;
  std::string name{};
  std::vector<PortMapping> ports{};  // The nth entry gets the nth port of the task's resources.
  std::vector<std::string> dns{};    // Name servers. Empty: those of the machine.
  // Further names for /etc/hosts, with their addresses.
  std::map<std::string, std::string> hosts{};
  // The names of services lead to them also in a task without an image and a network of its own.
  bool names = false;
  // Clients of the service are led to instances on their own machine if one is ready there, and
  // otherwise to those whose agent has the same attribute `rack` or `zone`.
  bool near = false;
  std::vector<ServiceAlias> aliases{};   // Only for jobs with one stage.
  std::vector<PublishedPort> publish{};  // Only for jobs with one stage.
  std::vector<std::string> search{};     // DNS search domains. Empty: those of the machine.
  // While no instance is ready, the service's names and published ports route to running ones.
  bool route_unready = false;
  // For the mode `cluster`: tasks of a project reach each other only if they share one of these.
  // Empty: the segment "default".
  std::vector<std::string> segments{};
  bool internal = false;  // For the mode `cluster`: it cannot connect to addresses outside.
  std::vector<std::string> dns_options{};  // Further options for /etc/resolv.conf: "ndots:2".
  // For the mode `cluster`: in this task only, each key resolves like the name that is its value.
  std::map<std::string, std::string> links{};
  std::string mac_address{};  // For the mode `cluster`: "02:42:ac:11:00:02". Empty: any.
  friend bool operator==(const NetworkSettings&, const NetworkSettings&) = default;
};

enum class VolumeKind : std::uint8_t {
  host = 0,        // `source` is a path on the machine that the agent's operator allows.
  persistent = 1,  // `source` is a name. The volume stays on the machine after the task's end.
  sandbox = 2,     // `source` is a path in the task's sandbox.
  tmpfs = 3,       // Memory, which counts towards the task's limit.
};

// A volume in a storage system, which a CSI plug-in of the agent provides
// (docs/applications/csi-volumes.md).
struct ExternalVolume {
  std::string driver{};  // The plug-in's name. Empty: the volume is a directory of the machine.
  std::map<std::string, std::string> parameters{};  // For the plug-in, when it creates the volume.
  std::string id{};        // That of a volume which exists in the storage system. Empty: a new one.
  std::string snapshot{};  // A new volume begins with the contents of the snapshot with this id.
  std::string file_system{};  // "ext4". Empty: the plug-in chooses.
  std::vector<std::string> mount_options{};
  friend bool operator==(const ExternalVolume&, const ExternalVolume&) = default;
};

// Makes files available to the task at a path of its choice.
struct VolumeMount {
  VolumeKind kind = VolumeKind::host;
  std::string source{};
  // The path that a task with an image sees. Others find it below their sandbox: /data is ./data.
  // A persistent volume at "/" keeps the task's changes to its image.
  std::string target{};
  bool read_only = false;
  // In bytes. For `tmpfs`, 0 means half of the task's memory. That of a `persistent` volume counts
  // towards the task's `disk`; 0: no limit.
  std::uint64_t size_max = 0;
  // For `persistent` and `host`: several tasks may write at the same time. Otherwise a new version
  // of a service starts only after the instances of the old one have ended.
  bool shared = false;
  ExternalVolume csi{};  // For `persistent`.
  // For `host`: files have the same owners in the task's image as on the machine, as in Docker.
  bool map_ids = false;
  bool create = false;  // For `host`: a missing source is created as a directory.
  // Mounts only this file or directory of the volume. If it is missing when a container starts, it
  // is created as a directory. Not for `host`.
  std::string sub_path{};
  std::string mode{};   // For `tmpfs` and `sandbox`: the directory's permissions, in octal: "1777".
  std::string owner{};  // For `tmpfs`: the directory's owner, as "UID" or "UID:GID".
  // Only these containers get the mount; "." is the task's own command. Empty: all.
  // With this, a `tmpfs` may have a name in `source`; mounts with one name show the same files.
  std::vector<std::string> containers{};
  bool keep = false;  // For `persistent`: removing the project with its volumes does not delete it.
  bool no_exec = false;  // For `tmpfs`: its files cannot be executed.
  // For `persistent` in a service: instance 0 uses `source`, instance 1 "SOURCE-1", and so on.
  bool per_instance = false;
  VolumeBackupPolicy backup{};  // For `persistent`. Default: that of the project.
  // For `persistent`: a directory of the sandbox, such as an upload. A new volume begins with its
  // files instead of the image's.
  std::string initial_files{};
  bool must_exist = false;  // For `persistent`: the task fails instead of creating the volume.
  friend bool operator==(const VolumeMount&, const VolumeMount&) = default;
};

// A file that the agent puts into the sandbox before the task starts.
struct Download {
  // http://, https://, file:// or a path on the agent's machine, which every user of the machine
  // may read, or the agent's operator allows.
  std::string url{};
  // Below the sandbox. Empty: the last part of the URL; with `extract`, the sandbox itself.
  std::string path{};
  std::string sha256{};  // The expected checksum, in hexadecimal; empty: not checked.
  bool extract = false;  // Unpacks tar and zip archives.
  bool executable = false;
  bool cache = true;          // Keeps the file for other tasks of this agent.
  bool keep_archive = false;  // With `extract`: the archive stays beside what it contained.
  friend bool operator==(const Download&, const Download&) = default;
};

enum class CheckKind : std::uint8_t { command = 0, tcp = 1, http = 2, https = 3 };
enum class CheckPurpose : std::uint8_t {
  liveness = 0,   // A task that fails it is killed, and restarted by its policy.
  readiness = 1,  // A task that fails it runs on, but is not reported as ready.
};

struct HealthCheck {
  CheckKind kind = CheckKind::command;
  CheckPurpose purpose = CheckPurpose::liveness;
  std::vector<std::string> command{};  // Runs inside the task's container; exit code 0 is healthy.
  std::uint16_t port = 0;              // 0: the task's port with the number `port_index`.
  std::uint16_t port_index = 0;        // 0 is the first port.
  std::string path = "/";              // http and https: healthy if the status is 200 to 399.
  Duration delay = std::chrono::seconds(0);  // Time before the first check.
  // Failures do not count within this time after the start.
  Duration grace = std::chrono::seconds(10);
  Duration interval = std::chrono::seconds(10);
  Duration timeout = std::chrono::seconds(5);
  std::uint32_t failures_max = 3;  // Consecutive failures after which the task is unhealthy.
  // Replaces `interval` within `grace`, until the check has passed once. 0: `interval`.
  Duration start_interval{};
  friend bool operator==(const HealthCheck&, const HealthCheck&) = default;
};

// Runs the HEALTHCHECK of the task's image. A task whose image has none counts as healthy.
struct ImageCheck {
  bool enabled = false;
  CheckPurpose purpose = CheckPurpose::readiness;
  // These replace the values of the image unless they are 0. `HealthCheck` describes them.
  Duration grace{};
  Duration interval{};
  Duration timeout{};
  std::uint32_t failures_max = 0;
  Duration start_interval{};
  friend bool operator==(const ImageCheck&, const ImageCheck&) = default;
};

// Says after which exits an instance of a service runs again.
enum class RestartCondition : std::uint8_t { always = 0, on_failure = 1, never = 2 };

// Says whether the tasks of a job use what agents have reserved for their role or a role around it.
enum class ReservedResources : std::uint8_t {
  never = 0,
  prefer = 1,  // They use reserved resources first, and unreserved ones for the rest.
  only = 2,    // They use no unreserved resources except ports.
};

// Gives each task of a job its own host name.
enum class HostnameSuffix : std::uint8_t {
  none = 0,
  index = 1,  // "db-0", "db-1" ...
  task = 2,   // Hexadecimal digits that are derived from the task's id.
};

// Restarts in place: the agent starts the command again in the same sandbox, and the task stays the
// same for its framework.
struct RestartPolicy {
  std::uint32_t restarts_max = 0;            // 0: the task ends when its command ends.
  bool on_success = false;                   // Also restarts after exit code 0.
  Duration delay = std::chrono::seconds(1);  // Doubles with each restart up to `delay_max`.
  Duration delay_max = std::chrono::minutes(1);
  // Only a command that has exited by itself after running this long is restarted. 0: any.
  Duration run_min{};
  // With `run_min`: no restart follows these exit codes. Signal 9 counts as 137.
  std::vector<std::uint32_t> final_codes{};
  friend bool operator==(const RestartPolicy&, const RestartPolicy&) = default;
};

// A value that the operator stored with `cluster secrets set`. The cluster keeps it encrypted, and
// only the task can read it.
struct SecretUse {
  std::string name{};      // "web/db-password"
  std::string variable{};  // The environment variable that gets the value; empty: none.
  std::string file{};      // The path at which the task finds the value; empty: none.
  std::string mode{};      // The file's permissions, in octal: "0444". Empty: "0400".
  std::vector<std::string> containers{};  // As in `VolumeMount`.

  friend bool operator==(const SecretUse&, const SecretUse&) = default;
};

// A configuration file that the agent makes from a template, and makes again when the instances of
// services change (docs/reference/jobfile.md#templates).
struct ConfigTemplate {
  std::string path{};    // Where the task finds the file.
  std::string text{};    // The template, or ...
  std::string source{};  // ... the path of a file with it below the task's sandbox.
  // Follows a change of the file: "nothing", "restart" or "signal HUP".
  std::string on_change = "nothing";
  std::vector<std::string> containers{};  // As in `VolumeMount`.

  friend bool operator==(const ConfigTemplate&, const ConfigTemplate&) = default;
};

enum class ContainerKind : std::uint8_t {
  sidecar = 0,  // Starts before the task's command, and is stopped after that has ended.
  init = 1,     // Must succeed before the next container and the task's command start.
};

// A further program of the task. All containers of a task share its network, volumes, resources and
// lifetime; the task's own command is the main one. They start in the order of the list.
struct TaskContainer {
  std::string name{};  // 1 to 63 of [a-z0-9-]; for `cluster logs` and `cluster exec`.
  ContainerKind kind = ContainerKind::sidecar;
  std::string image{};                               // Empty: that of the task.
  std::vector<std::string> command{};                // Empty: the command of the image.
  std::map<std::string, std::string> environment{};  // Added to that of the task.
  std::string user{};                                // Empty: that of the task.
  std::string directory{};  // Working directory. Empty: the image's; without one the sandbox.
  bool essential = false;   // The task ends when this sidecar ends. Others restart.
  std::vector<HealthCheck> checks{};
  bool image_entrypoint = true;  // False: runs the command without the image's entrypoint.
  // Its end is ignored: a sidecar is not restarted, and an init container may fail.
  bool ignore_exit = false;
  // True: the following five settings replace those of the task, and an empty `user` means the
  // user of the image.
  bool own_privileges = false;
  bool read_only = false;
  std::vector<std::string> add_capabilities{};
  std::vector<std::string> drop_capabilities{};
  bool new_privileges = false;
  std::string seccomp = "default";
  bool own_environment = false;  // True: it does not inherit the task's `env`.
  // A sidecar restarts exactly if it has run this long, even an essential one. 0: no such rule.
  Duration run_min{};
  std::vector<std::uint32_t> final_codes{};  // As in `RestartPolicy`.
  Duration time_max{};  // The task fails if this init container runs longer. 0: no limit.

  friend bool operator==(const TaskContainer&, const TaskContainer&) = default;
};

enum class PlacementOperator : std::uint8_t {
  is = 0,       // The agent's attribute has this value.
  like = 1,     // The whole attribute matches this regular expression.
  unlike = 2,   // It does not, or the agent has no such attribute.
  unique = 3,   // No two tasks run on agents with the same value.
  same = 4,     // All tasks run on agents with the same value.
  spread = 5,   // Tasks are divided evenly among the values.
  at_most = 6,  // At most `value` tasks run on agents with the same value.
  near = 7,     // Only where a task of the service or job `value` runs.
  apart = 8,    // Only where no task of the service or job `value` runs.
};

// Says on which agents the tasks of one stage of a job may run.
struct PlacementRule {
  std::string attribute = "hostname";  // An attribute of agents, "hostname", or "agent" for its id.
  PlacementOperator rule = PlacementOperator::is;
  std::string value{};
  // 0: the rule always holds. Otherwise it is a preference: agents that fulfil rules with more
  // weight together are used first.
  std::uint32_t weight = 0;
  friend bool operator==(const PlacementRule&, const PlacementRule&) = default;
};

// How important a task of a job is. A more important one may take the place of others
// (docs/operations/quotas-and-priorities.md).
enum class TaskClass : std::uint8_t {
  standard = 0,  // `production` for services and `batch` for batches; never takes others' places.
  best_effort = 1,
  batch = 2,
  production = 3,
};
template <>
struct Words<TaskClass> {
  static constexpr std::array<std::string_view, 4> all{"standard", "best-effort", "batch",
                                                       "production"};
};

// Which end of the stages that it comes after lets a stage of a batch begin.
enum class StageCondition : std::uint8_t {
  succeeded = 0,    // All of them have succeeded.
  failed = 1,       // All have ended, and one has failed.
  ended = 2,        // All have ended.
  none_failed = 3,  // All have succeeded or were skipped.
};

// Where the task's command gets its standard input from.
enum class StandardInput : std::uint8_t {
  none = 0,  // It is empty.
  // From whoever connects to the task, such as `cluster run --interactive` and `--tty`. The command
  // starts when somebody has connected, and ends when that connection has ended.
  client = 1,
  terminal = 2,  // The same, but the command has a terminal as its input and output.
  // The command starts at once, and its input stays open while any number of clients come and go.
  open = 3,
  open_terminal = 4,  // The same with a terminal, whose output becomes the task's standard output.
};

// Replaces the command of a task with an image, and needs no program in that image.
enum class BuiltinCommand : std::uint8_t {
  none = 0,
  pause = 1,           // Waits until the task is stopped, for example so that files can be copied.
  describe_image = 2,  // Prints the digest and the configuration of the image as JSON.
};

// Files that a task of an earlier stage has left. The job scheduler sets these.
struct StageFiles {
  std::string task{};   // The id of that task.
  std::string agent{};  // The address of its agent: "10.0.0.7:5051".
  std::string path{};   // The directory below the sandbox where the files are wanted.
  friend bool operator==(const StageFiles&, const StageFiles&) = default;
};

// The results of an earlier stage, which a task gets as a file. The job scheduler sets these.
struct StageResults {
  std::string stage{};
  std::string variable{};  // This variable of the task has them. Empty: the agent asks the masters.
  bool wrap = false;       // The file has the variable's text as the only entry of a JSON list.
  friend bool operator==(const StageResults&, const StageResults&) = default;
};

// A file or directory of the submitter's machine, which the masters store for the tasks of a job.
struct Upload {
  std::string source{};
  // Below the sandbox. Empty: `source` if that is relative and has no "..", else its last part.
  std::string path{};
  std::string digest{};  // Identifies the stored contents. The client sets it when it uploads them.
  friend bool operator==(const Upload&, const Upload&) = default;
};

// Stands for the highest limit that the agent can set. Job files call it "unlimited".
inline constexpr std::uint64_t unlimited_process_limit = INT64_MAX;

// The limits of setrlimit(2), by name without "RLIMIT_": "nofile", "core" ...
struct ProcessLimit {
  std::uint64_t soft = 0;
  std::uint64_t hard = 0;
  friend bool operator==(const ProcessLimit&, const ProcessLimit&) = default;
};

// A task with `identity` acts for this user.
struct Submitter {
  std::string name{};
  std::vector<std::string> groups{};
  bool is_master = false;  // The job came from a master or its socket, which need no grants.
  // If another task has submitted the job, that task's `identity_rights` also apply.
  std::vector<std::string> rights{};
  // The user had these rights for a team's whole project. The task keeps them if the user leaves.
  std::vector<std::string> project_rights{};

  friend bool operator==(const Submitter&, const Submitter&) = default;
};

struct TaskSettings {
  // The root file system: "alpine:3", "docker://host:port/name:tag@digest", "oci:DIR:tag" or
  // "docker-archive:FILE". Empty: that of the machine.
  std::string image{};
  bool image_entrypoint = true;  // False: runs the command without the image's entrypoint.
  // "name", "id" or "id:group". Empty: the image's user, or the agent's default.
  std::string user{};
  std::string directory{};  // Working directory. Empty: the image's; without one the sandbox.
  std::string hostname{};
  // Namespaces of its own; the others are shared with the agent's machine. Tasks with an image
  // always have pid, mount, ipc and uts.
  std::vector<LinuxNamespace> isolate{};
  bool read_only = false;                       // The root file system cannot be written.
  std::vector<std::string> add_capabilities{};  // "NET_ADMIN"; "ALL".
  std::vector<std::string> drop_capabilities{};
  bool new_privileges = false;      // Allows programs with a set-user-id bit to gain privileges.
  std::string seccomp = "default";  // Or "none": all system calls are allowed.
  std::map<std::string, ProcessLimit> limits{};
  std::uint32_t processes_max = 0;     // 0: the agent's default.
  std::string cpuset{};                // The processors that the task may use: "0-3,8".
  std::vector<std::string> devices{};  // "/dev/fuse", "/dev/kvm:r".
  NetworkSettings network{};
  std::vector<VolumeMount> volumes{};
  std::vector<Download> downloads{};
  std::vector<HealthCheck> checks{};
  RestartPolicy restart{};
  Duration time_max{};  // The task is killed after this time; 0: no limit.
  std::vector<SecretUse> secrets{};
  std::vector<ConfigTemplate> templates{};
  std::vector<TaskContainer> containers{};
  // True: the task is an executor. It runs other tasks of its framework on the same agent, and
  // talks to the agent as cluster/executor.hpp describes.
  bool is_executor = false;
  // The id of the executor that runs this task, a task of the same framework with `is_executor`.
  // The task then has no process of its own. Empty: the agent starts the task's command.
  std::string executor{};
  // Only the job scheduler uses these rules; tasks of other frameworks must not have any.
  std::vector<PlacementRule> placement{};
  // When a service gives up an instance, that leaves the service's addresses at once and gets
  // SIGTERM after this time, so that clients can turn to others.
  Duration stop_delay{};
  // How long the task may go on while the masters cannot reach its agent. After that it counts as
  // lost. 0: at once, unless it writes to a bind mount or a service's volume that is not `shared`.
  Duration unreachable_max{};
  // The signal that asks the task to end: "SIGQUIT". Empty: the image's, or SIGTERM.
  std::string stop_signal{};
  // Only the job scheduler uses these five; tasks of other frameworks must not have any.
  std::string role{};  // On whose account the task runs: "eng/search". Empty: "*".
  TaskClass task_class = TaskClass::standard;
  std::uint32_t priority = 0;  // Within the class. The highest is the most important.
  bool gang = false;           // The tasks of the stage start together or not at all.
  // For services: the instances have fixed numbers, start, stop and are replaced one by one in this
  // order, and each has persistent volumes of its own (docs/applications/stateful-services.md).
  bool ordered = false;
  // Files and directories below the sandbox that tasks of later stages get. The agent keeps them
  // after the task's end. They may be patterns: "*.csv".
  std::vector<std::string> outputs{};
  std::vector<StageFiles> files_from{};
  StandardInput standard_input = StandardInput::none;
  // The rest is for stages of batches (docs/applications/batch.md). Only the job scheduler uses it.
  StageCondition when = StageCondition::succeeded;
  // The stage is skipped unless these stages, which it comes after, have these results.
  std::map<std::string, std::string> run_if{};
  // One task for each number, "1-1000:2", or for each text. A task finds its own in CLUSTER_INPUT.
  std::string array{};
  std::vector<std::string> inputs{};
  std::uint32_t running_max = 0;  // So many tasks of the stage run at a time; 0: no limit.
  // A task that has failed for good stops no others. The stage fails when all its tasks have ended.
  bool keep_going = false;
  // Only these failures are tried again: "exit 75", "exit 64-78", "signal 9", or a reason such as
  // "memory". Empty: all.
  std::vector<std::string> retry_on{};
  // The pause before the second attempt. It doubles with each failure up to `retry_delay_max`.
  // 0: short pauses, and none after a long run.
  Duration retry_delay{};
  Duration retry_delay_max{};
  Duration stage_time_max{};  // The stage fails this long after its first task began; 0: no limit.
  // For services: only tasks of these services and jobs may connect to the ports of its instances.
  // Empty: everybody may.
  std::vector<std::string> allow_from{};
  std::vector<Upload> uploads{};  // Only for tasks of jobs.
  std::vector<StageResults> results_from{};
  // All tasks of the project with this group name run on one agent, and stay there, so that they
  // can share persistent volumes. Only the job scheduler uses it.
  std::string colocate{};
  // Settings that only newer versions know, by name, with their values as JSON. This version passes
  // them on, and never runs a task that has one.
  std::map<std::string, std::string> newer{};
  // The client sets it from `JobSpec::project`. Empty: the default project. Only for tasks of jobs.
  std::string project{};
  bool cpu_burst = false;  // The task may use idle processors beyond its `cpus`.
  BuiltinCommand builtin = BuiltinCommand::none;
  // For batches: a task that was lost, drained or preempted has failed, and does not run again.
  bool at_most_once = false;
  // The resources of the whole `colocate` group, including members that are deployed within the
  // next 15 minutes: "cpus:6;mem:8GiB". Changing only this restarts no deployed service.
  std::string colocate_resources{};
  // True: PID 1 of a pid namespace is an init process, which reaps orphans. False: the command is.
  bool init = true;
  // For images: /sys and /sys/fs/cgroup show the task instead of the machine, /.dockerenv and
  // /etc/mtab exist, and the image's root may write /etc/hosts and /etc/resolv.conf.
  bool own_system_files = false;
  // For images on an agent that runs as root: the task has no user namespace, so its capabilities
  // apply to the machine's network and devices.
  bool host_users = false;
  HostnameSuffix hostname_suffix = HostnameSuffix::none;  // It is appended to `hostname`.
  std::string domainname{};
  std::vector<std::string> groups{};  // Supplementary groups, by name or id.
  // Kernel parameters of the task's own namespaces: "net.core.somaxconn".
  std::map<std::string, std::string> sysctls{};
  // The id of a group that owns the task's writable volumes, like `fsGroup` in Kubernetes.
  std::string volume_group{};
  double cpus_max = 0;  // With `cpu_burst`: the most processors that the task may use; 0: all.
  // For services: each VOLUME of the image without a mount is a persistent volume of the instance.
  bool image_volumes = false;
  ImageCheck image_check{};
  // For services: files outside volumes survive restarts of an instance, until the service changes.
  bool keep_files = false;
  RestartCondition restart_when = RestartCondition::always;  // For services.
  std::uint32_t restart_limit = 0;  // For services: the most restarts of an instance; 0: no limit.
  // A reader will attach to the output from its start. The task is slowed rather than losing any.
  bool await_reader = false;
  bool mem_burst = false;  // The task's `mem` is reserved, but is no limit.
  // The agent isolates the task from its machine and from other projects, also without an image.
  // The leader sets it for submitters who lack the permission `host` (docs/operations/security.md).
  bool confined = false;
  // For jobs: the task gets a token with its submitter's permissions in its project
  // (docs/operations/workload-identity.md).
  bool identity = false;
  // The token has only these of "view", "output", "run", "kill", "exec" and "secrets". Empty: all.
  std::vector<std::string> identity_rights{};
  Duration identity_lifetime{};  // Each token lasts this long, at most an hour. 0: 15 minutes.
  Submitter submitter{};  // The leader sets it for tasks with `identity`, and replaces any value.
  // The memory limit in MiB. The task's `mem` is then only its reservation. 0: `mem` is the limit.
  double mem_max = 0;
  // For gangs of batches: when rank 0 succeeds, the others are stopped, and the stage succeeds.
  bool ends_with_rank_0 = false;
  // For jobs. Reservations with labels or volumes belong to frameworks, and are never used.
  ReservedResources reserved = ReservedResources::never;
  // For images on an agent without root: this user, written like `user`, is the agent's own on the
  // machine. Tasks that share files need the same one. Empty: the agent chooses.
  std::string file_owner{};

  friend bool operator==(const TaskSettings&, const TaskSettings&) = default;
};

// Converts settings to and from JSON. `to_json` sorts the keys and omits fields with their default
// values, so equal settings give equal texts. `parse_task_settings` refuses unknown keys; its error
// begins with the place: "checks[0].interval: write a duration such as \"10s\", not 5".
std::string to_json(const TaskSettings&);
Result<TaskSettings> parse_task_settings(std::string_view json);

// Returns one line that says what is wrong and how to correct it; empty if the settings are valid.
std::string problem_of(const TaskSettings&);

}  // namespace cluster
