// A request of an operator's tool, and the way to respond to it.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "api/model/access.hpp"
#include "api/wire/admin_body.hpp"
#include "base/reasons/reasons.hpp"
#include "cluster/types.hpp"

namespace cluster::operators {

struct RequestTable;
// Returns the handlers of all features. Only cluster::operator defines it, so the core's code must
// pass the table of its own master.
const RequestTable& complete_requests();

struct Request {
  wire::AdminBody body;
  std::string who;         // The user, for the audit trail.
  std::stop_token cancel;  // Stopped when nobody waits for the response any more.
  std::optional<Endpoint> at = std::nullopt;  // See `wire::AdminMessage`.
  // The sender. Until the service has admitted the request, a token may say something else.
  Caller caller{};
  std::string token{};    // The id of the token that says who the caller is; empty: none does.
  bool is_plain = false;  // It came over a network in plain text.
  // Nothing is proposed, and the response is what it would have been. Only for requests whose
  // actions use nothing but `Call::propose` and `Call::change_document`.
  bool is_dry_run = false;
  wire::ChangeGuard guard{};
  AgentId at_agent{};                          // See `wire::AdminMessage`.
  bool was_admitted = false;                   // Admission has completed the body.
  std::optional<std::uint64_t> fingerprint{};  // Identifies the body as it was sent, for receipts.
  bool is_for_home = false;                    // See `wire::AdminMessage`.
};

struct RequestLimits {
  std::size_t pending_max = 10'000;                  // Requests that wait, all together.
  Duration job_wait_max = std::chrono::seconds(60);  // No query waits longer for news.
};

// Called once with the response, on any thread. A failed request gets a `wire::Failure`.
using Reply = std::function<void(wire::AdminBody)>;

inline wire::AdminBody failure(Errc code, std::string why) {
  return wire::Failure{Error{code, std::move(why)}};
}
inline wire::AdminBody failure(Error error) { return wire::Failure{std::move(error)}; }
inline wire::AdminBody no_job(const JobId& job) {
  return failure(reasons::not_found("job", job.value()));
}

}  // namespace cluster::operators
