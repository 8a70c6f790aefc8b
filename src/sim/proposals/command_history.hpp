// The one sequence of commands that every replica must apply, and that proposers' results must
// match. It knows nothing of sessions: every command of a run is unique, or is repeated under
// its key.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/log.hpp"

namespace cluster::sim {

class CommandHistory {
 public:
  // A replica that has applied `count` commands applies the next one. Returns the result.
  Bytes apply(std::size_t count, const Entry&);
  void on_checkpoint(std::size_t count, const StateCheckpoint&);
  void on_result(const std::string& command, const Result<Bytes>&);

  // Returns how many commands were applied up to and including this one, which must be applied.
  std::size_t count_after(const std::string& command) const;
  const Entry& last() const { return applied_.back(); }
  std::size_t size() const { return applied_.size(); }
  bool has(const std::string& command) const { return results_.contains(command); }
  const std::string& violation() const { return violation_; }  // The first one, or empty.
  void violated(const std::string& what) {
    if (violation_.empty()) violation_ = what;
  }

 private:
  std::vector<Entry> applied_;
  std::map<std::string, Bytes> results_;  // By command.
  std::set<std::string> refused_;
  std::string violation_;
};

}  // namespace cluster::sim
