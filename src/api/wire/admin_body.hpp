// The messages of the admin lane, on which operators' tools ask masters and agents. Each request
// has one response, matched by `id`. A master that does not lead responds with AdminRedirect,
// except to requests that every master can answer: GetStatus and GetMetrics about itself, and those
// about users' keys and the log's members, which the log forwards to its leader.
//
// Each subject has a header of its own with its requests and answers, such as task_messages.hpp.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/wire/request_descriptor.hpp"
#include "base/compiled_variant.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

struct Done {
  friend bool operator==(const Done&, const Done&) = default;
};
struct Failure {
  Error error;
  CLUSTER_FIELDS(error)
  friend bool operator==(const Failure&, const Failure&) = default;
};
struct AdminRedirect {
  std::optional<Endpoint> leader;
  CLUSTER_FIELDS(leader)
  friend bool operator==(const AdminRedirect&, const AdminRedirect&) = default;
};

using CommonAnswers =
    NamedTypes<Named<"done", Done>, Named<"failure", Failure>, Named<"redirect", AdminRedirect>>;

// Replaces `Named` for a response whose member of the schema is a text with JSON.
template <FixedText name, class T>
struct JsonAnswer : Named<name, T> {
  static constexpr bool is_json = true;
};

// The header of each subject adds its own messages.
template <class T>
inline constexpr bool is_admin_body = In<T, CommonAnswers>;

struct AdminBodyTypes {
  template <class T>
  static constexpr bool has = is_admin_body<T>;
  static VariantKinds kinds();
};
using AdminBody = CompiledVariant<AdminBodyTypes>;

// Asks for a `Receipt` (receipt_messages.hpp) instead of the plain response to a change.
struct ReceiptWish {
  // A hash of the client's call and its arguments. It identifies a repetition even if names have
  // led to another request. 0: the request does.
  std::uint64_t call = 0;
  Bytes note{};  // Repetitions get it back. It must hold no secret.
  bool wants_row = false;
  CLUSTER_FIELDS(call, note, wants_row)
  friend bool operator==(const ReceiptWish&, const ReceiptWish&) = default;
};

// Makes a change conditional and safe to repeat: see `ChangeOptions` and ADR 0030.
struct ChangeGuard {
  std::string key{};          // The idempotency key; empty: none.
  bool is_users_key = false;  // False: a client has made it for its own retries.
  bool has_revision = false;
  std::uint64_t revision = 0;
  std::optional<ReceiptWish> wish{};
  CLUSTER_FIELDS(key, is_users_key, has_revision, revision, wish)
  friend bool operator==(const ChangeGuard&, const ChangeGuard&) = default;
};

// The text of the error `unsupported` for a request that needs a newer format of the state.
inline constexpr const char* format_is_too_old =
    "the cluster's state can't hold this yet: it can some seconds after all masters have been "
    "started with this version";
Error old_format_error();

struct AdminMessage {
  std::uint64_t id = 0;
  AdminBody body;
  // Only for requests to a node's own socket: the node forwards the request once to the process at
  // this endpoint. None: it answers the request itself if it can, and otherwise asks the leader.
  std::optional<Endpoint> at = std::nullopt;
  std::string token{};  // See `Caller::token`.
  std::optional<ChangeGuard> guard = std::nullopt;
  AgentId at_agent{};  // If set, `at` is its endpoint, and the node may use the relay.
  // Only for 1.1.0: its servers hide other projects from a client that does not set this. Delete
  // it.
  bool knows_projects = false;
  // The receiver is the home of the sender's agent, and should respond in place of the leader.
  bool is_for_home = false;
  CLUSTER_FIELDS(id, body, at, token, guard, at_agent | may_be_empty, knows_projects, is_for_home)
  friend bool operator==(const AdminMessage&, const AdminMessage&) = default;
};

RequestDescriptor describe_request(const AdminBody&);  // Accepts a response too.
bool is_read_only(const AdminBody&);
std::string_view message_name(const AdminBody&);  // Its member of the schema: "getTasks".
std::vector<AdminBody> all_requests();  // Returns the default value of each type of request.
Bytes encode_for_receipt(AdminBody);    // See `normalize_for_receipt`.

Bytes encode(const AdminMessage&);
Result<AdminMessage> decode_admin_message(ByteView);

}  // namespace cluster::wire
