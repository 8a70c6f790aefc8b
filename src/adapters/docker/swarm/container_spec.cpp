// Converts the ContainerSpec of a Swarm service.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <sstream>
#include <utility>

#include "adapters/docker/swarm/service_conversion.hpp"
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
  if (in.truth("OpenStdin", false)) settings.standard_input = StandardInput::open;
  if (in.truth("TTY", false)) settings.standard_input = StandardInput::open_terminal;
  if (in.text("Hostname") != "{{.Node.Hostname}}")  // Tasks have their machine's name by default.
    settings.hostname = expand_placeholders(in.text("Hostname"), placeholders, in, "Hostname");
  placeholders[".Task.ID"] = placeholders[".Task.Name"] = "$(CLUSTER_TASK)";
  for (const auto& [name, value] : read_environment(in))
    stage.command.environment[name] = expand_placeholders(value, placeholders, in, "Env");
}

void read_service_privileges(ObjectReader& in, TaskSettings& settings) {
  settings.read_only = in.truth("ReadOnly", false);
  settings.add_capabilities = read_capabilities(in, "CapabilityAdd");
  settings.drop_capabilities = read_capabilities(in, "CapabilityDrop");
  ObjectReader privileges(in, "Privileges");
  ObjectReader seccomp(privileges, "Seccomp");
  if (seccomp.text("Mode") == "unconfined") settings.seccomp = "none";
  seccomp.finish();
  privileges.skip({"NoNewPrivileges"});  // Tasks never gain any.
  warn_if_set(privileges, {"SELinuxContext", "AppArmor"});
  privileges.finish();
}

void read_service_dns(ObjectReader& in, NetworkSettings& network) {
  for (const std::string& line : in.texts("Hosts")) {
    std::istringstream words(line);
    std::string address;
    words >> address;
    for (std::string name; words >> name;) network.hosts[name] = address;
  }
  ObjectReader dns(in, "DNSConfig");
  network.dns = dns.texts("Nameservers");
  network.search = dns.texts("Search");
  warn_if_set(dns, {"Options"});
  dns.finish();
}

// `kind` is "Secret" or "Config".
void read_value_files(ObjectReader& container, const std::string& kind,
                      const std::string& directory, TaskSettings& settings) {
  container.each(kind + "s", [&](const Json& item, const std::string& place) {
    ObjectReader in(item, place, container.findings());
    ObjectReader file(in, "File");
    const std::string path = file.text("Name", in.text(kind + "Name"));
    std::uint32_t mode = file.whole("Mode", 0444, 0777);
    // The file belongs to the task's user, so another owner needs it to be readable by all.
    for (const char* owner : {"UID", "GID"}) {
      const std::string id = file.text(owner);
      if (id.empty() || id == "0" || (mode & 0444U) == 0444U ||
          id == settings.user.substr(0, settings.user.find(':')))
        continue;
      mode |= 0444U;
      file.note(owner, "cannot be set, so all users of the container can read the file");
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
    return mount.kind == VolumeKind::sandbox && !settings.read_only && !mount.read_only &&
           std::ranges::none_of(all, covers);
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
  read_service_privileges(in, settings);
  read_service_dns(in, settings.network);
  read_health_check(in, CheckPurpose::liveness, settings);
  read_ulimits(in, settings);
  read_value_files(in, "Secret", "/run/secrets/", settings);
  read_value_files(in, "Config", "/", settings);
  service.volumes = read_mounts(in, "", settings);
  drop_anonymous_volumes(settings);
  in.map("Labels");
  in.skip({"Init"});
  if (in.text("Isolation") != "default") warn_if_set(in, {"Isolation"});
  warn_if_set(in, {"Groups", "Sysctls", "OomScoreAdj"});
  in.finish();
}

}  // namespace cluster::docker
