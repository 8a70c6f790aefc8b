// One connection of an HTTP server: reads requests, and sends the responses in their order.
//
// The socket is watched for input even while a response is under way, so that a client that leaves
// is noticed at once. Pending Asio handlers keep a connection alive.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cluster/logger.hpp"
#include "cluster/op.hpp"
#include "runtime/http/http.hpp"
#include "runtime/http/limits.hpp"
#include "runtime/http/request_reader.hpp"
#include "runtime/http/shared_chunks.hpp"
#include "runtime/net/asio.hpp"
#include "runtime/net/sessions/send_queue.hpp"
#include "runtime/net/sessions/session_context.hpp"
#include "runtime/net/sessions/watched_socket.hpp"
#include "runtime/net/tls/tls_stream.hpp"

namespace cluster::http {

class Connection;

// The connections of a server share this. Used on the server's thread, except for `loop`.
struct ServerContext {
  asio::io_context& io;
  const HttpLimits limits;
  const HttpHandler handler;
  const std::function<bool(const HttpRequest&)> is_streamed;
  const std::function<bool(const HttpRequest&)> has_raw_input;
  const Logger logger;
  std::shared_ptr<Executor> loop;           // The server's thread.
  std::unique_ptr<net::TlsContexts> tls{};  // None: plain text.
  std::function<void(const std::shared_ptr<Connection>&)> forget{};
  bool needs_certificate = true;  // See `HttpServerOptions`.
  std::string cipher_spare{};
  std::vector<char> read_buffer = std::vector<char>(64u << 10);
  // The buffer must hold all that one read decrypts, with the record that was incomplete before.
  std::vector<char> plain_buffer = std::vector<char>(96u << 10);
  std::deque<std::shared_ptr<Connection>> to_flush{};
  bool is_flush_posted = false;
  net::Counter requests{};
  net::Counter refused{};  // Invalid requests, and those over a limit.
  net::Counter slow{};     // Connections that were closed because the client read too slowly.
};

// A request without a complete response. The atomic members are used from any thread, the others on
// the server's.
struct Exchange {
  bool keeps_alive = true;
  bool takes_chunks = true;
  bool wants_only_head = false;
  bool is_stream = false;
  bool is_upgrade = false;         // All further input belongs to this request.
  bool switches_protocol = false;  // The request has the header Upgrade.
  bool is_raw = false;             // See `HttpReply::raw_stream`.
  bool is_complete = false;
  std::string text{};                       // The response, while earlier ones are not complete.
  std::shared_ptr<IncomingBody> body{};     // Null: the handler got the whole body.
  std::function<void(HttpPart)> on_part{};  // Waits for the next part of the body.
  bool is_expecting = false;                // The client waits until somebody reads the body.
  std::function<void()> on_closed{};
  std::function<void()> on_drained{};
  std::atomic<bool> is_closed = false;  // The client is gone, or the stream was closed.
  std::atomic<std::size_t> waiting = 0;
  std::atomic<std::size_t> largest = 0;  // The largest chunk.
};

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(ServerContext&, net::WatchedSocket);

  void start();
  // Checks the time limits.
  void check(Time now);
  // Ends the connection. Queued data is sent if the socket accepts it immediately.
  void stop();
  // Takes no further request, and ends the connection with this response.
  void refuse(const HttpResponse&);

  void respond(const std::shared_ptr<Exchange>&, const HttpResponse&);
  void begin_stream(const std::shared_ptr<Exchange>&, const HttpResponse& head);
  void add_chunk(const std::shared_ptr<Exchange>&, std::string_view chunk);
  void add_chunks(const std::shared_ptr<Exchange>&, const SharedChunks&);
  void end_stream(const std::shared_ptr<Exchange>&);
  void watch(const std::shared_ptr<Exchange>&, std::function<void()> observer);
  void watch_drain(const std::shared_ptr<Exchange>&, std::function<void()> observer);
  void abort_stream();
  void drop_slow(const std::shared_ptr<Exchange>&);
  void read_body(const std::shared_ptr<Exchange>&, std::function<void(HttpPart)> take);
  // Calls `f` after the next attempt to send what is queued, or now if there is nothing to send.
  void call_after_flush(std::function<void()> f);

 private:
  void wait_readable();
  void on_readable();
  void on_received(ByteView);
  void on_cipher(ByteView);
  void on_plain(ByteView);
  void on_input_end();
  void begin(ReceivedRequest);
  bool is_full() const;  // The client has to wait until the handlers have done something.
  void resume();         // Reads again unless it is full.

  void add(Exchange&, std::string_view text);
  void send_responses();
  void flush_later();
  static void post_flushes(ServerContext&);
  void flush();
  bool flush_plain();  // Returns false if the socket accepts no more, or has failed.
  bool flush_tls();
  bool on_blocked(int number);
  void on_sent(std::size_t size);
  void begin_parting();
  void finish();

  ServerContext& context_;
  net::WatchedSocket socket_;
  std::unique_ptr<net::TlsStream> tls_;  // None for plain text.
  std::string peer_;
  Endpoint client_end_;
  Endpoint server_end_;
  std::shared_ptr<std::optional<bool>> is_own_client_ = std::make_shared<std::optional<bool>>();
  RequestReader reader_;
  net::SendQueue queue_;
  std::deque<std::shared_ptr<Exchange>> exchanges_;
  Time active_{};               // When something was last received, or a response completed.
  Time progress_{};             // When data was last sent, or began to wait.
  bool is_opened_ = false;      // The first bytes of a TLS connection have arrived.
  bool is_paused_ = false;      // Reads nothing, because it was full.
  bool has_refused_ = false;    // A request was refused; the connection ends with that response.
  bool is_input_over_ = false;  // The client has closed its side.
  bool is_last_ = false;        // No response follows the queued data.
  bool is_parting_ = false;     // Everything is sent; waits for the client to close.
  bool is_over_ = false;
  bool is_blocked_ = false;
  bool is_flush_due_ = false;
  std::vector<std::function<void()>> after_flush_;
};

}  // namespace cluster::http
