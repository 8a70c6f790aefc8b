// A service of Docker Compose.
#include <algorithm>
#include <utility>

#include "adapters/import/compose/compose_parts.hpp"
#include "base/task/spec_rules.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::importing::compose {
namespace {

// A list of texts, or a line that is divided into words.
std::vector<std::string> words_of(ServiceFields& in, ServiceFields::Name name) {
  const Json* value = in.take(name);
  if (value == nullptr || !value->is_string()) return in.texts(name);
  std::string_view line = value->get_ref<const std::string&>();
  std::vector<std::string> words = take_words(line);
  if (!line.empty()) {
    in.refuse(name.view(), std::string("ends before its '") + line.front() +
                               "', as in Docker Compose; write sh -c '...' to use a shell");
  }
  return words;
}

class ServiceReader {
 public:
  ServiceReader(const std::string& name, Project& project)
      : name_(name), project_(project), findings_(project.findings) {
    job_.job.name = job_name(name);
    job_.job.stages.push_back({.name = "main"});
  }

  ImportedJob read(const Json& object, const std::string& place) {
    ServiceFields in(object, place, findings_);
    // The project evaluates these fields, so only their types are checked here.
    const Json* dependencies = in.take("depends_on");
    if (dependencies != nullptr && !dependencies->is_object())
      in.fatal("depends_on", "is a list of names");
    in.texts("links");
    in.texts("volumes_from");
    in.texts("profiles");
    read_program(in);
    read_environment(in);
    read_network(in, name_, project_, job_);
    read_storage(in, project_, job_);
    read_security(in);
    read_health(in);
    read_deployment(in, name_, project_, job_);
    // Servers such as Kafka listen on the address that their service's name resolves to.
    const bool is_only_instance =
        stage().instances == 1 && settings().network.mode == NetworkMode::cluster;
    if (is_only_instance && settings().hostname.empty() && !settings().image.empty())
      settings().hostname = job_.job.name.substr(0, 63);
    return std::move(job_);
  }

 private:
  StageSpec& stage() { return job_.job.stages.front(); }
  TaskSettings& settings() { return stage().settings; }

  void read_program(ServiceFields& in) {
    settings().image = in.text("image");
    if (in.has("build")) {
      read_build(in);
      // The prefix keeps it apart from public images that have the service's name.
      if (settings().image.empty()) settings().image = "localhost/" + lower_case(job_.job.name);
    } else if (settings().image.empty()) {
      in.fatal("image", "is missing");
    }
    settings().image = image_name(settings().image, in.place_of("image"), findings_);
    std::vector<std::string> entrypoint = words_of(in, "entrypoint");
    const std::vector<std::string> command = words_of(in, "command");
    settings().image_entrypoint = !in.has("entrypoint");
    if (entrypoint.size() == 1 && entrypoint.front().empty()) entrypoint.clear();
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

  void read_build(ServiceFields& service) {
    FieldReader<build_fields> in(service, "build");
    const auto context_of = [&](const std::string& path) {
      return is_remote_context(path) ? path : project_.files.absolute(path);
    };
    ImageBuild build{.name = job_.job.name,
                     .context = context_of(in.text("context", ".")),
                     .dockerfile = in.text("dockerfile"),
                     .dockerfile_text = in.text("dockerfile_inline"),
                     .target = in.text("target"),
                     .labels = in.map("labels"),
                     .no_cache = in.truth("no_cache", false),
                     .pull = in.truth("pull", false)};
    read_variables(in, "args", build.arguments);
    for (const auto& [name, path] : in.map("additional_contexts")) {
      if (path.starts_with("service:"))
        in.fatal("additional_contexts", "has " + path + "; use stages of one Dockerfile");
      build.contexts[name] = context_of(path);
    }
    in.each("secrets", [&](const Json& item, const std::string& at) {
      const std::string source = scalar_text(item.is_object() ? field_of(item, "source") : item);
      const std::string target = scalar_text(field_of(item, "target"));
      const Json* secret = project_.definition("secrets", source, at);
      if (secret == nullptr) return;
      const std::string path = scalar_text(field_of(*secret, "file"));
      if (path.empty())
        return findings_.push_back(fatal_finding(at, "needs a secret with a `file`"));
      build.secrets[target.empty() ? source : target] = project_.files.absolute(path);
    });
    job_.build = std::move(build);
  }

  // A name without a value takes that of the project's variable, or else is unset.
  void read_variables(ObjectReader& in, std::string_view field, Texts& values) {
    const Json* all = in.take(field);
    if (all == nullptr) return;
    if (!all->is_object()) return in.fatal(field, "is an object, or a list of NAME=VALUE");
    const VariableLookup outer = lookup_in(project_.files.variables_of(name_));
    for (const auto& [name, value] : all->items()) {
      if (value.is_structured()) {
        findings_.push_back(fatal_finding(pointer(in.place_of(field), name), "is a text"));
      } else if (!value.is_null()) {
        values[name] = scalar_text(value);
      } else if (const std::string* inherited = outer(name)) {
        values[name] = *inherited;
      } else {
        values.erase(name);
        findings_.push_back(
            {pointer(in.place_of(field), name), "has no value, so it is not set", false});
      }
    }
  }

  void read_environment(ServiceFields& in) {
    Texts& environment = stage().command.environment;
    Texts outer;
    read_variables(in, "environment", outer);
    for (const auto& [name, value] : project_.files.variables_of(name_)) outer[name] = value;
    in.each("env_file", [&](const Json& item, const std::string& at) {
      FieldReader<env_file_fields> file(item, at, findings_);
      const std::string path = file.text("path");
      const bool is_required = file.truth("required", true);
      const bool is_raw = file.text("format") == "raw";
      const auto bytes = project_.files.read(path);
      if (!bytes) {
        if (is_required || bytes.error().code == Errc::permission)
          findings_.push_back(fatal_finding(at, "needs " + bytes.error().context));
        return;
      }
      if (is_raw) return read_raw_env_file(*bytes, lookup_in(outer), environment);
      std::set<std::string> unset;
      const auto done = read_env_file(*bytes, lookup_in(outer), environment, unset);
      if (!done)
        findings_.push_back(
            fatal_finding(at, "has an error: " + path + ":" + done.error().context));
      for (const std::string& name : unset) findings_.push_back({at, unset_variable_text(name)});
    });
    read_variables(in, "environment", environment);
  }

  void read_security(ServiceFields& in) {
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
    for (const std::string& option : in.texts("security_opt")) {
      if (option == "seccomp:unconfined" || option == "seccomp=unconfined") {
        settings().seccomp = "none";
      } else if (!option.starts_with("no-new-privileges") && !option.ends_with("unconfined") &&
                 !option.ends_with("disable")) {
        in.fatal("security_opt",
                 "has " + option + ", but custom security profiles are not supported");
      }
    }
    settings().cpuset = in.text("cpuset");
    const Json* limits = in.take("ulimits");
    if (limits != nullptr && limits->is_object()) {
      for (auto field = limits->begin(); field != limits->end(); ++field) {
        const std::string at = pointer(in.place_of("ulimits"), field.key());
        const Json holder = {{"soft", *field}, {"hard", *field}};
        FieldReader<ulimit_fields> limit(field->is_object() ? *field : holder, at, findings_);
        const double soft = limit.number("soft", 0);
        const double hard = limit.number("hard", soft);
        const auto limit_of = [](double value) {
          return value < 0 || value > 1e18 ? unlimited_process_limit
                                           : static_cast<std::uint64_t>(value);
        };
        settings().limits[field.key()] = {.soft = limit_of(soft), .hard = limit_of(hard)};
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

  void read_health(ServiceFields& in) {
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
    // Docker's first check comes after one interval. Here, that time passes with quicker ones.
    check.grace = std::max(check.grace, check.interval);
    check.start_interval =
        std::min(duration_of(health, "start_interval", std::chrono::seconds(1)), check.interval);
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
