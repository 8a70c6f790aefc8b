// The messages between nodes that look for a cluster, and the members that they find.
//
//   founder            founder                  newcomer            member
//   Here  ----------->                          Here  ------------>
//         <-----------  Here                          <------------  Here (of a cluster)
//   (both have stored the plan)                 LetIn ------------>
//                                                     <------------  Token
//
// The node that dials sends requests, and the other end responds. Members also ask each other:
// WhoIsUp/Up.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "cluster/log.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::forming {

inline constexpr std::size_t founders_max = 9;
inline constexpr std::size_t known_max = 64;
inline constexpr std::size_t message_size_max = 64u << 10;

// A planned cluster: its id, and its founders with their member ids.
struct Plan {
  std::uint64_t round = 0;  // The plan with the higher round takes precedence.
  ClusterUid cluster;       // None: no plan.
  std::vector<Peer> members;

  explicit operator bool() const { return static_cast<bool>(cluster); }
  const Peer* find(const Endpoint& endpoint) const {
    for (const Peer& member : members) {
      if (member.endpoint == endpoint) return &member;
    }
    return nullptr;
  }
  friend bool operator==(const Plan&, const Plan&) = default;
};

// These numbers are sent: never renumber.
enum class Stage : std::uint8_t {
  seeking = 0,  // The directory is empty and bound to no plan.
  bound = 1,    // It has stored the plan, and does not know yet whether all founders have.
  settled = 2,  // It knows that all founders have stored the plan.
  member = 3,   // It is a member of the cluster in `plan`, which then names no founders.
};

// The state that a node reports about itself.
struct Here {
  Endpoint endpoint;  // Its address; without a host it does not know it yet.
  // Drawn at its start: a node that receives its own value is talking to itself.
  std::uint64_t life = 0;
  std::uint32_t founders = 0;  // How many founders it waits for; 0 for a member.
  std::uint64_t round = 0;     // The latest round of a plan that it has ever stored.
  Stage stage = Stage::seeking;
  Plan plan;
  std::vector<Endpoint> known;  // Addresses of other nodes.

  friend bool operator==(const Here&, const Here&) = default;
};

// Asks a member to admit the node that listens at `endpoint`.
struct LetIn {
  Endpoint endpoint;
  friend bool operator==(const LetIn&, const LetIn&) = default;
};
struct Token {
  std::string text;
  friend bool operator==(const Token&, const Token&) = default;
};
struct Refused {
  Errc code = Errc::failed;
  std::string context;
  friend bool operator==(const Refused&, const Refused&) = default;
};

// Asks another member to which members it is connected.
struct WhoIsUp {
  friend bool operator==(const WhoIsUp&, const WhoIsUp&) = default;
};
struct Up {
  std::vector<NodeId> members;
  friend bool operator==(const Up&, const Up&) = default;
};

using Message = std::variant<Here, LetIn, Token, Refused, WhoIsUp, Up>;

Bytes encode(const Message&);
// Checks sizes, numbers and consistency.
Result<Message> decode_message(const Bytes&);

// The progress of a founder or newcomer, stored in its directory.
struct Note {
  std::uint64_t round = 0;  // The latest round of a plan that it has ever stored.
  Plan plan;                // The plan to which it is bound; none: no plan.
  NodeId self;              // This node's id in the plan.
  bool is_settled = false;  // All on the plan have stored it.
  std::string token;        // The token with which it was admitted.
  // The secret of `Formation::expect`, so that later starts need no formation.
  std::string secret;

  bool is_done() const { return is_settled || !token.empty(); }
  // True if the operator has listed the founders, and so changes the members by hand too.
  bool is_listed() const { return plan && plan.round == 0; }
  // True if a formation has begun to bring the directory into a cluster.
  explicit operator bool() const { return static_cast<bool>(plan) || !token.empty(); }
  friend bool operator==(const Note&, const Note&) = default;
};

Bytes encode(const Note&);
Result<Note> decode_note(const Bytes&);

}  // namespace cluster::forming
