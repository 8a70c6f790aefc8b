#include "agentlib/storage/volume_inventory.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <set>
#include <utility>

#include "agentlib/modules/volumes_module.hpp"
#include "agentlib/preparation/volume_health.hpp"
#include "agentlib/storage/arrival_files.hpp"
#include "agentlib/storage/backoff.hpp"
#include "agentlib/storage/external_storage.hpp"
#include "agentlib/storage/identity_files.hpp"
#include "agentlib/storage/staging.hpp"
#include "api/model/reservations.hpp"
#include "base/files/volume_names.hpp"
#include "base/files/worker.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {
namespace {

constexpr Duration inventory_interval = std::chrono::seconds(2);
constexpr std::size_t other_copies_max = 10;

// A late request must not revive a copy that another move has brought or left behind.
Result<void> identify_arrival(const std::string& directory, const wire::ChangeVolume& request) {
  const auto identity = parse_volume_identity(request.other);
  if (!identity) return identity.error();
  const auto note = read_arrival_note(directory, request.name);
  if (!note) return note.error();
  if (*note != ArrivalNote{request.move, ArrivalNote::State::adopting})
    return Error{Errc::not_found, "this move has brought no volume " + request.name};
  return identify_volume(directory, request.name, *identity);
}

// Free space changes all the time, and each report costs the leader some work.
bool is_similar_space(std::optional<std::uint64_t> a, std::optional<std::uint64_t> b) {
  if (!a || !b) return a == b;
  return std::max(*a, *b) - std::min(*a, *b) <= std::max(*a, *b) / 16;
}

}  // namespace

Result<VolumeClaim> claim_of_task(const TaskSpec& task, const std::string& volume) {
  const auto label = task.labels.find(volume_claims_label);
  if (label == task.labels.end()) return VolumeClaim{};
  auto claims = parse_volume_claims(label->second);
  if (!claims) return claims.error();
  return claims->volumes[volume];
}

VolumeInventory::VolumeInventory(std::string directory, std::shared_ptr<ExternalStorage> external,
                                 AgentModules modules)
    : directory_(std::move(directory)),
      external_(std::move(external)),
      modules_(std::move(modules)) {
  report_ = scan();
}

std::string VolumeInventory::watch(Observer observer) {
  const std::lock_guard lock(mutex_);
  observer_ = std::move(observer);
  watcher_ = start_worker([this](const std::stop_token& stop) {
    for (Backoff pause(inventory_interval); pause.wait(stop);) refresh();
  });
  return to_json(report_);
}

void VolumeInventory::refresh() {
  const std::lock_guard lock(mutex_);
  VolumeReport report = scan();
  const auto free_bytes = std::exchange(report.free_bytes, report_.free_bytes);
  if (report == report_ && is_similar_space(free_bytes, report_.free_bytes)) return;
  report.free_bytes = free_bytes;
  report_ = std::move(report);
  if (observer_) observer_(to_json(report_));
}

Result<void> VolumeInventory::change(const wire::ChangeVolume& request) {
  const std::string& name = request.name;
  const bool exists =
      rules::is_scoped_id(name) && (::access((directory_ + "/" + name).c_str(), F_OK) == 0 ||
                                    (external_ && external_->has(name)));
  if (!exists) return Error{Errc::not_found, "this agent has no volume " + name};
  if (request.move == 0 && request.action != wire::VolumeAction::assign) {
    const auto meant = parse_volume_identity(request.other);
    if (!meant) return meant.error();
    auto marked = set_volume_departed(directory_, name, meant->id,
                                      request.action == wire::VolumeAction::supersede);
    refresh();
    return marked;
  }
  if (request.action == wire::VolumeAction::identify) {
    auto identified = identify_arrival(directory_, request);
    refresh();
    return identified;
  }
  const bool is_assignment = request.action == wire::VolumeAction::assign;
  if (is_assignment && request.other != all_roles) {
    std::string problem = rules::problem_of_role(request.other);
    if (!problem.empty()) return Error{Errc::invalid_argument, std::move(problem)};
  }
  auto changed = is_assignment ? assign_role(directory_, name, request.other)
                               : supersede_volume(directory_, name, request.move);
  refresh();
  return changed;
}

// `copies` leaves out snapshots and unfinished copies, which have no identity and which no task has
// used.
VolumeReport VolumeInventory::scan() const {
  VolumeReport report;
  // Without `stores_backups`, the masters keep their records of the backups on this agent.
  if (modules_.volumes) {
    report.stores_backups = report.lists_backups = report.stages_restores = true;
    report.free_bytes = usable_space(directory_);
    report.staged = staged_restores(directory_);
    report.backups = modules_.volumes->list_backups(directory_, report_.backups);
  }
  std::set<std::string> names;
  std::set<std::string> directories;
  for (std::string& name : remembered_volumes(directory_)) names.insert(std::move(name));
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory_, error), last; !error && at != last;
       at.increment(error)) {
    const std::string file = at->path().filename().string();
    const std::string name = file.substr(0, file.find(','));
    std::error_code ignored;
    if (rules::is_scoped_id(file) && problem_of_copy_name(file).empty() &&
        at->is_directory(ignored))
      directories.insert(file);
    if (name == file || !rules::is_scoped_id(name)) continue;
    if (const auto note = read_arrival_note(directory_, name)) {
      report.last_move = std::max(report.last_move, note->move);
      if (note->move != 0 && note->state == ArrivalNote::State::copying &&
          ::access(name_of_incoming(directory_ + "/" + name).c_str(), F_OK) == 0)
        report.incoming[name] = note->move;
    }
    if (file.ends_with(",identity")) names.insert(name);
  }
  for (const std::string& name : names) {
    VolumeCopy copy = inspect_volume(directory_, name);
    copy.identity.inode.clear();  // It means nothing on other machines.
    if (copy.exists || !copy.problem.empty()) report.copies[name] = std::move(copy);
  }
  for (const std::string& name : directories) {
    if (!names.contains(name) && !(external_ && external_->has(name)) &&
        report.others.size() < other_copies_max)
      report.others.push_back(name);
  }
  if (!external_) return report;
  for (const auto& [name, handle] : external_->handles()) {
    const auto identity = read_identity(directory_, name);
    report.copies[name] = {
        .identity = identity ? *identity : VolumeIdentity{}, .exists = true, .csi = handle};
  }
  return report;
}

}  // namespace cluster::agentlib
