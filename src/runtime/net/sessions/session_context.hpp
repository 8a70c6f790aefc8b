// The state that all sessions of a transport share: limits, counters, the read buffer, and the list
// of sessions that have something to send.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <vector>

#include "cluster/logger.hpp"
#include "cluster/metrics.hpp"
#include "cluster/tls.hpp"
#include "runtime/framing/frame.hpp"
#include "runtime/host.hpp"
#include "runtime/net/asio.hpp"
#include "runtime/net/name_lookups.hpp"
#include "runtime/net/sessions/dialing.hpp"
#include "runtime/net/sessions/handshake_queue.hpp"
#include "runtime/net/sessions/socket_backlog.hpp"
#include "runtime/net/threads/node_loop.hpp"
#include "runtime/net/tls/tls_context.hpp"
#include "runtime/transport.hpp"

namespace cluster::net {

class HostPort;
class TcpSession;

struct TcpOptions {
  std::size_t queue_bytes_max = 64u << 20;  // For each session.
  // How long a peer's machine may leave sent data unanswered.
  Duration unanswered_max = std::chrono::seconds(10);
  // Sessions; more wait in the system's backlog. The limits of a master's lanes sum to less, so
  // that agents cannot lock out other masters.
  std::size_t accepted_max = 50'000;
  Duration dial_timeout = std::chrono::seconds(3);
  // The time before the next address is tried as well.
  Duration attempt_delay = std::chrono::milliseconds(250);
  Duration preamble_timeout = std::chrono::seconds(10);  // For accepted sessions.
  // The longest time without progress after our `close`.
  Duration linger_timeout = std::chrono::seconds(5);
  Duration accept_pause = std::chrono::milliseconds(100);
  std::shared_ptr<Resolver> resolver{};  // None: the system's resolver.
  NameLookups::Limits lookups{};
  bool resumes_tls = true;  // False: each dial makes a full handshake.
};

// Written only by the node thread; any thread may read it.
class Counter {
 public:
  void add(std::uint64_t n = 1) { set(get() + n); }
  void subtract(std::uint64_t n = 1) { set(get() - n); }
  std::uint64_t get() const { return value_.load(std::memory_order_relaxed); }

 private:
  void set(std::uint64_t value) { value_.store(value, std::memory_order_relaxed); }
  std::atomic<std::uint64_t> value_{0};
};

struct TcpCounters {
  Counter sessions;  // Connected sessions whose socket is not closed.
  Counter accepted_sessions;
  Counter accepted;
  Counter dialed;
  Counter dials_failed;
  Counter bytes_received;
  Counter bytes_sent;
  Counter frames_received;
  Counter frames_sent;
  Counter garbage;
  Counter refused;
  Counter overloaded;
  Counter accept_pauses;
  Counter tls_handshakes;
  Counter tls_resumed;
  Counter tls_failed;
  Counter tls_deferred;

  Metrics metrics() const;
};

class SessionContext {
 public:
  using FindHandler = std::function<runtime::SessionHandler*(runtime::ListenerId, runtime::Lane)>;
  using Forget = std::function<void(runtime::SessionId)>;

  SessionContext(NodeLoop&, TcpOptions, const Security&, Logger, FindHandler, Forget);

  // Returns the context for the next connection; null means plain text. Fails if no security was
  // chosen, or there are no certificates.
  Result<std::shared_ptr<TlsContext>> security();
  bool uses_tls() const { return static_cast<bool>(tls_); }
  TlsContexts* tls() const { return tls_.get(); }                    // Null: plain text.
  bool use_certificates(const std::shared_ptr<CertificateSource>&);  // See `Transport`.

  // Returns the header of a frame. It is cached, because the same bytes often go to several peers,
  // and the checksum need not be computed again.
  const std::array<char, wire::frame_header_size>& frame_header(const SplitBytes& payload);

  // Sends the session's queue after the callbacks that are due have run, so that messages queued by
  // them are sent together.
  void flush_later(std::shared_ptr<TcpSession>);
  void flush_now();

  // See `HandshakeQueue`.
  void shake_hands_later(HandshakePriority, HandshakeQueue::FirstStep);
  void defer_handshakes(Duration);
  void continue_handshake_later(std::function<void()> step);

  // Checks regularly whether the peer's machine still acknowledges sent data, until everything is
  // acknowledged.
  void watch_acks(std::weak_ptr<TcpSession>);

  // Counts a session without a certificate while the result lives. Returns null if there are too
  // many, from this host or in all.
  std::shared_ptr<void> count_anonymous(const std::string& host);

  // Logs a warning about a peer, at most once a second: peers must not be able to fill our log.
  void warn(std::string_view event, const Endpoint& peer, std::string_view why);

  NodeLoop& loop;
  asio::io_context& io;
  const TcpOptions options;
  const Logger logger;
  const FindHandler find_handler;
  // Called when the session ends or is closed: its id is invalid from then on.
  const Forget forget;
  HostPort* host_port = nullptr;  // Null: the transport opens its own sockets.
  runtime::Lifeline lifeline;
  TcpCounters counters;
  NameLookups lookups;
  AddressBook addresses;
  std::vector<char> read_buffer;
  std::vector<char> plain_buffer;  // Decrypted data of the current read; empty without TLS.
  std::string cipher_spare;        // Memory for encrypted data that is not sent yet.
  std::vector<Bytes> payloads;     // The messages of the current read; kept to reuse its memory.
  // Pings must not wait behind long responses, or a busy master and its agents give each other up.
  SocketBacklog agents_backlog{io};
  SocketBacklog requests_backlog{io};

 private:
  void look_at_acks();
  void post_handshakes();
  void run_handshakes();

  bool is_chosen_;                    // True if a kind of security was chosen.
  std::unique_ptr<TlsContexts> tls_;  // None: plain text.
  HandshakeQueue handshakes_;
  bool are_handshakes_posted_ = false;
  asio::steady_timer handshake_timer_{io};
  std::vector<std::shared_ptr<TcpSession>> to_flush_;
  std::vector<std::shared_ptr<TcpSession>> flushing_;
  std::vector<std::weak_ptr<TcpSession>> unacknowledged_;
  asio::steady_timer ack_timer_;  // Set while `unacknowledged_` is not empty.
  Bytes framed_;                  // The payload whose header is cached, until it is sent.
  std::array<char, wire::frame_header_size> frame_header_{};
  // The host of each anonymous session. Sessions may outlive this object.
  std::shared_ptr<std::multiset<std::string>> anonymous_ =
      std::make_shared<std::multiset<std::string>>();
  Time warned_at_ = Time::min();
  std::uint64_t unsaid_ = 0;
};

}  // namespace cluster::net
