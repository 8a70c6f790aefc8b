// What a master does with a request, beyond its descriptor (api/wire/request_descriptor.hpp). The
// file of its subject defines one function, without which the program does not link:
//
//   RequestKind handle_with(Handler<wire::SetWeightRequest> handler) {
//     return handler.needs<needs_for>().performs<set_weight>();
//   }
#pragma once

#include <cstdint>
#include <optional>
#include <type_traits>

#include "api/model/feature_set.hpp"
#include "master/operator/access.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/operator/requests/call.hpp"
#include "master/operator/started_jobs.hpp"

namespace cluster::operators {

// The rights that a request needs may depend on its sender and on the state.
struct Context {
  const Request& request;
  const ClusterState& state;
};

enum class AnsweredBy : std::uint8_t {
  leader,       // With `perform`, `answer` or both.
  service,      // `Service` has code of its own for it.
  log,          // Any master asks its log, which forwards changes to the leader.
  audited_log,  // The same, with a row in the audit trail.
  agent,        // It asks a master whether the caller may.
  nobody,       // It is a response, or for the socket of a node.
};

struct RequestKind {
  AnsweredBy answered_by = AnsweredBy::leader;
  RequestNeeds (*needs)(const Context&) = nullptr;  // Null: the descriptor's permission applies.
  void (*complete)(Request&, const ClusterState&) = nullptr;  // Adds defaults before `needs`.
  void (*starts)(const wire::AdminBody&, const ClusterState&, const OnStartedJob&) = nullptr;
  void (*perform)(const Call&) = nullptr;  // Runs after admission. Null: `Call::query` does.
  // Runs on another thread, after `Call::query`.
  wire::AdminBody (*answer)(const wire::AdminBody&, const View&,
                            const registry::CallerRights&) = nullptr;
  std::optional<FeatureId> missing{};  // The request belongs to a feature that this master lacks.
};

// Makes a `RequestKind` from functions that take the request's own type.
template <class Body>
class Handler {
 public:
  template <RequestNeeds (*function)(const Context&, const Body&)>
  Handler& needs() {
    kind_.needs = [](const Context& context) {
      return function(context, context.request.body.get<Body>());
    };
    return *this;
  }

  template <void (*function)(const Context&, Body&)>
  Handler& completes() {
    kind_.complete = [](Request& request, const ClusterState& state) {
      function({request, state}, request.body.get<Body>());
    };
    return *this;
  }

  template <void (*function)(const ClusterState&, const Body&, const OnStartedJob&)>
  Handler& starts() {
    kind_.starts = [](const wire::AdminBody& body, const ClusterState& state,
                      const OnStartedJob& each) { function(state, body.get<Body>(), each); };
    return *this;
  }

  template <void (*function)(const Call&, const Body&)>
  Handler& performs() {
    kind_.perform = [](const Call& call) { function(call, call.request.body.get<Body>()); };
    return *this;
  }

  // `rows` takes the view, the request if it has fields, and the caller's rights.
  template <auto rows>
  Handler& answers() {
    kind_.answer = []([[maybe_unused]] const wire::AdminBody& body, const View& view,
                      const registry::CallerRights& rights) {
      if constexpr (std::is_empty_v<Body>) {
        return wire::AdminBody(rows(view, rights));
      } else {
        return wire::AdminBody(rows(view, body.get<Body>(), rights));
      }
    };
    return *this;
  }

  Handler& by(AnsweredBy part) {
    kind_.answered_by = part;
    return *this;
  }

  operator RequestKind() const { return kind_; }

 private:
  RequestKind kind_;
};

RequestKind request_kind_of(const wire::AdminBody&, const RequestTable& = complete_requests());

}  // namespace cluster::operators
