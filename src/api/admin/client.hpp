// Sends requests to masters and agents on behalf of operators' tools, and to members of registries
// on behalf of their clients.
//
// `ask` finds the leader from any list of masters: it follows redirects, goes on to the next master
// when one is silent or gone, and repeats until the deadline. The leader
// recognizes a repeated change by its `guard`. `ask_at` sends to exactly one process, once.
// If the leader cannot be reached directly, a follower that has named it forwards the connection.
//
// With a node's own socket (`gate`), every request goes to that node, which forwards it for us
// (admin_socket.hpp). This serves tools that have no certificates.
//
// Threads: any; the continuations run where the host delivers.
#pragma once

#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "api/admin/agent_target.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/op.hpp"
#include "cluster/types.hpp"
#include "runtime/host.hpp"

namespace cluster::admin {

// A request with its destination, which is the leader if neither `at` nor `agent` is set.
struct Envelope {
  wire::AdminBody body;
  Duration timeout{};
  std::optional<Endpoint> at{};
  std::optional<AgentTarget> agent{};
  std::string token{};  // Replaces the client's own, if it is not empty.
  std::optional<wire::ChangeGuard> guard{};
  std::stop_token cancel{};  // The request is not sent after this; its `Op` may fail much later.
};

class Client {
 public:
  // `host` must outlive this. `masters` may be empty when only `ask_at` is used. `token` is sent
  // with each request (`AdminMessage::token`).
  Client(runtime::Host& host, std::vector<Endpoint> masters,
         std::optional<Endpoint> gate = std::nullopt, std::string token = {});
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client();  // Completes open requests with `closed`.

  // Returns the leader's response; for GetStatus, any master's, preferably an informed one's. A
  // `Failure` is returned as its error. If the time runs out without a leader, the error is
  // `no_leader`, or `overloaded` if that was the last response; its text says what was tried.
  // `token`: replaces the client's own for this request, if it is not empty.
  Op<wire::AdminBody> ask(wire::AdminBody request, Duration timeout, std::string token = {});

  // Returns the response of the process at this endpoint. Fails with `unreachable` if the
  // connection fails or ends before the response. If only a leader can respond, asks until this
  // process leads.
  Op<wire::AdminBody> ask_at(const Endpoint& at, wire::AdminBody request, Duration timeout,
                             std::string token = {});

  // Returns the response of an agent, like `ask_at`. If the agent cannot be reached directly, the
  // leading master relays the connection (relay/agent_connection.hpp).
  Op<wire::AdminBody> ask_agent(const AgentTarget&, wire::AdminBody request, Duration timeout,
                                std::string token = {});
  Op<wire::AdminBody> send(Envelope);  // The general form of these three.

  // Adds masters to try. After this call, requests wait if none is known yet.
  void add_masters(std::vector<Endpoint>);
  void set_masters(std::vector<Endpoint>);  // Replaces them. The list is not empty.
  // Names the master to which this process's agent is connected. The reads that prefer it
  // (request_policy.hpp) go there first, also those that are open.
  void set_home(std::optional<Endpoint>);

 private:
  class Impl;
  runtime::Host& host_;
  std::shared_ptr<Impl> impl_;
};

// How long the request asks a peer to wait for news before it responds.
Duration requested_wait(const wire::AdminBody& request);
// The longest time that a live peer may take to respond: the wait that was requested, and some
// seconds.
Duration answer_time_max(const wire::AdminBody& request);

// Returns the response as the type that belongs to the request; any other type is a `protocol`
// error.
template <class Answer>
Result<Answer> expect(Result<wire::AdminBody> body) {
  if (!body) return std::move(body).error();
  if (auto* answer = body->get_if<Answer>()) return std::move(*answer);
  return Error{Errc::protocol, "the response is of another kind than the request"};
}

}  // namespace cluster::admin
