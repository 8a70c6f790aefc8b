// The messages of the uplink lane, on which a home master carries the sessions of its agents to the
// leader (docs/PROTOCOL.md, "Home masters"). Both ends send batches; an empty one is a heartbeat.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/wire/home_messages.hpp"

namespace cluster::wire {

// An agent's connection shows these facts to its home.
struct AgentOrigin {
  std::string from{};
  bool is_private = false;
  bool has_certificate = false;
  bool is_member = false;
  std::vector<std::string> names{};  // Its certificate has these names.
  friend bool operator==(const AgentOrigin&, const AgentOrigin&) = default;
};

struct UplinkRecord {
  enum class Kind : std::uint8_t {
    open,     // From the home. `data` is an encoded `AgentOrigin`.
    invite,   // From the leader: the agent may register.
    part,     // The channel's next record continues `data`.
    message,  // `data` is an encoded `AgentMessage`, or its last part.
    close,
    leave,  // From the home: like `close`, but the agent moves to another master.
  };
  Kind kind = Kind::message;
  HomeChannel channel{};
  Bytes data{};
  friend bool operator==(const UplinkRecord&, const UplinkRecord&) = default;
};

struct UplinkBatch {
  ClusterUid cluster{};
  NodeId sender{};
  std::uint64_t term = 0;     // From the leader. 0: it does not serve agents yet.
  std::uint64_t share = 0;    // From the leader: this home's even share of all agents.
  bool is_admitting = false;  // From the leader: many agents, of any home, have yet to register.
  std::vector<UplinkRecord> records{};
  friend bool operator==(const UplinkBatch&, const UplinkBatch&) = default;
};

Bytes encode(const AgentOrigin&);
Bytes encode(const UplinkBatch&);
// These ignore trailing bytes, so that later versions can append fields.
Result<AgentOrigin> decode_agent_origin(ByteView);
Result<UplinkBatch> decode_uplink_batch(ByteView);

}  // namespace cluster::wire
