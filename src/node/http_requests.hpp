// Sends the HTTP requests of a master (master/control/http.hpp).
//
// One thread handles all open requests; it starts with the first one. Requests go directly to the
// host in the URL, whatever the environment says about proxies, and redirects are not followed.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "master/control/http.hpp"
#include "runtime/host.hpp"

namespace cluster::node {

class HttpRequests {
 public:
  using Done = std::function<void(const Result<services::HttpAnswer>&)>;

  explicit HttpRequests(runtime::Host& host) : host_(host) {}
  HttpRequests(const HttpRequests&) = delete;
  HttpRequests& operator=(const HttpRequests&) = delete;
  ~HttpRequests();  // Abandons open requests: their `done` may or may not be called.

  // Requests with `is_remote_only` also avoid these CIDR blocks. Call it before the first `send`.
  void set_blocked_ranges(std::vector<std::string> ranges) { blocked_ranges_ = std::move(ranges); }

  // See `services::HttpClient`. Node thread only.
  void send(services::HttpRequest, Done done);
  // Returns `send` as a function, which must not be called after this object's end.
  services::HttpClient client() {
    return [this](services::HttpRequest question, Done done) {
      send(std::move(question), std::move(done));
    };
  }

 private:
  struct Request {
    services::HttpRequest question;
    Done done;
  };

  Error serve();                      // Runs on the thread. Returns why it has ended.
  void refuse_all(const Error& why);  // From now on.
  void finish(Done, Result<services::HttpAnswer>);

  runtime::Host& host_;
  std::vector<std::string> blocked_ranges_;
  std::atomic<bool> is_ending_ = false;
  std::thread thread_;

  std::mutex mutex_;  // Protects the following members.
  std::vector<Request> new_;
  std::optional<Error> failure_;  // Why no more requests can be sent.
  std::function<void()> wake_;    // Ends the thread's waiting; empty: it does not wait.
};

}  // namespace cluster::node
