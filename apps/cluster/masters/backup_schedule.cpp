// `cluster backup-schedule`: shows, sets and removes the schedule for backups of the masters.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct BackupScheduleArguments {
  ConnectOptions client;
  std::string place;
  BackupScheduleOptions settings;
  ChangeOptions change;
  WaitOption wait;
  bool json = false;
};

int print_backup_schedule(const Result<BackupSchedule>& schedule, bool json) {
  if (!schedule) return fail(schedule.error());
  if (json) {
    std::puts(record_to_json(*schedule, 2).c_str());
    return 0;
  }
  const auto line = [](const char* name, const std::string& value) {
    if (!value.empty()) std::printf("%-10s %s\n", name, for_terminal(value).c_str());
  };
  const BackupScheduleOptions& settings = schedule->settings;
  line("place", schedule->place);
  line("schedule", settings.schedule);
  line("time zone", settings.time_zone);
  line("keep", settings.keep == 0 ? "all" : std::to_string(settings.keep));
  line("secret", settings.credentials_secret);
  line("next", utc_text(schedule->next_at));
  if (!schedule->file.empty()) {
    line("latest", fmt::format("{}, {} bytes, from master {}", schedule->file, schedule->bytes,
                               schedule->master));
    line("needs",
         schedule->secrets_keys.empty()
             ? "no key"
             : fmt::format("secrets.key with {}", fmt::join(schedule->secrets_keys, ", ")));
  }
  line("problem", schedule->problem);
  std::puts(
      "\nNo backup contains secrets.key, without which secrets and the CA cannot be restored. Keep "
      "a\n"
      "copy of that file and of the backups on another machine.");
  return 0;
}

int show_backup_schedule(const Client& client, const BackupScheduleArguments& options) {
  return print_backup_schedule(client.backup_api().get_schedule().get(), options.json);
}

int set_backup_schedule(const Client& client, const BackupScheduleArguments& options) {
  auto schedule =
      client.backup_api().set_schedule(options.place, options.settings, options.change).get();
  if (schedule && options.wait)
    schedule = client.with({.timeout = options.wait.limit}).backup_api().wait(*schedule).get();
  return print_backup_schedule(schedule, options.json);
}

int remove_backup_schedule(const Client& client, const BackupScheduleArguments& options) {
  if (const auto done = client.backup_api().remove_schedule(options.change).get(); !done)
    return fail(done.error());
  if (options.json) print_json({{"removed", "backup-schedule"}});
  return 0;
}

}  // namespace

void add_backup_schedule(CliCommand program) {
  const auto options = std::make_shared<BackupScheduleArguments>();
  const auto add = [&](CliCommand parent, const char* name, const char* help, auto* run) {
    const CliCommand command = parent.add(name, help, [options, run] {
      const auto client = CliClient::open(options->client);
      return client ? run(**client, *options) : fail(client.error());
    });
    command.json(options->json);
    add_client(command, options->client);
    return command;
  };
  const CliCommand show =
      add(program, "backup-schedule", "Show or change the scheduled backups of the masters",
          show_backup_schedule);
  show.footer(
      "Examples:\n  cluster backup-schedule\n  cluster backup-schedule set --wait /mnt/backups\n\n"
      "Until a schedule is set, each master writes backups into its own directory.");

  const CliCommand set =
      add(show, "set", "Back up the masters now and on a schedule", set_backup_schedule);
  set.option("place", options->place, "A directory on the masters, or s3://BUCKET/PATH/")
      .not_empty()
      .required();
  set.option("--schedule", options->settings.schedule, "The times: \"0 2 * * *\", \"@every 6h\"")
      .not_empty()
      .shows_default()
      .completes({});
  set.option("--time-zone", options->settings.time_zone,
             "The time zone of the schedule; default: UTC");
  set.number("--keep", options->settings.keep, "Remove all but the latest N backups; 0: keep all")
      .shows_default();
  set.option("--credentials-secret", options->settings.credentials_secret,
             "A secret with the AWS_... variables for S3; default: the leader's environment")
      .completes({Names::secrets});
  set.wait(options->wait, "Wait for the first backup, and fail if it does");
  add_change_options(set, options->change, false);
  set.footer(
      "Examples:\n"
      "  cluster backup-schedule set --wait --schedule @hourly --keep 48 /mnt/backups\n"
      "  cluster backup-schedule set --wait --credentials-secret cluster/s3 s3://backups/prod/\n\n"
      "The leading master writes the files. S3 needs rclone on all masters.");

  const CliCommand remove =
      add(show, "remove", "Go back to the masters' own backups; the files stay",
          remove_backup_schedule);
  add_change_options(remove, options->change, false);
  remove.footer("Example:\n  cluster backup-schedule remove");
}

}  // namespace cluster::app
