#include "client/teams/mounts/local_agents.hpp"

#include <algorithm>
#include <utility>

#include "api/images/image_name.hpp"
#include "api/wire/file_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "base/files/host_paths.hpp"
#include "base/task/task_needs.hpp"
#include "client/teams/mounts/local_paths.hpp"

namespace cluster::calls {

Result<LocalAgents> find_local_agents(const Call& call) {
  auto agents = call.ask<wire::AgentRows>(wire::GetAgents()).get();
  if (!agents) return std::move(agents).error();
  std::erase_if(agents->rows, [](const wire::AgentRow& row) {
    return row.record.state == AgentRecord::State::gone;
  });
  LocalAgents local;
  std::vector<AgentId> absent;
  Error error{
      Errc::unreachable,
      "no connected agent supports the application's bind mounts; start or upgrade the agents"};
  for (const wire::AgentRow& row : agents->rows) {
    const AgentId& id = row.record.id;
    const std::string elsewhere = "agent " + row.record.hostname + " is not local";
    if (!agentlib::is_loopback(row.record.endpoint.host)) {
      if (local.why_remote.empty()) local.why_remote = elsewhere;
      continue;
    }
    Result<wire::HostPaths> its = error;
    if (unmet_need({need_of_bind_options}, row.features).empty()) {
      its = call.ask_agent<wire::HostPaths>({id, row.record.endpoint}, wire::GetHostPaths()).get();
    }
    if (!its) {
      error = its.error();
      absent.push_back(id);
      continue;
    }
    if (agentlib::is_on_other_machine(its->directory, id)) {
      if (local.why_remote.empty()) local.why_remote = elsewhere;
      continue;
    }
    local.has_agent_here = true;
    if (!agentlib::may_grant_host_paths(its->directory, id)) {
      local.why_remote = "you cannot read " + its->directory + "/host-paths/_agent";
      continue;
    }
    local.directories.push_back(its->directory);
    local.example = {id, row.record.endpoint};
    for (const std::string& path : agentlib::unmarked_host_paths(its->paths))
      local.host_paths.push_back(agentlib::real_host_path(path));
  }
  if (local.directories.empty() && local.why_remote.empty()) return error;
  if (local.directories.empty()) return local;
  // An agent of `cluster up` that is down needs the grants when it returns.
  for (const AgentId& id : absent) {
    for (const std::string& directory : transfers::sibling_directories(local.directories.front())) {
      if (agentlib::may_grant_host_paths(directory, id)) local.directories.push_back(directory);
    }
  }
  local.is_own_rootless = local.why_remote.empty() &&
                          std::ranges::all_of(local.directories, agentlib::is_own_rootless_agent);
  return local;
}

}  // namespace cluster::calls
