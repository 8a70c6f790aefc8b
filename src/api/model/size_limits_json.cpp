#include "api/model/size_limits.hpp"
#include "base/field_json.hpp"

namespace cluster {

std::string to_json(const SizeLimitsRecord& record) { return fields::text_with_newer(record); }

Result<SizeLimitsRecord> parse_size_limits(std::string_view json) {
  return fields::read_with_newer<SizeLimitsRecord>(json, "the size limits");
}

std::string to_json(const SharesRecord& record) { return fields::text_with_newer(record); }

Result<SharesRecord> parse_shares_record(std::string_view json) {
  return fields::read_with_newer<SharesRecord>(json, "the shares");
}

}  // namespace cluster
