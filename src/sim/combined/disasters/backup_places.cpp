#include "sim/combined/disasters/backup_places.hpp"

#include <algorithm>
#include <functional>
#include <stop_token>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "base/task/backup_policy.hpp"

namespace cluster::sim {
namespace {

constexpr std::uint64_t bytes_of_copy = 100 << 20;

Error backup_task_error(Errc code, const reasons::Name& reason, const std::string& volume) {
  const std::string name(reason.name);
  return {code, name + " " + volume, Outcome::not_applied, {name, {{"volume", volume}}}};
}

const std::string& restored_name(const admin::VolumeBackupPart& part) {
  return part.target.empty() ? part.volume : part.target;
}

StoredVolumeBackup record_of_stored(const admin::VolumeBackupPart& part) {
  StoredVolumeBackup record = part.backup;
  record.bytes = record.sent_bytes = bytes_of_copy;
  if (record.holder.empty()) record.file += part.volume + "-" + std::to_string(record.number);
  return record;
}

// A leader cannot allow for a mishap of which nobody has told it.
bool is_known_as_lost(const SimMaster& leader, const BackupPlaces::Backup& backup) {
  const AgentRecord* holder = leader.registry->state().find(backup.holder);
  if (holder != nullptr && holder->state == AgentRecord::State::gone) return true;
  const VolumeReport* report = leader.core->volume_reports().of(backup.holder);
  const std::string key = key_of_backups(backup.volume, backup.identity.id);
  if (report == nullptr || !report->backups.contains(key)) return false;
  return std::ranges::any_of(report->backups.at(key).backups, [&](const HeldBackups::One& one) {
    return one.number == backup.number && one.state == VolumeBackupState::damaged;
  });
}

}  // namespace

struct BackupPlaces::Run {
  Task task;
  ProcessId leader;
  Process* host = nullptr;
  std::stop_token stop;
  master::Surroundings::Done<Records> done;
  Time began_at{};
  Contents captured{};
};

BackupPlaces::BackupPlaces(Scene& scene, WriteRecord& writes) : scene_(scene), writes_(writes) {
  writes.disks().complete_report = std::bind_front(&BackupPlaces::complete, this);
}

void BackupPlaces::damage_backup() {
  if (backups_.empty()) return;
  constexpr std::size_t newest = 6;
  Backup& backup = backups_[backups_.size() - 1 - scene_.below(std::min(backups_.size(), newest))];
  scene_.note("a backup was damaged", backup.volume + " " + std::to_string(backup.number));
  backup.contents = damaged_contents;
}

void BackupPlaces::set_room(SimAgent& agent, std::uint64_t copies) {
  const AgentId& id = agent.disk.identity.agent;
  disks_[id].copies_max = used_on(id) + copies;
  report(id);
}

void BackupPlaces::on_masters_restored() {
  for (Backup& backup : backups_) backup.precedes_restore = true;
  for (auto& [file, precedes_restore] : deleted_archives_) precedes_restore = true;
}

std::string BackupPlaces::problem_of_archives(const VolumeProtection& volume) const {
  if (!backs_up_to_s3(volume.policy)) return {};
  for (const VolumeRecoveryPoint& point : volume.points) {
    if (deleted_archives_.contains(point.place) && deleted_archives_.at(point.place))
      return "the leader lists the missing archive " + point.place;
  }
  for (const Backup& one : backups_) {
    if (one.precedes_restore && one.holder.empty() && one.volume == volume.name &&
        one.identity.id == volume.id &&
        std::ranges::count(volume.points, one.record.file, &VolumeRecoveryPoint::place) == 0)
      return "the leader does not know the archive " + one.record.file;
  }
  return {};
}

void BackupPlaces::surround(SimMaster& master, master::Surroundings& outside) {
  outside.secrets = make_transparent_box();
  outside.run_backup_task = [this, &master](const Task& task, std::stop_token stop, auto done) {
    if (task.kind == Task::Kind::remove) check_removal(master, task.parts.front());
    begin({task, master.process.id, master.host, std::move(stop), std::move(done),
           scene_.world.now()});
  };
}

void BackupPlaces::act(const ClusterState&) {
  for (Backup& backup : backups_) {
    if (backup.contents != damaged_contents || backup.is_found_damaged || scene_.below(15) != 0)
      continue;
    backup.is_found_damaged = true;
    report(backup.holder);
  }
}

std::string BackupPlaces::unsettled(const ClusterState&) {
  for (const auto& [agent, disk] : disks_) {
    if (!disk.staged.empty() && scene_.machine_of(agent) != nullptr)
      return agent.value() + " keeps staged files";
  }
  return {};
}

void BackupPlaces::begin(Run run) {
  Result<void> begun = check_reachable(run);
  if (begun) begun = capture(run);
  if (!begun) return scene_.respond(*run.host, [done = run.done, begun] { done(begun.error()); });
  const bool is_slow = run.task.kind == Task::Kind::stage || scene_.sometimes(10);
  const Duration most = std::chrono::milliseconds(is_slow ? 8000 : 500);
  scene_.world.after(between(scene_.world.random(), Duration(1), most),
                     [this, run = std::move(run)] { finish(run); });
}

void BackupPlaces::finish(const Run& run) {
  Result<void> done = check_reachable(run);
  if ((run.stop.stop_requested() || !run.host->is_alive()) && !scene_.sometimes(2))
    done = Error{Errc::cancelled, "it was cancelled"};
  if (done && run.task.kind == Task::Kind::activate && stop_writers(run.task))
    return scene_.world.after(std::chrono::milliseconds(1), [this, run] { finish(run); });
  if (done) done = perform(run);
  Records records;
  for (const Part& part : run.task.parts) {
    scene_.cluster.checker().logger().info(
        "backup task ended", "kind", static_cast<int>(run.task.kind), "agent", run.task.agent.id,
        "volume", part.volume, "holder", part.backup.holder, "number", part.backup.number, "error",
        done ? "" : done.error().context);
    if (run.task.kind == Task::Kind::back_up) records.push_back(record_of_stored(part));
  }
  if (run.task.kind == Task::Kind::list) records = list_archives(run.task);
  if (done && scene_.sometimes(40))
    done = Error{Errc::unreachable, "the response was lost", Outcome::maybe};
  const Result<Records> result = done ? Result<Records>(records) : done.error();
  scene_.respond(*run.host, [reply = run.done, result] { reply(result); });
}

Result<void> BackupPlaces::check_reachable(const Run& run) {
  std::set<AgentId> places{run.task.agent.id};
  for (const Part& part : run.task.parts) {
    if (run.task.kind != Task::Kind::activate) places.emplace(part.backup.holder);
  }
  if (places.erase(AgentId()) > 0 && scene_.sometimes(20))
    return backup_task_error(Errc::unreachable, reasons::s3_failed, "");
  for (const AgentId& id : places) {
    const SimAgent* agent = scene_.machine_of(id);
    if (agent == nullptr || !scene_.cluster.can_reach(run.leader, *agent))
      return Error{Errc::unreachable, "agent " + id.value() + " cannot be reached"};
  }
  return {};
}

Result<void> BackupPlaces::capture(Run& run) {
  const bool is_backup = run.task.kind == Task::Kind::back_up;
  for (const Part& part : run.task.parts) {
    if (!is_backup && (run.task.kind != Task::Kind::stage || !part.is_snapshot)) continue;
    const AgentId& source = is_backup ? run.task.agent.id : part.holder.id;
    const VolumeIdentity found = writes_.disks().identity_of(source, part.volume);
    if (found.id != part.identity.id || found.superseded_by != 0)
      return Error{Errc::conflict, "the volume " + part.volume + " has moved or was replaced"};
    run.captured[part.volume] = writes_.disks().contents_of(source, part.volume);
    // A leader that adopts a backup takes its number for its time.
    writes_.note_time(part.backup.taken_at);
    writes_.note_time(WallTime(WallTime::duration(static_cast<std::int64_t>(part.backup.number))));
  }
  return {};
}

Result<void> BackupPlaces::perform(const Run& run) {
  const Task& task = run.task;
  if (task.kind != Task::Kind::back_up) report(task.agent.id);
  switch (task.kind) {
    case Task::Kind::back_up: return store(run);
    case Task::Kind::stage: return stage(run);
    case Task::Kind::activate: return activate(task);
    case Task::Kind::discard: disks_[task.agent.id].staged.erase(task.restore); break;
    case Task::Kind::list: break;
    case Task::Kind::remove:
      if (task.agent.id.empty()) deleted_archives_.try_emplace(task.parts.front().backup.file);
      if (const auto found = find(task.parts.front()); found != backups_.end())
        backups_.erase(found);
      break;
    case Task::Kind::restore: scene_.violated("the leader restores without staging");
  }
  return {};
}

Result<void> BackupPlaces::store(const Run& run) {
  const AgentId holder(run.task.parts.front().backup.holder);
  if (auto fits = check_room(holder, run.task.parts.size()); !fits) return fits;
  for (const Part& part : run.task.parts) {
    if (find(part) != backups_.end()) return Error{Errc::already_exists, "the backup exists"};
    backups_.push_back({part.volume, part.identity, holder, part.backup.number, run.began_at,
                        run.captured.at(part.volume)});
    backups_.back().record = record_of_stored(part);
  }
  scene_.coverage.count(holder.empty() ? "a volume was backed up to S3"
                                       : "a volume was backed up to an agent");
  report(holder);
  return {};
}

Result<void> BackupPlaces::stage(const Run& run) {
  const Task& task = run.task;
  Disk& disk = disks_[task.agent.id];
  if (disk.staged.contains(task.restore) || disk.activated.contains(task.restore)) return {};
  if (auto fits = check_room(task.agent.id, task.parts.size()); !fits) return fits;
  Contents files = run.captured;
  for (const Part& part : task.parts) {
    if (part.is_snapshot) continue;
    const auto backup = find(part);
    if (backup != backups_.end() && backup->contents != damaged_contents) {
      files[part.volume] = backup->contents;
      continue;
    }
    if (backup != backups_.end()) backup->is_found_damaged = true;
    report(part.holder.id);
    scene_.coverage.count("a restore found its backup damaged");
    Error error = backup_task_error(Errc::corrupt, reasons::backup_damaged, part.volume);
    if (backup == backups_.end()) error.reason.values["missing"] = part.backup.file;
    return error;
  }
  disk.staged[task.restore] = std::move(files);
  return {};
}

BackupPlaces::Records BackupPlaces::list_archives(const Task& task) const {
  const Part& place = task.parts.front();
  Records records;
  for (const Backup& one : backups_) {
    if (!one.holder.empty() || one.volume != place.volume || one.identity.id != place.identity.id)
      continue;
    const auto known = std::ranges::find_if(
        task.parts, [&](const Part& part) { return part.backup.file == one.record.file; });
    records.push_back(known == task.parts.end() ? one.record : known->backup);
  }
  return records;
}

bool BackupPlaces::stop_writers(const Task& task) {
  if (!disks_[task.agent.id].staged.contains(task.restore)) return false;
  const SimAgent& agent = *scene_.machine_of(task.agent.id);
  bool has_writers = false;
  for (const Part& part : task.parts) {
    for (const TaskKey& key : writes_.writers_of(agent, restored_name(part))) {
      agent.machine->destroy(key);
      has_writers = true;
    }
  }
  return has_writers;
}

Result<void> BackupPlaces::activate(const Task& task) {
  const AgentId& agent = task.agent.id;
  Disk& disk = disks_[agent];
  if (disk.activated.contains(task.restore)) return {};
  if (!disk.staged.contains(task.restore))
    return backup_task_error(Errc::not_found, reasons::restore_not_staged, "");
  std::map<std::string, VolumeIdentity> identities;
  for (const Part& part : task.parts) {
    const VolumeIdentity present = writes_.disks().identity_of(agent, restored_name(part));
    const VolumeIdentity& wanted = part.target.empty() ? part.identity : part.target_identity;
    if (has_overtaken(present, wanted)) return Error{Errc::fenced, "the volume is newer"};
    const auto next = identity_after_recovery(present, wanted);
    if (!next) return next.error();
    identities[part.volume] = *next;
  }
  const Contents files = disk.staged.extract(task.restore).mapped();
  for (const Part& part : task.parts) {
    writes_.disks().install(agent, restored_name(part), files.at(part.volume),
                            identities[part.volume]);
    writes_.keep(agent, restored_name(part));
  }
  disk.activated.insert(task.restore);
  return {};
}

void BackupPlaces::check_removal(const SimMaster& leader, const Part& part) {
  const auto removed = find(part);
  if (removed == backups_.end() || removed->contents == damaged_contents ||
      removed_ids_.contains(part.identity.id))
    return;
  scene_.coverage.count("a backup expired");
  const auto replaces_it = [&](const Backup& other) {
    return other.identity.id == part.identity.id && other.taken_at > removed->taken_at &&
           !is_known_as_lost(leader, other);
  };
  if (std::ranges::any_of(backups_, replaces_it)) return;
  scene_.violated("the leader deletes " + std::to_string(removed->number) +
                  ", the newest sound backup of " + part.volume);
}

std::vector<BackupPlaces::Backup>::iterator BackupPlaces::find(const Part& part) {
  return std::ranges::find_if(backups_, [&](const Backup& one) {
    return one.number == part.backup.number && one.holder.value() == part.backup.holder &&
           one.volume == part.volume && one.identity.id == part.identity.id;
  });
}

std::uint64_t BackupPlaces::used_on(const AgentId& agent) {
  auto copies = static_cast<std::uint64_t>(std::ranges::count(backups_, agent, &Backup::holder));
  for (const auto& [number, files] : disks_[agent].staged) copies += files.size();
  return copies + writes_.disks().count_on(agent);
}

Result<void> BackupPlaces::check_room(const AgentId& agent, std::uint64_t copies) {
  if (agent.empty() || used_on(agent) + copies <= disks_[agent].copies_max) return {};
  scene_.coverage.count("a disk had no room for a backup or restore");
  return Error{Errc::disk_full,
               "the disk of " + agent.value() + " is full",
               Outcome::not_applied,
               {.values = {{"agent", agent.value()}}}};
}

void BackupPlaces::complete(const AgentId& agent, VolumeReport& sent) {
  const Disk& disk = disks_[agent];
  sent.stores_backups = true;
  sent.free_bytes = (disk.copies_max - std::min(disk.copies_max, used_on(agent))) * bytes_of_copy;
  for (const auto& [number, files] : disk.staged) sent.staged.push_back(number);
  for (const Backup& one : backups_) {
    if (one.holder != agent) continue;
    HeldBackups& held = sent.backups[key_of_backups(one.volume, one.identity.id)];
    held.volume = one.volume;
    held.identity = one.identity;
    held.has_only_id = false;
    held.disk_bytes += bytes_of_copy;
    held.backups.insert(
        std::ranges::upper_bound(held.backups, one.number, {}, &HeldBackups::One::number),
        {one.number, bytes_of_copy,
         one.is_found_damaged ? VolumeBackupState::damaged : VolumeBackupState::sound, "c0ffee"});
  }
}

// The report is made after the present event.
void BackupPlaces::report(const AgentId& id) {
  SimAgent* agent = scene_.machine_of(id);
  if (agent != nullptr && agent->is_up) writes_.disks().send_report(*agent);
}

}  // namespace cluster::sim
