// The members of a log, and changes to them.
//
// The set of members is itself an entry of the log: it determines the quorum of every later
// position, and each member's directory is the authority on its identity. A member is a pair (id,
// incarnation). The incarnation is drawn when a directory is created and recorded when it joins, so
// a wiped disk, a copied disk or a disk of another cluster is not accepted as the member and never
// votes. A replacement is a new member. Only the logs of a `LogHost` reuse ids, those of the hosts.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "cluster/field_lists.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Stored and sent: never renumber.
enum class MemberRole : std::uint8_t {
  voter = 0,    // Stores all entries, counts for the quorum, may lead.
  witness = 1,  // Counts for the quorum, but stores no payload, never leads and cannot be read.
  // Stores all entries, but does not count for the quorum. Newcomers start as learners.
  learner = 2,
};
template <>
struct field_lists::EnumWords<MemberRole> {
  static constexpr std::array<std::string_view, 3> all{"voter", "witness", "learner"};
};

std::string_view to_string(MemberRole);

struct MemberInfo {
  NodeId id;
  Endpoint endpoint;
  MemberRole role = MemberRole::voter;
  bool has_joined = false;  // False: its token has not been used yet.

  // The next two fields are as the leader knows them; other members know less.
  bool is_heard = false;  // It responded within the last election timeout.
  Position chosen_end;    // It has all entries before this position; 0: unknown.

  std::string label{};         // The label that it last announced; empty if that is not known.
  std::uint32_t priority = 1;  // Its priority for the leadership; 1 if that is not known.

  CLUSTER_FIELDS(id, endpoint, role, has_joined, is_heard, chosen_end, label, priority)
  friend bool operator==(const MemberInfo&, const MemberInfo&) = default;
};

struct Members {
  Position since;  // Position of the entry that set these members; 0: the founders.
  std::vector<MemberInfo> members;

  friend bool operator==(const Members&, const Members&) = default;
};

// Possible changes. One entry carries a list of them and applies them together. To replace 2 by 4,
// promote 4 and remove 2.
struct AddMember {
  Endpoint endpoint{};
  MemberRole role = MemberRole::learner;  // A `witness` counts immediately; `voter` is refused.
  NodeId host{};  // For a log of a `LogHost`: the new host's `self`. 0: the next unused id.
  friend bool operator==(const AddMember&, const AddMember&) = default;
};
struct SetMemberRole {  // A learner can become a voter only after it has caught up.
  NodeId id;
  MemberRole role = MemberRole::voter;
  friend bool operator==(const SetMemberRole&, const SetMemberRole&) = default;
};
struct SetMemberEndpoint {
  NodeId id;
  Endpoint endpoint;
  friend bool operator==(const SetMemberEndpoint&, const SetMemberEndpoint&) = default;
};
struct RemoveMember {
  NodeId id;
  friend bool operator==(const RemoveMember&, const RemoveMember&) = default;
};
using MemberEdit = std::variant<AddMember, SetMemberRole, SetMemberEndpoint, RemoveMember>;

// The kind of program that wrote a log's entries. A directory keeps its kind and is refused by the
// others, because each would treat foreign entries as corrupt.
enum class LogContent : std::uint8_t {
  unknown = 0,   // The directory is older than this field.
  own = 1,       // A program that opened a `Log`.
  registry = 2,  // A `Registry`.
  node = 3,      // A `Node`, and therefore a master.
};
std::string_view to_string(LogContent);  // "a Log's", "a Registry's" ...

// An operator gives this token to a new member, which joins with it. It is valid for one directory,
// once.
struct JoinToken {
  ClusterUid cluster;
  NodeId id;
  std::uint64_t secret = 0;
  std::vector<Endpoint> members;  // Members to contact.
  LogContent content = LogContent::unknown;

  friend bool operator==(const JoinToken&, const JoinToken&) = default;
};

// Formats the token as one line, "cluster-join:...", with a checksum that detects typing errors.
std::string to_string(const JoinToken&);
Result<JoinToken> parse_join_token(std::string_view text);

}  // namespace cluster
