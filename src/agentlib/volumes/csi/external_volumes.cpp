#include "agentlib/volumes/csi/external_volumes.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <utility>

#include "agentlib/monitor/persistent_volumes.hpp"
#include "agentlib/preparation/task_access.hpp"
#include "agentlib/storage/backoff.hpp"
#include "agentlib/storage/identity_files.hpp"
#include "agentlib/storage/volume_inventory.hpp"
#include "agentlib/volumes/csi/csi_launcher.hpp"
#include "agentlib/volumes/csi/grpc_call.hpp"
#include "agentlib/volumes/csi/volume_rules.hpp"
#include "agentlib/volumes/csi/volume_steps.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {

namespace {

constexpr Duration csi_pause_max = std::chrono::seconds(10);

Error csi_cancelled() { return {Errc::cancelled, "the work on the volume was cancelled"}; }

Error damaged_record(const std::string& directory) {
  return {Errc::corrupt, "the agent cannot read " + directory + "/" + volume_record_file +
                             "; unmount what is below that directory, remove it, and restart the "
                             "agent"};
}

std::uint64_t milliseconds_since_1970() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(now / std::chrono::milliseconds(1));
}

}  // namespace

ExternalVolumes::ExternalVolumes(std::string agent_directory,
                                 const std::vector<std::string>& sockets, Logger logger)
    : agent_directory_(std::move(agent_directory)),
      has_plugins_(!sockets.empty()),
      logger_(logger),
      plugins_(sockets, std::move(logger)) {
  for (const auto& [name, record] : read_volume_records(agent_directory_)) {
    volumes_[name] = {.record = record.value_or(VolumeRecord{.driver = "unknown"}),
                      .is_damaged = !record,
                      .problem = record ? "" : damaged_record(directory_of(name)).context};
  }
  if (is_unused()) return;
  if (const auto closed = close_volumes_directory(csi_directory(agent_directory_)); !closed)
    logger_.error("tasks cannot use external volumes", "why", closed.error().context);
}

std::unique_ptr<Launcher> ExternalVolumes::wrap(runtime::Host& host,
                                                std::unique_ptr<Launcher> inner) {
  return std::make_unique<CsiLauncher>(host, std::move(inner), shared_from_this());
}

bool ExternalVolumes::is_unused() const {
  std::lock_guard lock(mutex_);
  return !has_plugins_ && volumes_.empty();
}

bool ExternalVolumes::has(const std::string& name) const {
  std::lock_guard lock(mutex_);
  const auto found = volumes_.find(name);
  return found != volumes_.end() && !found->second.record.driver.empty();
}

std::map<std::string, CsiHandle> ExternalVolumes::handles() const {
  std::map<std::string, CsiHandle> all;
  std::lock_guard lock(mutex_);
  for (const auto& [name, volume] : volumes_) {
    if (auto handle = reported_handle(volume.record)) all[name] = *std::move(handle);
  }
  return all;
}

void ExternalVolumes::set_standing(std::string scope, bool is_registered) {
  std::lock_guard lock(mutex_);
  scope_ = std::move(scope);
  is_registered_ = is_registered;
}

void ExternalVolumes::close() { closing_.request_stop(); }

void ExternalVolumes::enter(const TaskKey& key, const TaskSettings& settings) {
  std::lock_guard lock(mutex_);
  add_user(key, settings);
}

std::vector<std::string> ExternalVolumes::leave(const TaskKey& key) {
  std::lock_guard lock(mutex_);
  const auto task = tasks_.extract(key);
  if (!task) return {};
  return {task.mapped().begin(), task.mapped().end()};
}

std::vector<std::string> ExternalVolumes::replace_users(
    const std::vector<std::pair<TaskKey, TaskSettings>>& users) {
  std::lock_guard lock(mutex_);
  tasks_.clear();
  for (const auto& [key, settings] : users) add_user(key, settings);
  std::vector<std::string> names;
  for (const auto& [name, volume] : volumes_) {
    if (volume.record.step != AttachStep::detached && users_of(name) == 0) names.push_back(name);
  }
  return names;
}

Result<void> ExternalVolumes::attach(const TaskSpec& task, bool is_restart,
                                     const PrepareCall& call) {
  for (const VolumeMount& mount : external_volumes_of(task.settings)) {
    const auto claim = claim_of_task(task, mount.source);
    Result<void> done = claim ? check_instance(task, mount) : claim.error();
    if (done) done = attach_once(mount, *claim, is_restart, call.cancel);
    for (Backoff backoff(csi_pause_max); !done && is_temporary(done.error());) {
      call.on_progress("waits for its volume " + mount.source + ": " + done.error().context);
      if (!backoff.wait(call.cancel)) return csi_cancelled();
      done = attach_once(mount, *claim, is_restart, call.cancel);
    }
    if (done) continue;
    Error error = std::move(done).error();
    error.context = "volume " + mount.source + ": " + error.context;
    return error;
  }
  return {};
}

Result<void> ExternalVolumes::attach_once(const VolumeMount& mount, const VolumeClaim& claim,
                                          bool is_restart, const std::stop_token& cancel) {
  const std::string& name = mount.source;
  const Turn volume = take_turn(name, cancel);
  if (!volume) return csi_cancelled();
  if (volume->is_damaged) return damaged_record(directory_of(name));
  const std::string local = agent_directory_ + "/volumes/" + name;
  if (::access(local.c_str(), F_OK) == 0) {
    return Error{Errc::already_exists,
                 "this machine has a volume of that name on its own disk; leave out csi, choose "
                 "another name, or delete it with `cluster volumes remove`"};
  }
  std::unique_lock lock(mutex_);
  const bool has_other_users = users_of(name) > 1;
  lock.unlock();
  auto record = record_for(mount, volume->record, has_other_users);
  if (!record) return std::move(record).error();
  record->used_at_ms = milliseconds_since_1970();
  const auto plugin = plugins_.open(record->driver, closing_.get_token());
  if (!plugin) return note(name, *volume, plugin.error());
  auto claimed = apply_handle(claim.csi, plugin->info().node.topology, *record);
  if (claimed)
    claimed =
        claim_external_volume(agent_directory_ + "/volumes", name, claim, !record->id.empty());
  if (!claimed) return claimed;
  // A task that starts again in place had the volume. If another machine has it now, the masters
  // have given this task up.
  const auto may_fence = [&] {
    std::lock_guard guard(mutex_);
    if (!is_registered_ || is_restart || cancel.stop_requested()) return false;
    logger_.warning("taking a volume away from other machines", "volume", name);
    return true;
  };
  VolumeSteps steps(*plugin, directory_of(name), *std::move(record),
                    [&](const VolumeRecord& changed) { return save(name, *volume, changed); });
  return note(name, *volume,
              steps.attach({.name = storage_name(scope(), name),
                            .settings = mount.csi,
                            .bytes = mount.size_max,
                            .may_fence = may_fence,
                            .last_node = claim.csi.node}));
}

bool ExternalVolumes::release(const std::string& name) {
  for (Backoff backoff(csi_pause_max); !release_once(name);) {
    if (!backoff.wait(closing_.get_token())) return false;
  }
  return true;
}

Result<void> ExternalVolumes::release_once(const std::string& name) {
  const Turn volume = take_turn(name, closing_.get_token());
  if (!volume) return csi_cancelled();
  if (volume->is_damaged) return damaged_record(directory_of(name));
  {
    std::lock_guard lock(mutex_);
    if (volume->record.step == AttachStep::detached || users_of(name) > 0) return {};
  }
  VolumeRecord record = volume->record;
  record.used_at_ms = milliseconds_since_1970();
  const auto plugin = plugins_.open(record.driver, closing_.get_token());
  const auto keep = [&](const VolumeRecord& changed) {
    auto saved = save(name, *volume, changed);
    std::lock_guard lock(mutex_);
    volume->record = changed;  // The plug-in has undone the step, whatever the disk says.
    return saved;
  };
  const Result<void> done =
      plugin ? VolumeSteps(*plugin, directory_of(name), std::move(record), keep).detach()
             : plugin.error();
  if (done) {
    std::lock_guard lock(mutex_);
    // The reason why a task could not use the volume stays.
    if (std::exchange(volume->is_unreleased, false)) volume->problem.clear();
    return {};
  }
  const Error unreleased{done.error().code,
                         "its task cannot end before it is released: " + done.error().context};
  return note(name, *volume, unreleased, /*is_release=*/true);
}

std::vector<wire::VolumeRow> ExternalVolumes::list() {
  std::vector<wire::VolumeRow> rows;
  std::unique_lock lock(mutex_);
  for (const auto& [name, volume] : volumes_) {
    const VolumeRecord& record = volume.record;
    if (record.driver.empty()) continue;
    rows.push_back({.name = name,
                    .used_at = WallTime(std::chrono::milliseconds(
                        std::min(record.used_at_ms, milliseconds_since_1970()))),
                    .tasks = users_of(name),
                    .bytes_max = record.bytes,
                    .driver = record.driver,
                    .id = record.id,
                    .problem = volume.problem});
  }
  lock.unlock();
  for (wire::VolumeRow& row : rows) add_identity(agent_directory_ + "/volumes", row);
  measure(rows);
  return rows;
}

// Leaves out volumes on which somebody works, so that it waits for nobody.
void ExternalVolumes::measure(std::vector<wire::VolumeRow>& rows) {
  std::map<std::string, Result<CsiPlugin>> opened;
  for (wire::VolumeRow& row : rows) {
    std::unique_lock lock(mutex_);
    const Turn volume = take_free_turn(row.name);
    lock.unlock();
    if (!volume || volume->record.step != AttachStep::published || !row.problem.empty()) continue;
    if (!opened.contains(row.driver)) {
      opened.emplace(row.driver, plugins_.open(row.driver, closing_.get_token()));
    }
    Result<CsiPlugin>& plugin = opened.at(row.driver);
    if (plugin && !plugin->info().measures) continue;
    const MountPlaces places = VolumeSteps::places_in(directory_of(row.name));
    const auto usage = plugin ? plugin->measure(volume->record, places) : plugin.error();
    if (usage) {
      row.bytes = usage->bytes;
      if (usage->is_full) row.problem = "it is full; give it a larger size";
      continue;
    }
    row.problem = usage.error().context;
    if (is_temporary(usage.error())) plugin = usage.error();  // The list waits for it only once.
  }
}

Result<void> ExternalVolumes::remove(const std::string& name) {
  const auto turn = take_known(name);
  if (!turn) return turn.error();
  Volume& volume = **turn;
  if (std::lock_guard lock(mutex_);
      users_of(name) > 0 || volume.record.step != AttachStep::detached) {
    return Error{Errc::permission, "the volume " + name + " is in use, or not released yet"};
  }
  if (!volume.record.is_given) {
    const auto plugin = plugins_.open(volume.record.driver, closing_.get_token());
    if (const Result<void> removed = plugin ? plugin->remove(volume.record) : plugin.error();
        !removed) {
      return Error{Errc::failed,
                   "cannot delete the volume " + name + ": " + removed.error().context};
    }
  }
  // Never the whole tree: a plug-in may have left a mount in it.
  const std::string directory = directory_of(name);
  if (::unlink((directory + "/" + volume_record_file).c_str()) != 0 && errno != ENOENT) {
    return system_error("remove the record in " + directory, errno);
  }
  const MountPlaces places = VolumeSteps::places_in(directory);
  for (const std::string& empty : {places.target, places.staging, directory}) {
    ::rmdir(empty.c_str());
  }
  auto removed = remove_identity(agent_directory_ + "/volumes", name);
  std::lock_guard lock(mutex_);
  volume.record = {};
  return removed;
}

Result<wire::VolumeProgress> ExternalVolumes::snapshot(const std::string& name,
                                                       const std::string& label, Duration wait) {
  if (auto problem = rules::problem_of_scoped_id("the snapshot's name", label); !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  const auto ask = [&]() -> Result<CsiSnapshot> {
    const auto volume = take_known(name);
    if (!volume) return volume.error();
    const VolumeRecord& record = (*volume)->record;
    const auto plugin = plugins_.open(record.driver, closing_.get_token());
    if (!plugin) return plugin.error();
    if (!plugin->info().takes_snapshots) {
      return Error{Errc::unsupported, "the plug-in " + record.driver + " takes no snapshots"};
    }
    return plugin->snapshot(record, storage_name(scope() + "/" + name, label));
  };
  const auto until =
      std::chrono::steady_clock::now() + std::min<Duration>(wait, std::chrono::hours(1));
  for (Backoff backoff(std::chrono::seconds(1));;) {
    const auto taken = ask();
    const bool is_final = taken ? taken->is_ready : !is_temporary(taken.error());
    if (!is_final && std::chrono::steady_clock::now() < until &&
        backoff.wait(closing_.get_token())) {
      continue;
    }
    if (taken) return wire::VolumeProgress{.is_done = taken->is_ready, .id = taken->id};
    return Error{Errc::failed, "cannot take a snapshot of " + name + ": " + taken.error().context};
  }
}

std::string ExternalVolumes::mount_of(const std::string& name) const {
  return VolumeSteps::places_in(directory_of(name)).target;
}

ExternalVolumes::Turn ExternalVolumes::take_turn(const std::string& name,
                                                 const std::stop_token& cancel) {
  std::unique_lock lock(mutex_);
  Turn turn;
  if (cancel.stop_requested()) return turn;
  freed_.wait(lock, cancel, [&] { return (turn = take_free_turn(name)) != nullptr; });
  return turn;
}

ExternalVolumes::Turn ExternalVolumes::take_free_turn(const std::string& name) {
  Volume& volume = volumes_[name];
  if (std::exchange(volume.is_busy, true)) return nullptr;
  return {&volume, [this, name](Volume* held) {
            std::lock_guard lock(mutex_);
            held->is_busy = false;
            if (held->record.driver.empty()) volumes_.erase(name);
            freed_.notify_all();
          }};
}

Result<ExternalVolumes::Turn> ExternalVolumes::take_known(const std::string& name) {
  Turn volume = take_turn(name, closing_.get_token());
  if (!volume) return csi_cancelled();
  if (volume->is_damaged) return damaged_record(directory_of(name));
  if (!volume->record.driver.empty()) return volume;
  return Error{Errc::not_found, "this agent has no external volume " + name};
}

Result<void> ExternalVolumes::save(const std::string& name, Volume& volume,
                                   const VolumeRecord& record) {
  if (auto closed = close_volumes_directory(csi_directory(agent_directory_)); !closed)
    return closed;
  const std::string directory = directory_of(name);
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  const int code =
      error ? error.value()
            : write_file(directory, volume_record_file, encode(record), {.durable = true});
  if (code != 0) return system_error("write to " + directory, code);
  std::lock_guard lock(mutex_);
  volume.record = record;
  return {};
}

// Keeps a failure for `list`, and logs it once.
Result<void> ExternalVolumes::note(const std::string& name, Volume& volume, Result<void> outcome,
                                   bool is_release) {
  if (closing_.stop_requested() && !outcome) return csi_cancelled();
  const std::string problem = outcome ? "" : outcome.error().context;
  std::lock_guard lock(mutex_);
  volume.is_unreleased = is_release;
  if (std::exchange(volume.problem, problem) != problem && !outcome) {
    logger_.warning("an external volume has a problem", "volume", name, "what", problem);
  }
  return outcome;
}

void ExternalVolumes::add_user(const TaskKey& key, const TaskSettings& settings) {
  for (const VolumeMount& mount : settings.volumes) {
    if (is_external(mount)) tasks_[key].insert(mount.source);
  }
}

std::uint32_t ExternalVolumes::users_of(const std::string& name) const {
  return static_cast<std::uint32_t>(
      std::ranges::count_if(tasks_, [&](const auto& task) { return task.second.contains(name); }));
}

std::string ExternalVolumes::directory_of(const std::string& name) const {
  return csi_directory(agent_directory_) + "/" + name;
}

std::string ExternalVolumes::scope() const {
  std::lock_guard lock(mutex_);
  return scope_;
}

}  // namespace cluster::agentlib
