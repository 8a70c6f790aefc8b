// The production host: the node thread, the disk thread and the delivery thread.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>

#include "cluster/runtime.hpp"
#include "runtime/host.hpp"
#include "runtime/net/fork_mark.hpp"
#include "runtime/net/sessions/tcp_transport.hpp"
#include "runtime/net/threads/group_place.hpp"
#include "runtime/net/threads/lent_delivery.hpp"
#include "runtime/net/threads/lent_sink.hpp"
#include "runtime/net/threads/node_loop.hpp"
#include "runtime/net/threads/work_queues.hpp"
#include "runtime/net/threads/worker.hpp"

namespace cluster::net {

class ThreadsHost final : public runtime::Host {
 public:
  explicit ThreadsHost(const RuntimeOptions&, TcpOptions tcp = {});

  // Runs everything that is queued, so that every operation completes: first on the background and
  // disk threads, then on the node thread, and then on the delivery thread or the executor provided
  // for it. Sessions that are still open are dropped without calling their handlers.
  ~ThreadsHost() override;

  Time now() const override;
  WallTime wall_now() const override;
  void post(Callback callback) override {
    if (!is_forked()) loop_.post(std::move(callback));
  }
  void post_gathered(Callback) override;
  bool on_node_thread() const override { return loop_.is_current(); }
  void post_disk(Callback callback) override { disk_.execute(std::move(callback)); }
  void post_background(Callback callback) override;
  bool lends_background() const override { return lent_background_ != nullptr; }
  void do_aside(const std::function<void()>& part) override;
  void finish_background() override;
  std::shared_ptr<runtime::WorkQueue> make_queue(runtime::WorkKind kind) override {
    return queues_.make(kind);
  }
  void probe_disk(const std::string& directory,
                  const std::shared_ptr<std::atomic<int>>& result) override;
  void post_group(Callback group) override;
  bool is_group_on_node_thread() const override { return loop_.is_current(); }
  void finish_groups() override;
  const std::shared_ptr<Executor>& delivery() const override { return delivery_; }
  std::unique_ptr<runtime::Alarm> make_alarm(std::function<void()> on_wake) override;
  Time resumed_at() override { return loop_.alarms().resumed_at(); }
  runtime::Transport& transport() override { return *transport_; }
  const Logger& logger() const override { return logger_; }
  std::uint64_t random_seed() override;
  Metrics metrics() const override { return is_forked() ? Metrics() : transport_->metrics(); }
  bool is_forked() const override { return fork_mark_.is_child(); }
  runtime::HostHold hold() override { return {owner_.lock(), running_.lock()}; }
  void on_runtime_destroyed(std::unique_ptr<runtime::Host>) override;

 private:
  // Owns this host once its `Runtime` is destroyed.
  using Owner = std::unique_ptr<ThreadsHost>;

  static void on_last_release(const std::shared_ptr<Owner>&);
  bool on_own_thread();
  Worker* background();  // Null before the first use.
  void flush();
  void stop();
  void wait_for_disk();

  ForkMark fork_mark_;
  runtime::HostHold own_hold_;  // That of the `Runtime`.
  std::weak_ptr<Owner> owner_;
  std::weak_ptr<void> running_;
  bool is_stopped_ = false;
  LentSink sink_;
  Logger logger_;
  NodeLoop loop_;
  Worker disk_;
  WorkQueues queues_;
  std::mutex background_mutex_;
  std::unique_ptr<Worker> background_;            // Guarded; started at the first use.
  std::shared_ptr<SerialQueue> lent_background_;  // Used instead if the user provides an executor.
  std::shared_ptr<Worker> own_delivery_;          // None if continuations run elsewhere.
  std::shared_ptr<LentDelivery> lent_delivery_;   // Used instead if the user provides an executor.
  std::shared_ptr<Executor> delivery_;
  std::unique_ptr<HostPort> host_port_;  // None: the runtime opens its own ports.
  std::unique_ptr<TcpTransport> transport_;
  GroupPlace place_;                  // Node thread only.
  std::uint64_t groups_to_disk_ = 0;  // Node thread only.
  std::atomic<std::uint64_t> groups_off_disk_ = 0;
};

}  // namespace cluster::net
