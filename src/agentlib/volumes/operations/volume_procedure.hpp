// The steps of one snapshot, backup or restore (api/wire/volume_messages.hpp), on a thread of its
// own.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/access/task_commands.hpp"
#include "agentlib/preparation/volume_holds.hpp"
#include "agentlib/volumes/operations/blocking_command.hpp"
#include "agentlib/volumes/operations/operation_channel.hpp"
#include "agentlib/volumes/sync/tree_checksum.hpp"
#include "agentlib/volumes/sync/tree_mirror.hpp"
#include "api/outputs/stage_copies.hpp"

namespace cluster::agentlib {

// Says what happens if tasks use the volumes that an operation is about to hold.
enum class IfInUse : std::uint8_t { share, fail, stop_tasks };

struct HeldVolumes {
  std::vector<VolumeHold> holds{};
  std::vector<std::string> runs{};  // The run directories of the tasks that share them.
};

// Reserves this many bytes for each part within the disk limit of its role, for as long as the
// result exists. It blocks.
using SpaceClaim = std::shared_ptr<const void>;
using ClaimSpace = std::function<Result<SpaceClaim>(const std::vector<std::uint64_t>& growth)>;

struct ProcedureOptions {
  std::string agent_directory;
  std::string supervisor;
  // Keeps new tasks away from all of these volumes, or from none. It blocks.
  std::function<Result<HeldVolumes>(const std::vector<std::string>&, IfInUse)> hold;
  // Keeps these holds until the agent restarts.
  std::function<void(HeldVolumes)> block;
  AskAgent ask{};
  ClaimSpace claim{};  // Empty: no limit applies.
};

// A `backup` that names a task archives the directory `target` of its sandbox, instead of a volume.
// The task must have ended.
inline bool is_sandbox_backup(const wire::StartVolumeOperation& request) {
  return request.kind == wire::VolumeOperationKind::backup && !request.task.empty();
}

class VolumeProcedure {
 public:
  // The request must be valid. The channel must outlive this object.
  VolumeProcedure(wire::StartVolumeOperation, OperationChannel&, ProcedureOptions);

  // Whatever the result, it leaves no task paused and no temporary file.
  Result<void> run();

 private:
  using Command = std::unique_ptr<BlockingCommand>;
  struct PulledBackup {
    std::uint64_t traffic = 0;  // These bytes have passed the network.
    std::string checksum{};
    std::uint64_t bytes = 0;
  };

  Result<void> copy();
  Result<void> back_up();
  Result<void> back_up_sandbox();
  Result<void> restore();
  Result<void> restore_dump();
  // These three are in volume_transfer.cpp.
  Result<void> send_changes(const std::string& path, const std::string& checksum = {});
  Result<void> receive_changes();
  Result<bool> open_incoming();  // False: the copy is complete already.
  // These are in scheduled_backups.cpp.
  Result<void> capture();
  Result<void> check_captured() const;
  Result<void> send_backup();
  Result<void> store_backups();
  Result<void> remove_backups();
  Result<void> fill_stores(std::vector<PulledBackup>&) const;
  // Returns the path of a snapshot, or the path and checksum of a backup that it has verified.
  Result<std::pair<std::string, std::string>> open_backup(const wire::VolumePart&) const;
  Result<PulledBackup> pull_backup(const wire::VolumePart&, const std::string& copy) const;
  Result<void> stage_backup(const wire::VolumePart&);
  // These are in staged_restores.cpp.
  Result<void> continue_restore();
  Result<void> stage(const std::string& place);
  Result<void> activate(const std::string& place);
  Result<void> discard(const std::string& place) const;
  Result<void> stage_identities() const;

  Result<void> check_sources() const;
  Result<void> check_targets();
  Result<void> open_staging();
  Result<void> begin_restore();
  Result<void> take_snapshots();
  Result<void> finish_snapshots(std::deque<TreeMirror>&, const std::vector<std::string>& runs);
  Result<void> send_archive(const std::string& path);
  Result<void> unpack(const wire::VolumePart&);
  // Passes the part's data to `write`, and then verifies its size and checksum.
  Result<void> receive(const wire::VolumePart&, const std::function<Result<void>(ByteView)>& write);
  Result<void> hold_exclusively(const std::vector<std::string>& volumes);
  // Fails if a volume has got another role since the first call, because the caller's permission
  // was checked for the earlier one.
  Result<void> check_roles();
  Result<void> switch_targets();
  Result<void> may_write(std::uint64_t bytes) const;
  // Fails unless targets of these sizes fit their roles' limits. The argument is a part's index.
  Result<void> claim_space(const std::function<std::uint64_t(std::size_t)>& size_of);
  OnTreeRead while_wanted() const;
  const std::string& target_of(const wire::VolumePart&) const;
  Result<Command> start(const char* way, std::vector<std::string> arguments,
                        BlockingCommand::Observer) const;
  std::string path_of(const std::string& volume) const { return directory_ + "/" + volume; }

  const wire::StartVolumeOperation request_;
  OperationChannel& channel_;
  const ProcedureOptions options_;
  const std::string directory_;  // It has the volumes.
  std::vector<std::string> sources_;
  std::vector<std::string> targets_;          // The names in `staging_`, one for each part.
  std::vector<std::uint64_t> superseded_by_;  // Of the targets, when the operation began.
  std::map<std::string, std::string> roles_;
  std::string staging_;
  HeldVolumes held_;
  std::vector<std::uint64_t> replaced_bytes_;
  std::vector<std::uint64_t> growth_;
  SpaceClaim claim_;
};

}  // namespace cluster::agentlib
