// Converts between job files and specs in JSON.
#include "bindings/c/handles.hpp"
#include "cluster/client/json.hpp"
#include "cluster/job_spec.hpp"

using namespace cluster;
using namespace cluster::c;

namespace {

std::int32_t give_spec(const Result<JobSpec>& spec, char** out) {
  return spec ? give_new_text(record_to_json(*spec), out) : refuse(spec.error());
}

Result<JobFileOptions> taken_file_options(const char* given) {
  return record_from_json<JobFileOptions>(given == nullptr ? "{}" : given);
}

}  // namespace

int32_t cluster_job_parse(cluster_slice content, const char* given, char** out) {
  auto options = taken_file_options(given);
  if (!options) return refuse(options.error());
  return give_spec(JobSpec::parse(view(content), *options), out);
}

int32_t cluster_job_read(const char* path, const char* given, char** out) {
  auto options = taken_file_options(given);
  if (!options) return refuse(options.error());
  return give_spec(JobSpec::read(text(path), *options), out);
}

int32_t cluster_job_normalize(const char* given, char** out) {
  auto spec = record_from_json<JobSpec>(text(given));
  return spec ? give_spec(spec->normalized(), out) : refuse(spec.error());
}

int32_t cluster_job_to_toml(const char* given, char** out) {
  auto spec = record_from_json<JobSpec>(text(given));
  return spec ? give_new_text(spec->to_toml(), out) : refuse(spec.error());
}

void cluster_text_free(char* given) { delete[] given; }
