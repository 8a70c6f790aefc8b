// Keeps the sandboxes of ended tasks for a while. Their number and age are limited, and fewer are
// kept when the disk fills up. Used only on the process launcher's thread.
//
// Successful tasks go first. The logs then move to the archive (retention/log_archive.hpp). A
// writable layer that a later task may take over stays for longer.
//
// A success with outputs (access/stage_outputs.hpp) is exempt from all this, unless the disk fills
// up: until the leader releases it if it belongs to a job (ADR 0097), and otherwise for a day.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/retention/log_archive.hpp"
#include "api/model/task_key.hpp"
#include "api/wire/job_files_messages.hpp"

namespace cluster::agentlib {

class SandboxKeeper {
 public:
  // The system clock, because ages must survive the agent's process.
  using Clock = std::chrono::system_clock;

  using Remove = LogArchive::Remove;
  static void delete_now(const std::string& path);

  SandboxKeeper(std::string agent_directory, std::uint32_t kept_max, Clock::duration age_max,
                Remove remove = delete_now, LogLimits log_limits = {});

  // An earlier process of the agent may have said that the task has failed.
  void add(const TaskKey& key, Clock::time_point ended_at, bool has_failed = false);
  void drop(const TaskKey& key);     // The sandbox is in use again.
  void dequeue(const TaskKey& key);  // Leaves all files, for an `add` that follows.
  void collect(Clock::time_point now);
  // Removes kept sandboxes, oldest first, until `has_room` returns true: first all files except the
  // tasks' output, then logs, then layers, then outputs, and the tails of held logs last.
  // Recent output is kept a little longer, because it may still be read. On return, the files are
  // deleted.
  void make_room(Clock::time_point now, const std::function<bool()>& has_room);

  // Names some of the held files. Each call continues where the last one has ended.
  wire::JobFilesQuery next_held();
  void release(const std::vector<TaskId>&);  // The limits apply at the next `collect`.

  std::size_t kept() const { return kept_.size() + ends_.size() + needed_.size() + held_.size(); }

 private:
  struct Kept {
    Clock::time_point ended_at;
    TaskKey key;
    bool has_failed = false;
    bool has_output_only = false;
    std::uint64_t bytes = 0;  // This and the role are read when the disk fills up.
    std::string role{};
  };
  using Queue = std::deque<Kept>;  // Oldest first.

  static void insert(Queue&, Kept);
  void evict_held(Clock::time_point now, const std::function<bool()>& has_room);
  // Retires the oldest success among the first `end` sandboxes, or else the oldest failure.
  void reduce(Queue::iterator end, const Remove& remove);
  // Moves the logs to the archive, and removes everything else except a layer.
  void retire(const Kept&, const Remove& remove);
  void remove(const Kept&, const Remove& remove) const;

  std::string directory_;
  std::uint32_t kept_max_;
  Clock::duration age_max_;
  Remove remove_;
  LogArchive logs_;
  Queue kept_;
  Queue ends_;                    // Tasks of which only the layer is left.
  Queue needed_;                  // Successes of other frameworks with outputs.
  std::map<TaskKey, Kept> held_;  // Successes of jobs with outputs.
  TaskKey last_output_;           // `next_held` continues after these two.
  TaskKey last_log_;
};

}  // namespace cluster::agentlib
