// What the codec, clients, masters and the HTTP API know about a request of the admin lane (ADR
// 0068). Each request has a function `descriptor_of` in the header of its subject:
//
//   inline RequestDescriptor descriptor_of(const RemoveSecretRequest& request) {
//     return {.effect = changes_object(request.name, ProjectEffect::removal),
//             .permission = for_object(Right::secrets),
//             .row = {RowTable::secrets, request.name}};
//   }
//
// It must accept any value, also an invalid one. Only formats, times, names and the kind of a
// project's change may depend on that value. The effect and the permission have no default.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "api/model/access.hpp"
#include "api/model/change_guards.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

// Says how a request changes a project, which decides whether a migration blocks it.
enum class ProjectEffect : std::uint8_t {
  none,             // A migration need not know of it, or relies on it.
  addition,         // Like `update`, and the project must exist.
  update,           // It is blocked.
  removal,          // It is blocked until the project has left this cluster.
  job_stop,         // Like `removal`, but a migration waits for batches, so they can be stopped.
  project_removal,  // Like `removal`, for the project itself.
};

struct RequestEffect {
  RequestEffect(bool only_reads, ProjectEffect kind, std::string_view its_project)
      : is_read_only(only_reads), change(kind), project(its_project) {}

  // `why` says why the audit log needs no entry for this change.
  RequestEffect unaudited(std::string_view why) && {
    no_audit = why;
    return std::move(*this);
  }
  bool is_audited() const { return !is_read_only && no_audit.empty(); }

  bool is_read_only;  // It changes nothing, so it may be repeated and lost.
  ProjectEffect change;
  std::string project;  // Empty: the default project, which never migrates.
  std::string_view no_audit{};
};

RequestEffect only_reads();
RequestEffect changes_despite_migration();
RequestEffect changes_project(std::string_view project, ProjectEffect);
RequestEffect changes_object(std::string_view qualified_name, ProjectEffect);

// A handler with a function for `needs` decides by itself, and this then describes the usual case,
// for the routes.
struct RequestPermission {
  enum class Scope : std::uint8_t {
    cluster,  // A grant for a role or job is not enough.
    some,     // Any grant of the right is enough. The response has only what it covers.
    object,   // The handler finds the role or job that the request concerns.
  };
  constexpr RequestPermission(std::optional<Right> its_right, Scope its_scope,
                              std::string_view its_action = {}, std::optional<Right> other = {})
      : right(its_right), scope(its_scope), action(its_action), other_right(other) {}

  std::optional<Right> right;
  Scope scope;
  std::string_view action{};           // For the audit trail: "list agents".
  std::optional<Right> other_right{};  // A cluster-wide grant of this one replaces `right`.
};

constexpr RequestPermission for_everybody() {
  return {std::nullopt, RequestPermission::Scope::some};
}
constexpr RequestPermission for_cluster(Right right, std::string_view action = {}) {
  return {right, RequestPermission::Scope::cluster, action};
}
constexpr RequestPermission for_some(Right right, std::string_view action = {}) {
  return {right, RequestPermission::Scope::some, action};
}
// Without a right, the object determines that too.
constexpr RequestPermission for_object(std::optional<Right> right = {},
                                       std::optional<Right> other_right = {}) {
  return {right, RequestPermission::Scope::object, {}, other_right};
}

using RowTable = ExpectedRevision::Table;
struct GuardedRow {
  std::optional<RowTable> table{};  // None: there is no such row.
  std::string name{};
};

// An HTTP route that calls a method of `Client`. It has the permission of its request, and takes
// the method's required arguments and idempotency key. Spaces separate the names in lists.
struct MethodRoute {
  std::string_view http;  // "POST pools/{name}/pause", where `name` is an argument.
  std::string_view call;  // The name of the method, which is also the operation's id.
  std::string_view summary;
  std::string_view note{};
  std::string_view options{};   // Options are opt-in, because some name files or addresses.
  std::string_view spread{};    // The members of this record argument take its place.
  std::string_view required{};  // These members of `spread` must be given.
  bool takes_project = false;
  bool needs_leader = true;
};

struct RequestRoutes {
  std::string_view subject{};  // The section of the HTTP reference.
  std::span<const MethodRoute> all{};
};

struct RequestDescriptor {
  RequestEffect effect;
  bool is_json = false;  // Its member of the schema's `AdminMessage` is a text with JSON.
  RequestPermission permission;

  // Masters that do not read this format of the state (model/format.hpp) would misunderstand the
  // request. Until the state has it, clients hold the request back, and the leader rejects a
  // change. It is 0 unless it is above `format_oldest_served`.
  std::uint32_t format = 0;

  // A change can expect the revision of this row, and its receipt can have a copy of it.
  GuardedRow row{};
  GuardedRow fallback_row{};   // Replaces `row` if that job or document does not exist.
  bool has_secret = false;     // It must not pass a network in plain text.
  bool yields_secret = false;  // No receipt has its response, so a client's retry runs it again.

  Duration wait{};      // The sender allows the receiver to wait this long for news.
  Duration work_max{};  // The receiver may need this long, beyond the usual time.

  // A request has one of these, or a route in src/node/gateway/web/routes that `sends` it.
  RequestRoutes routes{};
  std::string_view part_of{};   // The id of a route that sends it among other requests.
  std::string_view no_route{};  // Says why HTTP does not offer it.

  bool is_waiting_query() const { return effect.is_read_only && wait > Duration(); }
};

// A receipt recognizes the repetition of a change by its hash. An overload beside the descriptor
// clears what a client may compute differently each time, what admission adds, and secrets, which
// could be guessed from their hash. Receipts are stored, so an overload must not change.
template <class Request>
void normalize_for_receipt(Request&) {}

}  // namespace cluster::wire
