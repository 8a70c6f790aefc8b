// A service of Docker Compose.
#include <algorithm>
#include <limits>

#include "adapters/import/compose/compose_parts.hpp"
#include "base/task/spec_rules.hpp"
#include "base/text/json_text.hpp"

namespace cluster::importing::compose {
namespace {

// A list of texts, or a line that is divided into words.
std::vector<std::string> words_of(FieldReader<service_fields>& in,
                                  FieldReader<service_fields>::Name name) {
  const Json* value = in.take(name);
  if (value != nullptr && value->is_string()) return split_words(value->get<std::string>());
  return in.texts(name);
}

class ServiceReader {
 public:
  ServiceReader(const std::string& name, Project& project)
      : name_(name), project_(project), findings_(project.findings()) {
    job_.job.name = job_name(name);
    job_.job.stages.push_back({.name = "main"});
  }

  ImportedJob read(const Json& object, const std::string& place) {
    FieldReader<service_fields> in(object, place, findings_);
    in.take("extends");
    in.take("depends_on");
    read_program(in);
    read_environment(in);
    read_network(in);
    read_storage(in, project_, job_);
    read_security(in);
    read_health(in);
    read_deployment(in, name_, project_, job_);
    stay_with_volumes(stage());
    if (const std::vector<std::string> profiles = in.texts("profiles"); !profiles.empty()) {
      in.refuse("profiles", "has " + profiles.front() +
                                "; Docker Compose starts the service only with this profile, so "
                                "deploy its job file only if you want it");
    }
    return std::move(job_);
  }

 private:
  StageSpec& stage() { return job_.job.stages.front(); }
  TaskSettings& settings() { return stage().settings; }

  void read_program(FieldReader<service_fields>& in) {
    settings().image = in.text("image");
    const bool is_built = in.take("build") != nullptr;
    if (is_built && settings().image.empty()) settings().image = job_.job.name;
    if (is_built) {
      in.refuse("build", "is not done here: build the image " + settings().image +
                             " and push it to a registry");
    } else if (settings().image.empty()) {
      in.refuse("image", "is missing");
    }
    settings().image = image_name(settings().image, in.place_of("image"), findings_);
    std::vector<std::string> entrypoint = words_of(in, "entrypoint");
    const std::vector<std::string> command = words_of(in, "command");
    settings().image_entrypoint = entrypoint.empty();
    stage().command.argv = std::move(entrypoint);
    for (const std::string& one : command) stage().command.argv.push_back(one);
    settings().user = in.text("user");
    settings().directory = in.text("working_dir");
    settings().hostname = in.text("hostname");
    constexpr Duration usual_grace = std::chrono::seconds(10);
    stage().kill_grace = std::min(duration_of(in, "stop_grace_period", usual_grace),
                                  Duration(rules::kill_grace_max));
    settings().stop_signal = in.text("stop_signal");
  }

  void read_environment(FieldReader<service_fields>& in) {
    Texts& environment = stage().command.environment;
    const Json* files = in.take("env_file");
    const auto read_file = [&](const std::string& path, bool is_required, const std::string& at) {
      const auto text = project_.read_file ? project_.read_file(path)
                                           : Result<std::string>(Errc::not_found, "not given");
      if (!text && is_required) {
        findings_.push_back({at, "names " + path + ", which cannot be read; add its variables"});
      }
      if (!text) return;
      for (const auto& [name, value] : read_variable_lines(*text)) environment[name] = value;
    };
    if (files != nullptr && files->is_string()) {
      read_file(files->get<std::string>(), true, in.place_of("env_file"));
    } else if (files != nullptr) {
      in.each("env_file", [&](const Json& item, const std::string& at) {
        if (item.is_string()) return read_file(item.get<std::string>(), true, at);
        FieldReader<env_file_fields> file(item, at, findings_);
        const std::string path = file.text("path");
        read_file(path, file.truth("required", true), at);
      });
    }
    const Json* variables = in.take("environment");
    if (variables == nullptr) return;
    const auto from_outside = [&](const std::string& name, const std::string& at) {
      const auto known = project_.variables.find(name);
      if (known != project_.variables.end()) environment[name] = known->second;
      if (known == project_.variables.end()) findings_.push_back({at, "has no value; add it"});
    };
    if (variables->is_object()) {
      for (auto field = variables->begin(); field != variables->end(); ++field) {
        if (field->is_null())
          from_outside(field.key(), pointer(in.place_of("environment"), field.key()));
      }
      for (const auto& [name, value] : in.map("environment")) environment[name] = value;
      return;
    }
    std::size_t index = 0;
    for (const std::string& line : in.texts("environment")) {
      const std::string at = pointer(in.place_of("environment"), index++);
      const std::size_t equals = line.find('=');
      if (equals == line.npos) {
        from_outside(line, at);
      } else {
        environment[line.substr(0, equals)] = line.substr(equals + 1);
      }
    }
  }

  void add_port(std::uint32_t inside, const std::string& protocol, const std::string& name) {
    auto& ports = settings().network.ports;
    const bool is_known = std::ranges::any_of(ports, [&](const PortMapping& one) {
      return one.port == inside && one.protocol == protocol;
    });
    if (is_known || inside == 0 || inside > std::numeric_limits<std::uint16_t>::max()) return;
    ports.push_back({.name = variable_name(name),
                     .port = static_cast<std::uint16_t>(inside),
                     .protocol = protocol});
  }

  void tell_published(const std::string& port, const std::string& place) {
    if (port.empty() || port == "0") return;
    findings_.push_back({place, "offers port " + port +
                                    " of the machine, which is not reserved: the task gets another "
                                    "one, which `cluster instances " +
                                    job_.job.name + "` shows"});
  }

  // "[ADDRESS:][PUBLISHED:]PORT[/PROTOCOL]", where both ports may be ranges.
  void read_port_text(std::string text, const std::string& place) {
    constexpr std::uint32_t range_max = 100;
    const std::size_t slash = std::min(text.find('/'), text.size());
    const std::string protocol = text.substr(slash) == "/udp" ? "udp" : "tcp";
    text.resize(slash);
    const std::size_t colon = text.rfind(':');
    const std::string inside = colon == text.npos ? text : text.substr(colon + 1);
    if (colon != text.npos) {
      const std::string before = text.substr(0, colon);
      tell_published(before.substr(before.rfind(':') + 1), place);
    }
    const std::size_t dash = inside.find('-');
    const auto first = static_cast<std::uint32_t>(std::strtoul(inside.c_str(), nullptr, 10));
    const auto last =
        dash == inside.npos
            ? first
            : static_cast<std::uint32_t>(std::strtoul(&inside[dash + 1], nullptr, 10));
    if (first == 0 || first > std::numeric_limits<std::uint16_t>::max()) {
      return findings_.push_back({place, "is " + text + ", which is no port"});
    }
    if (last >= first + range_max)
      findings_.push_back({place, "has over 100 ports; the first were taken"});
    for (std::uint32_t port = first; port <= std::min(last, first + range_max - 1); ++port) {
      add_port(port, protocol, "");
    }
  }

  void read_network(FieldReader<service_fields>& in) {
    NetworkSettings& network = settings().network;
    const std::string mode = in.text("network_mode", "bridge");
    const bool is_private = mode == "bridge" || mode == "default";
    if (mode == "none") network.mode = NetworkMode::none;
    if (!is_private && mode != "host" && mode != "none") {
      in.refuse("network_mode", "is " + mode + "; the task gets a network of its own");
    }
    in.each("ports", [&](const Json& item, const std::string& at) {
      if (!item.is_object()) {
        return read_port_text(item.is_string() ? item.get<std::string>() : printed(item), at);
      }
      FieldReader<port_fields> port(item, at, findings_);
      const std::string protocol = port.text("protocol", "tcp");
      tell_published(port.text("published"), at);
      add_port(port.whole("target", 0, 65535), protocol, port.text("name"));
    });
    for (const std::string& one : in.texts("expose")) read_port_text(one, in.place_of("expose"));
    if (mode == "host") {
      std::vector<HostPort> ports;
      for (const PortMapping& port : std::exchange(network.ports, {})) {
        ports.push_back({.name = port.name, .port = port.port, .protocol = port.protocol});
      }
      use_host_ports(std::move(ports), stage());
    } else if (mode == "none") {
      network.ports.clear();
    } else if (!network.ports.empty()) {
      network.mode = NetworkMode::bridge;
    }
    network.dns = one_or_more(in, "dns");
    const Json* hosts = in.take("extra_hosts");
    if (hosts != nullptr && hosts->is_object()) {
      network.hosts = in.map("extra_hosts");
    } else {
      for (const std::string& one : in.texts("extra_hosts")) {
        const std::size_t mark = std::min(one.find_first_of(":="), one.size());
        const std::string address = one.substr(std::min(mark + 1, one.size()));
        if (address == "host-gateway") {
          in.refuse("extra_hosts", "has " + one + "; write the address of the machine");
        } else {
          network.hosts[one.substr(0, mark)] = address;
        }
      }
    }
  }

  void read_security(FieldReader<service_fields>& in) {
    for (const std::string& one : in.texts("cap_add")) {
      settings().add_capabilities.push_back(capability_name(one));
    }
    for (const std::string& one : in.texts("cap_drop")) {
      settings().drop_capabilities.push_back(capability_name(one));
    }
    if (in.truth("privileged", false)) {
      settings().add_capabilities = {"ALL"};
      settings().seccomp = "none";
    }
    settings().read_only = in.truth("read_only", false);
    settings().cpuset = in.text("cpuset");
    const Json* limits = in.take("ulimits");
    if (limits != nullptr && limits->is_object()) {
      for (auto field = limits->begin(); field != limits->end(); ++field) {
        const std::string at = pointer(in.place_of("ulimits"), field.key());
        const Json holder = {{"soft", *field}, {"hard", *field}};
        FieldReader<ulimit_fields> limit(field->is_object() ? *field : holder, at, findings_);
        const double soft = limit.number("soft", 0);
        const double hard = limit.number("hard", soft);
        if (soft < 0 || hard < 0) continue;  // -1: no limit.
        settings().limits[field.key()] = {.soft = static_cast<std::uint64_t>(std::min(soft, 1e18)),
                                          .hard = static_cast<std::uint64_t>(std::min(hard, 1e18))};
      }
    }
    in.each("devices", [&](const Json& item, const std::string& at) {
      if (item.is_string()) {
        const std::string text = item.get<std::string>();
        const std::size_t rights = text.rfind(':');
        const bool has_rights = rights != text.npos && text.find('/', rights) == text.npos;
        return settings().devices.push_back(text.substr(0, text.find(':')) +
                                            (has_rights ? text.substr(rights) : ""));
      }
      FieldReader<device_use_fields> device(item, at, findings_);
      const std::string rights = device.text("permissions");
      settings().devices.push_back(device.text("source") + (rights.empty() ? "" : ":" + rights));
    });
  }

  void read_health(FieldReader<service_fields>& in) {
    FieldReader<healthcheck_fields> health(in, "healthcheck");
    if (health.is_missing()) return;
    constexpr Duration usual = std::chrono::seconds(30);
    // Docker reports an unhealthy container, and lets it run.
    HealthCheck check{.purpose = CheckPurpose::readiness,
                      .grace = duration_of(health, "start_period", {}),
                      .interval = std::max<Duration>(duration_of(health, "interval", usual),
                                                     std::chrono::milliseconds(100)),
                      .timeout = std::max<Duration>(duration_of(health, "timeout", usual),
                                                    std::chrono::milliseconds(1)),
                      .failures_max = std::max(health.whole("retries", 3, 1'000'000), 1u)};
    const bool is_disabled = health.truth("disable", false);
    std::vector<std::string> test;
    const Json* line = health.take("test");
    if (line != nullptr && line->is_string()) {
      test = {"CMD-SHELL", line->get<std::string>()};
    } else {
      test = health.texts("test");
    }
    if (is_disabled || (!test.empty() && test.front() == "NONE")) return;
    if (test.size() < 2) {
      return health.refuse("test", "is missing; the image's own health check is not used here");
    }
    if (test.front() == "CMD-SHELL") {
      check.command = {"/bin/sh", "-c", test[1]};
    } else {
      check.command.assign(test.begin() + (test.front() == "CMD" ? 1 : 0), test.end());
    }
    settings().checks.push_back(std::move(check));
  }

  const std::string& name_;
  Project& project_;
  Findings& findings_;
  ImportedJob job_;
};

}  // namespace

ImportedJob read_service(const Json& object, const std::string& name, const std::string& place,
                         Project& project) {
  return ServiceReader(name, project).read(object, place);
}

}  // namespace cluster::importing::compose
