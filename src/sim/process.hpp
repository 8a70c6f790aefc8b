// A simulated process: the host that drivers run on. Its clock drifts, its disk is slow at random,
// it can be paused as by SIGSTOP, and it can be killed at any event. A group that is being written
// at that moment is written completely or not at all.
#pragma once

#include <deque>
#include <memory>

#include "runtime/host.hpp"
#include "sim/network.hpp"
#include "sim/world.hpp"

namespace cluster::sim {

struct ProcessOptions {
  ProcessId id;
  Logger logger;
  std::int64_t drift_permille = 0;  // How much faster (or slower) its clock runs.
  Duration offset{};                // The offset of its clock.
  Duration wall_offset{};           // How much later its wall clock is than its own clock.
  Duration disk_min = std::chrono::microseconds(80);
  Duration disk_max = std::chrono::milliseconds(2);
  replog::Disks* disks = nullptr;    // The storage of everything that is opened in this process.
  const bool* disk_fails = nullptr;  // While this is true, probes of its disk fail.
};

class Process final : public runtime::Host, private Gate {
 public:
  Process(World&, Network&, ProcessOptions);
  ~Process() override;

  // From now on nothing of the process runs, and destroying its objects has no effect. This object
  // must outlive the world's events. `loses_group`: the group that is being written is lost.
  void kill(bool loses_group = false);
  bool is_alive() const { return alive_ != nullptr; }

  // Runs nothing of the process until then; what was due in the meantime runs afterwards, timers
  // last. Its clock continues, or stops as on a suspended machine.
  void pause(Time until, bool stops_clock);
  bool is_paused() const { return paused_until_ > world_.now(); }
  // The disk completes nothing until then.
  void stall_disk(Time until) { disk_stalled_until_ = std::max(disk_stalled_until_, until); }
  // Its disk needs at most this long for a group from now on.
  void set_disk_max(Duration most) { options_.disk_max = most; }
  // Changes the rate of its clock.
  void set_drift(std::int64_t permille);
  // Its wall clock jumps, and its own clock does not.
  void set_wall_offset(Duration offset) { options_.wall_offset = offset; }

  Time now() const override;
  WallTime wall_now() const override;
  Time resumed_at() override { return resumed_at_; }
  void post(Callback) override;
  bool on_node_thread() const override { return true; }
  void post_disk(Callback) override;
  void post_background(Callback) override;
  void probe_disk(const std::string&, const std::shared_ptr<std::atomic<int>>& result) override;
  // These run everything at once, because waiting here would block the whole simulation.
  void finish_groups() override;
  void finish_background() override;
  const std::shared_ptr<Executor>& delivery() const override { return delivery_; }
  std::unique_ptr<runtime::Alarm> make_alarm(std::function<void()> on_wake) override;
  runtime::Transport& transport() override { return *transport_; }
  const Logger& logger() const override { return options_.logger; }
  std::uint64_t random_seed() override { return world_.random().next(); }
  Metrics metrics() const override { return {}; }
  replog::Disks* disks() override { return options_.disks; }

 private:
  class SimAlarm;
  class Delivery;

  void write_next();
  void run_background();
  Time to_world(Time) const;
  Time to_own(Time) const;
  // Runs `f` at `at`, or after a pause, if the process is still alive.
  void schedule(Time at, Callback f) { world_.at(at, std::move(f), this); }
  void pass(Callback f) override;

  World& world_;
  Network& network_;
  ProcessOptions options_;
  Time clock_start_{};  // The clock has run at the current rate since this time ...
  Time own_start_{};    // ... and showed this then.
  Time paused_until_{};
  Time resumed_at_ = Time::min();  // By the process's own clock; in the future during a pause.
  Time disk_stalled_until_{};
  std::shared_ptr<const char> alive_ = std::make_shared<const char>('\0');
  std::shared_ptr<const char> exists_ = std::make_shared<const char>('\0');
  std::unique_ptr<SimTransport> transport_;
  std::shared_ptr<Delivery> own_delivery_;
  std::shared_ptr<Executor> delivery_;
  std::deque<Callback> disk_queue_;
  bool is_writing_ = false;
  std::deque<Callback> background_queue_;
  Time background_free_at_{};
};

}  // namespace cluster::sim
