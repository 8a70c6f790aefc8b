// The context of one call of a `Client`: its connection, token, deadline and cancellation. Each
// method of `Client` is a coroutine on the node thread that takes a `Call` and its data by value:
//
//   Op<void> remove_secret_call(Call call, std::string name, ChangeOptions options) {
//     const wire::RemoveSecretRequest request{name};
//     co_return co_await call.change<void>(request, options);
//   }
//   Op<void> Client::SecretApi::remove(std::string name, ChangeOptions options) const {
//     return calls::start(client_, calls::remove_secret_call, std::move(name), std::move(options));
//   }
//
// Once the call is cancelled, timed out or closed, all operations here fail with `ended()`, so a
// loop must return on that.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "api/admin/agent_target.hpp"
#include "api/admin/client.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/member_messages.hpp"
#include "cluster/client/options.hpp"
#include "cluster/op.hpp"
#include "runtime/host.hpp"

namespace cluster::calls {

// A request that has been sent. `Answer` is the type of its response: `void` accepts every one, and
// `wire::AdminBody` yields it as it is.
template <class Answer>
class [[nodiscard]] Response {
 public:
  explicit Response(Op<wire::AdminBody> op) : op_(std::move(op)) {}

  Result<Answer> get() { return convert(op_.get()); }  // Only inside `Call::blocking`.

  bool await_ready() const { return op_.await_ready(); }
  void await_suspend(std::coroutine_handle<> awaiting) { op_.await_suspend(awaiting); }
  Result<Answer> await_resume() { return convert(op_.await_resume()); }

 private:
  static Result<Answer> convert(Result<wire::AdminBody> body) {
    if constexpr (std::is_void_v<Answer>) {
      if (!body) return std::move(body).error();
      return {};
    } else if constexpr (std::is_same_v<Answer, wire::AdminBody>) {
      return body;
    } else {
      return admin::expect<Answer>(std::move(body));
    }
  }

  Op<wire::AdminBody> op_;
};

class Connection;

// A handle that is cheap to copy. Any thread may use it, and its operations complete on the node
// thread. A `timeout` of 0 means `timeout()` plus the `wait` of the request.
class Call {
 public:
  Call(std::shared_ptr<Connection>, const CallOptions&, std::string token,
       std::string project = {});

  // Asks the leader, and repeats the request after a failover. If the masters do not support it
  // yet, as in their first seconds, it is repeated until `timeout()`.
  template <class Answer>
  Response<Answer> ask(wire::AdminBody request, Duration timeout = {}) const {
    return Response<Answer>(ask_leader(std::move(request), timeout));
  }
  // The same for a change, which the leader applies once and only at the expected revision.
  template <class Answer>
  Response<Answer> change(wire::AdminBody request, const ChangeOptions& options) const {
    return Response<Answer>(send_change(std::move(request), options, std::nullopt));
  }
  // The same with a wish for a receipt; see `commit` in receipts.hpp.
  Op<wire::AdminBody> send_change(wire::AdminBody, const ChangeOptions&,
                                  std::optional<wire::ReceiptWish> wish) const;
  // Asks the process at this endpoint, once.
  template <class Answer>
  Response<Answer> ask_at(const Endpoint& at, wire::AdminBody request,
                          Duration timeout = {}) const {
    return Response<Answer>(send_to(at, std::move(request), timeout));
  }
  // Asks an agent once, directly or through a master.
  template <class Answer>
  Response<Answer> ask_agent(const admin::AgentTarget& agent, wire::AdminBody request,
                             Duration timeout = {}) const {
    return Response<Answer>(send_to(agent, std::move(request), timeout));
  }

  Op<void> sleep(Duration) const;
  // Runs work that uses files or other programs on a thread of its own, and completes when it has
  // returned, so it may refer to the coroutine's variables. It must return soon after `ended()`.
  Op<void> blocking(std::function<Result<void>()> work) const;

  std::optional<Error> ended() const;  // `cancelled`, `timed_out` or `closed`.
  // Returns a call without deadline and cancellation, for cleanup and for work in the background.
  Call detached() const;
  // Returns a call with the same deadline that `stop` also cancels.
  Call until(std::stop_token stop) const;
  // Returns the same call with another scope.
  Call with_project(std::string project) const;

  Duration timeout() const;               // `ClientOptions::timeout`
  std::vector<Endpoint> masters() const;  // Returns the known masters.
  std::optional<Endpoint> socket() const;
  const std::string& token() const;
  const std::string& token_file() const;  // It has the token if `token` is empty.
  // The scope of `Client::with_project`: "shop", "default", or empty for all projects.
  const std::string& project() const;
  bool shows(std::string_view name) const;  // True if lists include this qualified name.
  // True if ids are exact and specs are complete, as in the paths and bodies of HTTP routes. The
  // call then reads no local file, and needs no right to view what it changes.
  bool is_literal() const;
  // Fails if `what` would pass a network in plain text.
  Result<void> check_privacy(const std::string& what) const;
  runtime::Host& host() const;  // For the time and random seeds. It delivers on the node thread.
  // Holds the open commands of the client and its copies (tasks/exec.cpp). Node thread only.
  std::shared_ptr<void>& exec_sessions() const;

 private:
  struct State;
  struct Pending;
  friend Op<bool> masters_know(Call, wire::AdminBody);
  friend Op<void> await_format(Call, std::uint32_t);

  Op<wire::AdminBody> ask_leader(wire::AdminBody, Duration timeout) const;
  Op<wire::AdminBody> send_to(const Endpoint&, wire::AdminBody, Duration timeout) const;
  Op<wire::AdminBody> send_to(const admin::AgentTarget&, wire::AdminBody, Duration timeout) const;
  Op<wire::AdminBody> send(admin::Envelope) const;
  Op<wire::AdminBody> send_once(admin::Envelope) const;
  static Op<wire::AdminBody> send_with_token_file(Call, admin::Envelope);
  static Op<wire::AdminBody> send_when_supported(Call, admin::Envelope);
  // Fails with `unsupported` if a master is older than release 1.1.0.
  static Op<void> check_release(Call, Duration timeout);
  // Asks for the format of the state, unless it is known to have reached `wanted`.
  static Op<std::uint32_t> read_format(Call, std::uint32_t wanted);

  std::shared_ptr<State> state_;
};

// Fails with `unsupported` if the master that has sent this status is older than release 1.1.0.
Result<void> check_master_release(const wire::MasterStatus&, const std::optional<Endpoint>& socket);
// Yields false while the state has a lower format than this request needs, as during an upgrade.
Op<bool> masters_know(Call, wire::AdminBody request);
// Waits until the state has this format, which new masters reach in their first seconds. Fails with
// `unsupported` if some masters are too old.
Op<void> await_format(Call, std::uint32_t format);

}  // namespace cluster::calls
