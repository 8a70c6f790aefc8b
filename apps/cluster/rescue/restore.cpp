// `cluster restore FILE`: checks a backup of the masters, or creates a new cluster from it.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client/backups/master_backup.hpp"
#include "masters/backup_output.hpp"
#include "new_cluster_text.hpp"
#include "replog/recovery/backup_restore.hpp"
#include "replog/recovery/stream_file.hpp"
#include "rescue/backup_keys.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct RestoreOptions {
  std::string file;
  std::string directory;  // Empty: only check the file.
  std::string listen;     // HOST:PORT of the new cluster's first master.
  std::uint64_t id = 0;   // 0: an unused one.
  bool json = false;
};

Result<replog::CheckedBackup> read_through(const std::string& path) {
  auto reader = replog::StreamFileReader::open(path);
  if (!reader) return std::move(reader).error();
  auto checked = replog::check_backup(**reader);
  if (checked) return checked;
  return Error{checked.error().code, path + ": " + checked.error().context};
}

bool is_of_masters(const replog::BackupHead& head) {
  return head.content == LogContent::node || head.content == LogContent::unknown;
}

bool begins_late(const replog::BackupHead& head) {
  return !head.snapshot && head.first > Position(1);
}

std::string extent_of(const replog::BackupHead& head) {
  return (begins_late(head) ? "only what is from position " + number(head.first) + " on and"
                            : "everything") +
         " before position " + number(head.end);
}

// Such a file looks like the backup of a truncated log.
bool may_lack_state(const replog::BackupHead& head) {
  return begins_late(head) && !head.is_vouched;
}

void warn_of_missing_state(const std::string& file, const replog::BackupHead& head) {
  if (!may_lack_state(head)) return;
  std::fprintf(stderr,
               "warning: %s has no state. If its log has one, such as a DurableState, the data "
               "before position %s is NOT in this backup.\n",
               file.c_str(), number(head.first).c_str());
}

int describe(const RestoreOptions& options, const replog::CheckedBackup& checked,
             const MasterBackup& backup) {
  if (options.json) {
    Json json = head_json(backup);
    json["entries"] = checked.entries;
    std::printf("%s\n", dump_json(json, 2).c_str());
    return 0;
  }
  const replog::BackupHead& head = checked.head;
  std::printf("%s is %s: cluster %s, taken %s from %s %llu\n", options.file.c_str(),
              may_lack_state(head) ? "undamaged, but may be incomplete" : "sound",
              to_hex(head.cluster).c_str(), utc_text(head.taken_at).c_str(),
              is_of_masters(head) ? "master" : "member",
              static_cast<unsigned long long>(head.member.value()));
  std::printf("  %s: %s%s\n", extent_of(head).c_str(),
              head.snapshot ? ("a snapshot to " + number(head.first) + " and ").c_str() : "",
              count_of(checked.entries, "entry").c_str());
  if (is_of_masters(head)) remind_of_secrets_key(backup);
  warn_of_undecided(backup);
  return 0;
}

int cmd_restore(const RestoreOptions& options) {
  // Reads the whole file once before anything is created.
  auto checked = read_through(options.file);
  if (!checked) return fail(checked.error());
  warn_of_missing_state(options.file, checked->head);
  MasterBackup backup = calls::master_backup_of(checked->head, 0);
  if (is_of_masters(checked->head)) backup.secrets_keys = secrets_keys_in_backup(options.file);
  if (options.directory.empty()) return describe(options, *checked, backup);
  auto listen = parse_endpoint(options.listen);
  if (!listen) return fail(Error{Errc::invalid_argument, "--listen: " + listen.error().context});
  if (listen->port == 0) {
    return fail(Error{Errc::invalid_argument, "--listen: a member's port cannot be 0"});
  }
  auto reader = replog::StreamFileReader::open(options.file);
  if (!reader) return fail(reader.error());
  const NodeId member =
      options.id != 0 ? NodeId(options.id) : replog::unused_member_id(checked->head);
  auto restored = replog::restore_backup(**reader,
                                         {.directory = options.directory,
                                          .cluster = ClusterUid(random_number() | 1),
                                          .member = member,
                                          .endpoint = *listen,
                                          .seed = random_number(),
                                          .store_bytes_max = LogOptions{}.store_bytes_max},
                                         wall_now());
  if (!restored) return fail(restored.error());
  if (options.json) {
    Json json = {{"directory", options.directory},
                 {"cluster", to_hex(restored->identity.cluster)},
                 {"member", restored->identity.member.value()},
                 {"from", head_json(backup)},
                 {"entries", restored->entries},
                 {"end", restored->end.value()}};
    if (is_of_masters(restored->from)) json["warning"] = unknown_volumes_warning;
    std::printf("%s\n", dump_json(json, 2).c_str());
    return 0;
  }
  std::printf(
      "%s is the only member, %llu, of the NEW cluster %s.\n"
      "  it has: %s of cluster %s\n\n",
      options.directory.c_str(), static_cast<unsigned long long>(restored->identity.member.value()),
      to_hex(restored->identity.cluster).c_str(), extent_of(restored->from).c_str(),
      to_hex(restored->from.cluster).c_str());
  if (!is_of_masters(restored->from)) {
    std::puts(
        "Open this directory in your program, with an empty state and without `cluster`,\n"
        "`members` or `join`. Then add the other members with join tokens.");
    return 0;
  }
  std::printf(
      "%s"
      "With certificates that you manage, it needs one for its id: `cluster certs member --id "
      "%s`.\n\n"
      "Do not start masters of the old cluster again: agents and clients would use them.\n"
      "%s\n"
      "If `cluster create` made the old cluster, start this one with\n"
      "`cluster create --dir DIR --secrets-key FILE` instead, and let the others join.\n",
      how_to_start(options.directory).c_str(), to_field(member).c_str(), unknown_volumes_warning);
  remind_of_secrets_key(backup);
  return 0;
}

}  // namespace

void add_restore(CliCommand program) {
  const auto options = std::make_shared<RestoreOptions>();
  const CliCommand command =
      program.add("restore", "Check a backup, or create a new cluster from it",
                  [options] { return cmd_restore(*options); });
  command.option("file", options->file, "A file that `cluster backup` made").required();
  // This --dir is the master's own directory, not that of `up`.
  const CliOption directory = command.option(
      "--dir", options->directory, "A new or empty directory for the new cluster's first master");
  const CliOption listen =
      command.option("--listen", options->listen, "HOST:PORT of the new cluster's first master");
  command
      .number("--id", options->id,
              "Keep the id of this former master, and so its certificate; default: an unused id", 1,
              65'535)
      .needs(directory);
  directory.needs(listen);
  listen.needs(directory);
  command.json(options->json);
  command.footer(
      "Examples:\n"
      "  cluster restore /backup/cluster-2026-01-31            # reads and checks all of it\n"
      "  cluster restore /backup/cluster-2026-01-31 --dir /var/lib/cluster/new --listen "
      "10.0.0.1:5050\n\n"
      "The new cluster has a new id and higher terms than the old one: agents that know its "
      "address\n"
      "join it and ignore the old masters from then on. Do not start the old masters again.\n" +
      std::string(unknown_volumes_warning));
}

}  // namespace cluster::app
