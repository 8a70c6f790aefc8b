// Reads and writes the sockets of agents or clients a few milliseconds at a time.
//
// Asio serves sockets in the order in which they become ready. Behind thousands of them, the
// heartbeats of a log would arrive after its election timeout, and each step of a handshake would
// wait for all of them. So a backlog watches its sockets with its own epoll instance, which is a
// single descriptor to Asio.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <unordered_map>

#include "cluster/types.hpp"
#include "runtime/host.hpp"
#include "runtime/net/asio.hpp"
#include "runtime/net/sessions/watched_socket.hpp"

namespace cluster::net {

class TcpSession;

class SocketBacklog {
 public:
  static constexpr std::size_t sessions_min = 64;  // Fewer sessions need no backlog.

  explicit SocketBacklog(asio::io_context& io) : io_(io), epoll_(io) {}

  // Calls the session's `on_readable` whenever the socket has data, and keeps the session alive,
  // until `remove`. Returns false if the system can't watch another socket.
  bool add(int socket, std::shared_ptr<TcpSession>);
  void wait_writable(int socket);  // Calls `on_writable` once.
  void remove(int socket);         // Ignores an unknown socket.

  void flush_later(std::shared_ptr<TcpSession>);
  void flush_now();

 private:
  struct Ready {
    std::shared_ptr<TcpSession> session;
    std::uint32_t events;
  };

  bool control(int operation, int socket, std::uint32_t events);
  void await_events();
  bool take_events();  // Returns true if the system may have more.
  void post_turn();
  void run_turn();

  asio::io_context& io_;
  WatchedSocket epoll_;                                            // Opened by the first `add`.
  std::unordered_map<int, std::shared_ptr<TcpSession>> sessions_;  // By socket.
  std::deque<Ready> ready_;
  std::deque<std::shared_ptr<TcpSession>> writes_;
  bool awaits_events_ = false;
  bool is_posted_ = false;
  Time posted_at_{};
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::net
