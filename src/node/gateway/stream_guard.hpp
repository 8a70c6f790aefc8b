// Ends HTTP streams whose caller has lost the token or the permission that opened them. An API
// registers each stream that it feeds without a new request in the caller's name.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "api/model/access.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/http.hpp"

namespace cluster::gateway {

// Repeats a check for as long as its stream exists. Node thread only.
class StreamGuard {
 public:
  explicit StreamGuard(runtime::Host&);

  // Calls `check` now, and then every second. It must not keep `stream` alive.
  void add(std::weak_ptr<void> stream, std::function<void()> check);
  void check_all();

 private:
  struct Entry {
    std::weak_ptr<void> stream;
    std::function<void()> check;
  };

  runtime::Host& host_;
  std::vector<Entry> entries_;
  std::unique_ptr<runtime::Alarm> alarm_;
};

// A master also checks with each change of a token or grant, so no later event gets out.
class MasterStreamGuard {
 public:
  explicit MasterStreamGuard(const MasterParts&);

  // `sender` still has its token. `is_allowed` gets the caller that the token identifies.
  void add(std::weak_ptr<HttpStream>, Caller sender, std::function<bool(const Caller&)> is_allowed);

 private:
  const master::MasterDriver& master_;
  StreamGuard guard_;
  runtime::Lifeline lifeline_;
};

// Returns a reply that calls `on_stream` if it becomes a stream, on the thread that does so.
std::shared_ptr<HttpReply> observe_stream(
    std::shared_ptr<HttpReply>, std::function<void(const std::weak_ptr<HttpStream>&)> on_stream);

// The streamed body of a request, such as the input of a shell.
class RevocableBody final : public http::HttpBody {
 public:
  explicit RevocableBody(std::shared_ptr<http::HttpBody> body) : body_(std::move(body)) {}

  void read(std::function<void(http::HttpPart)> take) override;
  // Whatever arrives afterwards counts as lost. Only for the server's thread.
  void revoke() { *is_revoked_ = true; }

 private:
  const std::shared_ptr<http::HttpBody> body_;
  const std::shared_ptr<bool> is_revoked_ = std::make_shared<bool>(false);
};

}  // namespace cluster::gateway
