// HTTP as endpoints see it. src/runtime/http/server.hpp implements it.
//
// Threads: handlers run on the server's thread and must not block. `HttpReply` and `HttpStream` may
// be used from any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::http {

using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

enum class HttpBodyState : std::uint8_t {
  open,      // More may follow.
  complete,  // This was all.
  lost,      // The rest will not come: the client has left, or what it sent is not HTTP.
};

struct HttpPart {
  std::string bytes{};  // Empty only if nothing follows.
  HttpBodyState state = HttpBodyState::open;
};

// The body of a request that its handler got before the body has arrived. May be used from any
// thread.
class HttpBody {
 public:
  virtual ~HttpBody() = default;
  // Calls `take` once, on the server's thread, as soon as there is something that no earlier call
  // took. One call at a time. The client has to wait while too much is not taken
  // (`HttpLimits::untaken_max`). The body is lost once the response is complete.
  virtual void read(std::function<void(HttpPart)> take) = 0;
};

struct HttpRequest {
  std::string method{};  // "GET"
  std::string path{};    // Decoded, without the query: "/api/v1/scheduler".
  std::string target{};  // Path and query as they were sent, for redirects.
  std::map<std::string, std::string> parameters{};  // The query's values, decoded.
  HttpHeaders headers{};                            // Names are in small letters.
  std::string body{};
  std::shared_ptr<HttpBody> incoming{};  // Instead of `body`: see `HttpServerOptions::is_streamed`.
  std::string peer{};                    // The name in the client's certificate, or its address.
  std::string address{};                 // The client's address: "10.0.0.7".
  std::vector<std::string> names{};      // The client's certificate has them; none without one.
  Endpoint client_end{};                 // These two are the ends of the connection.
  Endpoint server_end{};
  // The requests of a connection share it, so that its client's account is looked up only once.
  std::shared_ptr<std::optional<bool>> is_own_client{};
  bool is_from_owner = false;  // The handler has found that the node's own account sends it.

  // Returns the value of the last header line with this name, which is written in small letters;
  // empty if there is none.
  std::string_view header(std::string_view name) const {
    for (auto at = headers.rbegin(); at != headers.rend(); ++at) {
      if (at->first == name) return at->second;
    }
    return {};
  }
  bool has_header(std::string_view name) const {
    for (const auto& [one, value] : headers) {
      if (one == name) return true;
    }
    return false;
  }
};

struct HttpResponse {
  int status = 200;
  std::string content_type{};
  std::string body{};
  HttpHeaders headers{};  // Further ones.
};

class SharedChunks;

// A response whose body goes on until one side closes the connection.
class HttpStream {
 public:
  virtual ~HttpStream() = default;
  // Sends one HTTP chunk. Returns false if the stream is closed, which also happens when the client
  // reads so slowly that too much waits for it (`HttpLimits::unsent_max`).
  virtual bool write(std::string chunk) = 0;
  // Writes the same chunks to many streams of one server. They wake its thread only once. Then
  // calls `on_sent` on that thread, also if some clients could not take everything yet.
  static void write_to_all(
      std::vector<std::shared_ptr<HttpStream>>, const SharedChunks&,
      std::function<void()> on_sent = [] {});
  // Ends the response and the connection once everything is sent.
  virtual void close() = 0;
  // Closes the connection at once, so that the client sees that the response is incomplete.
  virtual void abort() = 0;
  // `observer` is called once, on the server's thread, as soon as the client is gone; soon if it is
  // gone already. It is not called after `close`.
  virtual void on_closed(std::function<void()> observer) = 0;
  // Returns how much was written and is not sent yet.
  virtual std::size_t waiting_bytes() const = 0;
  // Calls `observer` on the server's thread when all that was written has been sent, and never if
  // the client leaves before. It replaces an earlier observer.
  virtual void on_drained(std::function<void()> observer) = 0;

 private:
  virtual void run(std::function<void()>) = 0;  // On the server's thread.
  virtual void write_now(const SharedChunks&) = 0;
  virtual void call_after_sending(std::function<void()>) = 0;
};

// The way to respond to one request: either `respond` or `stream` is called, once, at any time. If
// neither is called before it is destroyed, the client gets status 500.
class HttpReply {
 public:
  virtual ~HttpReply() = default;
  virtual void respond(HttpResponse response) = 0;
  virtual std::shared_ptr<HttpStream> stream(HttpResponse head) = 0;  // The head has no body.
  // Like `stream`, but the body is sent without chunks, and the client may close its sending side.
  // If the request has asked for an upgrade (`HttpLimits::allows_upgrades`), the status is 101.
  virtual std::shared_ptr<HttpStream> raw_stream(HttpResponse head) = 0;
  // Like `HttpStream::on_closed`, but from now until the response is complete. A client that closes
  // only its sending side then counts as gone.
  virtual void on_closed(std::function<void()> observer) = 0;
};

using HttpHandler = std::function<void(HttpRequest request, std::shared_ptr<HttpReply> reply)>;

}  // namespace cluster::http
