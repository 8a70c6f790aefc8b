// Sessions over TCP, and over Unix sockets (`unix_endpoint`), which do not use TLS. Node thread
// only, except `metrics`.
#pragma once

#include <map>
#include <memory>
#include <unordered_map>

#include "runtime/host.hpp"
#include "runtime/net/sessions/tcp_session.hpp"
#include "runtime/net/tls/expiry_reader.hpp"

namespace cluster::net {

class TcpTransport final : public runtime::Transport {
 public:
  // With a `host_port`, which must outlive it, the transport opens no TCP sockets itself.
  TcpTransport(NodeLoop&, const Logger&, const Security&, TcpOptions options = {},
               HostPort* host_port = nullptr);
  // Sends as much queued data as the sockets accept immediately, and drops every session without
  // calling its handler.
  ~TcpTransport() override;

  Result<runtime::ListenerId> listen(const Endpoint&) override;
  Endpoint endpoint(runtime::ListenerId) const override;
  void serve(runtime::ListenerId, runtime::Lane, runtime::SessionHandler*) override;
  void stop_listening(runtime::ListenerId) override;
  runtime::SessionId dial(const Endpoint&, runtime::Lane, runtime::SessionHandler&,
                          NodeId member) override;
  runtime::SessionId dial_in_background(const Endpoint&, runtime::Lane,
                                        runtime::SessionHandler&) override;
  void defer_agents(Duration time) override { context_.defer_handshakes(time); }
  const runtime::PeerIdentity& peer(runtime::SessionId) const override;
  bool uses_tls() const override { return context_.uses_tls(); }
  std::shared_ptr<CertificateSource> certificate_source() const override;
  bool use_certificates(const std::shared_ptr<CertificateSource>&) override;
  std::optional<CertificateExpiry> certificate_expiry(WallTime now) override;
  std::vector<std::string> own_names() override;
  std::string local_host(runtime::SessionId) const override;
  bool send(runtime::SessionId, Bytes message) override;
  bool send_split(runtime::SessionId, SplitBytes message) override;
  std::size_t queued_bytes(runtime::SessionId) const override;
  std::size_t bytes_in_transit(runtime::SessionId) const override;
  void close(runtime::SessionId) override;

  Metrics metrics() const;  // Any thread may call.

 private:
  // Pending Asio handlers keep it alive after `stop_listening`.
  struct Listener {
    Listener(runtime::ListenerId listener, asio::io_context& io)
        : id(listener), socket(io), pause(io) {}

    runtime::ListenerId id;
    Endpoint endpoint;
    WatchedSocket socket;
    asio::steady_timer pause;
    std::map<runtime::Lane, runtime::SessionHandler*> handlers;
    bool is_open = true;
  };

  bool is_hosted(const Endpoint&) const;
  Result<runtime::ListenerId> listen_by_host(const Endpoint&);
  void accept_handed(runtime::ListenerId, HandedSocket);
  Result<Descriptor> open_socket(const Endpoint&);
  runtime::SessionHandler* find_handler(runtime::ListenerId, runtime::Lane) const;
  void wait_acceptable(const std::shared_ptr<Listener>&);
  void accept_some(const std::shared_ptr<Listener>&);
  void pause_accepting(const std::shared_ptr<Listener>&, const std::string& why);
  void watch_revocations();
  template <class Predicate>
  void close_sessions(Predicate);
  runtime::SessionId next_session() { return runtime::SessionId{++session_last_}; }

  SessionContext context_;
  asio::steady_timer revocation_timer_{context_.io};
  ExpiryReader expiry_;
  runtime::Lifeline lifeline_;
  std::shared_ptr<TlsContext> checked_;  // All sessions have been checked against it.
  std::map<runtime::ListenerId, std::shared_ptr<Listener>> listeners_;
  std::unordered_map<runtime::SessionId, std::shared_ptr<TcpSession>> sessions_;
  std::uint64_t listener_last_ = 0;
  std::uint64_t session_last_ = 0;
};

}  // namespace cluster::net
