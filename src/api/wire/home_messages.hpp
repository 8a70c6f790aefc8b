// The messages between an agent and its home master (docs/PROTOCOL.md, "Home masters"). They share
// a connection with those of agent_messages.hpp, which the home passes on unread.
#pragma once

#include <cstdint>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

// One session of an agent with a leader. Its home numbers them, and never repeats a number.
using HomeChannel = Id<struct HomeChannelTag>;

// A standby connection gets a notice after so many times `HomeStatus::silence_max`.
inline constexpr int standby_interval_factor = 4;

struct HomeStatus {
  NodeId master{};  // The sender.
  NodeId leader{};  // 0: it knows none.
  Endpoint leader_endpoint{};
  std::uint64_t term = 0;  // 0: no leader serves the sender's agents at present.
  Duration silence_max{};  // A home that is silent for so long has failed.
  bool is_full = false;    // Agents should come only if their home fails.
  ClusterUid cluster{};    // That of the sender's log.

  bool is_ready() const { return term != 0; }
  bool leads() const { return master == leader; }
  friend bool operator==(const HomeStatus&, const HomeStatus&) = default;
};

struct HomeNotice {
  enum class Kind : std::uint8_t {
    status,
    hold,     // The session with the leader has ended. The agent waits for an invitation.
    invite,   // The leader has opened `channel`. The agent accepts it, and registers.
    move,     // This master has too many agents.
    dismiss,  // This master cannot be a home, and closes the connection.
  };
  Kind kind = Kind::status;
  HomeChannel channel{};
  HomeStatus status{};
  friend bool operator==(const HomeNotice&, const HomeNotice&) = default;
};

struct HomeRequest {
  enum class Kind : std::uint8_t {
    accept,    // The agent's following messages belong to `channel`.
    activate,  // The standby becomes the agent's home.
    park,      // The home becomes the agent's standby.
  };
  Kind kind = Kind::accept;
  HomeChannel channel{};
  friend bool operator==(const HomeRequest&, const HomeRequest&) = default;
};

bool is_home_message(ByteView);  // False for every encoded `AgentMessage`.
Bytes encode(const HomeNotice&);
Bytes encode(const HomeRequest&);
// These ignore trailing bytes, so that later versions can append fields.
Result<HomeNotice> decode_home_notice(ByteView);
Result<HomeRequest> decode_home_request(ByteView);

}  // namespace cluster::wire
