#include "master/jobs/fit/instance_places.hpp"

#include <map>
#include <set>

#include "api/model/project_scope.hpp"

namespace cluster::jobs {

namespace {

IndexTerms rule_name_terms(const JobRecord& job) {
  if (is_terminal(job.state)) return {};
  return {job.spec.id.value(), lookup_name_of(job.spec), job.spec.service};
}
constexpr TableIndex<JobRecord> jobs_by_rule_name{"jobs by name", rule_name_terms};

// This is much smaller, and enough unless a rule names other jobs.
IndexTerms service_name_terms(const JobRecord& job) {
  return job.spec.service.empty() ? IndexTerms() : IndexTerms{job.spec.service};
}
constexpr TableIndex<JobRecord> jobs_by_service_name{"jobs by service", service_name_terms};

IndexTerms avoided_name_terms(const JobRecord& job) {
  IndexTerms terms;
  for (const StageSpec& stage : job.spec.stages) {
    for (const PlacementRule& rule : stage.settings.placement) {
      if (rule.rule == PlacementOperator::apart && !is_terminal(job.state))
        terms.push_back(rule.value);
    }
  }
  return terms;
}
constexpr TableIndex<JobRecord> jobs_by_avoided_name{"jobs by avoided name", avoided_name_terms};

std::set<JobId> jobs_with_terms(const ClusterState& state, const TableIndex<JobRecord>& index,
                                const IndexTerms& terms) {
  std::set<JobId> ids;
  for (const std::string& term : terms) {
    if (term.empty()) continue;
    for (const JobRecord* job : state.jobs().lookup(index, term)) ids.insert(job->spec.id);
  }
  return ids;
}

}  // namespace

InstancePlaces::InstancePlaces(const ClusterState& state, const JobRecord& job,
                               const std::map<AgentId, Shared<std::vector<AgentFeature>>>& features)
    : state_(state), job_(job), agents_(job.spec, 0) {
  PlacementRules& rules = agents_.rules();
  for (const JobId& id : jobs_with_terms(state, jobs_by_avoided_name, rule_name_terms(job)))
    rules.add_from(state.jobs().at(id).spec);
  for (const auto& [id, agent] : state.agents()) {
    const auto known = features.find(id);
    agents_.add(agent, known == features.end() ? nullptr : &known->second.get(), nullptr);
  }
  std::set<JobId> counted = jobs_with_terms(state, jobs_by_rule_name, rules.names());
  counted.merge(jobs_with_terms(state, jobs_by_service_name, {job.spec.service}));
  if (state.jobs().contains(job.spec.id)) counted.insert(job.spec.id);
  for (const JobId& id : counted) {
    const JobRecord& other = state.jobs().at(id);
    if (!is_terminal(other.state) && rules.counts(other.spec)) count(other);
  }
}

void InstancePlaces::count(const JobRecord& job) {
  for (std::size_t stage = 0; stage < job.tasks.size(); ++stage) {
    std::map<AgentId, std::int32_t> on;
    for (const JobTask& task : job.tasks[stage]) {
      if (task.state != JobTask::State::launched) continue;
      const TaskRecord* launched = state_.find(TaskKey{jobs_framework(), task.task});
      if (launched != nullptr) ++on[launched->agent];
    }
    for (const auto& [id, tasks] : on) {
      if (const AgentRecord* agent = state_.find(id)) {
        agents_.add_tasks(*agent, job.spec, stage, tasks);
      }
    }
  }
}

std::optional<PlaceRank> InstancePlaces::rank_of(const AgentId& agent, const AgentId& from) {
  const AgentRecord* source = state_.find(from);
  if (source != nullptr) agents_.add_tasks(*source, job_.spec, 0, -1);
  const auto rank = agents_.suitability_of(agent);
  if (source != nullptr) agents_.add_tasks(*source, job_.spec, 0, 1);
  return rank;
}

void InstancePlaces::move(const AgentId& from, const AgentId& to) {
  if (const AgentRecord* source = state_.find(from)) agents_.add_tasks(*source, job_.spec, 0, -1);
  if (const AgentRecord* target = state_.find(to)) agents_.add_tasks(*target, job_.spec, 0, 1);
}

}  // namespace cluster::jobs
