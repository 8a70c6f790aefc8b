// Evaluates the settings `run_min` and `final_codes`, for the agent and the supervisor. This file
// has no source file, because the supervisor links no library.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <ranges>
#include <vector>

namespace cluster {

struct ExitRule {
  std::chrono::milliseconds run_min{};       // Only a run of this length is followed by a restart.
  std::vector<std::uint32_t> final_codes{};  // With `run_min`: no restart follows these exit codes.
  std::chrono::milliseconds time_max{};      // The task fails if this init container runs longer.

  bool decides_restarts() const { return run_min.count() > 0; }
  // `signal` is 0 after an exit. As in a shell, signal 9 counts as the code 137.
  bool restarts_after(std::chrono::milliseconds run, int code, int signal) const {
    const auto status = static_cast<std::uint32_t>(signal == 0 ? code : 128 + signal);
    return run >= run_min && std::ranges::count(final_codes, status) == 0;
  }
  friend bool operator==(const ExitRule&, const ExitRule&) = default;
};

}  // namespace cluster
