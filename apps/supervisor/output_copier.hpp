// Copies a task's standard output or error from a pipe to its files
// (agentlib/process/output_parts.hpp).
//
// The task gets a pipe instead of the file itself: `tee /dev/stderr` and `> /dev/stdout` open the
// output again, which would truncate a file and lose its earlier content.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>

#include "agentlib/access/output_times.hpp"
#include "agentlib/process/output_holds.hpp"
#include "agentlib/process/run_files.hpp"

class OutputCopier {
 public:
  OutputCopier() = default;
  OutputCopier(const OutputCopier&) = delete;
  ~OutputCopier();

  // Creates the file `sandbox/name` and the pipe. Returns 0 or an errno.
  int open(const std::string& sandbox, const std::string& name,
           const cluster::agentlib::OutputLimit& limit);
  // The end of the pipe that the task writes to. `task_started` closes our copy, so that the pipe
  // can end.
  int task_end() const { return task_end_; }
  void task_started();
  void read_from(int terminal);  // Replaces the pipe, and takes the descriptor.

  int readable() const { return is_held_ ? -1 : pipe_; }  // The descriptor to poll, or -1.
  // True while the files are full of output that a reader needs. The pipe is then not read, which
  // blocks the task. Call `trim` until that ends.
  bool is_held() const { return is_held_; }
  void trim();  // Removes the oldest files beyond the limit.
  // Copies available output, at most one buffer. Returns false if there was none.
  bool copy();
  // Copies the rest, and makes all of it durable. Call it after the last writer has died.
  // Returns 0, or the errno with which the disk has refused the log.
  int finish();

 private:
  void write(const char* data, std::size_t size);
  int sync() const;
  void skip_gap();
  int open_file();
  void begin_next_file();

  int pipe_ = -1;
  unsigned full_reads_ = 0;
  int task_end_ = -1;
  std::string sandbox_;
  std::string name_;
  cluster::agentlib::OutputLimit limit_;
  cluster::agentlib::HoldTime reader_awaited_until_{};
  bool is_held_ = false;
  int file_ = -1;
  cluster::agentlib::OutputTimes times_;
  std::uint64_t begin_ = 0;  // The offset of the file's first byte in the whole output.
  off_t length_ = 0;         // Counts what the task wrote since then, even if the disk refused it.
};
