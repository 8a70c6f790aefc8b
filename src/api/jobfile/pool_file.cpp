// Parses pool files.
#include <string>
#include <string_view>

#include "api/jobfile/job_file.hpp"
#include "api/model/pool.hpp"
#include "cluster/client/pools.hpp"
#include "cluster/text.hpp"

namespace cluster {

Result<PoolSpec> PoolSpec::parse(std::string_view text, std::string_view file_name) {
  const std::string name(file_name);
  auto json = decode_text(std::string(text));
  if (!json) return Error{Errc::invalid_argument, name + ":" + json.error().context};
  if (!without_spaces(*json).starts_with('{')) json = jobfile::json_of_document(*json, name);
  if (!json) return json.error();
  auto pool = parse_pool_json(*json);
  if (!pool) return Error{Errc::invalid_argument, name + ": " + pool.error().context};
  return pool;
}

}  // namespace cluster
