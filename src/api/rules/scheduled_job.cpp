#include "api/rules/scheduled_job.hpp"

#include "api/wire/spec_codec.hpp"
#include "base/text/base64.hpp"

namespace cluster::schedules {

Result<JobSpec> job_of(const ScheduleRecord& record) {
  const auto bytes = from_base64(record.job);
  if (!bytes) return Error{Errc::corrupt, "the job of schedule " + record.name + " is no Base64"};
  return wire::decode_job_spec(*bytes);
}

}  // namespace cluster::schedules
