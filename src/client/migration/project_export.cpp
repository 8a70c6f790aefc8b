// `MigrationApi::export_project`

#include <map>
#include <set>
#include <utility>

#include "api/model/built_images.hpp"
#include "api/model/job.hpp"
#include "api/model/paused_schedule.hpp"
#include "api/model/project_scope.hpp"
#include "api/model/uploads.hpp"
#include "api/rules/workloads.hpp"
#include "api/wire/member_messages.hpp"
#include "client/migration/cluster_site.hpp"
#include "client/migration/export_files.hpp"
#include "client/steps/on_thread.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

JobSpec exported_spec(const operators::Workload& workload) {
  JobSpec spec = operators::with_pinned_images(workload);
  spec.id = {};
  spec.service.clear();
  spec.version = 0;
  spec.service_settings = workload.settings;
  if (workload.schedule) spec.schedule = workload.schedule->settings;
  if (workload.schedule && workload.schedule->is_paused)
    spec.service_settings.notes[paused_schedule_note] = "true";
  // The deployment of an application adds this itself.
  for (StageSpec& stage : spec.stages) stage.command.environment.erase("CLUSTER_INPUTS_DIGEST");
  return unqualified(std::move(spec));
}

// Lets the spec's uploads name files beside it, and adds their streams by these names. The folder
// is hidden, so that `cluster deploy DIRECTORY` takes no upload for a job file.
Result<void> export_uploads(const Call& call, const std::string& project, JobSpec& spec,
                            std::map<std::string, std::string>& streams) {
  std::map<std::string, std::string> sources;  // By digest.
  for (StageSpec& stage : spec.stages) {
    for (Upload& upload : stage.settings.uploads) {
      const std::string digest = upload.digest;
      const std::string path = path_of(upload);
      const auto [source, is_new] =
          sources.emplace(upload.digest, ".uploads/" + std::to_string(streams.size() + 1));
      upload = {.source = source->second, .path = path.empty() ? "." : path};
      if (!is_new) continue;
      auto stream = read_upload(call, project, role_of(spec), digest);
      if (!stream) return stream.error();
      streams[upload.source] = *std::move(stream);
    }
  }
  return {};
}

std::vector<std::string> export_warnings(const operators::ProjectWorkloads& workloads,
                                         const wire::ProjectContents& contents) {
  std::set<std::string> all;
  for (const wire::MigratedSecret& secret : contents.secrets)
    all.insert("the value of the secret " + secret.name + " is not exported");
  for (const MigratedVolume& volume : contents.volumes)
    all.insert("the data of the volume " + volume.name + " is not exported");
  for (const operators::Workload& one : workloads.all) {
    for (const std::string& image : operators::images_of_job(one.job)) {
      if (parse_built_image(image)) all.insert("only this cluster has the built image " + image);
    }
  }
  const ProjectRecord& project = workloads.project;
  if (project.name != default_project &&
      (project.role != "*" || !project.allow_from.empty() || !contents.secrets.empty())) {
    std::string command =
        "cluster projects create " + project.name + " --role " + shell_word(project.role);
    for (const std::string& other : project.allow_from) command += " --allow " + shell_word(other);
    all.insert("another cluster first needs `" + command + "`");
  }
  return {all.begin(), all.end()};
}

Result<ProjectExport> export_project_call(const Call& call, const std::string& name,
                                          const ProjectExportOptions& options) {
  const auto report = call.ask<wire::ProjectReport>(wire::DescribeProject{name}).get();
  if (!report) return report.error();
  const auto workloads = operators::decode_workloads(name, report->contents);
  if (!workloads) return workloads.error();
  ProjectExport exported{.warnings = export_warnings(*workloads, report->contents)};
  std::map<std::string, std::string> uploads;
  for (const operators::Workload& one : workloads->all) {
    JobSpec spec = exported_spec(one);
    if (!options.directory.empty()) {
      if (auto read = export_uploads(call, name, spec, uploads); !read) return read.error();
    }
    std::string file = spec.name;
    while (exported.files.contains(file + ".toml")) file += ".schedule";
    exported.files[file + ".toml"] = spec.to_toml();
  }
  if (options.directory.empty()) return exported;
  const auto written = transfers::write_export(options.directory, exported.files, uploads);
  if (!written) return written.error();
  return exported;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<ProjectExport> Client::MigrationApi::export_project(std::string name,
                                                       ProjectExportOptions options) const {
  return calls::start_on_thread(client_, calls::export_project_call, std::move(name),
                                std::move(options));
}

}  // namespace cluster
