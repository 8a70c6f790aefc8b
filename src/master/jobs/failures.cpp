#include "master/jobs/failures.hpp"

#include "api/model/pool.hpp"
#include "api/model/volume_backups.hpp"
#include "cluster/project_names.hpp"
#include "master/jobs/colocation_pages.hpp"

namespace cluster::jobs {

bool Failures::on(const ClusterEvent& event) {
  using Kind = ClusterEvent::Kind;
  if (event.kind == Kind::secret_changed) blocked_.on({Trigger::Kind::secrets});
  if (event.kind == Kind::agent_registered || event.kind == Kind::agent_changed ||
      event.kind == Kind::agent_lost || event.kind == Kind::format_raised)
    blocked_.on({Trigger::Kind::cluster});
  if (event.kind != Kind::document_changed) return is_awaited(event);
  if (event.document.starts_with(evacuation_documents) ||
      documents::volume_recoveries.has_name(event.document) ||
      documents::pools.has_name(event.document))
    blocked_.on({Trigger::Kind::cluster});
  if (const auto service = service_of_volumes(event.document))
    blocked_.on({Trigger::Kind::service, *service});
  if (const auto page = documents::colocations.key_of(event.document)) {
    const std::string project = project_of_page(*page);
    blocked_.on({Trigger::Kind::groups, project == default_project ? "" : project});
  }
  return false;
}

bool Failures::is_awaited(const ClusterEvent& event) const {
  using Kind = ClusterEvent::Kind;
  if (awaited_jobs_.empty()) return false;
  if (event.kind == Kind::agent_lost || event.kind == Kind::agent_changed) return true;
  if (event.kind != Kind::task_launched && event.kind != Kind::task_ended) return false;
  const JobRecord* job = inventory_.state.find(event.job);
  return job != nullptr &&
         (awaited_jobs_.contains(job->spec.id.value()) || awaited_jobs_.contains(job->spec.name) ||
          awaited_jobs_.contains(job->spec.service));
}

void Failures::on_holds_changed() {
  starved_.clear();
  blocked_.on({Trigger::Kind::holds});
}

Failures::Refusals Failures::take_refusals() {
  forbidden_.clear();
  awaited_jobs_.clear();
  return std::exchange(refused_, {});
}

StageFailure Failures::of(const StageKey& stage) const {
  const auto& waiting = inventory_.instances.waiting().jobs();
  const auto job = waiting.find(stage.first);
  StageFailure failure;
  if (const Blockage* blockage = job == waiting.end() ? nullptr : blocked_.find(job->second)) {
    const auto own = blockage->failures.find(stage.second);
    failure = (own == blockage->failures.end() ? blockage->failures.begin() : own)->second;
  }
  if (const auto own = refused_.find(stage); own != refused_.end()) failure.refusal = own->second;
  if (const auto own = forbidden_.find(stage); own != forbidden_.end())
    failure.forbidden = own->second;
  return failure;
}

// That may change when tasks of the jobs that the rules count begin or end.
void Failures::forbid(const StageKey& stage, StageAgents& agents) {
  const JobSpec& job = inventory_.job_of(stage);
  for (std::string& name : agents.rules().names()) awaited_jobs_.insert(std::move(name));
  awaited_jobs_.insert(job.service.empty() ? job.id.value() : job.service);
  forbidden_[stage] = agents.why_forbidden();
}

bool Failures::stays_starved(const StageKey& stage) {
  starved_.insert(were_starved_.extract(stage));
  return is_starved(stage);
}

void Failures::forget_starved(const StageKey& stage) {
  starved_.erase(stage);
  were_starved_.erase(stage);
}

}  // namespace cluster::jobs
