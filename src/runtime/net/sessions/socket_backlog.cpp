#include "runtime/net/sessions/socket_backlog.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "runtime/net/sessions/tcp_session.hpp"
#include "runtime/net/threads/alarm.hpp"

namespace cluster::net {
namespace {

constexpr Duration backlog_turn_min = std::chrono::milliseconds(1);
constexpr Duration backlog_turn_max = std::chrono::milliseconds(20);
// Asio takes up to 128 events at a time, so after this many the system probably has more.
constexpr std::size_t full_poll_reads = 96;

std::shared_ptr<TcpSession> take_first(std::deque<std::shared_ptr<TcpSession>>& sessions) {
  std::shared_ptr<TcpSession> first = std::move(sessions.front());
  sessions.pop_front();
  return first;
}

}  // namespace

void SocketBacklog::read_later(std::shared_ptr<TcpSession> session) {
  reads_.push_back(std::move(session));
  ++new_reads_;
  post_turn();
}

void SocketBacklog::flush_later(std::shared_ptr<TcpSession> session) {
  writes_.push_back(std::move(session));
  post_turn();
}

void SocketBacklog::flush_now() {
  while (!writes_.empty()) take_first(writes_)->flush();
}

void SocketBacklog::post_turn() {
  if (std::exchange(is_posted_, true)) return;
  posted_at_ = steady_now();
  asio::post(io_, lifeline_.guard([this] { run_turn(); }));
}

void SocketBacklog::run_turn() {
  // A heartbeat may be among the events that the system has not reported yet.
  if (std::exchange(new_reads_, 0) >= full_poll_reads)
    return asio::post(io_, lifeline_.guard([this] { run_turn(); }));
  // These sockets get as much time as other work has taken, or a busy thread would starve them.
  const Time now = steady_now();
  const Time until = now + std::clamp(now - posted_at_, backlog_turn_min, backlog_turn_max);
  const auto has_work = [this] { return !reads_.empty() || !writes_.empty(); };
  do {
    if (!writes_.empty()) take_first(writes_)->flush();
    if (!reads_.empty()) take_first(reads_)->on_readable();
  } while (has_work() && steady_now() < until);
  is_posted_ = false;
  if (has_work()) post_turn();
}

}  // namespace cluster::net
