// The JSON of a `JobFileMove`.
#include "api/model/job_file_move.hpp"
#include "base/field_json.hpp"

namespace cluster {

std::string to_json(const JobFileMove& move) { return fields::text_with_newer(move); }

Result<JobFileMove> parse_job_file_move(std::string_view json) {
  return fields::read_with_newer<JobFileMove>(json, "the move's data");
}

}  // namespace cluster
