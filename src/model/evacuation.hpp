// An evacuation is the drain of an agent that will not return. Ordered services leave it with their
// volumes, no deadline ends an instance that has no replacement, and activating the agent cancels
// it. A label marks the agent before its drain begins.
#pragma once

namespace cluster {

inline constexpr const char* evacuation_label = "cluster.evacuate";

// Takes an `AgentRecord` or an `AgentInfo`.
bool is_evacuated(const auto& agent) { return agent.labels.contains(evacuation_label); }

}  // namespace cluster
