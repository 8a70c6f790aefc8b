// Converts the ContainerSpec of a Swarm service.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <sstream>
#include <utility>

#include "adapters/container/option_findings.hpp"
#include "adapters/docker/swarm/service_conversion.hpp"
#include "adapters/marathon/declared_routes.hpp"
#include "base/task/docker_socket.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/rules.hpp"

namespace cluster::docker {
namespace {

// Replaces placeholders such as {{.Service.Name}}.
std::string expand_placeholders(std::string text, const Labels& values, ObjectReader& in,
                                const char* field) {
  for (std::size_t begin = text.find("{{"); begin != text.npos; begin = text.find("{{", begin)) {
    const std::size_t end = text.find("}}", begin);
    if (end == text.npos) break;
    std::string name = text.substr(begin + 2, end - begin - 2);
    std::erase(name, ' ');
    const auto value = values.find(name);
    if (value == values.end()) {
      in.fatal(field,
               "has the placeholder {{" + name +
                   "}}, which is not supported there; tasks find their number in CLUSTER_INDEX");
      break;
    }
    text.replace(begin, end + 2 - begin, value->second);
    begin += value->second.size();
  }
  return text;
}

void read_service_program(ObjectReader& in, Labels placeholders, StageSpec& stage) {
  TaskSettings& settings = stage.settings;
  settings.image = in.text("Image");
  if (settings.image.empty()) in.fatal("Image", "is missing");
  stage.command.argv = in.texts("Command");
  settings.image_entrypoint = stage.command.argv.empty();
  if (stage.command.argv == std::vector<std::string>{""}) stage.command.argv.clear();
  for (std::string& argument : in.texts("Args")) stage.command.argv.push_back(std::move(argument));
  settings.directory = in.text("Dir");
  settings.user = in.text("User");
  settings.stop_signal = in.text("StopSignal");
  stage.kill_grace = std::chrono::seconds(10);
  if (in.has("StopGracePeriod"))
    stage.kill_grace = std::min(read_nanoseconds(in, "StopGracePeriod"), rules::kill_grace_max);
  if (in.text("Hostname") != "{{.Node.Hostname}}")  // Without a name, a task has its machine's.
    settings.hostname = expand_placeholders(in.text("Hostname"), placeholders, in, "Hostname");
  placeholders[".Task.ID"] = placeholders[".Task.Name"] = "$(CLUSTER_TASK)";
  for (const auto& [name, value] : read_environment(in))
    stage.command.environment[name] = expand_placeholders(value, placeholders, in, "Env");
}

void read_service_privileges(ObjectReader& in, container::ContainerOptions& options) {
  options.read_only = in.truth("ReadOnly", false);
  options.cap_add = in.texts("CapabilityAdd");
  options.cap_drop = in.texts("CapabilityDrop");
  options.groups = in.texts("Groups");
  ObjectReader privileges(in, "Privileges");
  ObjectReader seccomp(privileges, "Seccomp");
  if (const std::string mode = seccomp.text("Mode"); !mode.empty() && mode != "default")
    options.security_options.push_back("seccomp=" + mode);
  seccomp.finish();
  if (privileges.truth("NoNewPrivileges", false))
    options.security_options.emplace_back("no-new-privileges");
  ObjectReader selinux(privileges, "SELinuxContext");
  selinux.skip({"Disable"});
  selinux.finish();  // Agents cannot apply labels.
  warn_if_set(privileges, {"AppArmor"});
  privileges.finish();
}

void read_service_dns(ObjectReader& in, container::ContainerOptions& options) {
  for (const std::string& line : in.texts("Hosts")) {
    std::istringstream words(line);
    std::string address;
    words >> address;
    for (std::string name; words >> name;) options.extra_hosts.push_back({name, address});
  }
  ObjectReader dns(in, "DNSConfig");
  options.dns = dns.texts("Nameservers");
  options.dns_search = dns.texts("Search");
  options.dns_options = dns.texts("Options");
  dns.finish();
}

void read_service_options(ObjectReader& task, ObjectReader& in, StageSpec& stage) {
  using container::Option;
  container::ContainerOptions options{.init = in.truth("Init", false),
                                      .tty = in.truth("TTY", false),
                                      .stdin_open = in.truth("OpenStdin", false),
                                      .health = read_health_options(in, CheckPurpose::liveness),
                                      .ulimits = read_ulimit_options(in),
                                      .sysctls = in.map("Sysctls"),
                                      .log_driver = ObjectReader(task, "LogDriver").text("Name")};
  read_service_privileges(in, options);
  read_service_dns(in, options);
  for (container::HostEntry& entry : options.extra_hosts) {
    if (entry.address == "host-gateway" && stage.settings.network.mode != NetworkMode::cluster)
      entry.address = "127.0.0.1";
  }
  container::report_losses(
      container::apply_options(options, stage.settings, stage.command.environment),
      container::LossAudience::api, task,
      {{Option::health, "ContainerSpec/Healthcheck/Test"},
       {Option::cap_add, "ContainerSpec/CapabilityAdd"},
       {Option::cap_drop, "ContainerSpec/CapabilityDrop"},
       {Option::security_options, "ContainerSpec/Privileges"},
       {Option::ulimits, "ContainerSpec/Ulimits"},
       {Option::sysctls, "ContainerSpec/Sysctls"},
       {Option::extra_hosts, "ContainerSpec/Hosts"},
       {Option::log_driver, "LogDriver"}});
}

// Programs such as RabbitMQ name their data after the host, so a task with data keeps that of its
// machine.
bool needs_own_hostname(const TaskSettings& settings) {
  return settings.network.mode != NetworkMode::host &&
         std::ranges::none_of(settings.volumes, [](const VolumeMount& one) {
           return !one.read_only &&
                  (one.kind == VolumeKind::persistent || one.kind == VolumeKind::host);
         });
}

// `kind` is "Secret" or "Config".
void read_value_files(ObjectReader& container, const std::string& kind,
                      const std::string& directory, TaskSettings& settings) {
  container.each(kind + "s", [&](const Json& item, const std::string& place) {
    ObjectReader in(item, place, container.findings());
    ObjectReader file(in, "File");
    const std::string path = file.text("Name", in.text(kind + "Name"));
    const std::uint32_t mode = file.whole("Mode", 0444, 0777);
    // The file belongs to the task's user, so another owner needs it to be readable by all.
    for (const char* owner : {"UID", "GID"}) {
      const std::string id = file.text(owner);
      if (id.empty() || id == "0" || (mode & 0444U) == 0444U ||
          id == settings.user.substr(0, settings.user.find(':')))
        continue;
      file.fatal(owner,
                 "cannot be set, because the file belongs to the container's user; leave it out, "
                 "or let all users read the file with the mode 0444");
    }
    settings.secrets.push_back({.name = native_secret_name(lower_case(kind), in.text(kind + "ID")),
                                .file = path.starts_with('/') ? path : directory + path,
                                .mode = fmt::format("0{:03o}", mode)});
    in.finish();
  });
}

// Swarm deletes an anonymous volume with its task. The task's writable layer does the same, and has
// the image's files.
void drop_anonymous_volumes(TaskSettings& settings) {
  const std::vector<VolumeMount> all = settings.volumes;
  std::erase_if(settings.volumes, [&](const VolumeMount& mount) {
    const auto covers = [&](const VolumeMount& other) {
      return mount.target.starts_with(other.target + "/");
    };
    return mount.kind == VolumeKind::sandbox && !is_docker_socket(mount) && !settings.read_only &&
           !mount.read_only && std::ranges::none_of(all, covers);
  });
}

}  // namespace

std::string native_secret_name(const std::string& kind, const std::string& id) {
  return kind + "s/" + id;
}

void read_container_spec(ObjectReader& task, const std::string& service_id,
                         ConvertedService& service) {
  ObjectReader in(task, "ContainerSpec");
  StageSpec& stage = service.job.stages.front();
  TaskSettings& settings = stage.settings;
  read_service_program(in, {{".Service.ID", service_id}, {".Service.Name", service.job.name}},
                       stage);
  read_value_files(in, "Secret", "/run/secrets/", settings);
  read_value_files(in, "Config", "/", settings);
  service.volumes = read_mounts(in, "", settings);
  if (in.text("Hostname").empty() && needs_own_hostname(settings))
    settings.hostname_suffix = HostnameSuffix::task;
  read_service_options(task, in, stage);
  drop_anonymous_volumes(settings);
  marathon::read_container_labels(in);
  if (in.text("Isolation") != "default") warn_if_set(in, {"Isolation"});
  warn_if_set(in, {"OomScoreAdj"});
  in.finish();
}

}  // namespace cluster::docker
