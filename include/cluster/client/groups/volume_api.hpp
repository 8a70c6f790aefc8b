// The calls of `Client::volume_api()`. Programs include cluster/client.hpp.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "cluster/client/groups.hpp"
#include "cluster/client/options.hpp"
#include "cluster/client/restores.hpp"
#include "cluster/client/services.hpp"
#include "cluster/client/stream.hpp"
#include "cluster/client/volume_backups.hpp"
#include "cluster/client/volume_protection.hpp"
#include "cluster/client/volumes.hpp"
#include "cluster/op.hpp"

namespace cluster {

// Persistent volumes and their backups. An expected revision is that of the volume's service.
class Client::VolumeApi {
 public:
  explicit VolumeApi(Client client) : client_(std::move(client)) {}

  // Lists persistent volumes. Fails instead of returning an empty list if no agent responds.
  Op<VolumeList> list(VolumeLookupOptions options = {}) const;
  // Deletes a volume with its data. Fails while a task uses it or an instance needs it.
  Op<std::vector<VolumeRef>> remove(std::string volume, VolumeLookupOptions options = {}) const;
  // Lets only tasks of this role mount the volume. Running tasks keep their mounts.
  Op<std::vector<VolumeRef>> assign(std::string volume, std::string role,
                                    VolumeLookupOptions options = {}) const;
  // Lets tasks of all roles mount the volume.
  Op<std::vector<VolumeRef>> share(std::string volume, VolumeLookupOptions options = {}) const;
  // Restarts the volume's instance on the chosen copy. No other copy is deleted.
  Op<VolumeRef> use(std::string volume, UseVolumeOptions choice = {},
                    ChangeOptions options = {}) const;
  // Deploys a version of the volume's service in which this volume of each instance is larger.
  Op<Deployment> grow(std::string volume, std::uint64_t bytes, VolumeLookupOptions lookup = {},
                      ChangeOptions options = {}) const;
  // Begins to move an instance ("db.0"), or the one that has this volume, to another agent.
  Op<VolumeMoveInfo> move(std::string volume, MoveVolumeOptions target = {},
                          ChangeOptions options = {}) const;
  // Stops a move. The instance stays where it is.
  Op<void> cancel_move(std::string volume, ChangeOptions options = {}) const;
  // Waits until the move is done. Fails if the instance stays where it was.
  Op<VolumeMoveInfo> wait(VolumeMoveInfo move) const;
  // Yields the states of a move as it proceeds. Fails if the instance stays where it was.
  Stream<VolumeMoveInfo> watch(VolumeMoveInfo move) const;
  // Copies a volume, or all of a service or instance, as they are at one moment. The snapshots are
  // volumes on the same agents.
  Op<VolumeResult> snapshot(std::string source, SnapshotVolumeOptions options = {}) const;
  // Copies a volume to another name or agent. A plain name means the volume's own project.
  Op<VolumeResult> copy(std::string volume, std::string copy, CopyVolumeOptions options = {}) const;
  // Backs up a volume, or all of a service or instance. `place` is a new file or a directory on
  // this machine, "s3://BUCKET/PATH/", or "-" for the standard output. A backup that fails or is
  // cancelled leaves no incomplete file.
  Op<VolumeResult> back_up(std::string name, std::string place,
                           VolumeBackupOptions options = {}) const;
  // Lists the latest files that `back_up` has written, the newest first. The masters record them,
  // but cannot check that they still exist.
  Op<std::vector<VolumeBackupInfo>> list_backups(VolumeBackupListOptions options = {}) const;
  // Removes an entry of `list_backups` from that list. Its file stays.
  Op<void> forget_backup(std::string name, std::string place) const;
  // Lists the volumes that jobs mount or that have scheduled backups, also those of lost agents.
  Op<VolumeProtectionList> protection(VolumeBackupListOptions options = {}) const;
  // Restores the scheduled backups of a volume, an instance or a service; with an empty name, of
  // all volumes of `options.agent`. If their agent is not connected, they and their tasks get
  // another one, and its copies become stale. The masters continue a restore that has begun, unless
  // it is cancelled or that agent returns.
  Op<VolumeResult> recover(std::string name, RecoverVolumeOptions options = {}) const;
  // Lists the restores of scheduled backups that are under way, or have ended in the last hour.
  Op<VolumeRestoreList> list_restores(VolumeBackupListOptions options = {}) const;
  // Cancels the restores of a volume, an instance or a service; with an empty name, those of
  // `options.agent`. Yields them. Fails with the reason `restore_decided` if it is too late for
  // one.
  Op<VolumeRestoreList> cancel_restore(std::string name, CancelRestoreOptions options = {}) const;
  // Deletes all scheduled backups of a volume, an instance or a service.
  Op<void> remove_recovery_points(std::string name, RemoveRecoveryPointsOptions options = {}) const;
  // Restores a backup of `back_up`; "-" is the standard input. All files are verified before a task
  // is stopped. An error's outcome is `maybe` if data may have changed.
  Op<VolumeResult> restore(std::string name, std::string place,
                           VolumeRestoreOptions options = {}) const;
  // Runs `back_up` while the stream is read, and yields its result in parts.
  Stream<VolumeResult> back_up_with_progress(std::string name, std::string place,
                                             VolumeBackupOptions options = {}) const;
  // Runs `restore` while the stream is read, and yields its result in parts.
  Stream<VolumeResult> restore_with_progress(std::string name, std::string place,
                                             VolumeRestoreOptions options = {}) const;

 private:
  Client client_;
};

inline Client::VolumeApi Client::volume_api() const { return VolumeApi(*this); }

}  // namespace cluster
