#include "api/model/failure_notice.hpp"
#include "base/field_json.hpp"
#include "base/text/json_text.hpp"

namespace cluster {

std::string to_json(const FailureReport& report) { return printed(fields::json_of(report)); }

std::string to_json(const NoticeRecord& record) { return fields::text_with_newer(record); }

Result<NoticeRecord> parse_notice_record(std::string_view json) {
  return fields::read_with_newer<NoticeRecord>(json, "the notices");
}

}  // namespace cluster
