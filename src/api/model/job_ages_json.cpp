#include "api/model/job_ages.hpp"
#include "base/field_json.hpp"

namespace cluster {

std::string to_json(const JobAgesRecord& record) { return fields::text_with_newer(record); }

Result<JobAgesRecord> parse_job_ages(std::string_view json) {
  return fields::read_with_newer<JobAgesRecord>(json, "the ages of jobs");
}

}  // namespace cluster
