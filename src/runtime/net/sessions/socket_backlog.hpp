// Reads and writes the sockets of agents and clients a few milliseconds at a time.
//
// Asio serves sockets in the order in which they become ready. Behind thousands of them, the
// heartbeats of a log would arrive after its election timeout.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>

#include "cluster/types.hpp"
#include "runtime/host.hpp"
#include "runtime/net/asio.hpp"

namespace cluster::net {

class TcpSession;

class SocketBacklog {
 public:
  static constexpr std::size_t sessions_min = 64;  // Fewer sessions need no backlog.

  explicit SocketBacklog(asio::io_context& io) : io_(io) {}

  void read_later(std::shared_ptr<TcpSession>);
  void flush_later(std::shared_ptr<TcpSession>);
  void flush_now();

 private:
  void post_turn();
  void run_turn();

  asio::io_context& io_;
  std::deque<std::shared_ptr<TcpSession>> reads_;
  std::deque<std::shared_ptr<TcpSession>> writes_;
  std::size_t new_reads_ = 0;  // These were added since the last turn.
  bool is_posted_ = false;
  Time posted_at_{};
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::net
