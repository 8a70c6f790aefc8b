// Turns the results of the converters into public specs, job files and applications.
#include <algorithm>
#include <utility>

#include "adapters/import/formats.hpp"
#include "adapters/import/import.hpp"
#include "adapters/import/valid_job.hpp"
#include "api/calendar/times.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/import.hpp"

namespace cluster {
namespace {

JobSpec public_spec_of(const importing::ImportedJob& job) {
  JobSpec spec = job.job;
  if (spec.kind == JobKind::service) spec.service_settings = job.settings;
  spec.schedule = job.schedule;
  return spec;
}

void add_application_job(const importing::ImportedJob& job, ApplicationSpec& application) {
  ApplicationJob added{.spec = public_spec_of(job), .after = job.conditions, .build = job.build};
  added.entrypoint = job.entrypoint;
  added.install_only = job.install_only;
  added.upgrade_only = job.upgrade_only;
  added.keeps_image = job.keeps_image;
  added.runs_again = job.runs_again;
  added.fails_early = job.fails_early;
  added.stops_early = job.stops_early;
  added.spec.project = application.project;
  for (const std::string& name : job.starts_after) {
    if (std::ranges::count(added.after, name, &ApplicationDependency::name) == 0)
      added.after.push_back({.name = name});
  }
  // A schedule can only follow those that exist.
  if (const auto times = schedules::Times::parse(job.schedule)) {
    for (const std::string& name : times->followed()) {
      if (std::ranges::count(added.after, name, &ApplicationDependency::name) == 0)
        added.after.push_back({.name = name});
    }
  }
  for (const StageSpec& stage : job.job.stages) {
    for (const SecretUse& use : stage.settings.secrets) {
      if (const auto value = job.values.find(use.name); value != job.values.end())
        application.secrets[use.name] = Bytes(ByteView(value->second));
    }
  }
  for (const auto& [name, value] : job.private_values)
    application.secrets[name] = Bytes(ByteView(value));
  application.local_paths.insert(application.local_paths.end(), job.local_paths.begin(),
                                 job.local_paths.end());
  application.jobs.push_back(std::move(added));
}

// Other services may use the image of one that is not deployed itself.
void add_image_names(const importing::ImportedJob& job, ApplicationSpec& application) {
  if (!job.build) return;
  const std::string service = lower_case(job.job.name);
  std::vector<std::string> names = job.build_tags;
  names.push_back(job.job.stages.front().settings.image);
  // Without `image`, Compose names it after the project, in version 1 with an underscore.
  if (names.back() == "localhost/" + service) {
    const std::string folder = application.directory.substr(application.directory.rfind('/') + 1);
    for (const std::string& project : {application.project, application.name, lower_case(folder)}) {
      if (!project.empty())
        names.insert(names.end(), {project + "-" + service, project + "_" + service});
    }
  }
  for (const std::string& name : names) application.images[name] = *job.build;
}

}  // namespace

ImportResult import_jobs(const ImportRequest& request) {
  importing::Imported imported = importing::import_files(request);
  ImportResult result{.remarks = std::move(imported.remarks), .errors = std::move(imported.errors)};
  for (const importing::ImportedJob& one : imported.jobs) {
    ConvertedJob job{.spec = public_spec_of(one),
                     .values = one.values,
                     .starts_after = one.starts_after,
                     .parameters = one.parameters,
                     .secret_files = one.secret_files,
                     .is_active = one.is_active};
    job.job_file = job.spec.to_toml() + importing::parameters_toml(one);
    result.jobs.push_back(std::move(job));
  }
  return result;
}

ImportedApplication import_application(const ImportRequest& request) {
  importing::Imported imported = importing::import_files(request, true);
  ImportedApplication result{.remarks = std::move(imported.remarks),
                             .errors = std::move(imported.errors)};
  ApplicationSpec& spec = result.spec;
  spec.directory = request.directory.empty() && !request.files.empty()
                       ? request.files.front().directory
                       : request.directory;
  spec.project = imported.project.empty()
                     ? importing::project_name(spec.directory.substr(spec.directory.rfind('/') + 1))
                     : imported.project;
  spec.name = importing::project_name(imported.application);
  if (request.project.empty()) spec.origin = spec.directory;
  for (const importing::ImportedJob& job : imported.jobs) {
    add_image_names(job, spec);
    const auto tell = [&](const std::string& what) {
      result.remarks.push_back({.file = job.file, .line = job.line, .what = job.job.name + what});
    };
    if (!job.job.project.empty() && job.job.project != spec.project) {
      result.errors.push_back({.file = job.file,
                               .what = std::to_string(job.line) + ":1: " + job.job.name +
                                       " belongs to project " + job.job.project + ", and not to " +
                                       spec.project + "; deploy each project separately"});
    } else if (!job.is_active) {
      spec.inactive.push_back(job.job.name);
    } else if (!job.parameters.empty()) {
      tell(" has parameters, so it is not started; import it and use `cluster submit`");
    } else if (importing::has_suspended_stage(job.job)) {
      tell(" is suspended or has no replicas, so it is not deployed");
    } else {
      add_application_job(job, spec);
    }
  }
  for (ApplicationJob& job : spec.jobs) {
    std::erase_if(job.after, [&](const ApplicationDependency& one) {
      return std::ranges::none_of(
          spec.jobs, [&](const ApplicationJob& other) { return other.spec.name == one.name; });
    });
  }
  return result;
}

}  // namespace cluster
