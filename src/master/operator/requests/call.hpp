// One request while the leading master handles it, and what its action can do with it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "api/model/feature_set.hpp"
#include "base/bytes/secret_box.hpp"
#include "master/core.hpp"
#include "master/operator/requests/backlog.hpp"
#include "master/operator/requests/document_change.hpp"
#include "master/state/size_rules.hpp"

namespace cluster::operators {

// Returns numbers that nobody can guess.
using RandomSource = std::function<std::uint64_t()>;

// Returns the response to a change that the state refused.
using OnRefused = std::function<wire::AdminBody(const std::string& why)>;
wire::AdminBody refusal_is_invalid(const std::string& why);
wire::AdminBody refusal_is_failure(const std::string& why);
wire::AdminBody refusal_is_done(const std::string& why);

// Only `state` outlives the call.
struct Call {
  // Each of these functions leads to the response.
  void fail(Errc, std::string why) const;
  void fail(Error error) const { reply(wire::Failure{std::move(error)}); }
  // Responds with `done` once the command is applied. `what` describes it in the audit trail.
  void propose(std::string what, ClusterCommand, OnRefused = refusal_is_invalid,
               wire::AdminBody done = wire::Done{}) const;
  // Replaces the document of a controller by what `make` returns. Call `has_room` first.
  void change_document(std::string document, std::string what, DocumentChange::Make make) const;
  void query() const;  // Answers the request with `RequestKind::answer`.
  // Does the same after the first event that `is_news`, or after `wait`.
  void query_when(Duration wait, std::function<bool(const ClusterEvent&)> is_news) const;

  // If one of these returns false, it has failed the request.
  bool is_valid(std::string problem) const;                  // True if there is no problem.
  bool has_room() const;                                     // Not too many requests wait.
  bool has_feature(FeatureId) const;                         // This master was built with it.
  bool is_allowed(const JobSpec&) const;                     // The roles' limits allow this job.
  bool may_grow(const registry::ClusterSize& growth) const;  // The size limits allow it.
  bool has_share(const registry::ShareClaim&) const;         // The team's share allows it.

  const Request& request;
  const Reply& reply;
  master::Timestamp at;
  const ClusterState& state;
  master::Core& core;
  master::Effects& effects;
  Backlog& backlog;
  SecretBox* secrets;          // Null: no secret can be stored.
  const RandomSource& random;  // Empty: no token can be made.
  const Guard& guard;
  const RequestTable& table;
  // `may_grow` and `has_share` add these, and `propose` keeps them until the command is applied.
  mutable registry::ShareHolds holds{};
};

}  // namespace cluster::operators
