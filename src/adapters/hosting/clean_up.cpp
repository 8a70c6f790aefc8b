// Runs the periodic cleanup of an optional API on the leader.
#include <exception>
#include <optional>
#include <string>

#include "adapters/hosting/enabled_api.hpp"
#include "adapters/hosting/key_records.hpp"
#include "adapters/hosting/project_access.hpp"
#include "master/replica/driver.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/projects.hpp"

namespace cluster::hosting {
namespace {

// A project whose record cannot be read keeps its namespace.
bool is_orphaned(const ClusterState& state, const std::string& api, const std::string& name,
                 const std::string& space) {
  if (name == default_project) return false;
  const auto project = documents::projects.find(state, name);
  if (!project.exists()) return true;
  return project && records_namespace(api, *project) != space;
}

Result<void> clean_up_project(EnabledApi& enabled, const std::string& project,
                              const NamespaceInfo& space) {
  MasterAccess& master = enabled.master;
  const std::stop_token stop = enabled.stop.get_token();
  KeyRecords records(
      master.keys().until(stop), space.name, [](Right) { return Result<void>(); }, stop);
  const auto client =
      master.with_master([&](const gateway::MasterParts& parts) -> Result<std::optional<Client>> {
        if (is_orphaned(parts.registry.state(), enabled.name, project, space.name))
          return std::optional<Client>();
        if (registry::project_gate(parts.registry.state().tables(), project) == ProjectGate::fenced)
          return Error{Errc::conflict, registry::migration_notice(project)};
        return std::optional(master.clean_up_client(project));
      });
  if (!client) return client.error();
  if (!*client) return records.remove_namespace();
  if (space.used.keys == 0) return {};
  try {
    enabled.api.clean_up({(*client)->with({.cancel = stop}), records, project, stop});
  } catch (const std::exception& error) {
    master.logger().warning("a cleanup failed", "api", enabled.name, "why", error.what());
  }
  return records.expire_receipts();
}

}  // namespace

void clean_up_projects(EnabledApi& enabled) {
  const std::stop_token stop = enabled.stop.get_token();
  // In this order, the state has the project of every listed namespace.
  const auto spaces = list_namespaces(enabled.master.keys().until(stop));
  if (!spaces || !enabled.master.catch_up(stop)) return;
  const std::string prefix = std::string(api_namespace_prefix) + enabled.name + '/';
  for (const NamespaceInfo& space : *spaces) {
    if (!space.name.starts_with(prefix) || stop.stop_requested()) continue;
    const std::string rest = space.name.substr(prefix.size());
    if (const auto done = clean_up_project(enabled, rest.substr(0, rest.find('/')), space); !done)
      enabled.master.logger().debug("a cleanup is incomplete", "namespace", space.name, "why",
                                    done.error().context);
  }
}

}  // namespace cluster::hosting
