#include "agentlib/network/module.hpp"

#include <unistd.h>
#include <algorithm>
#include <utility>

#include "agentlib/agent_setup.hpp"
#include "agentlib/container/host_features.hpp"
#include "agentlib/container/service_names.hpp"
#include "agentlib/container/stored_support.hpp"
#include "agentlib/modules/network_module.hpp"
#include "agentlib/network/guard_setup.hpp"
#include "agentlib/network/host_alias.hpp"
#include "agentlib/network/network_setup.hpp"
#include "agentlib/network/route_barrier.hpp"
#include "agentlib/network/task_link.hpp"
#include "agentlib/preparation/task_files.hpp"
#include "api/model/host_ports.hpp"
#include "base/task/process_model.hpp"
#include "base/task/task_needs.hpp"

namespace cluster::agentlib {

namespace {

AgentNetwork add_network_features(const AgentOptions& options, const AgentId& agent,
                                  HostSupport& host) {
  const auto why_no = [&](const char* name) {
    return std::ranges::find(host.features, name, &AgentFeature::name)->missing;
  };
  NetworkSupport found{.missing = why_no("network.none")};
  if (found.missing.empty()) found = find_network_support(options, agent, why_no("network.bridge"));
  host.features.push_back(
      {"network.cluster", found.maps_ports ? why_no("network.bridge") : found.missing});
  host.features.push_back({need_of_task_address, found.missing});
  const bool needs_router = found.maps_ports && ::geteuid() != 0;
  host.features.push_back(
      {need_of_internal_network, needs_router ? found.no_router : found.missing});
  host.features.push_back(
      {feature_host_ports, found.missing.empty()
                               ? probe_host_aliases(network_directory(options.directory))
                               : found.missing});
  return found.network;
}

class AgentNetworking final : public NetworkModule {
 public:
  std::string problem_of_options(const TaskNetworkOptions& options) const override {
    return problem_of_network_options(options);
  }

  AgentNetwork open(const AgentOptions& options, const AgentId& agent,
                    const AgentIsolation& isolation, HostSupport& host) const override {
    host.features.push_back(
        {"allow_from", open_guard(options.directory, options.cgroup_root, isolation.slice,
                                  isolation.cgroups != nullptr, options.network.bridge_range)});
    host = reconcile_host_support(options.directory, std::move(host));
    return add_network_features(options, agent, host);
  }

  Result<void> prepare(PrepareRequest& request, const TaskFilesOptions& options,
                       std::string_view exposed_ports,
                       const std::stop_token& cancel) const override {
    const TaskSettings& settings = request.spec.settings;
    // A restart must not depend on the masters.
    if (!request.is_restart && uses_discovery(settings)) {
      await_routes(options.service_names, cancel);
      const std::string problem =
          settings.network.publish.empty()
              ? ""
              : port_problem_of(options.service_names, request.spec.id.value());
      if (!problem.empty()) return Error{Errc::invalid_argument, problem};
    }
    if (auto ready = await_task_network(options.network.directory, request.spec, cancel); !ready)
      return std::move(ready).error();
    if (auto named = prepare_host_alias(request.spec, options.network, request.run); !named)
      return named;
    if (auto mapped = map_extra_ports(request.spec, exposed_ports, request.run); !mapped)
      return mapped;
    return await_port_gate(options.agent_directory, options.network, request.key, request.spec,
                           cancel);
  }

  NetworkPlugin link_plugin(const std::string& directory,
                            const SubnetAddress& address) const override {
    return veth_plugin(directory, address);
  }

  Result<void> guard_task(const std::string& agent_directory, const TaskKey& key,
                          const TaskSpec& spec, LaunchOrder& order) const override {
    return describe_to_guard(agent_directory, key, spec, order);
  }

  void guard_earlier_task(const std::string& agent_directory, const TaskKey& key,
                          const TaskSpec& spec, const LaunchOrder& order) const override {
    describe_earlier_task(agent_directory, key, spec, order);
  }
};

}  // namespace

void add_network(AgentModules& modules) { modules.network = std::make_shared<AgentNetworking>(); }

}  // namespace cluster::agentlib
