// `cluster volumes backup` and `restore`: the files of volumes, or the output of a command in each
// instance, go to a file, a directory or S3, and back.
#include <csignal>
#include <cstdio>

#include "cluster/client/json.hpp"
#include "cluster/client/listings.hpp"
#include "text.hpp"
#include "volumes/subcommands.hpp"

namespace cluster::app {
namespace {

struct VolumeBackupArguments {
  std::string name;  // A volume, a service or an instance.
  std::string place;
  std::vector<std::string> command;
  bool force = false;
  bool snapshot = false;
  std::uint32_t keep = 0;
  std::string at;
};

int print_volume_result(const Result<VolumeResult>& result) {
  if (!result) return fail(result.error());
  print_messages(*result, true);
  std::puts(record_to_json(*result, 2).c_str());
  return 0;
}

int print_volume_progress(Stream<VolumeResult> progress, const VolumeBackupArguments& options) {
  std::signal(SIGPIPE, SIG_IGN);  // A reader that leaves must not interrupt a restore.
  for (;;) {
    const auto part = progress.next().get();
    if (!part) return fail(part.error());
    if (!*part) return 0;
    for (const BackupFile& file : (*part)->files) {
      std::printf("wrote %s %s to %s, %s\n", options.command.empty() ? "volume" : "instance",
                  file.name.c_str(), file.place.c_str(),
                  bytes_text(static_cast<double>(file.size)).c_str());
    }
    print_messages(**part, false);
  }
}

int cmd_back_up_volumes(const VolumeScope& scope, const VolumeBackupArguments& options) {
  if (scope.json && options.place == "-")
    return fail(Error{Errc::invalid_argument,
                      "--json needs the standard output; name a file for the backup"});
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const VolumeBackupOptions how{.command = options.command,
                                .snapshot = options.snapshot,
                                .force = options.force,
                                .keep = options.keep,
                                .agent = scope.agent,
                                .idempotency_key = scope.change.idempotency_key};
  if (scope.json)
    return print_volume_result(
        (*client)->volume_api().back_up(options.name, options.place, how).get());
  return print_volume_progress(
      (*client)->volume_api().back_up_with_progress(options.name, options.place, how), options);
}

int cmd_restore_volumes(const VolumeScope& scope, const VolumeBackupArguments& options) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const VolumeRestoreOptions how{.command = options.command,
                                 .at = options.at,
                                 .force = options.force,
                                 .agent = scope.agent,
                                 .idempotency_key = scope.change.idempotency_key};
  if (scope.json)
    return print_volume_result(
        (*client)->volume_api().restore(options.name, options.place, how).get());
  return print_volume_progress(
      (*client)->volume_api().restore_with_progress(options.name, options.place, how), options);
}

}  // namespace

void print_messages(const VolumeResult& result, bool json) {
  std::FILE* const output = json ? stderr : stdout;
  if (!result.output.empty()) std::fwrite(result.output.data(), 1, result.output.size(), output);
  for (const std::string& notice : result.notices)
    std::fprintf(output, "%s\n", for_terminal(notice).c_str());
  std::fflush(stdout);
  if (!result.error.empty()) std::fwrite(result.error.data(), 1, result.error.size(), stderr);
  for (const std::string& warning : result.warnings) complain("warning: " + warning);
}

void add_volume_backups(CliCommand volumes, const std::shared_ptr<VolumeScope>& scope) {
  const auto options = std::make_shared<VolumeBackupArguments>();
  std::optional<CliOption> force;
  const auto add = [&](const char* name, const char* help, auto run, const char* file,
                       const char* program) {
    const CliCommand command =
        volumes.add(name, help, [scope, options, run] { return run(*scope, *options); });
    command
        .option("volume", options->name, "A volume, or all of a service (db) or an instance (db.0)")
        .not_empty()
        .required();
    command.option("file", options->place, file).not_empty().required();
    command.option("command", options->command, program);
    command.option("--agent", scope->agent, "The agent that has it, if several have such a volume");
    force = command.flag("--force", options->force,
                         "Kill the tasks that use it; those of services start again afterwards");
    add_change_options(command, scope->change, false);
    command.json(scope->json);
    add_client(command, scope->client);
    return command;
  };
  const CliCommand backup =
      add("backup", "Write volumes, or a command's output, to files or S3", cmd_back_up_volumes,
          "A new file, a directory, s3://BUCKET/PATH/, or - for the standard output",
          "After --: runs in each instance, and its output is the backup");
  backup
      .flag("--snapshot", options->snapshot,
            "Save snapshots of one moment; tasks are paused, not stopped")
      .excludes(*force);
  backup.number("--keep", options->keep,
                "Then remove all but the latest N backups in the directory", 1);
  backup.footer(
      "Examples:\n"
      "  cluster volumes backup --snapshot --keep 7 db /srv/backups/\n"
      "  cluster volumes backup db.0 s3://backups/db/ -- pg_dump --format=custom shop\n"
      "  cluster volumes backup --force db.0.data - | ssh safe 'cat > db.tar.zst'\n\n"
      "Each volume becomes a tar archive, compressed with zstd. Without --snapshot, no task can "
      "use\n"
      "the volume meanwhile: those that start wait. S3 needs rclone, AWS_ACCESS_KEY_ID and\n"
      "AWS_SECRET_ACCESS_KEY; AWS_ENDPOINT_URL and AWS_REGION choose the server.");
  const CliCommand restore =
      add("restore", "Replace everything in volumes by a backup", cmd_restore_volumes,
          "A file of `cluster volumes backup`, its directory, or - for the standard input",
          "After --: runs in each instance, and reads the backup");
  restore.option("--at", options->at, "The time in the names of the files; default: the latest")
      .not_empty();
  restore.footer(
      "Examples:\n"
      "  cluster volumes restore --force db /srv/backups/\n"
      "  cluster volumes restore db.0 s3://backups/db/ --at 20260131T020000Z -- \\\n"
      "    pg_restore --clean --if-exists --single-transaction --dbname=shop\n\n"
      "All files are verified against their manifests and unpacked before a task is stopped.\n"
      "The data before stays on the machine as a volume of its own, until `cluster volumes\n"
      "remove` deletes it.");
}

}  // namespace cluster::app
