// `cluster schedules`: lists schedules, changes them, and shows when one would be due.
#include "jobs/schedules.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"
#include "jobs/progress.hpp"
#include "json.hpp"
#include "listing.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct SchedulesOptions {
  ConnectOptions client;
  std::string name;
  ChangeOptions change;
  WaitOption wait;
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
  auto schedules = (*client)->schedule_api().list().get();
  if (!schedules) return fail(schedules.error());
  print(list_of(*schedules, wall_now()), options.json);
  return 0;
}

// Prints its row of `cluster schedules --json` with its revision, or `text`.
int report_schedule(const Result<ScheduleInfo>& schedule, const std::string& text, bool as_json) {
  if (!schedule) return fail(schedule.error());
  if (as_json) {
    Json row = parse_json(list_of(std::vector{*schedule}, wall_now()).json_row(0));
    row["revision"] = schedule->revision;
    print_json(row);
  } else {
    std::printf("%s\n", text.c_str());
  }
  std::fflush(stdout);
  return 0;
}

int cmd_pause_schedule(const Client& client, const SchedulesOptions& options) {
  return report_schedule(client.schedule_api().pause(options.name, options.change).get(),
                         "paused " + options.name, options.json);
}

int cmd_resume_schedule(const Client& client, const SchedulesOptions& options) {
  return report_schedule(client.schedule_api().resume(options.name, options.change).get(),
                         "resumed " + options.name, options.json);
}

int cmd_run_schedule(const Client& client, const SchedulesOptions& options) {
  const auto run = client.schedule_api().run(options.name, options.change).get();
  if (!run) return fail(run.error());
  if (options.json || options.wait) return report_job(client, *run, options.wait, options.json);
  std::printf("started a run of %s\n", options.name.c_str());
  return 0;
}

int cmd_remove_schedule(const Client& client, const SchedulesOptions& options) {
  const auto removed = client.schedule_api().remove(options.name, options.change).get();
  if (!removed) return fail(removed.error());
  if (options.json) {
    print_json({{"removed", options.name}});
  } else {
    std::printf("removed %s\n", options.name.c_str());
  }
  return 0;
}

int cmd_test_schedule(const TestScheduleOptions& options) {
  const auto preview = preview_schedule(options.schedule, wall_now(), options.count);
  if (!preview) return fail(preview.error());
  Listing list(std::vector<Column>{{"time", "TIME"}, {"local_time", "LOCAL TIME"}});
  if (const std::vector<std::string>& others = preview->follows; !others.empty()) {
    if (options.json) print(list, true);
    complain(
        fmt::format("this schedule has no times of its own: a run is due each time when {} {} "
                    "had a successful run since the last time",
                    fmt::join(others, " and "), others.size() == 1 ? "has" : "have"));
    return 0;
  }
  for (const ScheduledTime& time : preview->times)
    list.add({seconds_text(time.at), time.local_time});
  print(list, options.json);
  if (preview->times.empty()) complain("this schedule has ended: it has no further time");
  return 0;
}

std::string replacement_text(const ScheduleInfo& old) {
  std::string text =
      fmt::format("replaced the schedule {}, which was \"{}\"", old.name, old.settings.times);
  if (const auto& job = old.spec; job && job->stages.size() == 1) {
    const Command& command = job->stages.front().command;
    const std::string line = fmt::format("{}{}", command.shell, fmt::join(command.argv, " "));
    if (!line.empty()) text += " and ran: " + for_terminal(line.substr(0, line.find('\n')));
  }
  return text;
}

void warn_of_blocking_run(const ScheduleInfo& before, const ScheduleInfo& now) {
  const RunOverlap overlap = now.settings.overlap;
  if (overlap != RunOverlap::skip && overlap != RunOverlap::wait) return;
  if (before.active_run.empty() || (before.spec == now.spec && before.problem.empty())) return;
  complain(
      fmt::format("warning: no new run begins until {} has ended, which keeps the settings that it "
                  "began with; `cluster kill {}` stops it",
                  before.active_run, shell_word(before.active_run)));
}

CliCommand add_schedule_change(CliCommand schedules,
                               const std::shared_ptr<SchedulesOptions>& options, const char* name,
                               const char* help,
                               int (*run)(const Client&, const SchedulesOptions&)) {
  const CliCommand command = schedules.add(name, help, [options, run] {
    const auto client = CliClient::open(options->client);
    return client ? run(**client, *options) : fail(client.error());
  });
  command.option("name", options->name, "The schedule's name").not_empty().required();
  command.json(options->json);
  add_change_options(command, options->change);
  add_client(command, options->client);
  return command;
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
  command.json(options->json);
  command.footer(
      "Examples:\n"
      "  cluster schedules test \"30 2 * * mon-fri\" --time-zone Europe/Berlin\n"
      "  cluster schedules test \"0 18 LW * *\"             # the last workday of each month\n"
      "  cluster schedules test R/2026-01-01T02:00:00Z/P1M\n"
      "  cluster schedules test \"every 15m\" --count 3\n"
      "  cluster schedules test \"after extract, load\"");
}

}  // namespace

std::string seconds_text(WallTime at) {
  const std::string text = utc_text(at);
  return text.substr(0, text.find_first_of(".Z")) + "Z";
}

std::string next_run_text(const ScheduleSettings& settings) {
  const WallTime now = wall_now();
  const auto preview = preview_schedule(settings, now, 1);
  if (preview && !preview->follows.empty()) {
    return fmt::format("runs after successful runs of {}", fmt::join(preview->follows, " and "));
  }
  if (!preview || preview->times.empty()) return "has no further run";
  const WallTime next = preview->times.front().at;
  return fmt::format("runs next at {} (in {})", seconds_text(next),
                     age_text(std::chrono::duration_cast<Duration>(next - now)));
}

int submit_schedule(const Client& client, const JobSpec& spec, WaitOption wait, bool as_json,
                    const ChangeOptions& change) {
  const std::string name = qualified_name(spec.project, spec.name);
  if (wait) {
    return fail(Error{Errc::invalid_argument,
                      fmt::format("{} has a schedule, so there is no end to wait for; `cluster "
                                  "schedules run {}` starts a run now",
                                  name, name)});
  }
  const auto before = client.schedule_api().get(name).get();
  if (!before && before.error().code == Errc::no_leader) return fail(before.error());
  const auto now = client.schedule_api().set(spec, change).get();
  if (const int code = report_schedule(now, name, as_json); code != 0) return code;
  if (before)
    complain(before->spec == now->spec ? name + " is unchanged" : replacement_text(*before));
  complain(now->is_paused
               ? fmt::format("{} is still paused; `cluster schedules resume {}` starts its "
                             "runs again",
                             name, name)
               : fmt::format("{} {}", name, next_run_text(spec.schedule)));
  if (before) warn_of_blocking_run(*before, *now);
  return 0;
}

void add_schedules(CliCommand program) {
  const auto options = std::make_shared<SchedulesOptions>();
  const CliCommand schedules = program.add_kind(
      "schedules", "List schedules with their last and next runs",
      [options] { return cmd_schedules(*options); },
      [options](CliCommand command) {
        command.json(options->json);
        add_client(command, options->client);
      });
  add_show(schedules, {.noun = "schedule", .keys = {"name"}, .is_in_project = true},
           [](const Client& client, const std::string&) {
             return json_of_list(client.schedule_api().list().get());
           });
  add_schedule_change(schedules, options, "pause", "Pause a schedule", cmd_pause_schedule);
  add_schedule_change(schedules, options, "resume", "Resume a schedule; missed runs are skipped",
                      cmd_resume_schedule);
  add_schedule_change(schedules, options, "run", "Start a run now", cmd_run_schedule)
      .wait(options->wait, "Print the run's id, and show progress until it ends");
  add_schedule_change(schedules, options, "remove", "Remove a schedule; its current run continues",
                      cmd_remove_schedule);
  add_schedule_test(schedules);
  schedules.footer(
      "`cluster submit` creates a schedule from a job file with a line such as\n"
      "  schedule = \"0 2 * * *\"\n"
      "docs/applications/batch.md describes all forms.\n\n"
      "Examples:\n"
      "  cluster schedules\n"
      "  cluster schedules pause report\n"
      "  cluster schedules test \"0 2 * * *\" --time-zone Europe/Berlin");
}

}  // namespace cluster::app
