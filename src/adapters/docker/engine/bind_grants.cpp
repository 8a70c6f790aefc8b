#include "adapters/docker/engine/bind_grants.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "adapters/docker/engine/container_store.hpp"
#include "base/files/host_paths.hpp"
#include "client/start.hpp"
#include "client/teams/mounts/local_agents.hpp"

namespace cluster::docker {

Result<BindGrant> plan_bind_grant(const Request& request, const TaskSettings& settings) {
  std::vector<std::string> sources;
  for (const VolumeMount& mount : settings.volumes) {
    if (mount.kind == VolumeKind::host && !is_time_zone_mount(mount))
      sources.push_back(mount.source);
  }
  if (sources.empty()) return BindGrant();
  const auto agents = calls::find_local_agents(ClientAccess::call_of(request.client));
  if (!agents || !agents->is_own_rootless) return BindGrant();
  std::erase_if(sources, [&](const std::string& source) {
    return agentlib::is_within_paths(agentlib::real_host_path(source), agents->host_paths);
  });
  if (sources.empty()) return BindGrant();
  if (!request.exchange.is_from_owner()) {
    return Error{
        Errc::permission,
        fmt::format("only the user who runs this cluster may mount its machine's files, and "
                    "not from a container; that user can allow it with `cluster up --host-path {}`",
                    fmt::join(sources, " --host-path "))};
  }
  for (std::string& source : sources) source = agentlib::real_host_path(source);
  return BindGrant{agents->directories, sources};
}

Result<void> store_bind_grant(const Scope& scope, const Container& container,
                              const BindGrant& grant) {
  for (const std::string& directory : grant.agent_directories) {
    const auto grantee = agentlib::job_grantee(scope.project, container.job_name());
    if (auto done = agentlib::grant_host_paths(directory, grantee, grant.paths); !done) return done;
    for (const std::string& name : agentlib::job_grant_names(directory, scope.project)) {
      if (!name.starts_with("docker-")) continue;
      const auto found = scope.records.list(container_key(name.substr(name.find('-') + 1)));
      if (found && found->records.empty())
        agentlib::revoke_host_paths(directory, agentlib::job_grantee(scope.project, name).project);
    }
  }
  return {};
}

}  // namespace cluster::docker
