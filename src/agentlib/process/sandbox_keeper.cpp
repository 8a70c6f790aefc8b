#include "agentlib/process/sandbox_keeper.hpp"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <optional>

#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/files/disk_use.hpp"
#include "agentlib/history/job_owner.hpp"
#include "agentlib/preparation/task_access.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/retention/archive_files.hpp"
#include "api/model/job.hpp"
#include "base/files/whole_file.hpp"
#include "base/share_tree.hpp"

namespace cluster::agentlib {

namespace {

// For readers that follow a task to its end.
constexpr std::chrono::seconds output_age_min{10};
constexpr std::size_t ends_per_sandbox = 5;  // For each sandbox that may be kept.
// Layers, and the tails of failures' logs, stay so many times as long as sandboxes.
constexpr int end_age_factor = 30;
constexpr std::chrono::years sandbox_age_limit{5};  // That product must not overflow.
constexpr std::chrono::hours needed_age_min{24};
constexpr const char* failed_file = "failed";  // In the task's directory: it has failed.
constexpr const char* only_end = "end";        // In that file: its sandbox was emptied.

void keep_output_only(const std::string& sandbox, const SandboxKeeper::Remove& remove) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(sandbox, error), last; !error && at != last;
       at.increment(error)) {
    if (!is_output_name(at->path().filename().string())) remove(at->path().string());
  }
}

WallTime in_wall_time(SandboxKeeper::Clock::time_point at) {
  return WallTime(std::chrono::ceil<WallTime::duration>(at.time_since_epoch()));
}

// The empty sandbox stays, because its time is that of the task's end.
void keep_layer_only(const std::string& directory, const SandboxKeeper::Remove& remove) {
  const std::string sandbox = directory + "/sandbox";
  std::error_code error;
  const auto changed = std::filesystem::last_write_time(sandbox, error);
  for (const std::string& parent : {sandbox, directory}) {
    for (std::filesystem::directory_iterator at(parent, error), last; !error && at != last;
         at.increment(error)) {
      if (parent == sandbox || is_output_name(at->path().stem().string()))
        remove(at->path().string());
    }
  }
  std::filesystem::last_write_time(sandbox, changed, error);
}

template <class Files>
std::vector<TaskId> next_page_of_held(const std::map<TaskKey, Files>& held, TaskKey& last) {
  constexpr std::size_t page_size = 500;
  std::vector<TaskId> page;
  for (auto at = held.upper_bound(last); page.size() < std::min(held.size(), page_size); ++at) {
    if (at == held.end()) at = held.begin();
    last = at->first;
    page.push_back(last.task);
  }
  return page;
}

}  // namespace

SandboxKeeper::SandboxKeeper(std::string agent_directory, std::uint32_t kept_max,
                             Clock::duration age_max, Remove remove, LogLimits log_limits)
    : directory_(std::move(agent_directory)),
      kept_max_(kept_max),
      age_max_(std::min<Clock::duration>(age_max, sandbox_age_limit)),
      remove_(std::move(remove)),
      logs_(directory_, log_limits, std::chrono::ceil<Duration>(end_age_factor * age_max_),
            remove_) {}

void SandboxKeeper::insert(Queue& queue, Kept kept) {
  const auto after =
      std::upper_bound(queue.begin(), queue.end(), kept.ended_at,
                       [](Clock::time_point at, const Kept& one) { return at < one.ended_at; });
  queue.insert(after, std::move(kept));
}

void SandboxKeeper::add(const TaskKey& key, Clock::time_point ended_at, bool has_failed) {
  const std::string directory = task_directory(directory_, key);
  // Later tasks of other roles may have the same user.
  static_cast<void>(close_task_directory(directory));
  std::optional<std::string> mark;
  if (has_failed) {
    write_file(directory, failed_file, "", {});
  } else {
    mark = read_file(directory + "/" + failed_file);
  }
  const Kept kept{.ended_at = ended_at, .key = key, .has_failed = has_failed || mark};
  std::error_code error;
  if (mark == only_end || std::filesystem::exists(directory + "/" + logs_moved_file, error))
    return retire(kept, remove_);
  logs_.drop(key);  // An earlier process may have been interrupted while it moved them.
  if (kept.has_failed || read_stage_outputs(directory).empty()) return insert(kept_, kept);
  if (key.framework != jobs_framework()) return insert(needed_, kept);
  held_[key] = kept;
}

wire::JobFilesQuery SandboxKeeper::next_held() {
  return {.outputs = next_page_of_held(held_, last_output_),
          .logs = next_page_of_held(logs_.held(), last_log_)};
}

void SandboxKeeper::release(const std::vector<TaskId>& tasks) {
  for (const TaskId& task : tasks) {
    const TaskKey key{jobs_framework(), task};
    if (const auto held = held_.extract(key)) insert(kept_, held.mapped());
    logs_.release(key);
  }
}

void SandboxKeeper::drop(const TaskKey& key) {
  logs_.drop(key);
  dequeue(key);
}

void SandboxKeeper::dequeue(const TaskKey& key) {
  held_.erase(key);
  for (Queue* queue : {&kept_, &ends_, &needed_}) {
    std::erase_if(*queue, [&](const Kept& kept) { return kept.key == key; });
  }
}

void SandboxKeeper::collect(Clock::time_point now) {
  while (!needed_.empty() && needed_.front().ended_at + needed_age_min <= now) {
    insert(kept_, needed_.front());
    needed_.pop_front();
  }
  while (!kept_.empty() && kept_.front().ended_at + age_max_ <= now) {
    reduce(std::next(kept_.begin()), remove_);
  }
  while (kept_.size() > kept_max_) {
    // Among many failures, a new success stays for a while, because somebody may still read it.
    const std::size_t older = (kept_.size() + 1) / 2;
    reduce(kept_.begin() + static_cast<std::ptrdiff_t>(older), remove_);
  }
  while (!ends_.empty() && (ends_.size() > ends_per_sandbox * kept_max_ ||
                            ends_.front().ended_at + end_age_factor * age_max_ <= now)) {
    remove(ends_.front(), remove_);
    ends_.pop_front();
  }
  logs_.collect(in_wall_time(now));
}

void SandboxKeeper::make_room(Clock::time_point now, const std::function<bool()>& has_room) {
  for (Kept& kept : kept_) {
    if (kept.has_output_only) continue;
    if (has_room()) return;
    forget_stage_outputs(task_directory(directory_, kept.key));
    keep_output_only(sandbox_directory(directory_, kept.key), delete_now);
    kept.has_output_only = true;
  }
  const auto is_recent = [now](const Kept& kept) { return kept.ended_at + output_age_min > now; };
  while (!kept_.empty() && !is_recent(kept_.front()) && !has_room()) {
    reduce(std::find_if(kept_.begin(), kept_.end(), is_recent), delete_now);
  }
  logs_.make_room(has_room);
  while (!ends_.empty() && !is_recent(ends_.front()) && !has_room()) {
    remove(ends_.front(), delete_now);
    ends_.pop_front();
  }
  while (!needed_.empty() && !is_recent(needed_.front()) && !has_room()) {
    retire(needed_.front(), delete_now);
    logs_.make_room(has_room);
    needed_.pop_front();
  }
  evict_held(now, has_room);
  if (held_.empty()) logs_.make_room(has_room, false);
}

// The role with the most bytes loses its oldest outputs. If those are recent, nobody else pays.
void SandboxKeeper::evict_held(Clock::time_point now, const std::function<bool()>& has_room) {
  if (held_.empty() || has_room()) return;
  ShareTree<std::pair<Clock::time_point, TaskKey>> shares;
  for (auto& [key, kept] : held_) {
    if (kept.bytes == 0) {
      kept.bytes = disk_use(task_directory(directory_, key));
      kept.role = stored_job_role(directory_, key);
    }
    shares.insert(kept.role, {kept.ended_at, key}, kept.bytes);
  }
  while (shares.size() > 0 && !has_room()) {
    const Kept kept = held_.at(shares.victim().second);
    if (std::chrono::abs(now - kept.ended_at) < output_age_min) return;
    shares.erase(kept.role, {kept.ended_at, kept.key}, kept.bytes);
    held_.erase(kept.key);
    retire(kept, delete_now);
    logs_.make_room(has_room);
  }
}

void SandboxKeeper::delete_now(const std::string& path) { remove_tree(path); }

void SandboxKeeper::reduce(Queue::iterator end, const Remove& remove_now) {
  auto next = std::find_if(kept_.begin(), end, [](const Kept& kept) { return !kept.has_failed; });
  if (next == end) next = kept_.begin();
  const Kept kept = *next;
  kept_.erase(next);
  retire(kept, remove_now);
}

void SandboxKeeper::retire(const Kept& kept, const Remove& remove_now) {
  const std::string directory = task_directory(directory_, kept.key);
  std::error_code error;
  const bool has_moved = std::filesystem::exists(directory + "/" + logs_moved_file, error);
  if (!has_moved) logs_.add(kept.key, in_wall_time(kept.ended_at), kept.has_failed);
  if (!kept.has_failed || !std::filesystem::exists(layer_directory(directory_, kept.key), error))
    return remove(kept, remove_now);
  if (!has_moved) {
    write_file(directory, logs_moved_file, "", {});
    write_file(directory, failed_file, only_end, {});
  }
  keep_layer_only(directory, remove_now);
  insert(ends_, kept);
}

void SandboxKeeper::remove(const Kept& kept, const Remove& remove) const {
  const std::string directory = task_directory(directory_, kept.key);
  forget_stage_outputs(directory);
  remove(directory);
  // Removes the framework's directory if this was its last task.
  ::rmdir(std::filesystem::path(directory).parent_path().c_str());
}

}  // namespace cluster::agentlib
