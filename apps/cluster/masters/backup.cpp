// `cluster backup FILE`: saves everything that the masters have agreed on to one file.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "masters/backup_output.hpp"
#include "rescue/backup_keys.hpp"
#include "rescue/stopped_backup.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct MasterBackupCommand {
  ConnectOptions client;
  std::string file;
  std::string stopped;  // The directory of a stopped master, used instead of a running cluster.
  bool json = false;
};

Result<MasterBackup> make_backup(const MasterBackupCommand& options) {
  if (!options.stopped.empty()) return back_up_stopped_master(options.stopped, options.file);
  const auto client = CliClient::open(options.client);
  if (!client) return client.error();
  auto backup = (*client)->backup_api().create(options.file).get();
  // A master does not name the keys if it lags.
  if (backup && !backup->secrets_keys) backup->secrets_keys = secrets_keys_in_backup(options.file);
  return backup;
}

int cmd_backup(const MasterBackupCommand& options) {
  const auto head = make_backup(options);
  if (!head) return fail(head.error());
  warn_of_undecided(*head);
  if (options.json) {
    Json json = head_json(*head);
    json["file"] = options.file;
    json["bytes"] = head->file_bytes;
    std::printf("%s\n", dump_json(json, 2).c_str());
    return 0;
  }
  std::printf("%s: cluster %s, everything before position %s, %llu bytes\n", options.file.c_str(),
              to_hex(head->cluster).c_str(), std::to_string(head->end).c_str(),
              static_cast<unsigned long long>(head->file_bytes));
  remind_of_secrets_key(*head);
  return 0;
}

}  // namespace

void add_backup(CliCommand program) {
  const auto options = std::make_shared<MasterBackupCommand>();
  const CliCommand command =
      program.add("backup", "Write the whole state of the masters to one file",
                  [options] { return cmd_backup(*options); });
  command.option("file", options->file, "The file to write").required();
  command.option("--stopped", options->stopped,
                 "Read the directory of a stopped master instead of a running cluster");
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster backup /backup/cluster-2026-01-31\n"
      "  cluster backup /backup/last --stopped /var/lib/cluster/master-2\n"
      "  cluster restore /backup/cluster-2026-01-31            # only checks the file\n\n"
      "A backup of a running cluster is consistent and has every change that was committed\n"
      "before the command began. The file gets its name once it is complete.");
}

}  // namespace cluster::app
