// Checks the settings that `create`, `join` and `node set` are about to store.
#pragma once

#include <string>
#include <vector>

#include "cluster/node_settings.hpp"
#include "machine_directory.hpp"

namespace cluster::app {

struct SettingsChange {
  NodeSettings stored;
  NodeSettings running;  // The stored settings stand in if the node's are unknown.
  NodeSettings wanted;
  ConfiguredNode configured{};  // Made from `wanted`.
};

// Applies the assignments to the stored settings, and fails if the node could not start with the
// result. It prints warnings, and writes nothing.
Result<SettingsChange> plan_settings_change(const MachineDirectory&,
                                            const std::vector<std::string>& assignments,
                                            bool is_master);

// Stores the former settings again after the node has failed with the wanted ones, and says so.
void undo_settings_change(const MachineDirectory&, const SettingsChange&, bool uses_unit);

std::string setting_of(const NodeSettings&, const std::string& name);  // Or else its default.

}  // namespace cluster::app
