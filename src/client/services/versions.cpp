// The calls that read and compare the stored versions of a service.
#include <string>
#include <utility>
#include "api/model/project_scope.hpp"
#include "api/wire/event_messages.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/jobs/stored_specs.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/services/deployments.hpp"
#include "client/start.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

Op<VersionDiff> get_version_diff(Call call, std::string name, VersionDiffOptions versions) {
  if (name.empty()) co_return Error{Errc::invalid_argument, "the service's name is empty"};
  const wire::GetVersionDiff get{.service = qualified_name(call.project(), name),
                                 .from = versions.from,
                                 .to = versions.to,
                                 .show_values = versions.show_values};
  co_return co_await call.ask<VersionDiff>(get);
}

}  // namespace

Op<JobSpec> get_service_spec(Call call, std::string name, std::uint32_t number) {
  const auto row = co_await get_service_row(call, name);
  if (!row) co_return row.error();
  const ServiceVersion* version =
      find_version(row->record, number == 0 ? intended_version(row->record) : number);
  if (version == nullptr) co_return Error{Errc::not_found, "service " + name + " has no version"};
  auto job = co_await find_whole_job(call, version->job);
  if (!job) co_return job.error();
  JobSpec spec = without_identity(std::move(job->spec));
  spec.service_settings = version->settings;
  for (StageSpec& stage : spec.stages) {
    if (stage.commands.empty()) stage.instances = row->record.instances;
  }
  co_return unqualified(std::move(spec));
}

}  // namespace cluster::calls

namespace cluster {

Op<JobSpec> Client::ServiceApi::spec(std::string name) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::get_service_spec, std::move(name), 0U);
}

Op<VersionDiff> Client::ServiceApi::diff_versions(std::string name,
                                                  VersionDiffOptions versions) const {
  return calls::start(client_, calls::get_version_diff, std::move(name), versions);
}

}  // namespace cluster
