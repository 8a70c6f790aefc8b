// An evacuation is the drain of an agent that will not return. Tasks leave it with their
// volumes, no deadline ends an instance that has no replacement, and activating the agent cancels
// it. A label marks the agent before its drain begins.
#pragma once

namespace cluster {

inline constexpr const char* evacuation_label = "cluster.evacuate";
// These are values of the label. With the second, only the volumes of ordered instances move.
inline constexpr const char* evacuated_by_operator = "true";
inline constexpr const char* evacuated_by_force = "force";

// Takes an `AgentRecord` or an `AgentInfo`.
bool is_evacuated(const auto& agent) { return agent.labels.contains(evacuation_label); }

}  // namespace cluster
