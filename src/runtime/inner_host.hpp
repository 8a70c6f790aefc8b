// The host of a node's own parts. It is the runtime's host, except that continuations always run on
// the node thread, even if the user's run elsewhere. So user code can't delay them, and no needless
// switches between threads occur. Groups are never written on the node thread, which must be able
// to report a disk that hangs.
#pragma once

#include <atomic>
#include <memory>

#include "cluster/runtime.hpp"
#include "runtime/host.hpp"

namespace cluster::runtime {

class InnerHost final : public Host {
 public:
  explicit InnerHost(Host& outer);

  // Returns the host as a runtime, for parts that are opened on one. `outer` must outlive it.
  static Runtime make_runtime(Host& outer) { return Runtime(std::make_unique<InnerHost>(outer)); }
  // Destroys `inner` after everything that is queued for the node thread has run, including
  // background work.
  static void retire(Host& outer, Runtime inner);

  Time now() const override { return outer_.now(); }
  WallTime wall_now() const override { return outer_.wall_now(); }
  void post(Callback callback) override { outer_.post(std::move(callback)); }
  bool on_node_thread() const override { return outer_.on_node_thread(); }
  void post_disk(Callback callback) override { outer_.post_disk(std::move(callback)); }
  void post_background(Callback callback) override {
    has_background_ = true;
    outer_.post_background(std::move(callback));
  }
  bool lends_background() const override { return outer_.lends_background(); }
  void do_aside(const std::function<void()>& part) override { outer_.do_aside(part); }
  void finish_background() override { outer_.finish_background(); }
  void finish_groups() override { outer_.finish_groups(); }
  void probe_disk(const std::string& directory,
                  const std::shared_ptr<std::atomic<int>>& result) override {
    outer_.probe_disk(directory, result);
  }
  const std::shared_ptr<Executor>& delivery() const override { return delivery_; }
  std::unique_ptr<Alarm> make_alarm(std::function<void()> on_wake) override {
    return outer_.make_alarm(std::move(on_wake));
  }
  Transport& transport() override { return outer_.transport(); }
  const Logger& logger() const override { return outer_.logger(); }
  std::uint64_t random_seed() override { return outer_.random_seed(); }
  Metrics metrics() const override { return outer_.metrics(); }
  replog::Disks* disks() override { return outer_.disks(); }
  Time resumed_at() override { return outer_.resumed_at(); }
  bool is_forked() const override { return outer_.is_forked(); }

 private:
  Host& outer_;
  std::shared_ptr<Executor> delivery_;
  std::atomic<bool> has_background_ = false;
};

}  // namespace cluster::runtime
