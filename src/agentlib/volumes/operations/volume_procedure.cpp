#include "agentlib/volumes/operations/volume_procedure.hpp"

#include <fcntl.h>

#include <cerrno>
#include <chrono>
#include <utility>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/files/disk_use.hpp"
#include "agentlib/files/file_access.hpp"
#include "agentlib/files/host_file.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/storage/identity_files.hpp"
#include "agentlib/storage/staging.hpp"
#include "agentlib/storage/task_pause.hpp"
#include "agentlib/volumes/operations/backup_store.hpp"
#include "base/bytes/sha256.hpp"
#include "base/check.hpp"
#include "base/files/volume_names.hpp"

namespace cluster::agentlib {
namespace {

using wire::VolumeOperationKind;
using wire::VolumePhase;

// Paused tasks wait this long for those on other agents.
constexpr Duration freeze_wait_max = std::chrono::seconds(12);
// A pass that takes longer is repeated, so that little is left for the pause.
constexpr Duration quick_pass_max = std::chrono::seconds(1);
constexpr int live_passes_max = 3;

Result<void> with_complaint(Result<void> result, const BlockingCommand& command,
                            const std::string& action) {
  if (result || result.error().code != Errc::failed) return result;
  const std::string why =
      command.complaint().empty() ? result.error().context : command.complaint();
  return Error{Errc::failed, "cannot " + action + ": " + why};
}

}  // namespace

VolumeProcedure::VolumeProcedure(wire::StartVolumeOperation request, OperationChannel& channel,
                                 ProcedureOptions options)
    : request_(std::move(request)),
      channel_(channel),
      options_(std::move(options)),
      directory_(options_.agent_directory + "/volumes") {
  for (const wire::VolumePart& part : request_.parts) {
    sources_.push_back(part.volume);
    targets_.push_back(target_of(part));
  }
}

Result<void> VolumeProcedure::run() {
  if (is_sandbox_backup(request_)) return back_up_sandbox();
  Result<void> result = check_roles();
  switch (request_.kind) {
    case VolumeOperationKind::copy: result = copy(); break;
    case VolumeOperationKind::backup:
    case VolumeOperationKind::snapshot_backup: result = back_up(); break;
    case VolumeOperationKind::recover:
    case VolumeOperationKind::restore: result = restore(); break;
    case VolumeOperationKind::restore_dump: result = restore_dump(); break;
    case VolumeOperationKind::send_changes: result = send_changes(path_of(sources_.front())); break;
    case VolumeOperationKind::receive_changes: result = receive_changes(); break;
    case VolumeOperationKind::capture: result = capture(); break;
    case VolumeOperationKind::send_backup: result = send_backup(); break;
    case VolumeOperationKind::store_backup: result = store_backups(); break;
    case VolumeOperationKind::retired_11:
      return Error{Errc::unsupported, "it is a retired request"};
    case VolumeOperationKind::remove_backup: result = remove_backups(); break;
    case VolumeOperationKind::stage:
    case VolumeOperationKind::activate:
    case VolumeOperationKind::discard: result = continue_restore(); break;
  }
  held_ = {};
  // An agent that stops leaves this to its successor, because it may take long.
  if (!staging_.empty() && !channel_.is_shut_down()) remove_tree(staging_);
  return result;
}

Result<void> VolumeProcedure::copy() {
  Result<void> done = check_sources();
  if (done) done = check_targets();
  if (done)
    done = claim_space([this](std::size_t i) { return size_of_files(path_of(sources_[i])); });
  if (done) done = take_snapshots();
  if (done) done = sync_staging(staging_);
  if (done) done = channel_.reach(VolumePhase::captured);
  if (done) done = hold_exclusively(targets_);
  return done ? switch_targets() : done;
}

Result<void> VolumeProcedure::back_up() {
  const bool uses_snapshots = request_.kind == VolumeOperationKind::snapshot_backup;
  Result<void> done = check_sources();
  if (done) done = uses_snapshots ? take_snapshots() : channel_.reach(VolumePhase::prepared);
  if (done && !uses_snapshots) done = hold_exclusively(sources_);
  if (done) done = check_captured();
  if (done) channel_.report(VolumePhase::captured);
  for (const std::string& volume : sources_) {
    if (done) done = send_archive((uses_snapshots ? staging_ : directory_) + "/" + volume);
  }
  return done;
}

Result<void> VolumeProcedure::back_up_sandbox() {
  const std::string sandbox =
      sandbox_directory(options_.agent_directory, {request_.framework, request_.task});
  // A link in the sandbox must not lead the archive out of it.
  const auto path = with_file_access(
      [&] { return find_allowed(sandbox + "/" + request_.parts.front().target, {sandbox}); });
  if (!path) return path.error();
  if (auto done = channel_.reach(VolumePhase::prepared); !done) return done;
  channel_.report(VolumePhase::captured);
  return send_archive(*path);
}

Result<void> VolumeProcedure::restore() {
  const bool is_recovery = request_.kind == VolumeOperationKind::recover;
  Result<void> done = begin_restore();
  for (const wire::VolumePart& part : request_.parts) {
    if (done) done = is_recovery ? stage_backup(part) : unpack(part);
  }
  // The first call spares the tasks if the restore is refused anyway.
  if (done && is_recovery) done = stage_identities();
  if (done) done = channel_.reach(VolumePhase::prepared);
  if (done) done = hold_exclusively(targets_);
  if (done && is_recovery) done = stage_identities();
  if (done) done = check_targets();
  if (done) done = channel_.reach(VolumePhase::captured);
  return done ? switch_targets() : done;
}

// The command reads a file and not a pipe, so no interruption can look like the end of the dump.
Result<void> VolumeProcedure::restore_dump() {
  const wire::VolumePart& part = request_.parts.front();
  Result<void> done = may_write(part.size);
  if (done) done = open_staging();
  if (!done) return done;
  const std::string path = staging_ + "/dump";
  const OwnedFile file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0444));
  const OwnedFile input(file ? ::open(path.c_str(), O_RDONLY | O_CLOEXEC) : -1);
  if (!input) return system_error("create " + path, errno);
  channel_.report(VolumePhase::started);
  done = receive(part, [&](ByteView data) {
    const Result<void> allowed = may_write(data.size());
    return allowed ? write_whole(file.get(), data) : allowed;
  });
  if (done) done = channel_.reach(VolumePhase::captured);
  if (!done) return done;
  const auto command = BlockingCommand::start(
      options_.supervisor,
      run_directory(options_.agent_directory, {request_.framework, request_.task}),
      {.way = exec_command, .arguments = request_.command, .input_file = input.get()},
      [this](ByteView output, ByteView error) {
        if (!output.empty() || !error.empty()) channel_.print(output, error);
        return channel_.check();
      });
  return command ? (*command)->finish() : command.error();
}

Result<void> VolumeProcedure::check_sources() const {
  for (const std::string& volume : sources_) {
    if (::access(path_of(volume).c_str(), F_OK) == 0) continue;
    return Error{Errc::not_found, "the agent has no directory " + path_of(volume)};
  }
  return {};
}

Result<void> VolumeProcedure::check_targets() {
  for (std::size_t i = 0; i < targets_.size(); ++i) {
    const std::string& volume = targets_[i];
    const bool exists = ::access(path_of(volume).c_str(), F_OK) == 0;
    if (exists && !request_.replaces) {
      return Error{Errc::invalid_argument, "there is a volume " + volume + " already"};
    }
    if (const std::string problem = problem_of_copy_name(volume); !exists && !problem.empty()) {
      return Error{Errc::invalid_argument, problem};
    }
    if (auto checked = check_replaceable(directory_, volume); !checked) return checked;
    const auto identity = read_identity(directory_, volume);
    if (!identity)
      return Error{Errc::corrupt, "volume " + volume + ": " + identity.error().context};
    if (i == superseded_by_.size()) superseded_by_.push_back(identity->superseded_by);
    if (identity->superseded_by != superseded_by_[i]) {
      return Error{Errc::fenced, "the volume " + volume + " has moved meanwhile; try again"};
    }
  }
  return {};
}

Result<void> VolumeProcedure::open_staging() {
  auto created = create_staging(directory_);
  if (!created) return created.error();
  staging_ = *std::move(created);
  return {};
}

Result<void> VolumeProcedure::begin_restore() {
  std::uint64_t bytes = 0;
  for (const wire::VolumePart& part : request_.parts) bytes += part.disk_bytes;
  Result<void> done = check_targets();
  if (done) done = may_write(bytes);
  if (done) done = claim_space([this](std::size_t i) { return request_.parts[i].disk_bytes; });
  if (done) done = open_staging();
  if (done) channel_.report(VolumePhase::started);
  return done;
}

Result<void> VolumeProcedure::take_snapshots() {
  if (auto opened = open_staging(); !opened) return opened;
  std::deque<TreeMirror> mirrors;
  std::uint64_t needed = 0;
  for (std::size_t i = 0; i < sources_.size(); ++i) {
    mirrors.emplace_back(path_of(sources_[i]), staging_ + "/" + targets_[i]);
    needed += space_for_copy(path_of(sources_[i]), staging_);
  }
  Result<void> done = may_write(needed);
  if (done) done = channel_.reach(VolumePhase::started);
  for (int pass = 0; done && pass < live_passes_max; ++pass) {
    const auto began = std::chrono::steady_clock::now();
    for (TreeMirror& mirror : mirrors) {
      if (done) done = mirror.update([this](std::uint64_t bytes) { return may_write(bytes); });
    }
    if (std::chrono::steady_clock::now() - began < quick_pass_max) break;
  }
  if (done) done = channel_.reach(VolumePhase::prepared);
  if (!done) return done;
  const auto held = options_.hold(sources_, IfInUse::share);
  if (!held) return held.error();
  done = check_roles();
  if (done) done = finish_snapshots(mirrors, held->runs);
  resume_tasks(held->runs);  // The supervisor has done this, unless it was killed.
  return done;
}

Result<void> VolumeProcedure::finish_snapshots(std::deque<TreeMirror>& mirrors,
                                               const std::vector<std::string>& runs) {
  Command pause;
  Result<void> done;
  if (!runs.empty()) {
    auto started =
        start(exec_pause_volume, runs, [this](ByteView, ByteView) { return channel_.check(); });
    if (!started) return started.error();
    pause = *std::move(started);
    done = with_complaint(pause->await_output(), *pause, "pause the tasks");
  }
  if (done) done = channel_.reach(VolumePhase::frozen, freeze_wait_max);
  std::chrono::steady_clock::time_point next_heartbeat;
  const auto progress = [&](std::uint64_t bytes) {
    if (const auto now = std::chrono::steady_clock::now(); pause && now >= next_heartbeat) {
      next_heartbeat = now + std::chrono::seconds(1);
      if (auto written = pause->write("."); !written) return written;
    }
    return may_write(bytes);
  };
  for (TreeMirror& mirror : mirrors) {
    if (done) done = mirror.finish(progress);
  }
  return done && pause ? with_complaint(pause->finish(), *pause, "take the snapshot") : done;
}

Result<void> VolumeProcedure::send_archive(const std::string& path) {
  const std::uint64_t bytes = size_of_files(path);
  const auto tar = start(exec_read_volume, {path}, [this, bytes](ByteView output, ByteView) {
    return output.empty() ? channel_.check() : channel_.send(Bytes(output), bytes);
  });
  if (!tar) return tar.error();
  if (auto done = with_complaint((*tar)->finish(), **tar, "archive " + path); !done) return done;
  return channel_.send({}, bytes);
}

// An archive may lack a manifest, or have a wrong one, so its files are measured as they arrive.
Result<void> VolumeProcedure::unpack(const wire::VolumePart& part) {
  using Clock = std::chrono::steady_clock;
  const auto staged = [this](std::size_t i) { return disk_use(staging_ + "/" + targets_[i]); };
  Clock::time_point measure_at;
  const auto watch = [&](ByteView, ByteView) {
    if (const Clock::time_point began = Clock::now(); began >= measure_at) {
      if (auto fits = claim_space(staged); !fits) return fits;
      measure_at = began + std::chrono::milliseconds(50) + 5 * (Clock::now() - began);
    }
    return may_write(0);
  };
  const auto tar = start(exec_unpack_volume, {staging_ + "/" + target_of(part)}, watch);
  if (!tar) return tar.error();
  if (auto done = receive(part, [&](ByteView data) { return (*tar)->write(data); }); !done)
    return done;
  const auto done = with_complaint((*tar)->finish(), **tar, "unpack the backup of " + part.volume);
  return done ? claim_space(staged) : done;
}

Result<void> VolumeProcedure::receive(const wire::VolumePart& part,
                                      const std::function<Result<void>(ByteView)>& write) {
  Sha256 checksum;
  std::uint64_t size = 0;
  for (;;) {
    const auto data = channel_.receive();
    if (!data) return data.error();
    if (data->empty()) break;
    size += data->size();
    if (!part.sha256.empty()) checksum.add(data->view());
    if (auto written = write(data->view()); !written) return written;
  }
  const std::string title = "the backup of " + part.volume;
  if (size == 0) return damaged_backup(part.volume, title + " is empty");
  if (part.sha256.empty() || (size == part.size && checksum.hex() == part.sha256)) return {};
  return damaged_backup(part.volume, title + " is damaged: its checksum differs from its manifest");
}

Result<void> VolumeProcedure::hold_exclusively(const std::vector<std::string>& volumes) {
  auto held = options_.hold(volumes, request_.stops_tasks ? IfInUse::stop_tasks : IfInUse::fail);
  if (!held) return held.error();
  held_ = *std::move(held);
  return check_roles();
}

Result<void> VolumeProcedure::check_roles() {
  if (request_.kind > VolumeOperationKind::restore) return {};
  for (const auto* volumes : {&sources_, &targets_}) {
    for (const std::string& volume : *volumes) {
      const auto identity = read_identity(directory_, volume);
      const std::string role = identity ? identity->role : "";
      if (roles_.try_emplace(volume, role).first->second == role) continue;
      return Error{Errc::conflict, "the volume " + volume +
                                       " was created, removed or assigned meanwhile; try again"};
    }
  }
  return {};
}

Result<void> VolumeProcedure::switch_targets() {
  CLUSTER_CHECK(held_.holds.size() == targets_.size(), "no task uses a volume during its switch");
  Result<void> done = check_targets();
  for (std::size_t i = 0; done && i < targets_.size(); ++i) {
    const wire::VolumePart& part = request_.parts[i];
    const std::string& target = targets_[i];
    if (request_.kind == VolumeOperationKind::activate) continue;  // Its role is staged.
    // A snapshot inherits its role by its name.
    if (::access(path_of(target).c_str(), F_OK) == 0 || target.starts_with(part.volume + "."))
      continue;
    if (const auto own = read_identity(directory_, target); own && own->generation != 0) continue;
    if (target != part.volume) done = inherit_role(directory_, part.volume, target);
    if (done && !part.role.empty()) done = assign_role(directory_, target, part.role);
  }
  if (!done) return done;
  const auto committed = commit_switch(directory_, staging_);
  if (!committed) return committed.error();
  staging_.clear();
  const auto kept = complete_switch(directory_, *committed);
  if (!kept) {
    options_.block({.holds = {retry_switch(directory_, *committed, std::move(held_.holds))}});
    return Error{Errc::storage, kept.error().context +
                                    "; tasks wait until the disk has room or is repaired, and the "
                                    "agent then completes the switch"};
  }
  for (const std::string& name : *kept) {
    channel_.print("the data before is kept as the volume " + name + "\n", {});
  }
  return {};
}

Result<void> VolumeProcedure::may_write(std::uint64_t bytes) const {
  const Result<void> wanted = channel_.check();
  return wanted ? check_free_space(directory_, bytes) : wanted;
}

// A replaced volume is set aside, which has an allowance of its own.
Result<void> VolumeProcedure::claim_space(
    const std::function<std::uint64_t(std::size_t)>& size_of) {
  if (!options_.claim) return {};
  bool has_grown = false;
  growth_.resize(targets_.size());
  for (std::size_t i = 0; i < targets_.size(); ++i) {
    if (i == replaced_bytes_.size())
      replaced_bytes_.push_back(disk_use(path_of(targets_[i]) + "/."));
    const std::uint64_t size = size_of(i);
    if (size <= replaced_bytes_[i] + growth_[i]) continue;
    growth_[i] = size - replaced_bytes_[i];
    has_grown = true;
  }
  if (!has_grown) return {};
  claim_.reset();
  auto claimed = options_.claim(growth_);
  if (!claimed) return claimed.error();
  claim_ = *std::move(claimed);
  return {};
}

OnTreeRead VolumeProcedure::while_wanted() const {
  return [this](std::uint64_t) { return channel_.check(); };
}

const std::string& VolumeProcedure::target_of(const wire::VolumePart& part) const {
  const bool may_rename =
      request_.kind == VolumeOperationKind::copy || request_.kind >= VolumeOperationKind::stage;
  return may_rename && !part.target.empty() ? part.target : part.volume;
}

Result<VolumeProcedure::Command> VolumeProcedure::start(const char* way,
                                                        std::vector<std::string> arguments,
                                                        BlockingCommand::Observer observer) const {
  return BlockingCommand::start(options_.supervisor, directory_,
                                {.way = way, .arguments = std::move(arguments)},
                                std::move(observer));
}

}  // namespace cluster::agentlib
