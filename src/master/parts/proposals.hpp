// Appends the commands of one term to the log, and finds the result of each by its position.
//
// Commands that are proposed together are appended together, because each call costs as much as
// several entries. Entries of others lie between ours. The log may report the positions before or
// after the entries are applied, so whichever comes first is kept here until the other arrives.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "api/model/task_key.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::master {

class Proposals {
 public:
  // Receives the result of a command (see `OnResult`).
  using Done = std::function<void(const Result<void>&)>;
  // An entry with many tasks may refuse some of them. This says why.
  using RefusedTasks = std::map<TaskKey, std::string>;
  using BatchDone = std::function<void(const Result<void>&, const RefusedTasks&)>;
  // Appends entries after all earlier ones, and calls `appended` with their positions. Calls
  // nothing if this fails: the term is over then.
  using Appended = std::function<void(const std::vector<Position>&)>;
  using Append = std::function<void(std::vector<Bytes> entries, Appended appended)>;

  explicit Proposals(Append append) : append_(std::move(append)) {}

  // Adds a command for the next `flush`. `done` may be empty.
  void add(Bytes command, Done done);
  void add_batch(Bytes command, std::size_t tasks, BatchDone done);
  // Appends the commands that were added, or as many as the log accepts now.
  void flush();
  // Must be called for each entry that is applied during the term, in order. Only the first call
  // for a position counts.
  void on_applied(Position, const Result<void>& result, RefusedTasks refused = {});
  // Ends the term: all commands without a result get this one.
  void end(const Error& why);

 private:
  struct Waiting {
    Bytes command;
    std::size_t size = 0;  // It counts as so many bytes.
    BatchDone done;
  };
  struct Applied {
    Result<void> result;
    RefusedTasks refused;
  };

  void on_appended(const std::vector<Position>&, std::size_t size);

  const Append append_;
  std::deque<Waiting> waiting_;     // Not passed to the log yet.
  std::size_t appending_ = 0;       // Bytes that were passed to the log and are not committed yet.
  std::deque<BatchDone> unplaced_;  // Appended commands whose position is not known yet.
  std::size_t awaited_ = 0;         // How many of them are not empty.
  std::map<Position, Applied> results_;   // Entries that may be unplaced commands.
  std::map<Position, BatchDone> placed_;  // Committed, but not applied yet.
};

}  // namespace cluster::master
