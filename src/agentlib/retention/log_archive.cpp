#include "agentlib/retention/log_archive.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/files/disk_use.hpp"
#include "agentlib/model.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/retention/archive_files.hpp"
#include "api/model/job_task_ids.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

namespace fs = std::filesystem;

LogArchive::LogArchive(std::string agent_directory, LogLimits limits, Duration tail_age_max,
                       Remove remove)
    : directory_(std::move(agent_directory)),
      limits_(limits),
      tail_age_max_(std::max(tail_age_max, limits.age_max)),
      remove_(std::move(remove)) {
  // It must exist before the first launch, so that it can be hidden from tasks.
  ::mkdir(log_archive_directory(directory_).c_str(), 0700);
}

void LogArchive::add(const TaskKey& key, WallTime ended_at, bool has_failed) {
  load();
  if (shares_of(key).find(key) != nullptr) return;
  ArchivedLog log{.key = key,
                  .role = stored_job_role(directory_, key),
                  .ended_at = ended_at,
                  .has_failed = has_failed};
  if (limits_.bytes_max == 0) return add_gap(log);
  // Readers see all of the log or none of it.
  const std::string incoming = log_archive_directory(directory_) + "/incoming";
  const fs::path target = archived_log_directory(directory_, key);
  std::error_code error;
  fs::create_directories(target.parent_path(), error);
  if (link_outputs(task_directory(directory_, key), incoming) && store_record(log, incoming)) {
    fs::rename(incoming, target, error);
    if (!error) return put_new(log);
  }
  remove_tree(incoming);
  add_gap(log);
}

void LogArchive::drop(const TaskKey& key) {
  load();
  if (shares_of(key).find(key) == nullptr) return;
  shares_of(key).erase(key);
  remove_logs({key}, remove_);
}

void LogArchive::collect(WallTime now) {
  load();
  std::vector<TaskKey> evicted;
  for (const bool is_tail : {false, true}) {
    const WallTime limit =
        now - std::chrono::floor<WallTime::duration>(is_tail ? tail_age_max_ : limits_.age_max);
    while (const ArchivedLog* log = shares_.oldest(is_tail)) {
      if (log->ended_at > limit) break;
      evict(*log, evicted);
    }
  }
  if (shares_.bytes() + held_.bytes() > limits_.bytes_max) {
    // Freeing a little more saves writing the gaps for each task.
    const std::uint64_t spare = std::min(limits_.bytes_max / 64, 64 * log_bytes_min);
    while (shares_.bytes() + held_.bytes() > limits_.bytes_max - spare)
      evict(*(held_.bytes() > shares_.bytes() ? held_ : shares_).next_victim(), evicted);
  }
  store_gaps();  // A search that misses a log must find its gap.
  remove_logs(evicted, remove_);
}

void LogArchive::make_room(const std::function<bool()>& has_room, bool spares_held_tails) {
  load();
  const auto next = [&] {
    if (const ArchivedLog* log = shares_.next_victim()) return log;
    const ArchivedLog* victim = held_.next_victim();
    return victim != nullptr && victim->is_tail && spares_held_tails ? held_.oldest(false) : victim;
  };
  while (next() != nullptr && !has_room()) {
    std::vector<TaskKey> evicted;
    evict(*next(), evicted);
    remove_logs(evicted, remove_tree);
  }
  store_gaps();
}

const std::map<TaskKey, ArchivedLog>& LogArchive::held() {
  load();
  return held_.all();
}

void LogArchive::release(const TaskKey& key) {
  if (const ArchivedLog* log = held_.find(key)) shares_.put(*log);
  held_.erase(key);
}

// Only the leader knows whether a task that was told to end has failed, so every log is held first.
void LogArchive::put_new(const ArchivedLog& log) {
  (limits_.holds_jobs && log.key.framework == jobs_framework() ? held_ : shares_).put(log);
}

void LogArchive::load() {
  if (std::exchange(is_loaded_, true)) return;
  remove_tree(log_archive_directory(directory_) + "/incoming");
  gaps_ = read_log_gaps(directory_);
  std::error_code error;
  for (fs::directory_iterator framework(archived_logs_directory(directory_), error), last;
       !error && framework != last; framework.increment(error)) {
    std::error_code inner;
    for (fs::directory_iterator task(framework->path(), inner); !inner && task != last;
         task.increment(inner)) {
      const TaskKey key{FrameworkId(framework->path().filename().string()),
                        TaskId(task->path().filename().string())};
      if (!is_safe(key)) continue;
      auto log = read_log_record(directory_, key);
      if (struct stat info{}; !log && ::stat(task->path().c_str(), &info) == 0) {
        // A crash of the machine has torn the record.
        log = ArchivedLog{.key = key, .ended_at = WallTime(std::chrono::seconds(info.st_mtime))};
        store_record(*log, task->path().string());
      }
      if (log) put_new(*log);
    }
  }
}

// Also measures the log.
bool LogArchive::store_record(ArchivedLog& log, const std::string& directory) const {
  log.bytes = std::max(disk_use(directory), log_bytes_min);
  return write_file(directory, log_record_file, encode_log_record(log), {}) == 0;
}

void LogArchive::evict(ArchivedLog log, std::vector<TaskKey>& evicted) {
  if (log.has_failed && !log.is_tail) {
    const std::string directory = archived_log_directory(directory_, log.key);
    cut_to_tails(directory);
    log.is_tail = true;
    store_record(log, directory);
    return shares_of(log.key).put(log);
  }
  shares_of(log.key).erase(log.key);
  add_gap(log);
  evicted.push_back(log.key);
}

void LogArchive::remove_logs(const std::vector<TaskKey>& keys, const Remove& remove) const {
  for (const TaskKey& key : keys) {
    const fs::path directory = archived_log_directory(directory_, key);
    remove(directory.string());
    ::rmdir(directory.parent_path().c_str());  // It succeeds after a framework's last log.
  }
}

void LogArchive::add_gap(const ArchivedLog& log) {
  if (log.key.framework != jobs_framework()) return;
  gaps_.add({job_of_task_id(log.key.task.value()).value(), log.role}, {1, log.ended_at});
  has_unstored_gaps_ = true;
}

// If the disk is full, the next call tries again.
void LogArchive::store_gaps() {
  if (!has_unstored_gaps_) return;
  has_unstored_gaps_ =
      write_file(log_archive_directory(directory_), log_gaps_file, gaps_.encode(), {}) != 0;
}

}  // namespace cluster::agentlib
