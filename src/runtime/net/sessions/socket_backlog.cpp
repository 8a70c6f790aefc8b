#include "runtime/net/sessions/socket_backlog.hpp"

#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <span>
#include <utility>

#include "runtime/net/sessions/tcp_session.hpp"
#include "runtime/net/threads/alarm.hpp"

namespace cluster::net {
namespace {

constexpr Duration backlog_turn_min = std::chrono::milliseconds(1);
constexpr Duration backlog_turn_max = std::chrono::milliseconds(20);
constexpr int backlog_events_max = 64;  // For each system call.

template <class T>
T take_first(std::deque<T>& queue) {
  T first = std::move(queue.front());
  queue.pop_front();
  return first;
}

}  // namespace

bool SocketBacklog::add(int socket, std::shared_ptr<TcpSession> session) {
  if (epoll_.get() < 0) epoll_.watch(Descriptor([] { return ::epoll_create1(EPOLL_CLOEXEC); }));
  if (!control(EPOLL_CTL_ADD, socket, EPOLLIN)) return false;
  sessions_.emplace(socket, std::move(session));
  await_events();
  return true;
}

void SocketBacklog::wait_writable(int socket) {
  control(EPOLL_CTL_MOD, socket, EPOLLIN | EPOLLOUT);
}

void SocketBacklog::remove(int socket) {
  auto removed = sessions_.extract(socket);
  if (!removed) return;
  control(EPOLL_CTL_DEL, socket, 0);
  asio::post(io_, [outlives_the_caller = std::move(removed.mapped())] {});
}

bool SocketBacklog::control(int operation, int socket, std::uint32_t events) {
  epoll_event wanted{.events = events, .data = {.fd = socket}};
  return ::epoll_ctl(epoll_.get(), operation, socket, &wanted) == 0;
}

void SocketBacklog::flush_later(std::shared_ptr<TcpSession> session) {
  writes_.push_back(std::move(session));
  post_turn();
}

void SocketBacklog::flush_now() {
  while (!writes_.empty()) take_first(writes_)->flush();
}

void SocketBacklog::await_events() {
  if (sessions_.empty() || std::exchange(awaits_events_, true)) return;
  epoll_.wait_readable(lifeline_.guard([this](const asio::error_code&) {
    awaits_events_ = false;
    post_turn();
  }));
}

// The system reports a socket for as long as it is ready, each time after all the others.
bool SocketBacklog::take_events() {
  std::array<epoll_event, backlog_events_max> events{};
  const int count = std::max(::epoll_wait(epoll_.get(), events.data(), backlog_events_max, 0), 0);
  for (const epoll_event& event : std::span(events).first(static_cast<std::size_t>(count))) {
    const int socket = event.data.fd;
    if ((event.events & EPOLLOUT) != 0) control(EPOLL_CTL_MOD, socket, EPOLLIN);
    ready_.push_back({sessions_.at(socket), event.events});
  }
  return count == backlog_events_max;
}

void SocketBacklog::post_turn() {
  if (std::exchange(is_posted_, true)) return;
  posted_at_ = steady_now();
  asio::post(io_, lifeline_.guard([this] { run_turn(); }));
}

void SocketBacklog::run_turn() {
  // These sockets get as much time as other work has taken, or a busy thread would starve them.
  const Time now = steady_now();
  const Time until = now + std::clamp(now - posted_at_, backlog_turn_min, backlog_turn_max);
  bool may_have_events = !awaits_events_ && !sessions_.empty();
  const auto has_work = [&] { return may_have_events || !ready_.empty() || !writes_.empty(); };
  do {
    if (!writes_.empty()) take_first(writes_)->flush();
    if (ready_.empty() && may_have_events) may_have_events = take_events();
    if (ready_.empty()) continue;
    const auto [session, events] = take_first(ready_);
    if ((events & EPOLLOUT) != 0) session->on_writable();
    if (events != EPOLLOUT) session->on_readable();
  } while (has_work() && steady_now() < until);
  is_posted_ = false;
  if (has_work()) post_turn();
  if (!may_have_events) await_events();
}

}  // namespace cluster::net
