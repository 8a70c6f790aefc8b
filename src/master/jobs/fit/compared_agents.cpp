#include "master/jobs/fit/compared_agents.hpp"

#include <algorithm>
#include <utility>

namespace cluster::jobs {

namespace {

// With more, agents are compared again for some stages, to save memory.
constexpr std::size_t comparisons_max = 100;

}  // namespace

StageAgents* ComparedAgents::find(const StageKey& stage) const {
  const auto known = by_stage_.find(stage);
  return known == by_stage_.end() ? nullptr : known->second.get();
}

StageAgents* ComparedAgents::find_alike(const StageKey& stage, const JobSpec& job) {
  const auto alike = std::ranges::find_if(
      all_, [&](const auto& agents) { return agents->suits_alike(job, stage.second); });
  if (alike == all_.end()) return nullptr;
  return by_stage_.emplace(stage, *alike).first->second.get();
}

StageAgents& ComparedAgents::add(const StageKey& stage, StageAgents agents) {
  if (all_.size() >= comparisons_max) {
    all_.clear();
    by_stage_.clear();
  }
  all_.push_back(std::make_shared<StageAgents>(std::move(agents)));
  return *(by_stage_[stage] = all_.back());
}

void ComparedAgents::finish(const StageKey& stage) {
  const auto known = by_stage_.extract(stage);
  if (known && !known.mapped()->can_be_shared()) std::erase(all_, known.mapped());
}

void ComparedAgents::forget(const StageKey& stage) {
  const auto known = by_stage_.find(stage);
  if (known == by_stage_.end()) return;
  const auto agents = known->second;
  std::erase(all_, agents);
  std::erase_if(by_stage_, [&](const auto& item) { return item.second == agents; });
}

void ComparedAgents::add_tasks(const AgentRecord& agent, const JobSpec& of, std::size_t stage,
                               std::int32_t count) {
  for (const auto& agents : all_) agents->add_tasks(agent, of, stage, count);
}

}  // namespace cluster::jobs
