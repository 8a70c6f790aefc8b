// Converts a project of Docker Compose: each service becomes a job.
#include <algorithm>
#include <utility>

#include "adapters/import/application_volumes.hpp"
#include "adapters/import/compose/compose_parts.hpp"
#include "base/task/docker_socket.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::importing {
namespace compose {
namespace {

// Returns `depends_on` with the dependencies that `links` and `volumes_from` imply.
Json dependencies_of(const Json& service) {
  Json all = field_in(service, "depends_on");
  if (!all.is_object()) all = Json::object();
  for (const char* field : {"links", "volumes_from"}) {
    for (const Json& item : field_in(service, field))
      all.emplace(split<std::string>(scalar_text(item), ":").front(), Json::object());
  }
  return all;
}

class ProjectReader {
 public:
  ProjectReader(const Loader& files, const ImportRequest& request, bool is_application)
      : request_(request),
        services_(field_in(files.model(), "services")),
        project_{.files = files, .is_application = is_application} {}

  void read(Imported& result) {
    {
      FieldReader<file_fields> in(project_.files.model(), "", project_.findings);
      in.skip({"name", "version", "services", "volumes", "networks", "secrets", "configs"});
      project_.backup = read_backup_policy(in, {});
      if (!services_.is_object()) in.fatal("services", "is an object");
    }
    if (services_.is_object()) read_services();
    std::set<std::pair<std::string, std::string>> reported;
    for (Finding& finding : project_.findings) {
      if (!reported.emplace(finding.place, finding.what).second) continue;
      // Docker Compose rejects unknown fields too. Most are misspelled.
      if (finding.kind == FindingKind::unknown_field) finding.is_fatal = true;
      result.remarks.push_back(remark_of(project_.files.source_of(finding.place), finding));
    }
    for (auto& [name, job] : jobs_) result.jobs.push_back(std::move(job));
  }

 private:
  void read_services() {
    for (const auto& [name, service] : services_.items()) collect_references(service);
    for (const auto& [name, service] : services_.items()) {
      const std::string place = pointer("/services", name);
      const std::size_t findings_before = project_.findings.size();
      ImportedJob& job = jobs_[name] = read_service(service, name, place, project_);
      project_.files.source_of(place).mark(job, place);
      job.job.project = project_name(project_.files.name());
      job.is_active = is_active(service);
      if (project_.is_application && !job.is_active) project_.findings.resize(findings_before);
      if (!project_.is_application) explain_manual_steps(job, service, place);
    }
    std::vector<JobSpec*> specs;
    for (auto& [name, job] : jobs_) {
      if (job.is_active || !project_.is_application) add_dependencies(name, job);
      inherit_volumes(name);
      specs.push_back(&job.job);
    }
    // Inactive services count too, so that activating a profile changes no other service.
    place_with_volumes(specs);
    name_file_owners(specs);
    scope_aliases(project_.files.model(), jobs_);
  }

  bool is_active(const Json& service) const {
    std::vector<std::string> active = request_.profiles;
    const std::string* variable = lookup_in(project_.files.variables())("COMPOSE_PROFILES");
    if (active.empty() && variable != nullptr) active = split<std::string>(*variable, ",");
    const Json& profiles = field_in(service, "profiles");
    for (const Json& profile : profiles) {
      for (const std::string& one : active) {
        if (one == "*" || without_spaces(one) == scalar_text(profile)) return true;
      }
    }
    return profiles.empty();
  }

  void explain_manual_steps(const ImportedJob& job, const Json& service, const std::string& place) {
    const auto tell = [&](const char* field, std::string what) {
      project_.findings.push_back({pointer(place, field), std::move(what)});
    };
    if (!job.is_active) {
      tell("profiles", "has " + scalar_text(field_in(service, "profiles").front()) +
                           ", which is not active; deploy its job file only if you want it");
    }
    if (job.build)
      tell("build",
           "is run only by `cluster deploy` of this file; for the job file, use `cluster build`");
    for (const VolumeMount& mount : job.job.stages.front().settings.volumes) {
      if (mount.kind == VolumeKind::host)
        tell("volumes",
             "has " + mount.source + ", which the agents must allow (--host-path PATH:map-ids)");
    }
  }

  void collect_references(const Json& service) {
    const Json dependencies = dependencies_of(service);
    for (const auto& [name, dependency] : dependencies.items()) {
      ServiceReferences& other = project_.references[name];
      const Json& condition = field_in(dependency, "condition");
      (condition == "service_completed_successfully" ? other.must_complete : other.has_clients) =
          true;
      if (condition == "service_healthy") other.must_be_healthy = true;
    }
    for (const auto& [variable, value] : field_in(service, "environment").items()) {
      if (variable.find("HOST") != std::string::npos)
        project_.references[scalar_text(value)].has_clients = true;
    }
    for (const char* field : {"environment", "command", "entrypoint"}) {
      for (const Json& value : field_in(service, field)) collect_hosts(scalar_text(value));
    }
  }

  // Finds the names of services in texts such as "db:5432" and "http://shop-api-1/".
  void collect_hosts(std::string_view text) {
    for (std::size_t at = 0, end = 0; at < text.size(); at = end + 1) {
      end = std::min(text.find_first_of(" \t\n\"'/@:,;=()", at), text.size());
      std::string word(text.substr(at, end - at));
      const std::string prefix = project_.files.name() + "-";
      const std::size_t dash = word.find_last_not_of("0123456789");
      if (!services_.contains(word) && word.starts_with(prefix) && dash > prefix.size() &&
          word[dash] == '-') {
        const std::string replica =
            std::exchange(word, word.substr(prefix.size(), dash - prefix.size()));
        project_.references[word].replica = replica;
      }
      if (!services_.contains(word)) continue;
      std::string_view digits = text.substr(end).starts_with(':') ? text.substr(end + 1) : "";
      const std::uint16_t port = take_number<std::uint16_t>(digits).value_or(0);
      ServiceReferences& other = project_.references[word];
      if (port != 0) other.ports.insert(port);
      if (port != 0 || text.substr(0, at).ends_with("//") || text.substr(0, at).ends_with('@'))
        other.has_clients = true;
    }
  }

  void add_dependencies(const std::string& service, ImportedJob& job) {
    const Json dependencies = dependencies_of(services_[service]);
    for (const auto& [name, value] : dependencies.items()) {
      const std::string place = pointer(pointer("/services", service) + "/depends_on", name);
      FieldReader<dependency_fields> in(value, place, project_.findings);
      const std::string condition = in.text("condition", "service_started");
      const bool is_healthy = condition == "service_healthy";
      const bool is_completed = condition == "service_completed_successfully";
      if (!is_healthy && !is_completed && condition != "service_started")
        in.fatal("condition",
                 "is service_started, service_healthy or service_completed_successfully");
      const ApplicationDependency dependency{.name = job_name(name),
                                             .condition = is_healthy ? DependencyCondition::healthy
                                                          : is_completed
                                                              ? DependencyCondition::completed
                                                              : DependencyCondition::started,
                                             .is_required = in.truth("required", true),
                                             .restarts = in.truth("restart", false)};
      const auto other = jobs_.find(name);
      if (other == jobs_.end() || (job.is_active && !other->second.is_active)) {
        if (dependency.is_required)
          project_.findings.push_back(fatal_finding(
              place, other == jobs_.end()
                         ? "names no service of this project"
                         : "names a service whose profile is not active; add --profile"));
        continue;
      }
      job.starts_after.push_back(dependency.name);
      job.conditions.push_back(dependency);
      const JobSpec& awaited = other->second.job;
      const TaskSettings& checked = awaited.stages.front().settings;
      if (is_healthy && checked.checks.empty() && !checked.image_check.enabled)
        in.refuse("condition",
                  "waits only until " + name + " runs, because its health check is disabled");
      if (is_healthy && dependency.is_required && job.job.kind == JobKind::service &&
          awaited.kind == JobKind::service) {
        job.settings.depends_on.push_back(dependency.name);
      }
    }
  }

  void inherit_volumes(const std::string& service) {
    if (!has_inherited_.insert(service).second) return;
    ImportedJob& job = jobs_.at(service);
    std::vector<VolumeMount>& own = job.job.stages.front().settings.volumes;
    for (const Json& item : field_in(services_[service], "volumes_from")) {
      const std::vector<std::string> parts = split<std::string>(scalar_text(item), ":");
      const auto other = jobs_.find(parts.front());
      if (other == jobs_.end() || other->first == service) continue;
      inherit_volumes(other->first);
      const std::vector<VolumeMount>& mounts = other->second.job.stages.front().settings.volumes;
      const auto is_tmpfs = [](const VolumeMount& one) { return one.kind == VolumeKind::tmpfs; };
      if (std::ranges::all_of(mounts, is_tmpfs) && job.is_active) {
        project_.findings.push_back(fatal_finding(
            pointer("/services", service) + "/volumes_from",
            "cannot share the volumes that an image declares; list them in `volumes` of " +
                other->first));
      } else if (job.is_active) {
        project_.findings.push_back({pointer("/services", service) + "/volumes_from",
                                     "shares only the `volumes` of " + other->first +
                                         "; list the VOLUMEs of its image there too"});
      }
      for (VolumeMount mount : mounts) {
        if (is_tmpfs(mount) || std::ranges::count(own, mount.target, &VolumeMount::target) > 0)
          continue;
        if (parts.size() > 1 && parts.back() == "ro") mount.read_only = true;
        mount.per_instance = false;
        own.push_back(std::move(mount));
      }
    }
    add_docker_identity(job.job.stages.front().settings);
  }

  const ImportRequest& request_;
  const Json& services_;
  Project project_;
  std::map<std::string, ImportedJob> jobs_;
  std::set<std::string> has_inherited_;
};

}  // namespace

const Json* Project::definition(const std::string& kind, const std::string& name,
                                const std::string& place) {
  const Json& all = field_in(files.model(), kind);
  if (all.contains(name)) return &all[name];
  findings.push_back(
      fatal_finding(place, "names " + name + ", which is missing in the top-level `" + kind + "`"));
  return nullptr;
}

void Project::check_shared_name(ObjectReader& definition, const std::string& advice) const {
  const std::string name = definition.text("name");
  if (name.empty() || name.starts_with(files.name() + "_")) return;
  definition.refuse("name", "is " + name + ", which only this project can use; " + advice);
}

}  // namespace compose

bool has_default_compose_name(std::string_view path) {
  return std::ranges::count(default_compose_names, path.substr(path.rfind('/') + 1)) > 0;
}

void import_compose(const std::vector<const Source*>& sources, const ImportRequest& request,
                    bool is_application, Imported& result) {
  const std::size_t errors_before = result.errors.size();
  const compose::Loader files(sources, request, result);
  if (result.errors.size() == errors_before)
    compose::ProjectReader(files, request, is_application).read(result);
}

}  // namespace cluster::importing
