// Turns the results of the converters into public specs and job files.
#include <utility>

#include "adapters/import/import.hpp"
#include "cluster/import.hpp"

namespace cluster {

ImportResult import_jobs(const ImportRequest& request) {
  importing::Imported imported = importing::import_files(request);
  ImportResult result{.remarks = std::move(imported.remarks), .errors = std::move(imported.errors)};
  for (const importing::ImportedJob& one : imported.jobs) {
    ConvertedJob job{.spec = one.job,
                     .values = one.values,
                     .starts_after = one.starts_after,
                     .parameters = one.parameters};
    if (one.job.kind == JobKind::service) job.spec.service_settings = one.settings;
    job.spec.schedule = one.schedule;
    job.job_file = job.spec.to_toml() + importing::parameters_toml(one);
    result.jobs.push_back(std::move(job));
  }
  return result;
}

}  // namespace cluster
