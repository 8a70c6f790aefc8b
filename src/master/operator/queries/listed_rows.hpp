// Lets the next listing of a group of instances reuse the rows of the last one. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "api/wire/service_messages.hpp"

namespace cluster::operators {

struct ListedTask {
  std::optional<std::uint32_t> attempt{};  // None: the task must be looked up.
  std::optional<std::uint32_t> row{};      // Its position in the group's rows.
  bool is_complete = true;                 // See `InstanceList` for these two.
  bool awaits_agent = false;
};
struct ListedJob {
  std::string name;
  std::vector<ListedTask> tasks;  // By index.
};
// Its owner resets or erases whatever may have changed.
using ListedJobs = std::map<JobId, ListedJob>;

// Appends rows to a list, but leaves it empty for as long as they repeat the earlier ones.
class InstanceRowWriter {
 public:
  InstanceRowWriter(std::span<const wire::InstanceRow> earlier,
                    std::vector<wire::InstanceRow>& rows)
      : earlier_(earlier), rows_(rows) {}

  std::size_t size() const { return differs_ ? rows_.size() : repeated_; }
  const wire::InstanceRow& earlier(std::size_t position) const { return earlier_[position]; }

  void add(wire::InstanceRow row) {
    if (!differs_ && repeated_ < earlier_.size() && earlier_[repeated_] == row) {
      ++repeated_;
      return;
    }
    diverge();
    rows_.push_back(std::move(row));
  }
  void add_earlier(std::size_t position) {
    if (differs_ || position != repeated_) return add(earlier_[position]);
    ++repeated_;
  }
  // Returns true if the rows differ from the earlier ones. Only then does the list have them.
  bool finish() {
    if (repeated_ < earlier_.size()) diverge();
    return differs_;
  }

 private:
  void diverge() {
    if (std::exchange(differs_, true)) return;
    const auto same = earlier_.first(repeated_);
    rows_.reserve(earlier_.size() + 1);
    rows_.assign(same.begin(), same.end());
  }

  std::span<const wire::InstanceRow> earlier_;
  std::vector<wire::InstanceRow>& rows_;
  std::size_t repeated_ = 0;
  bool differs_ = false;
};

}  // namespace cluster::operators
