// Measures the stages of a task's launch, which follow each other: "image", "files", "sandbox",
// "start".
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/wire/task_span.hpp"

namespace cluster::agentlib {

class LaunchStages {
 public:
  // Ends the current stage, if there is one.
  void begin(std::string name) {
    end();
    current_ = wire::TaskSpan{.name = std::move(name), .begins = now()};
  }
  void end() {
    if (!current_) return;
    current_->ends = now();
    ended_.push_back(*std::exchange(current_, std::nullopt));
  }
  // Returns the name of the latest stage; "" if there was none.
  std::string_view latest() const {
    if (current_) return current_->name;
    return ended_.empty() ? std::string_view() : ended_.back().name;
  }
  // Ends the current stage and returns all of them, once.
  std::vector<wire::TaskSpan> take() {
    end();
    return std::exchange(ended_, {});
  }

 private:
  static WallTime now() {
    return std::chrono::time_point_cast<WallTime::duration>(std::chrono::system_clock::now());
  }

  std::vector<wire::TaskSpan> ended_;
  std::optional<wire::TaskSpan> current_;
};

}  // namespace cluster::agentlib
