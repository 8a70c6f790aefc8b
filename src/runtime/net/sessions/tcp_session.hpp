// One session over TCP or a Unix socket, dialed or accepted. src/runtime/framing/frame.hpp
// describes its format.
//
//   connecting -> greeting -> open -> flushing -> lingering -> over      our close()
//        any of these ------> over                                      the peer's, or a fault
//
// An accepted session starts in `greeting`, which begins with the TLS handshake if TLS is used.
// After our close(), queued data is still sent, and then we wait for the peer to close: closing a
// socket that has unread bytes resets the connection, and the peer would lose data that it has not
// read yet.
//
// Pending Asio handlers, or its backlog, keep a session alive. It may outlive its transport that
// way, but is unused then.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/framing/frame.hpp"
#include "runtime/net/asio.hpp"
#include "runtime/net/sessions/ack_watch.hpp"
#include "runtime/net/sessions/handed_socket.hpp"
#include "runtime/net/sessions/send_queue.hpp"
#include "runtime/net/sessions/session_context.hpp"
#include "runtime/net/sessions/watched_socket.hpp"
#include "runtime/net/socket.hpp"
#include "runtime/net/tls/tls_stream.hpp"
#include "runtime/transport.hpp"

namespace cluster::net {

class TcpSession : public std::enable_shared_from_this<TcpSession> {
 public:
  static std::shared_ptr<TcpSession> dial(SessionContext&, runtime::SessionId, const Endpoint&,
                                          runtime::Lane, runtime::SessionHandler&, NodeId member,
                                          HandshakePriority);
  // Returns nullptr if the system can't watch another socket, or there are no certificates.
  static std::shared_ptr<TcpSession> accept(SessionContext&, runtime::SessionId,
                                            runtime::ListenerId, Descriptor);
  static std::shared_ptr<TcpSession> accept(SessionContext&, runtime::SessionId,
                                            runtime::ListenerId, HandedSocket);

  bool send(SplitBytes message);
  std::size_t queued_bytes() const { return queue_.bytes() + (tls_ ? tls_->unsent().size() : 0); }
  std::size_t bytes_in_transit() const;
  const runtime::PeerIdentity& peer() const;
  std::string local_host() const;
  void close();
  void abandon();  // Ends the session immediately, without calling the handler.

  // Writes queued data until the socket accepts no more. Calls no handler.
  void flush();
  void on_readable();
  void on_writable();
  SocketBacklog* backlog() const;  // Null unless its reads and writes give way to those of members.

  // Returns true if no sent data waits for an acknowledgement. Ends the session if the peer's
  // machine has been silent for too long.
  bool is_acknowledged();

  // Ends the session and returns true if the certificate of its peer has been revoked.
  bool end_if_revoked();

  bool is_of(runtime::ListenerId listener) const { return listener_ == listener; }
  bool is_of(runtime::ListenerId listener, runtime::Lane lane) const {
    return listener_ == listener && lane_ == lane;
  }

 private:
  enum class State { connecting, greeting, open, failing, flushing, lingering, over };

  struct Hosted {
    std::shared_ptr<void> dial{};  // Held while the host dials.
    std::string received{};        // Read before the socket.
    AuthenticatedPeer peer{};
    Endpoint address{};                               // Dialed sessions only.
    std::optional<runtime::PeerIdentity> identity{};  // Known after the peer's preamble.
  };

  TcpSession(SessionContext&, runtime::SessionId, Endpoint peer);
  bool begin_accepted(runtime::ListenerId, Descriptor);

  // Dialing.
  void connect();
  void connect_local();
  void on_socket(Result<WatchedSocket>);
  void on_connected();
  void note_address(bool has_worked);
  void greet();

  // Reading.
  bool enter_backlog();  // Returns false if Asio continues to watch the socket.
  void wait_readable();
  void on_bytes(ByteView);
  void on_preamble(const wire::Preamble&);
  void on_frames(ByteView);
  void watch_incomplete(std::size_t buffered_before);

  // TLS, in tcp_session_tls.cpp.
  Result<void> begin_tls();
  void queue_handshake_step();
  void turn_away();
  void on_cipher(ByteView);
  void on_secured();
  void on_tls_failed(const Error& why);
  void on_stranger();  // One end speaks TLS, the other plain text.
  bool flush_tls();    // Like `flush_plain`.

  // Sockets of the host, in tcp_session_host.cpp.
  void connect_by_host();
  void on_handed(Result<HandedSocket>);
  bool has_received() const { return hosted_ && !hosted_->received.empty(); }
  ssize_t take_received(std::vector<char>& buffer);
  bool admit_hosted(runtime::Lane);  // Ends the session and returns false if its peer is refused.

  // Writing.
  bool flush_plain();  // Returns false if the socket accepts no more.
  void on_sent(ssize_t size);
  void on_blocked(int number);
  void wait_writable();
  void on_write_failed(int number);

  // Ending.
  void begin_flushing();
  void fail(Error why);
  void fail_later(Error why);
  void part(Error why);  // Like `fail`, but still sends queued data.
  void drop_garbage(const Error& why);
  void finish();

  void set_timer(Duration);
  void on_timer();
  bool is_dialed() const { return !listener_; }
  bool is_local() const;  // True for a Unix socket, whose file permissions are its security.
  // True for lanes with few sessions and many messages.
  bool is_busy_lane() const {
    return runtime::is_log_lane(lane_) || lane_ == runtime::Lane::log_client;
  }

  SessionContext& context_;
  const runtime::SessionId id_;
  runtime::ListenerId listener_;  // None if this session was dialed.
  runtime::Lane lane_{};
  runtime::SessionHandler* handler_ = nullptr;
  NodeId member_;  // The member that was dialed; may be none.
  HandshakePriority priority_ = HandshakePriority::normal;
  Endpoint peer_;
  std::unique_ptr<TlsStream> tls_;  // None for plain text, or before the connection exists.
  std::unique_ptr<Hosted> hosted_;  // None unless the socket comes from the host.
  State state_ = State::connecting;
  std::shared_ptr<void> counted_;  // See `SessionContext::count_anonymous`.

  WatchedSocket socket_;
  SocketBacklog* watcher_ = nullptr;  // Null: Asio watches the socket.
  asio::steady_timer timer_;
  std::uint64_t timer_round_ = 0;
  std::unique_ptr<Dialing> dialing_;  // Kept until the peer has sent its preamble.

  std::string preamble_;  // The received part of the peer's preamble.
  wire::FrameReader reader_;
  Time incomplete_since_{};  // When the incomplete message began, or was last reported as slow.
  SendQueue queue_;
  AckWatch acks_;
  bool is_watched_ = false;  // The context checks this session's acknowledgements.
  bool is_connected_ = false;
  bool is_opened_ = false;  // The first bytes of a TLS session have arrived.
  bool is_flush_due_ = false;
  bool is_blocked_ = false;  // The socket accepts no more, and the session waits until it does.
  bool is_mute_ = false;     // Writing failed, but earlier data from the peer is still read.
  std::size_t queued_at_timer_ = 0;
};

}  // namespace cluster::net
