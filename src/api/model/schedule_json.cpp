#include "api/model/schedule.hpp"
#include "base/field_json.hpp"
#include "base/text/json_text.hpp"

namespace cluster {
namespace {}  // namespace

const std::vector<std::string>& schedule_setting_names() {
  static const std::vector<std::string> names = fields::names_of(shape_of<ScheduleSettings>());
  return names;
}

std::string to_json(const ScheduleSettings& settings) { return printed(fields::json_of(settings)); }

Result<ScheduleSettings> parse_schedule_settings(std::string_view json) {
  auto object = fields::parse_object(json, "the schedule's settings");
  if (!object) return std::move(object).error();
  ScheduleSettings settings;
  fields::Reader reader;
  reader.read(*object, settings);
  if (reader.problem.empty()) return settings;
  return Error{Errc::invalid_argument,
               (reader.place.empty() ? "" : reader.place + ": ") + reader.problem};
}

std::string to_json(const ScheduleRecord& record) { return fields::text_with_newer(record); }

Result<ScheduleRecord> parse_schedule_record(std::string_view json) {
  return fields::read_with_newer<ScheduleRecord>(json, "the schedule's data");
}

std::string document_of_schedule(std::string_view schedule) {
  return documents::schedules.name_of(schedule);
}

std::optional<std::string> schedule_of_document(std::string_view document) {
  return documents::schedules.key_of(document);
}

}  // namespace cluster
