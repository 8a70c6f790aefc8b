// Prevents tasks' output from filling the disk. If a file occupies more than the limit, its
// beginning is returned to the file system, so that offsets remain valid and the newest output is
// kept. Used only on the process launcher's thread.
//
// A task that writes fast may exceed the limit for a moment: files are checked about once a second,
// and more often while one of them is over the limit.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "api/model/task_key.hpp"
#include "cluster/logger.hpp"

namespace cluster::agentlib {

// Frees the blocks of [from, end) without changing the file's size. Returns 0 or an errno.
int release_blocks(int file, off_t from, off_t end);

class OutputLimiter {
 public:
  using Clock = std::chrono::steady_clock;
  using Release = std::function<int(int file, off_t from, off_t end)>;

  // `bytes_max` is the limit per file; 0: no limit. At least the newest half of it is always kept.
  OutputLimiter(std::string agent_directory, std::uint64_t bytes_max, Logger logger,
                Release release = release_blocks)
      : directory_(std::move(agent_directory)),
        bytes_max_(bytes_max),
        logger_(std::move(logger)),
        release_(std::move(release)) {}

  void begin(const TaskKey& key);  // The task starts to write.
  void end(const TaskKey& key);    // The task has ended; checks its output a last time.
  void look(Clock::time_point now);
  Clock::time_point look_at() const { return look_at_; }  // When to call `look` again.

 private:
  // `more`: there is more to release immediately.
  enum class Found { within, refused, released, more };
  struct Output {
    bool is_over = false;
    bool has_told = false;  // A warning was logged that output was released.
  };

  Found hold(const TaskKey& key, Output& output);
  Found hold(const TaskKey& key, Output& output, const char* file);
  Found refuse(const std::string& path, int code);
  bool is_off() const { return bytes_max_ == 0 || is_unsupported_; }

  const std::string directory_;
  const std::uint64_t bytes_max_;
  Logger logger_;
  const Release release_;
  std::map<TaskKey, Output> outputs_;
  Clock::time_point look_at_ = Clock::time_point::max();
  bool is_unsupported_ = false;
  bool has_warned_ = false;
};

}  // namespace cluster::agentlib
