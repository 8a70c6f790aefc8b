// Sends requests to masters and agents on behalf of operators' tools, and to members of registries
// on behalf of their clients.
//
// `ask` finds the leader from any list of masters: it follows redirects, goes on to the next master
// when one is silent or gone, and repeats until the deadline. Every request on the admin lane may
// be sent twice without harm, so repeating is safe. `ask_at` sends to exactly one process, once.
//
// With a node's own socket (`gate`), every request goes to that node, which forwards it for us
// (admin_socket.hpp). This serves tools that have no certificates.
//
// Threads: any; the continuations run where the host delivers.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/op.hpp"
#include "cluster/types.hpp"
#include "runtime/host.hpp"
#include "wire/admin_body.hpp"

namespace cluster::admin {

class Client {
 public:
  // `host` must outlive this. `masters` may be empty when only `ask_at` is used. `token` is sent
  // with each request (`AdminMessage::token`).
  Client(runtime::Host& host, std::vector<Endpoint> masters,
         std::optional<Endpoint> gate = std::nullopt, std::string token = {});
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client();  // Completes open requests with `closed`.

  // Returns the leader's response; for GetStatus, that of the first master that responds. A
  // `Failure` is returned as its error. If the time runs out without a leader, the error is
  // `no_leader`, or `overloaded` if that was the last response; its text says what was tried.
  // `token`: replaces the client's own for this request, if it is not empty.
  Op<wire::AdminBody> ask(wire::AdminBody request, Duration timeout, std::string token = {});

  // Returns the response of the process at this endpoint. Fails with `unreachable` if the
  // connection fails or ends before the response. If only a leader can respond, asks until this
  // process leads.
  Op<wire::AdminBody> ask_at(const Endpoint& at, wire::AdminBody request, Duration timeout,
                             std::string token = {});

 private:
  class Impl;
  runtime::Host& host_;
  std::shared_ptr<Impl> impl_;
};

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
