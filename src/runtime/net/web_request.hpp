// HTTP requests to other servers, with libcurl.
//
// The caller decides about limits, proxies, redirects and certificates. In any case only http and
// https are spoken, and user, password and token are sent to no other host than that of the URL.
// The calling thread must block SIGPIPE, which OpenSSL's writes to closed connections raise.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

struct sockaddr;

namespace cluster::net {

struct Curl;

struct WebAnswer {
  int status = 0;
  std::vector<std::pair<std::string, std::string>> headers{};  // Names are in small letters.
  std::string body{};

  // Returns the value of the first header with this name; empty if there is none.
  std::string_view header(std::string_view name) const;
  // True if trying again later is useless: all statuses of 4xx but 408 and 429.
  bool is_refusal() const;
};

struct WebRequest {
  std::string url{};
  bool wants_only_head = false;        // HEAD instead of GET.
  std::string body{};                  // Not empty: POST.
  std::vector<std::string> headers{};  // "Accept: text/plain"
  std::string user{};                  // With `password`: Basic authentication.
  std::string password{};
  std::string bearer{};  // A token for Bearer authentication.

  std::string unix_socket{};  // Connects to this path instead of the URL's host.
  // Speaks HTTP/2 without asking first. The trailers of the answer follow its headers.
  bool is_http2 = false;
  bool uses_proxies = true;  // Reads the environment: "https_proxy", "no_proxy" and the like.
  int redirects_max = 0;     // 0: a redirect is an answer like any other.
  bool checks_certificate = true;
  // The authorities to trust, instead of the system's: a file and a directory, as OpenSSL has them.
  std::string authorities_file{};
  std::string authorities_directory{};

  // Limits; 0: none.
  Duration time_max{};
  Duration connect_time_max{};          // Until the request can be sent.
  Duration silence_max{};               // Without any data.
  std::size_t body_size_max = 1 << 20;  // Limits `WebAnswer::body`.

  // Gets the body part by part; `WebAnswer::body` stays empty then. An error ends the request.
  std::function<Result<void>(std::string_view part, const WebAnswer& head)> take{};
  // Errors name host, addresses and times, too. Without it, equal problems have equal texts.
  bool has_detailed_errors = false;
  // Is asked before each new connection, also after a redirect. Empty: no address is blocked.
  std::function<bool(const sockaddr&)> is_blocked{};
};

// Sends a request and waits for the answer, whatever its status is. Errors:
// - `unreachable`: there was no complete answer
// - `not_found`: neither, but it began as a refusal, for example of a proxy to connect
// - `permission`: the server has a blocked address
// - `too_large`: the body is larger than `body_size_max`
// - `cancelled`: `cancel` was triggered
// - `unsupported`: libcurl is missing
// - `closed`: the process is exiting
Result<WebAnswer> send(WebRequest, const std::stop_token& cancel = {});

// Many requests on one thread. Only `wake` may be called from others.
class WebTransfers {
 public:
  using Done = std::function<void(Result<WebAnswer>)>;

  // At most `connections_max` are open at the same time, and more requests wait; 0: no limit.
  static Result<std::unique_ptr<WebTransfers>> open(long connections_max);
  WebTransfers(const WebTransfers&) = delete;
  WebTransfers& operator=(const WebTransfers&) = delete;
  ~WebTransfers();  // Ends open requests, without calling their `done`.

  void begin(WebRequest, Done done);
  // Sends and receives what is possible, and calls `done` of complete requests, or waits for up to
  // a second if there are none. Returns false if the process is exiting.
  bool run();
  void wake();  // Ends the waiting of `run`, or of the next one.

 private:
  struct Transfer;

  WebTransfers(const Curl& library, void* many);
  void close(void* handle, const Transfer&) const;
  Result<WebAnswer> result_of(Transfer&, int outcome) const;

  const Curl& curl_;
  void* const many_;                                 // The handle of all requests.
  std::map<void*, std::unique_ptr<Transfer>> open_;  // By their handles.
};

}  // namespace cluster::net
