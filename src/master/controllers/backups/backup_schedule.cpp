#include "master/controllers/backups/backup_schedule.hpp"

#include <algorithm>
#include <array>

#include "api/calendar/times.hpp"
#include "base/field_json.hpp"
#include "base/reasons/reasons.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::operators {
namespace {

constexpr auto backup_retry_pause = std::chrono::minutes(5);
constexpr std::size_t backup_text_size_max = 2000;

Result<schedules::Times> backup_times_of(const BackupScheduleOptions& settings) {
  ScheduleSettings schedule;
  schedule.times = settings.schedule;
  if (!settings.time_zone.empty()) schedule.time_zone = settings.time_zone;
  return schedules::Times::parse(schedule);
}

// The leader keeps a few parts of each upload in memory, and a team may have written the secret.
bool is_modest_part_size(std::string_view text) {
  const std::string_view number = text.substr(0, text.find('M'));
  const std::string_view unit = text.substr(number.size());
  return (unit == "M" || unit == "Mi" || unit == "MiB") &&
         parse_whole_number(number, 5, 256).has_value();
}

}  // namespace

std::string encode_backup_schedule(const BackupSchedule& schedule) {
  return printed(fields::json_of(schedule));
}

Result<BackupSchedule> decode_backup_schedule(std::string_view json) {
  const auto object = fields::parse_object(json, "the schedule of backups");
  if (!object) return object.error();
  BackupSchedule schedule;
  fields::Reader reader;
  reader.read(*object, schedule);
  if (reader.problem.empty()) return schedule;
  return Error{Errc::unsupported,
               "a later version has written the schedule of backups: " + reader.problem};
}

Result<void> check_backup_schedule(const std::string& place,
                                   const BackupScheduleOptions& settings) {
  const std::string_view scheme = "s3://";
  const bool is_s3 =
      place.starts_with(scheme) && place.size() > scheme.size() && place[scheme.size()] != '/';
  if ((!is_s3 && !place.starts_with('/')) || place.size() > backup_text_size_max ||
      for_terminal(place) != place || !is_utf8(place)) {
    return Error{
        Errc::invalid_argument,
        "the place must be the absolute path of a directory on the masters, or s3://BUCKET/PATH/"};
  }
  if (!is_s3 && !settings.credentials_secret.empty()) {
    return Error{Errc::invalid_argument, "a directory needs no credentials; leave them out"};
  }
  const auto times = backup_times_of(settings);
  if (!times) return times.error();
  if (times->followed().empty()) return {};
  return Error{Errc::invalid_argument,
               "backups cannot follow other schedules; write times such as @daily"};
}

void end_backup_attempt(BackupSchedule& schedule, std::string problem, WallTime now) {
  const auto times = backup_times_of(schedule.settings);
  if (!times && problem.empty()) problem = times.error().context;  // This master lacks the zone.
  std::optional<WallTime> next = times ? times->next(now) : now + std::chrono::hours(24);
  if (times && !problem.empty())
    next = std::min<WallTime>(next.value_or(WallTime::max()), now + backup_retry_pause);
  schedule.next_at = next.value_or(WallTime());
  schedule.attempted_at = now;
  schedule.problem = problem.substr(0, backup_text_size_max);
}

Result<S3Variables> parse_s3_credentials(std::string_view text) {
  constexpr std::array<std::string_view, 8> names{
      "AWS_ACCESS_KEY_ID",    "AWS_SECRET_ACCESS_KEY",     "AWS_SESSION_TOKEN",
      "AWS_REGION",           "AWS_ENDPOINT_URL",          "AWS_CA_BUNDLE",
      "RCLONE_S3_CHUNK_SIZE", "RCLONE_S3_FORCE_PATH_STYLE"};
  S3Variables variables;
  std::size_t number = 0;
  for (const std::string_view written : split(text, "\n")) {
    ++number;
    const std::string_view line = without_spaces(written);
    if (line.empty() || line.starts_with('#')) continue;
    const std::string_view name = line.substr(0, line.find('='));
    if (line.size() <= name.size() + 1 || std::ranges::count(names, name) == 0 ||
        line.find('\0') != std::string_view::npos) {
      std::string problem =
          "line " + std::to_string(number) + " must be NAME=VALUE, with one of the names";
      for (const std::string_view known : names) problem.append(" ").append(known);
      return Error{Errc::invalid_argument, problem};
    }
    const std::string_view value = line.substr(name.size() + 1);
    if (name == "RCLONE_S3_CHUNK_SIZE" && !is_modest_part_size(value))
      return Error{
          Errc::invalid_argument,
          "RCLONE_S3_CHUNK_SIZE must be from 5M to 256M; without it, the size suits the volume"};
    variables[std::string(name)] = value;
  }
  if (variables.contains("AWS_ACCESS_KEY_ID") && variables.contains("AWS_SECRET_ACCESS_KEY"))
    return variables;
  return Error{Errc::invalid_argument, "it must set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"};
}

Result<S3Variables> open_s3_credentials(const ClusterState& state, SecretBox* box,
                                        const std::string& secret) {
  if (secret.empty()) return S3Variables();
  const SecretRecord* record = state.secrets().get(secret);
  if (record == nullptr) return reasons::not_found("secret", secret);
  if (box == nullptr) return Error{Errc::failed, "the leading master has no key for secrets"};
  const auto value = box->open(secret, record->value);
  if (!value) return value.error();
  auto variables = parse_s3_credentials(value->view());
  if (variables) return variables;
  return Error{Errc::invalid_argument, "the secret " + secret + ": " + variables.error().context};
}

}  // namespace cluster::operators
