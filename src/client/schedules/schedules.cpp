// The calls about schedules.
#include <fmt/format.h>

#include <array>
#include <chrono>
#include <utility>

#include "api/calendar/time_zone.hpp"
#include "api/calendar/times.hpp"
#include "api/lists/coming_times.hpp"
#include "api/lists/job_lists.hpp"
#include "api/model/format.hpp"
#include "api/model/paused_schedule.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "client/jobs/submit.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

Op<std::vector<ScheduleInfo>> list_schedules(Call call) {
  const wire::GetSchedules get;
  const auto found = co_await call.ask<wire::ScheduleRows>(get);
  if (!found) co_return found.error();
  std::vector<ScheduleInfo> all;
  for (const wire::ScheduleRow& row : found->rows) {
    if (call.shows(row.record.name)) all.push_back(operators::info_of(row));
  }
  co_return all;
}

// A change that has succeeded does not fail because its result cannot be read: it yields `known`.
Op<ScheduleInfo> change_schedule(Call call, wire::AdminBody request, ChangeOptions options,
                                 ScheduleInfo known) {
  const auto done = co_await commit_with_row(call, std::move(request), options);
  if (!done) co_return done.error();
  auto now = co_await get_schedule(call, known.name);
  for (const DocumentRecord& own : done->row.documents) {
    if (now && now->revision == own.revision) break;
    auto record = parse_schedule_record(own.value.view());
    if (!record) co_return known;
    wire::ScheduleRow row{.record = *std::move(record), .revision = own.revision};
    operators::add_coming_times(row);
    co_return schedule_with_spec(row);
  }
  if (!now) co_return known;
  co_return now;
}

Op<ScheduleInfo> store_schedule(Call call, JobSpec given, ChangeOptions options) {
  if (given.schedule.times.empty() || given.name.empty()) {
    co_return Error{Errc::invalid_argument,
                    "a schedule needs a name, and times such as \"0 2 * * *\""};
  }
  // Only for 1.1.0: its masters would start the schedule. Delete this check.
  if (given.service_settings.notes.contains(paused_schedule_note)) {
    const auto is_known = co_await await_format(call, registry::format_of_safe_defaults);
    if (!is_known) co_return is_known.error();
  }
  auto spec = scoped_spec(call, std::move(given));
  if (!spec) co_return spec.error();
  const ScheduleInfo known{.name = spec->name, .settings = spec->schedule};
  spec = co_await upload_files_once(call, *std::move(spec), known.name, options);
  if (!spec) co_return spec.error();
  const wire::DeployRequest request = deploy_request_of(*spec);
  co_return co_await change_schedule(call, request, options, known);
}

Op<JobHandle> run_schedule_now(Call call, std::string name, ChangeOptions options) {
  const wire::ChangeScheduleRequest request{
      .name = name, .action = wire::ScheduleAction::run, .wants_run = true};
  const auto changed = co_await call.change<wire::ScheduleRows>(request, options);
  if (!changed) co_return changed.error();
  if (changed->rows.empty() || changed->rows.front().record.runs.empty()) {
    co_return Error{Errc::failed, "a run of " + name + " has started, but its id is unknown",
                    Outcome::maybe};
  }
  co_return JobHandle{.id = changed->rows.front().record.runs.back()};
}

Op<void> drop_schedule(Call call, std::string name, ChangeOptions options) {
  const wire::ChangeScheduleRequest request{.name = name, .action = wire::ScheduleAction::remove};
  co_return co_await call.change<void>(request, options);
}

// "Sat 2026-01-31 02:00:00"
std::string civil_text(CivilTime at) {
  constexpr std::array<const char*, 7> weekdays{"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  const auto day = std::chrono::floor<std::chrono::days>(at);
  std::string text = schedules::iso_time(WallTime(at.time_since_epoch()));
  text.replace(text.find('T'), 1, " ");
  text.pop_back();
  return fmt::format("{} {}", weekdays[std::chrono::weekday(day).c_encoding()], text);
}

}  // namespace

}  // namespace cluster::calls

namespace cluster {

Op<ScheduleInfo> Client::ScheduleApi::set(JobSpec spec, ChangeOptions options) const {
  return calls::start(client_, calls::store_schedule, std::move(spec), std::move(options));
}

Op<std::vector<ScheduleInfo>> Client::ScheduleApi::list() const {
  return calls::start(client_, calls::list_schedules);
}

Op<ScheduleInfo> Client::ScheduleApi::get(std::string name) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::get_schedule, std::move(name));
}

Op<ScheduleInfo> Client::ScheduleApi::pause(std::string name, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  const wire::ChangeScheduleRequest request{.name = name, .action = wire::ScheduleAction::pause};
  return calls::start(client_, calls::change_schedule, request, std::move(options),
                      ScheduleInfo{.name = std::move(name), .is_paused = true});
}

Op<ScheduleInfo> Client::ScheduleApi::resume(std::string name, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  const wire::ChangeScheduleRequest request{.name = name, .action = wire::ScheduleAction::resume};
  return calls::start(client_, calls::change_schedule, request, std::move(options),
                      ScheduleInfo{.name = std::move(name)});
}

Op<JobHandle> Client::ScheduleApi::run(std::string name, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::run_schedule_now, std::move(name), std::move(options));
}

Op<void> Client::ScheduleApi::remove(std::string name, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::drop_schedule, std::move(name), std::move(options));
}

Result<SchedulePreview> preview_schedule(const ScheduleSettings& settings, WallTime after,
                                         std::uint32_t count) {
  constexpr std::uint32_t count_max = 100'000;
  if (count > count_max)
    return Error{Errc::too_large, fmt::format("a preview has at most {} times", count_max)};
  const auto times = schedules::Times::parse(settings);
  if (!times) return times.error();
  const auto zone = schedules::TimeZone::find(settings.time_zone);
  if (!zone) return zone.error();
  SchedulePreview preview{.follows = times->followed()};
  for (auto next = times->next(after); next && preview.times.size() < count;
       next = times->next(*next)) {
    const auto seconds = std::chrono::floor<std::chrono::seconds>(*next);
    preview.times.push_back({*next, calls::civil_text(zone->civil(seconds))});
  }
  return preview;
}

}  // namespace cluster
