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
    std::vector<container::Tmpfs> tmpfs = read_storage(in, project_, job_);
    read_deployment(in, name_, project_, job_);
    name_instances(in);
    read_options(in, std::move(tmpfs), stage());
    if (!needs_image_check(in)) settings().image_check = {};
    return std::move(job_);
  }

 private:
  StageSpec& stage() { return job_.job.stages.front(); }
  TaskSettings& settings() { return stage().settings; }

  // Migrations and workers often have the image of a server, whose check they never pass. Docker
  // runs them nevertheless, whereas a failing check would stop their deployment here.
  bool needs_image_check(const ServiceFields& in) {
    const ServiceReferences& references = project_.references[name_];
    if (references.must_complete) return false;
    const bool is_worker = (in.has("command") || in.has("entrypoint")) && !in.has("ports") &&
                           !in.has("expose") && !job_.settings.expose;
    return !is_worker || references.must_be_healthy || in.has("healthcheck");
  }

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
    job_.entrypoint = entrypoint;
    stage().command.argv = std::move(entrypoint);
    for (const std::string& one : command) stage().command.argv.push_back(one);
    if (const Json* extension = in.take("x-cluster"))
      settings().file_owner = scalar_text(field_in(*extension, "file_owner"));
    settings().user = in.text("user");
    settings().directory = in.text("working_dir");
    settings().cpuset = in.text("cpuset");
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
      const std::string source = scalar_text(item.is_object() ? field_in(item, "source") : item);
      const std::string target = scalar_text(field_in(item, "target"));
      const Json* secret = project_.definition("secrets", source, at);
      if (secret == nullptr) return;
      const std::string path = scalar_text(field_in(*secret, "file"));
      if (path.empty())
        return findings_.push_back(fatal_finding(at, "needs a secret with a `file`"));
      build.secrets[target.empty() ? source : target] = project_.files.absolute(path);
    });
    job_.build = std::move(build);
    job_.build_tags = in.texts("tags");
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

  void name_instances(ServiceFields& in) {
    constexpr std::size_t label_size_max = 63;
    constexpr std::size_t suffix_size_max = 16;
    const bool is_single = stage().instances == 1 && !job_.settings.every_agent;
    NetworkSettings& network = settings().network;
    if (in.text("hostname").empty() && network.mode != NetworkMode::host &&
        !settings().image.empty()) {
      // Servers such as Kafka listen on the address that their service's name resolves to.
      // The number of a global instance may change, while its data stays on the machine.
      const bool is_numbered = stage().instances > 1 || (!is_single && settings().volumes.empty());
      settings().hostname =
          job_.job.name.substr(0, label_size_max - (is_numbered ? suffix_size_max : 0));
      if (is_numbered) settings().hostname_suffix = HostnameSuffix::index;
    }
    if (stage().instances > 1 && !std::exchange(network.mac_address, {}).empty())
      in.refuse("mac_address", "is not used, because replicas cannot share one");
    // The masters derive the names of numbered instances from that of the project.
    const bool has_names = settings().hostname_suffix == HostnameSuffix::index &&
                           project_name(project_.files.name()) == project_.files.name();
    if (const std::string& replica = project_.references[name_].replica;
        !is_single && !has_names && !replica.empty()) {
      findings_.push_back({in.place(), "is addressed as " + replica +
                                           ", but replicas lack such names if they have a "
                                           "hostname, or the project an underscore; use " +
                                           name_});
    }
    const ServiceAlias alias{.name =
                                 lower_case(project_.files.name() + "-" + job_.job.name + "-1")};
    if (is_single && job_.job.kind == JobKind::service && network.mode == NetworkMode::cluster &&
        !in.has("container_name") && !project_.files.name().empty() &&
        alias.name.size() <= label_size_max && std::ranges::count(network.aliases, alias) == 0)
      network.aliases.push_back(alias);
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
