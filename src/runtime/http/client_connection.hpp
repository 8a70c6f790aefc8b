// An outgoing connection to a master's HTTP port, with or without TLS. It never blocks, and only
// carries bytes. Pending Asio handlers keep it alive until it is closed.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "runtime/net/sessions/dialing.hpp"
#include "runtime/net/sessions/send_queue.hpp"
#include "runtime/net/sessions/watched_socket.hpp"
#include "runtime/net/tls/tls_stream.hpp"

namespace cluster::http {

// The outgoing connections of one thread share this. It must live until they are closed.
struct ClientContext {
  asio::io_context& io;
  net::NameLookups lookups{io, net::system_resolver(), {}};
  net::AddressBook addresses{};
  std::string cipher_spare{};
  std::vector<char> read_buffer = std::vector<char>(64u << 10);
  std::vector<char> plain_buffer = std::vector<char>(96u << 10);
};

class ClientConnection : public std::enable_shared_from_this<ClientConnection> {
 public:
  struct Observer {
    std::function<void(ByteView)> on_data;
    std::function<void(const Error&)> on_closed;  // It is not called after `close`.
    std::function<void()>
        on_drained{};  // All data has left. It may be called again without new data.
  };

  // With `tls`, the server must show the certificate of a master.
  ClientConnection(ClientContext&, const Endpoint& server, std::shared_ptr<net::TlsContext> tls);

  // Both may call the observer. Data waits until the connection is established.
  void start(Observer);
  void send(ByteView);
  void end_sending();                  // Call it after `on_drained`.
  void pause() { is_paused_ = true; }  // Stops reading. Call it inside `on_data`.
  void resume();                       // Call it outside `on_data`.
  void close();

  bool has_connected() const { return has_connected_; }  // False: no data has left.

 private:
  void on_dialed(Result<net::WatchedSocket>);
  void wait_readable();
  void on_readable();
  void on_cipher(ByteView);
  void flush();
  ByteView next_to_send();
  void fail(const std::string& why, Errc code = Errc::unreachable);

  ClientContext& context_;
  std::unique_ptr<net::Dialing> dialing_;
  net::WatchedSocket socket_;
  std::unique_ptr<net::TlsStream> tls_;  // None for plain text.
  net::SendQueue queue_;
  Observer observer_;
  bool has_connected_ = false;
  bool is_writable_ = false;
  bool is_paused_ = false;
  bool is_over_ = false;
};

}  // namespace cluster::http
