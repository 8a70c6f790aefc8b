#include "agentlib/agent_setup.hpp"

#include <algorithm>

#include "agentlib/container/confinement.hpp"
#include "agentlib/container/host_features.hpp"
#include "agentlib/container/network_options.hpp"
#include "agentlib/container/stored_support.hpp"
#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/copied_directory.hpp"
#include "agentlib/files/libarchive.hpp"
#include "agentlib/limits/machine_watch.hpp"
#include "agentlib/modules/images_module.hpp"
#include "agentlib/modules/missing_modules.hpp"
#include "agentlib/modules/network_module.hpp"
#include "agentlib/preparation/host_mounts.hpp"
#include "agentlib/process/lease_file.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "api/model/host_ports.hpp"
#include "api/model/image_pins.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"
#include "base/random.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/framework_names.hpp"
#include "base/task/spec_rules.hpp"
#include "base/text/hex.hpp"
#include "cluster/text.hpp"

namespace cluster::agentlib {

namespace {

std::string why_no_images(const AgentOptions& options, const HostSupport& host) {
  if (!host.no_containers.empty()) return host.no_containers;
  if (options.images) return {};
  if (!has_program("skopeo")) return "skopeo is not installed (package skopeo)";
  if (has_program("bsdtar")) return {};  // Its package brings the library, which can load later.
  const auto library = Libarchive::load();
  return library ? "" : library.error().context;
}

// The package has the program for checks, and brings the library for downloads.
std::string why_no_downloads() {
  return has_program("curl") ? "" : "curl is not installed (package curl)";
}

std::string why_no_service_names(const HostSupport& host) {
  if (!has_program("haproxy")) return "haproxy is not installed (package haproxy)";
  const auto mounts = std::ranges::find(host.features, "isolate.mount", &AgentFeature::name);
  return mounts == host.features.end() ? "" : mounts->missing;
}

// Agents never see these settings. An earlier master places the tasks only on agents that know
// them.
bool is_for_masters(std::string_view need) {
  return need == "role" || need == "class" || need == "priority" || need == "gang";
}

// The job scheduler carries these out. An earlier master, which does not know them, must not place
// such tasks.
bool is_of_scheduler(std::string_view need) {
  constexpr std::string_view all[] = {"placement",       "stop_delay",
                                      "ordered",         "when",
                                      "run_if",          "array",
                                      "inputs",          "running_max",
                                      "keep_going",      "retry_on",
                                      "retry_delay",     "retry_delay_max",
                                      "stage_time_max",  "colocate",
                                      "at_most_once",    "colocate_resources",
                                      "restart_when",    "restart_limit",
                                      "identity_rights", "identity_lifetime",
                                      "submitter",       "ends_with_rank_0",
                                      "reserved"};
  return std::ranges::find(all, need) != std::end(all);
}

// Returns the reason why a need that does not depend on the supervisor is not met.
std::string why_missing(const std::string& need, const AgentOptions& options,
                        const HostSupport& host) {
  if (need == need_of_built_images && options.images)
    return "the agent has an image store of its own";
  if (need == "image" || need == need_of_built_images) return why_no_images(options, host);
  if (need == "await_reader" || need == "network.links" || need == "network.mac_address") return "";
  if (need == "network.names") return why_no_service_names(host);
  if (need == "mem_burst" || need == "mem_max" || need == "volume_group" || need == "file_owner" ||
      need.ends_with(".containers"))
    return {};
  if (need == need_of_plugins) return "the agent was started without --csi-plugin";
  if (is_of_scheduler(need)) {
    return "the scheduler of jobs and services does this, for all agents";
  }
  if (need.starts_with("downloads") || need == "checks.https") return why_no_downloads();
  const bool is_of_agent =
      need.starts_with("volumes") || need.starts_with("checks") || need == "cpu_burst" ||
      need == "image_volumes" || need == "image_check" || need == "keep_files" ||
      need.starts_with("restart") || need == "time_max" || need == "is_executor" ||
      need == "executor" || need == "unreachable_max" || need == "project" ||
      need == need_of_framework_projects || need == "identity" || need == "stop_signal" ||
      need.starts_with("outputs") || need == "uploads" || need == "results_from" ||
      need == "files_from" || need.starts_with("standard_input") || need == "builtin" ||
      need == "templates" || need == "secrets.mode" || need.starts_with("containers.") ||
      need == "network.service_port" || need == "network.host_port" || need == "network.near" ||
      is_for_masters(need);
  return is_of_agent ? "" : "this version of the agent does not support it";
}

ConfinementOptions confinement_of(const AgentOptions& options) {
  ConfinementOptions confinement = options.confinement;
  std::vector<std::string>& hidden = confinement.hidden_paths;
  hidden.insert(hidden.end(),
                {options.directory, options.registry_auth_file, options.network.router_directory});
  hidden.insert(hidden.end(), options.csi_plugins.begin(), options.csi_plugins.end());
  return confinement;
}

// The agent reaches the tasks of all projects, so downloads would bypass the network policies.
ConfinementOptions confinement_of_downloads(const AgentOptions& options) {
  ConfinementOptions confinement = confinement_of(options);
  if (options.network.range != "none") confinement.blocked_ranges.push_back(options.network.range);
  confinement.blocked_ranges.push_back(options.network.bridge_range);
  for (std::string& path : unmarked_host_paths(options.host_paths))
    confinement.visible_paths.push_back(std::move(path));
  return confinement;
}

Ranges offered_ports(const AgentOptions& options) {
  const Resources all = resources_of(options, {});
  const auto ports = all.values().find("ports");
  const auto* ranges = ports == all.values().end() ? nullptr : std::get_if<Ranges>(&ports->second);
  return ranges == nullptr ? Ranges() : *ranges;
}

AgentSupport support_of_launcher(const TaskLauncher& launcher) {
  const std::vector<std::string> supported = launcher.features();
  AgentSupport support;
  support.features.push_back({.name = std::string(feature_image_digests),
                              .missing = "the agent's own launcher does not support it"});
  for (const std::string& need : all_needs()) {
    const bool has_it = std::ranges::find(supported, need) != supported.end();
    support.features.push_back(
        {.name = need, .missing = has_it ? "" : "the agent's own launcher does not support it"});
  }
  return support;
}

// True if tasks of this agent run in the cgroups that it has without a scope.
bool has_tasks_outside_scope(const std::vector<CgroupPlace>& places, const CgroupOptions& groups) {
  return std::ranges::any_of(places, [&](const CgroupPlace& place) {
    if (!place.mount.is_v2) return false;
    const std::string own = delegated_group(place) + "/" + groups.root + "/" + groups.agent;
    return read_file(own + "/cgroup.events").value_or("").starts_with("populated 1");
  });
}

void open_scope(const std::string& supervisor, const std::vector<CgroupPlace>& places,
                CgroupOptions& groups, AgentIsolation& isolation) {
  auto systemd = find_systemd(places);
  if (!systemd) return;
  auto scope = std::make_unique<TaskScope>(TaskScopeOptions{.systemd = *std::move(systemd),
                                                            .cgroup_root = groups.root,
                                                            .agent = groups.agent,
                                                            .supervisor = supervisor});
  // If the scope is being stopped, the launcher creates it again afterwards.
  if (auto held = scope->hold(); !held && held.error().code != Errc::closed) {
    isolation.scope_error = held.error().context;
    return;
  }
  // An agent manages one subtree, and running tasks cannot move with their memory. The scope still
  // reports a shutdown.
  if (!has_tasks_outside_scope(places, groups)) {
    groups.parent = scope->directory();
    isolation.slice = scope->slice_directory();
  }
  isolation.scope = std::move(scope);
}

}  // namespace

AgentId make_agent_id() { return AgentId("agent-" + hex_of(system_random())); }

Result<void> check_options(const AgentOptions& options, const AgentModules& modules) {
  if (options.directory.empty()) {
    return Error{Errc::invalid_argument, "an agent needs a directory to keep its tasks in"};
  }
  if (is_wildcard_host(options.advertise.host)) {
    return Error{Errc::invalid_argument, "an agent cannot advertise " + options.advertise.host +
                                             "; name an address that others reach"};
  }
  if (auto checked = check_option_modules(options, modules); !checked) return checked;
  if (auto problem = modules.network ? modules.network->problem_of_options(options.network)
                                     : problem_of_bridge_options(options.network);
      !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  if (auto problem = problem_of_confinement(options.confinement); !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  if (!rules::is_id(options.cgroup_root) || options.cgroup_root.size() > 100) {
    return Error{Errc::invalid_argument,
                 "a cgroup root is one name of up to 100 letters, digits, '.', '_' and '-', not '" +
                     options.cgroup_root + "'"};
  }
  if (modules.images) {
    if (auto checked = modules.images->check_options(options); !checked) return checked;
  }
  for (const std::string& path : options.host_paths) {
    if (path.starts_with('/')) continue;
    return Error{Errc::invalid_argument,
                 "a path that tasks may use must begin with /, unlike \"" + path + "\""};
  }
  for (const std::string& path : options.csi_plugins) {
    constexpr std::size_t socket_path_max = 107;
    if (path.starts_with('/') && path.size() <= socket_path_max) continue;
    return Error{Errc::invalid_argument,
                 "the socket of a CSI plug-in is a path that begins with / and has at most 107 "
                 "bytes, unlike \"" +
                     path + "\""};
  }
  if (options.launcher && !options.csi_plugins.empty()) {
    return Error{Errc::invalid_argument, "an agent with a launcher of its own has no CSI plug-ins"};
  }
  if (options.fence_after == Duration()) return {};
  if (options.fence_after < fence_after_min || options.fence_after > fence_after_max) {
    return Error{Errc::invalid_argument,
                 "--fence-after must be between 5s and 24h, or 0 for no fencing, not " +
                     to_text(options.fence_after)};
  }
  if (options.launcher) {
    return Error{Errc::invalid_argument,
                 "an agent with a launcher of its own has no supervisors, which fence_after needs"};
  }
  return {};
}

Result<FenceOptions> open_fence(const AgentOptions& options, const std::vector<TaskRow>& tasks,
                                Time now) {
  std::error_code ignored;
  std::filesystem::remove_all(options.directory + "/" + own_leases_directory, ignored);
  const std::string path = options.directory + "/" + lease_file;
  const VolumeLease stored = read_first_lease(path);
  FenceOptions fence{.after = options.fence_after,
                     .lease = lease_at_start(stored, now, options.fence_after)};
  if (const int code = fence.lease == stored ? 0 : write_lease(options.directory, fence.lease))
    return system_error("write " + path, code);
  if (fence.after == Duration()) return fence;
  for (const TaskRow& row : tasks) {
    if (is_terminal(row.status.state) || row.is_restarting) continue;
    const auto spec = wire::decode_task_spec(row.spec.view());
    if (!spec || !needs_lease(row.key, spec->settings)) continue;
    const auto order = read_order(run_directory(options.directory, row.key));
    if (order && order->lease.empty()) fence.unfenced.insert(row.key);
  }
  return fence;
}

AgentIsolation make_isolation(const AgentOptions& options, const AgentId& agent,
                              const std::string& supervisor, const std::vector<CgroupPlace>& places,
                              const std::shared_ptr<GpuPool>& gpus) {
  AgentIsolation isolation;
  auto none = [&](const std::string& why) {
    isolation.description = "none: " + why + "; tasks are not held to their limits";
  };
  if (options.launcher) {
    isolation.description = "that of the program's own launcher";
    return isolation;
  }
  if (!options.cgroups) {
    none("cgroups are switched off");
    return isolation;
  }
  CgroupOptions groups{.root = options.cgroup_root,
                       .agent = local_name_of(options.directory, agent),
                       .cpu_quota = options.cpu_quota};
  if (!gpus->gpus().all.empty()) {
    groups.hidden_devices = [gpus](const std::string& group) {
      gpus->look_again();  // Tasks must not get at files that have just appeared.
      return gpus->hidden_files(group);
    };
  }
  open_scope(supervisor, places, groups, isolation);
  isolation.supervisor_groups = find_supervisor_groups(places, groups);
  auto cgroups = open_cgroups(places, groups);
  if (!cgroups) {
    none("cgroups are not writable (" + cgroups.error().context + ")");
    const std::string advice = delegation_advice(places);
    if (!advice.empty()) isolation.description += "; " + advice;
    return isolation;
  }
  isolation.description = (*cgroups)->describe();
  isolation.cgroups = *std::move(cgroups);
  return isolation;
}

Resources resources_of(const AgentOptions& options, const Gpus& gpus) {
  if (!options.resources.empty() || !options.reserved.empty()) {
    Resources all = options.resources;
    for (const auto& [role, part] : options.reserved) {
      if (all.compatible(part)) all += part;
    }
    return all;
  }
  Resources resources = detect_resources();
  if (auto space = read_disk_space(options.directory)) {
    // A tenth remains for images, downloads and the system. The size does not change with its use.
    const std::uint64_t megabytes = (space->bytes >> 20) / 10 * 9;
    resources.set("disk", Scalar::whole(static_cast<std::int64_t>(megabytes)));
  }
  resources.set("gpus", Scalar::whole(static_cast<std::int64_t>(gpus.all.size())));
  return resources;
}

AgentSupport find_support(const AgentOptions& options, const AgentId& agent,
                          const std::string& supervisor, const AgentIsolation& isolation,
                          const AgentModules& modules) {
  const Cgroups* cgroups = isolation.cgroups.get();
  if (options.launcher) return support_of_launcher(*options.launcher);
  HostSupport host = probe_host_support({.directory = options.directory,
                                         .supervisor = supervisor,
                                         .cgroups = cgroups,
                                         .confinement = confinement_of(options)});
  AgentSupport support;
  if (modules.network) {
    support.network = modules.network->open(options, agent, isolation, host);
  } else {
    host = reconcile_host_support(options.directory, std::move(host));
  }
  for (const std::string& need : all_needs()) {
    const auto known = std::find_if(host.features.begin(), host.features.end(),
                                    [&](const AgentFeature& one) { return one.name == need; });
    support.features.push_back(known != host.features.end()
                                   ? *known
                                   : AgentFeature{need, why_missing(need, options, host)});
  }
  const bool has_mounts = std::any_of(
      host.features.begin(), host.features.end(),
      [](const AgentFeature& one) { return one.name == "isolate.mount" && one.missing.empty(); });
  support.features.push_back({.name = std::string(feature_image_digests),
                              .missing = options.images ? "the agent has an image store of its own"
                                                        : unmet_need({"image"}, support.features)});
  support.features.push_back({.name = "image.users", .missing = subordinate_ids().missing});
  const auto ports = std::ranges::find(host.features, feature_host_ports, &AgentFeature::name);
  support.features.push_back(
      {feature_host_ports, ports == host.features.end() ? "" : ports->missing});
  mark_missing_modules(support.features, modules);
  support.files = {.images = {.registry = options.registry,
                              .auth_file = options.registry_auth_file,
                              .insecure_registries = options.insecure_registries,
                              .host_paths = unmarked_host_paths(options.host_paths),
                              .bytes_max = options.image_bytes_max,
                              .cached_on_auth_error = options.cached_images_on_auth_error},
                   .downloads = {.host_paths = unmarked_host_paths(options.host_paths),
                                 .bytes_max = options.download_bytes_max,
                                 .schemes = options.download_schemes},
                   .volumes = {.host_paths = options.host_paths, .has_mounts = has_mounts},
                   .own_images = options.images,
                   .has_overlay = host.no_overlay.empty()};
  support.files.confinement = confinement_of(options);
  support.files.downloads.confinement = confinement_of_downloads(options);
  support.files.downloads.task_ports = offered_ports(options);
  support.files.downloads.task_hosts_file =
      network_directory(options.directory) + "/" + task_hosts_file;
  support.files.images.blocked_ranges = options.confinement.blocked_ranges;
  support.files.modules = modules;
  support.files.agent_directory = options.directory;
  support.files.network = {.directory = network_directory(options.directory),
                           .bridge_range = options.network.bridge_range,
                           .mtu = options.network.mtu,
                           .host_address = mapped_ports_address(options),
                           .is_isolating = options.network.range != "none"};
  return support;
}

}  // namespace cluster::agentlib
