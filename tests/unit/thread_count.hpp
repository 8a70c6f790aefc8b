// Counts the threads of this process, to find leaked ones.
#pragma once

#include <chrono>
#include <cstddef>
#include <fstream>
#include <stdexcept>
#include <string>
#include <thread>

namespace cluster::test {

// A listing of /proc/self/task would miss live threads while others end.
inline std::ptrdiff_t count_threads() {
  const std::string label = "Threads:";
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with(label)) return std::stol(line.substr(label.size()));
  }
  throw std::runtime_error("/proc/self/status has no count of threads");
}

// Waits until at most `count` are left. The kernel counts a thread for a moment after its join.
inline bool threads_fall_to(std::ptrdiff_t count) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (count_threads() > count) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::yield();
  }
  return true;
}

}  // namespace cluster::test
