#include "agentlib/container/translate.hpp"

#include <sched.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <filesystem>

#include "agentlib/container/capabilities.hpp"
#include "agentlib/container/confinement.hpp"
#include "agentlib/container/container_files.hpp"
#include "agentlib/container/decision.hpp"
#include "agentlib/container/ids.hpp"
#include "agentlib/container/network.hpp"
#include "agentlib/container/process_limits.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/seccomp.hpp"
#include "agentlib/container/task_devices.hpp"
#include "agentlib/container/users.hpp"
#include "agentlib/files/disk_use.hpp"
#include "agentlib/files/file_access.hpp"
#include "agentlib/modules/images_module.hpp"
#include "agentlib/modules/missing_modules.hpp"
#include "agentlib/modules/network_module.hpp"
#include "agentlib/retention/archive_files.hpp"
#include "api/model/agent_network.hpp"
#include "api/model/task_class.hpp"
#include "base/task/process_model.hpp"

namespace cluster::agentlib {

namespace {

std::uint64_t size_of_layers(const Image& image) {
  std::uint64_t size = 0;
  for (const std::string& layer : image.layers) size += disk_use(layer);
  return size;
}

// Stops fork bombs long before the machine runs out of process numbers.
constexpr std::uint32_t processes_max_of_containers = 4096;

std::uint32_t flag_of(LinuxNamespace name) {
  switch (name) {
    case LinuxNamespace::pid: return CLONE_NEWPID;
    case LinuxNamespace::mount: return CLONE_NEWNS;
    case LinuxNamespace::ipc: return CLONE_NEWIPC;
    case LinuxNamespace::uts: return CLONE_NEWUTS;
    case LinuxNamespace::network: return CLONE_NEWNET;
    case LinuxNamespace::user: return CLONE_NEWUSER;
    case LinuxNamespace::cgroup: return CLONE_NEWCGROUP;
  }
  return 0;
}

bool has_secret_files(const TaskSettings& settings) {
  return std::any_of(settings.secrets.begin(), settings.secrets.end(),
                     [](const SecretUse& secret) { return !secret.file.empty(); });
}

Error refuse(std::string why) { return Error{Errc::unsupported, std::move(why)}; }

class Translator {
 public:
  Translator(LaunchOrder& order, const ContainerRequest& request)
      : order_(order), request_(request), settings_(request.spec.settings), image_(request.image) {}

  Result<void> run() {
    auto decision = decide_program({.spec = request_.spec,
                                    .image = image_ != nullptr ? &image_->config : nullptr,
                                    .is_root = is_root_,
                                    .sandbox = order_.sandbox,
                                    .arguments = order_.arguments,
                                    .environment = order_.environment,
                                    .accounts = read_accounts(layers()),
                                    .machine = read_machine_files()});
    if (!decision) return std::move(decision).error();
    decision_ = *std::move(decision);
    for (auto step :
         {&Translator::set_namespaces, &Translator::set_kernel_settings, &Translator::set_network,
          &Translator::set_user, &Translator::set_capabilities, &Translator::confine,
          &Translator::set_limits, &Translator::set_root, &Translator::set_files,
          &Translator::mark_shifted_mounts, &Translator::add_gpu_edits, &Translator::give_files}) {
      if (auto done = (this->*step)(); !done) return done;
    }
    plan_.directory = decision_.directory;
    order_.arguments = std::move(decision_.arguments);
    order_.environment = std::move(decision_.environment);
    order_.stop_signal = decision_.stop_signal;
    if (settings_.builtin != BuiltinCommand::none && image_ != nullptr) {
      if (!request_.modules.images) return missing_module_error(FeatureId::images);
      order_.is_builtin = true;
      order_.arguments = {
          settings_.builtin == BuiltinCommand::pause
              ? builtin_pause
              : request_.modules.images->describe(*image_, size_of_layers(*image_))};
    }
    order_.container = std::move(plan_);
    return {};
  }

 private:
  bool has(std::uint32_t space) const { return (plan_.namespaces & space) != 0; }

  // The files of an image are stored with mapped ids, also if the task has no user namespace.
  bool has_id_maps() const { return has(CLONE_NEWUSER) || image_ != nullptr; }

  const std::vector<std::string>& layers() const {
    static const std::vector<std::string> none;
    return image_ != nullptr ? image_->layers : none;
  }

  Result<void> set_namespaces() {
    std::uint32_t& spaces = plan_.namespaces;
    for (LinuxNamespace name : settings_.isolate) spaces |= flag_of(name);
    if (image_ != nullptr || settings_.confined)
      spaces |= CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWIPC | CLONE_NEWUTS;
    if (has_own_hostname(settings_)) plan_.hostname = decision_.hostname;
    // A longer name is only in /etc/hosts.
    if (settings_.domainname.size() <= HOST_NAME_MAX) plan_.domainname = settings_.domainname;
    if (!plan_.hostname.empty() || !plan_.domainname.empty()) spaces |= CLONE_NEWUTS;
    plan_.mac_address = settings_.network.mac_address;
    plan_.omits_init = !settings_.init && settings_.builtin == BuiltinCommand::none;
    const bool has_files = settings_.read_only || !request_.volumes.empty() ||
                           has_secret_files(settings_) || !decision_.hosts.empty() ||
                           !decision_.resolv_conf.empty();
    // A new pid namespace needs its own /proc.
    if (has(CLONE_NEWPID) || has_files) spaces |= CLONE_NEWNS;
    if (settings_.network.mode != NetworkMode::host) spaces |= CLONE_NEWNET;
    const bool hides_users = image_ != nullptr && !settings_.host_users;
    if (spaces != 0 && (!is_root_ || hides_users)) spaces |= CLONE_NEWUSER;
    return {};
  }

  Result<void> set_kernel_settings() {
    for (const auto& [name, value] : settings_.sysctls) {
      // The supervisor writes them with the agent's privileges.
      if (auto problem = problem_of_sysctl(name, settings_); !problem.empty()) {
        return Error{Errc::invalid_argument, std::move(problem)};
      }
      plan_.sysctls.push_back(name + "=" + value);
    }
    return {};
  }

  Result<void> set_network() {
    if (!has_private_network(settings_.network)) return {};
    const auto address = address_of_task(request_.spec);
    if (address && !request_.modules.network) return missing_module_error(FeatureId::network);
    if (!address || !is_root_) {
      const auto find = is_root_ ? network_plugins : user_network_plugins;
      auto plugins = find(settings_.network, request_.spec.resources, request_.network);
      if (!plugins) return std::move(plugins).error();
      plan_.plugins = *std::move(plugins);
    }
    if (address)
      plan_.plugins.push_back(
          request_.modules.network->link_plugin(request_.network.directory, *address));
    plan_.plugin_path = plugin_path();
    plan_.network_id = network_id_of(order_.sandbox);
    plan_.name_of_address = decision_.name_of_address;
    return {};
  }

  Result<void> set_user() {
    TaskUser& user = decision_.user;
    if (!decision_.has_user) user = {.user = ::geteuid(), .group = ::getegid()};
    if (!is_root_ && image_ == nullptr && user.user != ::geteuid()) {
      return refuse("user: this agent runs as user " + std::to_string(::geteuid()) +
                    " and cannot run tasks as '" + settings_.user +
                    "'; that needs an agent that runs as root");
    }
    if (!can_set_owners() || (!is_root_ && image_ == nullptr)) user.more_groups.clear();
    if (!is_root_ && image_ == nullptr && !settings_.groups.empty()) {
      return refuse("groups: without an image, that needs an agent that runs as root");
    }
    plan_.user = user.user;
    plan_.group = user.group;
    plan_.added_groups = decision_.added_groups;
    plan_.sets_user = has(CLONE_NEWUSER) ||
                      (is_root_ && (decision_.has_user || !settings_.add_capabilities.empty() ||
                                    !settings_.drop_capabilities.empty()));
    if (has_id_maps()) map_ids();
    for (const std::uint32_t group : user.more_groups) {
      if (has_id(plan_.groups, group)) plan_.more_groups.push_back(group);
    }
    return {};
  }

  void map_ids() {
    if (!is_root_) {
      plan_rootless_ids(plan_, settings_, decision_.user, request_.kept);
    } else if (image_ != nullptr) {
      std::vector<std::uint32_t> groups{plan_.group};
      const auto& more = decision_.user.more_groups;
      groups.insert(groups.end(), more.begin(), more.end());
      plan_.users = map_image_ids({plan_.user});
      plan_.groups = map_image_ids(groups);
    } else {
      // The machine's files belong to the machine's ids.
      const std::vector<IdRange> all{{.inside = 0, .outside = 0, .count = UINT32_MAX}};
      plan_.users = plan_.groups = all;
    }
  }

  Result<void> set_capabilities() {
    auto added = parse_capabilities(settings_.add_capabilities);
    if (!added) return Error{Errc::invalid_argument, "add_capabilities: " + added.error().context};
    auto dropped = parse_capabilities(settings_.drop_capabilities);
    if (!dropped) {
      return Error{Errc::invalid_argument, "drop_capabilities: " + dropped.error().context};
    }
    const auto has_all = [](const auto& names) { return std::ranges::count(names, "ALL") > 0; };
    const bool adds_all = has_all(settings_.add_capabilities);
    if (adds_all && !has_all(settings_.drop_capabilities)) *added &= ~*dropped;
    plan_.capabilities = (default_capabilities() & ~*dropped) | *added;
    if (!is_root_ && image_ == nullptr && *added != 0) {
      return refuse("add_capabilities: this agent does not run as root, so it has none to give");
    }
    if (!has(CLONE_NEWUSER)) {
      const std::uint64_t own = own_capabilities();
      if ((*added & ~own) != 0 && !adds_all && image_ == nullptr) {
        return refuse("add_capabilities: the agent does not have all of them itself");
      }
      plan_.capabilities &= own;
    }
    if (plan_.user != 0) plan_.ambient_capabilities = *added & plan_.capabilities;
    plan_.new_privileges = settings_.new_privileges;
    if (settings_.seccomp == "none") return {};
    auto filter = default_seccomp_filter(plan_.capabilities);
    if (!filter && filter.error().code != Errc::unsupported) return filter.error();
    if (!filter) return refuse("seccomp: " + filter.error().context);
    plan_.seccomp = *std::move(filter);
    if (plan_.new_privileges && !is_root_ && !has(CLONE_NEWUSER)) {
      return refuse(
          "new_privileges: this agent does not run as root, so it also needs seccomp 'none'");
    }
    return {};
  }

  Result<void> confine() {
    return settings_.confined ? confine_plan(plan_, settings_, request_.confinement)
                              : Result<void>();
  }

  Result<void> set_limits() {
    auto limits = resolve_process_limits(settings_);
    if (!limits) return std::move(limits).error();
    plan_.limits = *std::move(limits);
    return {};
  }

  Result<void> set_root() {
    plan_.read_only = settings_.read_only;
    if (image_ == nullptr) return {};
    if (image_->layers.empty()) return Error{Errc::invalid_argument, "image: it has no layers"};
    plan_.layers = image_->layers;
    plan_.volumes = decision_.volumes;
    if (!request_.has_overlay) return {};
    const std::string& place = request_.root_volume.empty() ? request_.run : request_.root_volume;
    plan_.upper = place + "/upper";
    plan_.work = place + "/work";
    return with_file_access([this] { return make_writable_layer(); });
  }

  Result<void> make_writable_layer() const {
    for (const std::string& directory : {plan_.upper, plan_.work}) {
      const bool is_made = ::mkdir(directory.c_str(), 0755) == 0 || errno == EEXIST;
      if (is_made && (!can_set_owners() || ::lchown(directory.c_str(), outside_id(plan_.users, 0),
                                                    outside_id(plan_.groups, 0)) == 0)) {
        continue;
      }
      return Error{Errc::storage, "cannot make " + directory + ": " + std::strerror(errno)};
    }
    return {};
  }

  Result<void> set_files() {
    if (!has(CLONE_NEWNS)) return {};
    plan_.has_own_system_files = settings_.own_system_files && image_ != nullptr;
    protect_system_files(plan_);
    if (image_ != nullptr) {
      if (auto added = add_system_mounts(plan_, settings_); !added) return added;
      if (order_.input == OrderedInput::terminal || order_.input == OrderedInput::open_terminal) {
        plan_.links.push_back({.target = "/dev/console", .leads_to = "pts/0"});
      }
      plan_.mounts.push_back({.target = sandbox_in_image, .source = order_.sandbox});
    } else if (plan_.has_empty_root) {
      if (auto added = add_system_mounts(plan_, settings_); !added) return added;
      add_machine_view(plan_, request_.confinement);
      add_program_to_path(decision_.environment);
      plan_.mounts.push_back({.target = order_.sandbox, .source = order_.sandbox});
    } else {
      if (has(CLONE_NEWPID)) plan_.mounts.push_back({.target = "/proc", .type = "proc"});
      if (hide_other_tasks() || plan_.read_only) {
        plan_.mounts.push_back({.target = order_.sandbox, .source = order_.sandbox});
      }
    }
    if (auto added = add_network_files(plan_, decision_, request_.run, request_.service_names);
        !added) {
      return added;
    }
    plan_.mounts.insert(plan_.mounts.end(), request_.volumes.begin(), request_.volumes.end());
    return {};
  }

  // Files keep the owners that they would have in a user namespace. So the task is root on a host
  // volume only with `map_ids`, which the agent's operator must allow.
  Result<void> mark_shifted_mounts() {
    if (!has_host_users(plan_)) return {};
    const auto shared_memory = std::filesystem::path(order_.sandbox).parent_path() / "run/volumes/";
    for (MountPlan& mount : plan_.mounts) {
      mount.is_shifted = mount.type == "bind" && !mount.maps_ids && !mount.has_devices &&
                         !mount.source.starts_with(shared_memory.string());
    }
    return {};
  }

  Result<void> add_gpu_edits() {
    const bool has_gpus = request_.spec.resources.scalar("gpus") > Scalar();
    if (!has_gpus || image_ == nullptr || !request_.gpu_edits) return {};
    auto edits = request_.gpu_edits(settings_.devices);
    if (!edits) return std::move(edits).error();
    return apply_cdi_edits(*std::move(edits), request_.run, request_.volumes.size(), plan_,
                           decision_.environment);
  }

  // Isolated tasks of different roles often have the same user, so file permissions are not enough.
  // Returns true if the task's own sandbox is hidden too, and must be mounted again.
  bool hide_other_tasks() {
    const auto tasks =
        std::filesystem::path(order_.sandbox).parent_path().parent_path().parent_path();
    if (!is_isolated(settings_) || tasks.filename() != "tasks") return false;
    plan_.mounts.push_back(
        {.target = tasks.string(), .type = "tmpfs", .options = "mode=755,size=4k"});
    for (const char* name : {"volumes", "downloads", "removed", "checkpoint", "built-images",
                             "host-paths", log_archive_name}) {
      plan_.masked.push_back((tasks.parent_path() / name).string());
    }
    return true;
  }

  Result<void> give_files() {
    if (!can_set_owners() || !plan_.sets_user || !request_.owns_sandbox) return {};
    const std::uint32_t user = outside_id(plan_.users, plan_.user);
    const std::uint32_t group = outside_id(plan_.groups, plan_.group);
    if (is_root_ ? user == 0 && group == 0 : user == ::geteuid()) return {};
    const int error = (is_root_ ? give_tree : share_sandbox)(order_.sandbox, user, group);
    if (error == 0) return {};
    return Error{Errc::storage,
                 "cannot give " + order_.sandbox + " to the task's user: " + std::strerror(error)};
  }

  LaunchOrder& order_;
  const ContainerRequest& request_;
  const TaskSettings& settings_;
  const Image* image_;
  const bool is_root_ = ::geteuid() == 0;
  ProgramDecision decision_;
  ContainerPlan plan_;
};

}  // namespace

bool needs_container(const TaskSettings& settings) {
  return is_isolated(settings) || !settings.user.empty() || !settings.directory.empty() ||
         !settings.add_capabilities.empty() || !settings.drop_capabilities.empty() ||
         !settings.limits.empty() || !settings.groups.empty() || !settings.volumes.empty() ||
         has_secret_files(settings);
}

TaskLimits limits_of(const TaskSpec& spec) {
  TaskLimits limits(spec.resources);
  limits.mem_limit = memory_limit_of(spec.settings, spec.resources);
  limits.task_class = class_of(spec);
  limits.cpu_burst = spec.settings.cpu_burst;
  limits.processes_max = spec.settings.processes_max;
  if (limits.processes_max == 0 && is_isolated(spec.settings)) {
    limits.processes_max = processes_max_of_containers;
  }
  limits.is_confined = spec.settings.confined;
  limits.cpuset = spec.settings.cpuset;
  limits.cpus_max = Scalar::from_double(spec.settings.cpus_max);
  if (!has_images(spec.settings)) return limits;
  for (const std::string& setting : spec.settings.devices) {
    const auto devices = find_devices({setting});
    if (!devices) continue;  // Then it cannot be mounted either.
    for (const DeviceSetting& device : *devices) {
      if (!device.may_read) limits.unreadable_devices.push_back(device.source);
      if (!device.may_write) limits.unwritable_devices.push_back(device.source);
    }
  }
  return limits;
}

Result<void> add_container(LaunchOrder& order, const ContainerRequest& request) {
  const TaskSettings& settings = request.spec.settings;
  if (request.image == nullptr) {
    if (!settings.image.empty()) return refuse("image: this agent has not prepared it");
    if (!needs_container(settings) && request.volumes.empty()) return {};
  }
  return Translator(order, request).run();
}

}  // namespace cluster::agentlib
