// The rules for settings of tasks. Submitting programs, masters and agents all apply them.
#include <algorithm>
#include <set>

#include "base/task/backup_policy.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/process_model.hpp"
#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_identity.hpp"
#include "base/task/task_needs.hpp"
#include "base/task/task_ports.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/task/task_settings_json.hpp"
#include "base/text/parse.hpp"
#include "base/text/signal_name.hpp"
#include "cluster/project_names.hpp"
#include "cluster/resources.hpp"
#include "cluster/text.hpp"

namespace cluster {

using namespace rules;

namespace {

std::string problem_of_group_size(const TaskSettings& settings) {
  if (settings.colocate_resources.empty()) return {};
  if (settings.colocate.empty()) return "colocate_resources needs the name of a group in colocate";
  const auto resources = Resources::parse(settings.colocate_resources);
  if (!resources) return "colocate_resources: " + resources.error().context;
  return problem_of_resources("colocate_resources", *resources);
}

constexpr Duration setting_time_max = std::chrono::hours(24 * 365);

std::string problem_of_text(std::string_view text) {
  if (text.find('\0') != text.npos) return " has a NUL byte in it; leave it out";
  if (!is_utf8(text) || text.find("\xef\xbf\xbd") != text.npos) {
    return " is not valid UTF-8";  // JSON replaces such bytes by U+FFFD.
  }
  return {};
}

// Checks what every text and every duration must fulfil. A problem begins with its path within
// the value, as in ".checks[0].path".
std::string problem_of_values(const Shape& shape, const void* value) {
  using Kind = Shape::Kind;
  std::string problem;
  if (shape.kind == Kind::text) {
    problem = problem_of_text(shape.text(value));
  } else if (shape.kind == Kind::duration) {
    const Duration time = shapes::as<Duration>(value);
    if (time < Duration::zero() || time > setting_time_max) {
      problem = " is a time from 0 to 8760h";
    }
  } else if (shape.kind == Kind::record) {
    for (const ShapeMember& member : shape.members) {
      problem = problem_of_values(*member.shape, member.in(value));
      if (!problem.empty()) return std::string(".").append(member.key()) + problem;
    }
  } else if (shape.kind == Kind::list) {
    const auto* items = static_cast<const char*>(shape.content(value));
    for (std::size_t i = 0; i < shape.count(value); ++i) {
      problem = problem_of_values(*shape.item, items + i * shape.item->size);
      if (!problem.empty()) return std::string("[").append(std::to_string(i)) + "]" + problem;
    }
  } else if (shape.kind == Kind::map) {
    for (const auto& [name, item] : shape.entries(value)) {
      problem = problem_of_text(*name);
      if (!problem.empty()) return problem;
      problem = problem_of_values(*shape.item, item);
      if (!problem.empty()) return "." + *name + problem;
    }
  }
  return problem;
}

constexpr std::string_view address_letters = "0123456789abcdefABCDEF.:";

bool is_address_list(const std::string& text) {
  return consists_of(text, std::string(address_letters) + ",") &&
         ("," + text + ",").find(",,") == text.npos;
}

std::string problem_of_relative(const std::string& place, std::string_view path) {
  if (!path.empty() && !path.starts_with('/') && !has_step_up(path)) return {};
  return place + " is " + quoted_setting(path) +
         "; write a path below the task's sandbox: \"data\"";
}

// Checks a list such as "0-3,8".
bool is_cpuset(std::string_view text) {
  return std::ranges::all_of(split(text, ","), [](std::string_view part) {
    const std::size_t dash = part.find('-');
    const auto first = to_number<std::uint16_t>(part.substr(0, dash));
    const auto last = dash == part.npos ? first : to_number<std::uint16_t>(part.substr(dash + 1));
    return first && last && *first <= *last;
  });
}

std::string problem_of_identity(const TaskSettings& settings) {
  if (auto problem = problem_of_image("image", settings.image); !problem.empty()) return problem;
  if (!settings.image_entrypoint && settings.image.empty()) {
    return "image_entrypoint is set without an image; name one or leave it out";
  }
  if (auto problem = problem_of_user("user", settings.user); !problem.empty()) return problem;
  if (auto problem = problem_of_user("file_owner", settings.file_owner); !problem.empty())
    return problem;
  if (!settings.directory.empty()) {
    if (auto problem = problem_of_absolute_path("directory", settings.directory);
        !problem.empty()) {
      return problem;
    }
  }
  if (!settings.stop_signal.empty() && !signal_number(settings.stop_signal)) {
    return "stop_signal is " + quoted_setting(settings.stop_signal) +
           "; write the name of a signal, such as \"SIGQUIT\"";
  }
  if (settings.hostname.empty()) return {};
  if (settings.hostname.size() > 64 || !rules::is_id(settings.hostname)) {
    return "hostname is " + quoted_setting(settings.hostname) +
           "; write 1 to 64 letters, digits, '-' and '.'";
  }
  const bool has_uts = has_own_namespace(settings, LinuxNamespace::uts);
  return has_uts ? "" : "hostname would change the machine's name; add \"uts\" to isolate";
}

std::string problem_of_limits(const TaskSettings& settings) {
  static const std::set<std::string> known{
      "as",   "core",   "cpu",   "data", "fsize",  "locks",  "memlock",    "msgqueue",
      "nice", "nofile", "nproc", "rss",  "rtprio", "rttime", "sigpending", "stack"};
  for (const auto& [name, limit] : settings.limits) {
    if (!known.contains(name)) {
      return "limits has " + quoted_setting(name) +
             "; write a limit of setrlimit in small letters, such as \"nofile\"";
    }
    if (limit.soft > limit.hard) return "limits." + name + " has a soft limit above its hard limit";
  }
  if (!settings.cpuset.empty() && !is_cpuset(settings.cpuset)) {
    return "cpuset is " + quoted_setting(settings.cpuset) +
           "; write the numbers of processors, as in \"0-3,8\"";
  }
  return {};
}

std::string problem_of_network(const NetworkSettings& network) {
  const bool needs_name = network.mode == NetworkMode::cni;
  if (needs_name != !network.name.empty()) {
    return needs_name ? "network.name is missing; name the CNI network"
                      : "network.name is set; it is only used with mode \"cni\"";
  }
  if (network.mode != NetworkMode::cluster && (network.internal || !network.segments.empty())) {
    return std::string(network.internal ? "network.internal" : "network.segments") +
           " is set; it is only used with mode \"cluster\"";
  }
  if (network.segments.size() > 100) return "network.segments has more than 100 names";
  for (const std::string& segment : network.segments) {
    if (rules::is_id(segment)) continue;
    return "network.segments has " + quoted_setting(segment) + "; write names such as \"backend\"";
  }
  if (network.mode == NetworkMode::none && !network.ports.empty()) {
    return "network.ports is set, but nobody can reach a task with mode \"none\"";
  }
  if (network.mode == NetworkMode::none && network.names) {
    return "network.names is set, but a task with mode \"none\" reaches nobody";
  }
  std::set<std::string> names;
  for (std::size_t i = 0; i < network.ports.size(); ++i) {
    const PortMapping& port = network.ports[i];
    const std::string place = "network.ports[" + std::to_string(i) + "]";
    if (port.protocol != "tcp" && port.protocol != "udp") {
      return place + ".protocol is " + quoted_setting(port.protocol) + "; write \"tcp\" or \"udp\"";
    }
    if (!consists_of(port.name, variable_letters)) {
      return place + ".name is " + quoted_setting(port.name) +
             "; write letters, digits and '_', since it becomes PORT_<NAME>";
    }
    if (!port.name.empty() && !names.insert(port.name).second) {
      return place + ".name is " + quoted_setting(port.name) + " like that of another port";
    }
  }
  for (const std::string& server : network.dns) {
    if (server.empty() || !consists_of(server, address_letters)) {
      return "network.dns has " + quoted_setting(server) + "; write addresses such as \"10.0.0.2\"";
    }
  }
  for (const auto& [name, address] : network.hosts) {
    if (rules::is_id(name) && address == host_gateway) continue;
    if (!rules::is_id(name) || !is_address_list(address)) {
      return "network.hosts has " + quoted_setting(name) + " = " + quoted_setting(address) +
             "; write a host name and its address: db = \"10.0.0.7\"";
    }
  }
  return {};
}

std::string problem_of_allow_from(const TaskSettings& settings) {
  constexpr std::size_t names_max = 1000;
  if (settings.allow_from.empty()) return {};
  if (settings.allow_from.size() > names_max) return "allow_from has more than 1000 names";
  for (const std::string& name : settings.allow_from) {
    if (rules::is_scoped_id(name)) continue;
    return "allow_from has " + quoted_setting(name) + "; write names of services and jobs";
  }
  if (settings.network.mode == NetworkMode::cni) {
    return "allow_from is set, but the agent does not see the connections of a CNI network; use "
           "the mode \"bridge\" or \"host\"";
  }
  if (!settings.network.ports.empty() || settings.network.mode == NetworkMode::cluster) return {};
  return "allow_from is set, but there is no port to connect to; list them in network.ports";
}

std::string problem_of_volume(const std::string& place, const VolumeMount& volume) {
  std::string problem = problem_of_absolute_path(place + ".target", volume.target);
  if (!problem.empty()) return problem;
  const bool has_size = volume.kind == VolumeKind::tmpfs || volume.kind == VolumeKind::persistent;
  if (volume.size_max > 0 && !has_size) {
    return place + ".size_max is only used with the kinds \"tmpfs\" and \"persistent\"";
  }
  if ((volume.keep || volume.per_instance) && volume.kind != VolumeKind::persistent) {
    return place + (volume.keep ? ".keep" : ".per_instance") +
           " is only used with the kind \"persistent\"";
  }
  if (has_backup_setting(volume.backup) &&
      (volume.kind != VolumeKind::persistent || !volume.csi.driver.empty()))
    return place + ".backup is only used with the kind \"persistent\", and without csi";
  problem = problem_of_backup_policy(place + ".backup", volume.backup);
  if (!problem.empty()) return problem;
  if ((volume.map_ids || volume.create) && volume.kind != VolumeKind::host) {
    return place + (volume.create ? ".create" : ".map_ids") +
           " is only used with the kind \"host\"";
  }
  switch (volume.kind) {
    case VolumeKind::host: return problem_of_absolute_path(place + ".source", volume.source);
    case VolumeKind::sandbox: return problem_of_relative(place + ".source", volume.source);
    case VolumeKind::persistent:
      return rules::problem_of_scoped_id(place + ".source", volume.source);
    case VolumeKind::tmpfs: break;
  }
  if (volume.source.empty() || !volume.containers.empty()) return {};
  return place + ".source is set, but a tmpfs has none";
}

std::string problem_of_download(const std::string& place, const Download& download) {
  const std::size_t scheme = download.url.find("://");
  const bool is_url = download.url.starts_with('/') ||
                      (scheme != std::string::npos && scheme > 0 &&
                       consists_of(download.url.substr(0, scheme), variable_letters));
  if (!is_url) {
    return place + ".url is " + quoted_setting(download.url) +
           "; write a URL such as \"https://example.org/data.tar\" or an absolute path";
  }
  const bool is_checksum =
      download.sha256.empty() ||
      (download.sha256.size() == 64 && consists_of(download.sha256, "0123456789abcdefABCDEF"));
  if (!is_checksum) return place + ".sha256 must have 64 hexadecimal digits";
  if (download.keep_archive && !download.extract) {
    return place + ".keep_archive is only used with extract; without it the file stays anyway";
  }
  return download.path.empty() ? "" : problem_of_relative(place + ".path", download.path);
}

// A known setting whose value was not understood. A newer version may have written it, or a program
// that did not use this library.
std::string problem_of_newer(const TaskSettings& settings) {
  for (const auto& [name, value] : settings.newer) {
    if (!std::ranges::binary_search(setting_names(), name)) continue;
    auto parsed = parse_task_settings("{\"" + name + "\":" + value + "}");
    return parsed ? name + " is not written as this version writes it" : parsed.error().context;
  }
  return {};
}

std::string problem_of_priority(std::uint32_t priority) {
  constexpr std::uint32_t priority_max = 1'000'000;
  return priority <= priority_max ? ""
                                  : "priority is " + std::to_string(priority) +
                                        "; the highest is " + std::to_string(priority_max);
}

// An executor decides how its tasks run, so the agent would ignore their other settings.
std::string problem_of_executor(const TaskSettings& settings) {
  if (settings.executor.empty()) return {};
  TaskSettings only;
  only.executor = settings.executor;
  only.project = settings.project;
  if (!only.project.empty()) only.role = settings.role;
  if (settings == only) return problem_of_scoped_id("executor", settings.executor);
  return "executor is set, so that task decides how this one runs; leave out all other settings";
}

// A task uses only the volumes, secrets and outputs of its own project.
std::string problem_of_foreign_data(const TaskSettings& settings) {
  std::string problem;
  const auto check = [&](const char* key, const std::string& name) {
    if (project_of_name(name) == settings.project) return;
    problem = std::string(key) + " has " + quoted_setting(name) +
              ", but a task can only use those of its own project; write a name without a project";
  };
  for (const VolumeMount& volume : settings.volumes) {
    if (volume.kind == VolumeKind::persistent) check("volumes", volume.source);
    if (!volume.backup.credentials_secret.empty())
      check("backup.credentials_secret", volume.backup.credentials_secret);
  }
  for (const SecretUse& secret : settings.secrets) check("secrets", secret.name);
  for (const StageFiles& files : settings.files_from) check("files_from", files.task);
  return problem;
}

}  // namespace

std::string problem_of(const TaskSettings& settings) {
  if (is_default(settings)) return {};
  std::string problem = problem_of_values(shape_of<TaskSettings>(), &settings);
  if (!problem.empty()) return problem.substr(1);
  const auto check = [&](auto rule) {
    if (problem.empty()) problem = rule();
  };
  check([&] { return problem_of_newer(settings); });
  check([&] { return problem_of_executor(settings); });
  check([&] { return problem_of_foreign_data(settings); });
  check([&] { return problem_of_identity(settings); });
  check([&] { return problem_of_privileges(settings); });
  check([&] { return problem_of_limits(settings); });
  check([&] { return problem_of_process_model(settings); });
  check([&] { return problem_of_network(settings.network); });
  check([&] { return rules::problem_of_service_names(settings.network); });
  check([&] { return problem_of_allow_from(settings); });
  check([&] { return problem_of_items("volumes", settings.volumes, problem_of_volume); });
  check([&]() -> std::string {
    if (settings.colocate.empty()) return {};
    if (settings.ordered)
      return "colocate is set, but the instances of an ordered service each stay with their own "
             "volumes; leave out one of the two";
    return rules::problem_of_id("colocate", settings.colocate);
  });
  check([&] { return problem_of_group_size(settings); });
  check([&] { return problem_of_task_identity(settings); });
  check([&] { return problem_of_external_volumes(settings); });
  check([&] { return problem_of_items("downloads", settings.downloads, problem_of_download); });
  check([&] { return problem_of_items("checks", settings.checks, problem_of_check); });
  check([&] { return problem_of_containers(settings); });
  check([&] { return problem_of_mounts(settings); });
  check([&] { return problem_of_secrets(settings.secrets); });
  check([&] { return problem_of_templates(settings.templates); });
  check([&] { return problem_of_placement(settings.placement); });
  check([&] { return settings.role.empty() ? "" : problem_of_role(settings.role); });
  check([&] {
    return settings.reserved == ReservedResources::never ||
                   settings.task_class != TaskClass::best_effort
               ? ""
               : "reserved is set, but best-effort tasks use no reservations; choose another class";
  });
  check([&] { return problem_of_priority(settings.priority); });
  check([&] { return problem_of_batch_settings(settings); });
  const bool has_one_image = !settings.image.empty() && settings.containers.empty();
  if (settings.builtin != BuiltinCommand::none && !has_one_image) {
    check([] { return std::string("builtin needs an image, and no further containers"); });
  }
  ContainerPlaces targets;
  for (const VolumeMount& volume : settings.volumes) {
    if (is_root_volume(volume) && !settings.image.empty() &&
        (!has_one_image || volume.shared || volume.read_only)) {
      check([] {
        return std::string(
            "a volume at / cannot be shared, read-only, or used with further containers");
      });
    }
    if (!targets.take(volume.target, volume.containers)) {
      check([&] { return "two volumes have the target " + quoted_setting(volume.target); });
    }
  }
  return problem;
}

}  // namespace cluster
