#include "runtime/net/sessions/host_dials.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <map>
#include <mutex>
#include <stop_token>
#include <utility>
#include <vector>

#include "runtime/net/threads/alarm.hpp"
#include "runtime/net/threads/thread.hpp"

namespace cluster::net {

struct HostDials::Call {
  std::pair<Endpoint, NodeId> to;
  Time deadline;
  OnEnd on_end;  // Node thread only.
  std::stop_source stop;
  std::atomic<bool> is_cancelled = false;
};

struct HostDials::Shared : std::enable_shared_from_this<Shared> {
  static constexpr std::size_t running_max = 32;
  struct Destination {
    std::vector<std::shared_ptr<Call>> running;
    std::vector<std::shared_ptr<Call>> waiting;
  };

  // The caller holds the mutex. The newest call goes first: in a long queue, each older one would
  // start just before its deadline.
  void start_waiting(const std::pair<Endpoint, NodeId>& to) {
    auto& [running, waiting] = destinations[to];
    while (!waiting.empty() && running.size() < running_max) {
      const auto call = std::move(waiting.back());
      waiting.pop_back();
      auto started = start_detached_thread("cluster-dial",
                                           [self = shared_from_this(), call] { self->run(call); });
      if (started) {
        running.push_back(call);
      } else {
        report(call, std::move(started).error());
      }
    }
    if (running.empty()) destinations.erase(to);
  }

  void run(const std::shared_ptr<Call>& call) {
    auto outcome = dial(*call);
    const std::lock_guard lock(mutex);
    std::erase(destinations[call->to].running, call);
    report(call, std::move(outcome));
    start_waiting(call->to);
    has_returned.notify_all();
  }

  Result<HandedSocket> dial(const Call& call) const {
    const auto& [endpoint, member] = call.to;
    const Duration left = call.deadline - steady_now();
    if (call.is_cancelled || left <= Duration())
      return Error{Errc::timed_out, "no time was left to call the host's dial function"};
    auto given = options->dial({endpoint, member, left, call.stop.get_token()});
    if (!given) return std::move(given).error();
    if (given->address.host.empty()) given->address = endpoint;
    auto handed = take_over(*std::move(given));
    if (!handed) return handed;
    if (auto checked = check_dialed_peer(handed->peer, member); !checked) return checked.error();
    return handed;
  }

  void report(const std::shared_ptr<Call>& call, Result<HandedSocket> outcome) const {
    node->execute([call, result = std::move(outcome)]() mutable {
      if (!call->is_cancelled) call->on_end(std::move(result));
    });
  }

  void cancel(const std::shared_ptr<Call>& call) {
    const std::lock_guard lock(mutex);
    if (call->is_cancelled.exchange(true)) return;
    const auto found = destinations.find(call->to);
    if (found == destinations.end()) return;
    std::erase(found->second.waiting, call);
    for (const auto& running : found->second.running) {
      if (running == call) interrupt(call);
    }
  }

  // Stop callbacks are the host's code too, so they get a thread. If the system has none, the call
  // still has its timeout.
  static void interrupt(const std::shared_ptr<Call>& call) {
    static_cast<void>(start_detached_thread("cluster-dial", [call] { call->stop.request_stop(); }));
  }

  std::shared_ptr<const ConnectionsOptions> options;
  std::shared_ptr<Executor> node;
  std::mutex mutex;
  std::condition_variable has_returned;
  std::map<std::pair<Endpoint, NodeId>, Destination> destinations;  // Guarded.
};

HostDials::HostDials(std::shared_ptr<const ConnectionsOptions> options,
                     std::shared_ptr<Executor> node)
    : shared_(std::make_shared<Shared>()) {
  shared_->options = std::move(options);
  shared_->node = std::move(node);
}

HostDials::~HostDials() {
  std::unique_lock lock(shared_->mutex);
  for (auto& [to, destination] : shared_->destinations) {
    destination.waiting.clear();
    for (const auto& call : destination.running) {
      if (!call->is_cancelled.exchange(true)) Shared::interrupt(call);
    }
  }
  shared_->has_returned.wait_for(lock, std::chrono::seconds(1),
                                 [this] { return shared_->destinations.empty(); });
}

HostDials::Ticket HostDials::start(const Endpoint& endpoint, NodeId member, OnEnd on_end) {
  const auto call = std::make_shared<Call>();
  call->to = {endpoint, member};
  call->deadline = steady_now() + shared_->options->dial_timeout;
  call->on_end = std::move(on_end);
  const std::lock_guard lock(shared_->mutex);
  shared_->destinations[call->to].waiting.push_back(call);
  shared_->start_waiting(call->to);
  return {call.get(), [shared = shared_, call](void*) { shared->cancel(call); }};
}

}  // namespace cluster::net
