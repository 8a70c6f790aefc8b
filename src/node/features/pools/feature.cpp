// Adds the feature "pools" to a node.
#include <memory>
#include <stop_token>
#include <utility>

#include "master/controllers/pools/fleet.hpp"
#include "node/composition.hpp"
#include "node/master_node.hpp"
#include "node/master_surroundings.hpp"

namespace cluster::node {
namespace {

Result<ProviderOutput> ask_provider(MachineProvider* provider, const pools::ProviderCall& call,
                                    const std::stop_token& stop) {
  if (provider == nullptr) {
    return Error{Errc::invalid_argument,
                 "the provider " + call.provider + " is not installed on the leading master"};
  }
  if (call.verb == pools::ProviderCall::Verb::create) {
    auto id = provider->create(call.request, stop);
    if (!id) return std::move(id).error();
    return ProviderOutput{.provider_id = *std::move(id)};
  }
  if (call.verb == pools::ProviderCall::Verb::list) {
    auto machines = provider->list(call.request, stop);
    if (!machines) return std::move(machines).error();
    return ProviderOutput{.machines = *std::move(machines)};
  }
  if (auto done = provider->remove(call.request, stop); !done) return std::move(done).error();
  return ProviderOutput();
}

void connect_providers(master::Surroundings& outside, MasterSurroundings& own,
                       const MasterNodeOptions& options) {
  // All calls share the function, which may have a state.
  const auto providers =
      std::make_shared<decltype(options.machine_providers)>(options.machine_providers);
  outside.call_provider = [&own, providers](
                              const pools::ProviderCall& call, const std::stop_token& stop,
                              const master::Surroundings::Done<ProviderOutput>& done) {
    const auto result = std::make_shared<Result<ProviderOutput>>(ProviderOutput());
    own.compute(
        [providers, call, stop, result] {
          const auto provider = *providers ? (*providers)(call.provider) : nullptr;
          *result = ask_provider(provider.get(), call, stop);
        },
        [done, result] { done(*result); });
  };
}

}  // namespace
}  // namespace cluster::node

namespace cluster {

NodeFeature NodeFeature::pools() {
  return NodeFeature([](NodeComposition& parts) {
    parts.add({services(), ca()});
    operators::add_pools(parts.master);
    parts.connectors.push_back(node::connect_providers);
  });
}

}  // namespace cluster
