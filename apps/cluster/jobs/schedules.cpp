// `cluster schedules`: lists schedules, changes them, and shows when one would be due.
#include "jobs/schedules.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "job_files/job_toml.hpp"
#include "listing.hpp"
#include "operator/lists/lists.hpp"
#include "schedules/changes.hpp"
#include "schedules/times.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct SchedulesOptions {
  ConnectOptions client;
  std::string name;
  bool json = false;
};

struct TestScheduleOptions {
  ScheduleSettings schedule;
  std::uint32_t count = 5;
  bool json = false;
};

int cmd_schedules(const SchedulesOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto schedules = ask_when_able<wire::ScheduleRows>(**client, wire::GetSchedules{});
  if (!schedules) return fail(schedules.error());
  Listing(operators::list_of(*schedules, wall_now())).print(options.json);
  return 0;
}

int cmd_change_schedule(const SchedulesOptions& options, wire::ScheduleAction action) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto done = ask_when_able<wire::Done>(
      **client, wire::ChangeScheduleRequest{.name = options.name, .action = action});
  if (!done) return fail(done.error());
  constexpr std::array<const char*, 4> results{"paused", "resumed", "started a run of", "removed"};
  std::printf("%s %s\n", results[static_cast<std::size_t>(action)], options.name.c_str());
  return 0;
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

int cmd_test_schedule(const TestScheduleOptions& options) {
  const auto times = schedules::Times::parse(options.schedule);
  if (!times) return fail(times.error());
  const auto zone = schedules::TimeZone::find(options.schedule.time_zone);
  if (!zone) return fail(zone.error());
  Listing list(std::vector<Column>{{"time", "TIME"}, {"local_time", "LOCAL TIME"}});
  if (const std::vector<std::string> others = times->followed(); !others.empty()) {
    if (options.json) list.print(true);
    complain(
        fmt::format("this schedule has no times of its own: a run is due each time when {} {} "
                    "had a successful run since the last time",
                    fmt::join(others, " and "), others.size() == 1 ? "has" : "have"));
    return 0;
  }
  auto next = times->next(wall_now());
  for (std::uint32_t i = 0; i < options.count && next; ++i) {
    const auto seconds = std::chrono::floor<std::chrono::seconds>(*next);
    list.add({schedules::iso_time(*next), civil_text(zone->civil(seconds))});
    next = times->next(*next);
  }
  list.print(options.json);
  if (!times->next(wall_now())) complain("this schedule has ended: it has no further time");
  return 0;
}

std::string replacement_text(const ScheduleRecord& old) {
  std::string text =
      fmt::format("replaced the schedule {}, which was \"{}\"", old.name, old.settings.times);
  if (const auto job = schedules::job_of(old); job && job->stages.size() == 1) {
    const Command& command = job->stages.front().command;
    const std::string line = fmt::format("{}{}", command.shell, fmt::join(command.argv, " "));
    if (!line.empty()) text += " and ran: " + for_terminal(line.substr(0, line.find('\n')));
  }
  return text;
}

void add_schedule_change(CliCommand schedules, const std::shared_ptr<SchedulesOptions>& options,
                         const char* name, const char* help, wire::ScheduleAction action) {
  const CliCommand command = schedules.add(
      name, help, [options, action] { return cmd_change_schedule(*options, action); });
  command.option("name", options->name, "The schedule's name").not_empty().required();
  add_client(command, options->client);
}

void add_schedule_test(CliCommand schedules) {
  const auto options = std::make_shared<TestScheduleOptions>();
  const CliCommand command =
      schedules.add("test", "Show when a schedule would be due; needs no cluster",
                    [options] { return cmd_test_schedule(*options); });
  command.option("schedule", options->schedule.times, "Its times, in quotes: \"0 2 * * *\"")
      .not_empty()
      .required();
  command.option("--time-zone", options->schedule.time_zone, "Such as Europe/Berlin; default: UTC");
  command.number("--count", options->count, "How many times to show", 1, 1000).shows_default();
  command.flag("--json", options->json, "An array of objects instead of a table");
  command.footer(
      "Examples:\n"
      "  cluster schedules test \"30 2 * * mon-fri\" --time-zone Europe/Berlin\n"
      "  cluster schedules test \"0 18 LW * *\"             # the last workday of each month\n"
      "  cluster schedules test R/2026-01-01T02:00:00Z/P1M\n"
      "  cluster schedules test \"every 15m\" --count 3\n"
      "  cluster schedules test \"after extract, load\"");
}

}  // namespace

std::string next_run_text(const ScheduleSettings& settings) {
  const auto times = schedules::Times::parse(settings);
  const std::vector<std::string> others = times ? times->followed() : std::vector<std::string>();
  if (!others.empty()) {
    return fmt::format("runs after successful runs of {}", fmt::join(others, " and "));
  }
  const WallTime now = wall_now();
  const auto next = times ? times->next(now) : std::nullopt;
  if (!next) return "has no further run";
  return fmt::format("runs next at {} (in {})", schedules::iso_time(*next),
                     age_text(std::chrono::duration_cast<Duration>(*next - now)));
}

int submit_schedule(CliClient& client, const JobFile& file, bool waits) {
  const std::string& name = file.job.name;
  if (waits) {
    return fail(Error{Errc::invalid_argument,
                      fmt::format("{} has a schedule, so there is no end to wait for; `cluster "
                                  "schedules run {}` starts a run now",
                                  name, name)});
  }
  const auto before = client.ask<wire::ScheduleRows>(wire::GetSchedules{.name = name});
  auto done = ask_when_able<wire::Done>(
      client, wire::DeployRequest{.job = file.job, .settings = {}, .schedule = file.schedule});
  if (!done) return fail(done.error());
  std::printf("%s\n", name.c_str());
  std::fflush(stdout);
  const auto found = client.ask<wire::ScheduleRows>(wire::GetSchedules{.name = name});
  if (before && !before->rows.empty() && found && !found->rows.empty()) {
    const ScheduleRecord& old = before->rows.front().record;
    const ScheduleRecord& now = found->rows.front().record;
    const bool is_same = old.job == now.job && old.settings == now.settings;
    complain(is_same ? name + " is unchanged" : replacement_text(old));
  }
  const bool is_paused = found && !found->rows.empty() && found->rows.front().record.is_paused;
  complain(is_paused ? fmt::format("{} is still paused; `cluster schedules resume {}` starts its "
                                   "runs again",
                                   name, name)
                     : fmt::format("{} {}", name, next_run_text(file.schedule)));
  return 0;
}

std::optional<std::string> scheduled_job_toml(CliClient& client, const std::string& schedule,
                                              const JobSpec* job) {
  const auto found = client.ask<wire::ScheduleRows>(wire::GetSchedules{.name = schedule});
  if (!found || found->rows.empty()) return std::nullopt;
  const ScheduleRecord& record = found->rows.front().record;
  auto described = job == nullptr ? schedules::job_of(record) : Result<JobSpec>(*job);
  if (!described) return std::nullopt;
  // Each run has a deadline of its own.
  if (const auto own = schedules::job_of(record)) {
    described->settings.deadline = own->settings.deadline;
  }
  for (StageSpec& stage : described->stages) {
    stage.command.environment.erase("CLUSTER_SCHEDULED_AT");
  }
  return job_toml(*described, {}, record.settings);
}

void add_schedules(CliCommand program) {
  const auto options = std::make_shared<SchedulesOptions>();
  const auto list = [options] { return cmd_schedules(*options); };
  const CliCommand schedules =
      program.add("schedules", "List schedules with their last and next runs", list);
  const CliCommand again = schedules.add("list", "The same", list);
  for (const CliCommand& command : {schedules, again}) {
    command.flag("--json", options->json, "An array of objects instead of a table");
    add_client(command, options->client);  // Accepts these options before and after the subcommand.
  }
  using Action = wire::ScheduleAction;
  add_schedule_change(schedules, options, "pause", "Start no further runs", Action::pause);
  add_schedule_change(schedules, options, "resume",
                      "Start runs again; those that were due meanwhile are left out",
                      Action::resume);
  add_schedule_change(schedules, options, "run", "Start a run now", Action::run);
  add_schedule_change(schedules, options, "remove", "Remove a schedule; its current run goes on",
                      Action::remove);
  add_schedule_test(schedules);
  schedules.footer(
      "`cluster submit` creates a schedule from a job file with a line such as\n"
      "  schedule = \"0 2 * * *\"\n"
      "docs/batch.md describes all forms.\n\n"
      "Examples:\n"
      "  cluster schedules\n"
      "  cluster schedules pause report\n"
      "  cluster schedules test \"0 2 * * *\" --time-zone Europe/Berlin");
}

}  // namespace cluster::app
