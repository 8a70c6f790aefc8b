#include "master/jobs/special_resources.hpp"

namespace cluster::jobs {
namespace {

IndexTerms special_names(const Resources& resources) {
  IndexTerms names;
  for (const auto& [name, value] : resources.values()) {
    if (name != "cpus" && name != "mem" && name != "disk" && name != "ports") names.push_back(name);
  }
  return names;
}

IndexTerms special_terms(const AgentRecord& agent) { return special_names(agent.total); }
constexpr TableIndex<AgentRecord> agents_by_special{"agents by special resource", special_terms};

}  // namespace

const std::set<AgentId>* agents_with_special(const ClusterState& state, const Resources& need) {
  static const auto& nobody = *new std::set<AgentId>();
  const std::set<AgentId>* fewest = nullptr;
  for (const std::string& name : special_names(need)) {
    const auto& agents = state.agents().terms(agents_by_special);
    const auto found = agents.find(name);
    if (found == agents.end()) return &nobody;
    if (fewest == nullptr || found->second.size() < fewest->size()) fewest = &found->second;
  }
  return fewest;
}

}  // namespace cluster::jobs
