// Notices that a disk of this node hangs or fails, also while nothing else uses it. Node thread
// only, which never waits for the disk here.
//
// It counts its own ticks instead of reading the clock, so that a process which was paused, or got
// no processor time, does not blame its disk. A busy disk is well as long as each operation ends.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/host.hpp"

namespace cluster::runtime {

struct DiskHealthOptions {
  struct Place {
    std::string directory;  // It need not exist.
    bool may_be_read_only = false;
  };
  std::vector<Place> places{};                      // Empty: nothing is watched.
  Duration tick = std::chrono::milliseconds(2500);  // Every second tick begins a probe.
  Duration stalled_after = std::chrono::seconds(30);
};

struct DiskFault {
  bool has_failed = false;  // False: the disk hangs.
  std::string message;
  friend bool operator==(const DiskFault&, const DiskFault&) = default;
};

class DiskHealth {
 public:
  // `writing_since` returns when the owner's present write to the first place began, or
  // `time_never`; it may be null. `on_tick` is called whenever `fault` may have changed.
  DiskHealth(Host&, DiskHealthOptions, std::function<Time()> writing_since,
             std::function<void()> on_tick);

  const std::optional<DiskFault>& fault() const { return fault_; }

 private:
  struct Probe {
    std::shared_ptr<std::atomic<int>> result{};  // Null between two probes.
    std::int64_t ticks = 0;                      // For how long the present one has lasted.
    int error = 0;                               // The result of the last one.
  };

  void tick();
  void advance(const DiskHealthOptions::Place&, Probe&);
  std::optional<DiskFault> find_fault() const;

  Host& host_;
  const DiskHealthOptions options_;
  const std::function<Time()> writing_since_;
  const std::function<void()> on_tick_;
  std::vector<Probe> probes_;  // One for each place.
  std::unique_ptr<Alarm> alarm_;
  Time write_began_ = time_never;
  std::int64_t write_ticks_ = 0;
  int calm_ticks_ = 0;  // Since a fault was last found.
  std::optional<DiskFault> fault_;
};

}  // namespace cluster::runtime
