// The table of `cluster top`: what running tasks use, computed from two measurements.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/tasks.hpp"
#include "listing.hpp"

namespace cluster::app {

enum class UsageOrder { cpu, memory, disk, network, name };
std::optional<UsageOrder> parse_usage_order(std::string_view word);  // "cpu", "memory" ...

// Amounts for each second are those between the two measurements; a task that is new has none. The
// largest come first.
Listing usage_table(const std::vector<AgentUsage>& before, const std::vector<AgentUsage>& now,
                    UsageOrder order);

}  // namespace cluster::app
