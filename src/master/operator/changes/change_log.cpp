#include "master/operator/changes/change_log.hpp"

#include <algorithm>
#include <utility>

#include "api/model/job_file_move.hpp"
#include "api/model/service.hpp"

namespace cluster::operators {

void ChangeLog::restart(const ClusterState& state, Position applied) {
  first_ = end();
  changes_.clear();
  complete_after_ = last_ = applied;
  roles_.clear();
  for (const auto& [id, framework] : state.frameworks()) roles_[id] = RoleName(framework.role);
  reserved_.clear();
  for (const auto& [id, agent] : state.agents()) note_reserved(state, id);
}

void ChangeLog::add(const ClusterState& state, Position at,
                    const std::vector<ClusterEvent>& events) {
  last_ = at;
  for (const ClusterEvent& event : events) add(state, event);
}

void ChangeLog::add(const ClusterState& state, const ClusterEvent& event) {
  using Kind = ClusterEvent::Kind;
  switch (event.kind) {
    case Kind::agent_registered:
    case Kind::agent_lost:
    case Kind::agent_changed:
      push({.agent = event.agent, .is_wide = event.kind == Kind::agent_registered});
      // A reservation counts as used by its role.
      for (const RoleName& role : note_reserved(state, event.agent)) push({.role = role});
      return;
    case Kind::framework_registered:
    case Kind::framework_disconnected:
    case Kind::framework_removed: return add_framework(state, event.framework);
    case Kind::role_changed: return push({.role = RoleName(event.role)});
    case Kind::task_launched:
    case Kind::task_ended:
      if (const JobRecord* job = event.kind == Kind::task_ended ? state.find(event.job) : nullptr) {
        // The row of a service counts restarts.
        if (!job->spec.service.empty()) add(ServiceName(job->spec.service));
      }
      // It may use what is reserved.
      if (const auto reserved = reserved_.find(event.agent); reserved != reserved_.end()) {
        for (const RoleName& role : reserved->second) push({.role = role});
      }
      return push({.agent = event.agent,
                   .task = event.task,
                   .job = event.job,
                   .role = RoleName(event.account.role),
                   .is_wide = true});
    case Kind::task_kill_requested:
    case Kind::task_acknowledged: return push({.task = event.task, .job = event.job});
    case Kind::job_submitted:
    case Kind::job_changed:
    case Kind::instances_changed: {
      // The change of the task before this one already names the job.
      const StateChange* last = changes_.empty() ? nullptr : &changes_.back();
      const bool is_known =
          last != nullptr && last->is_wide && last->position == last_ && last->job == event.job;
      if (!is_known) push({.job = event.job, .role = RoleName(event.role)});
      return;
    }
    case Kind::format_raised:
    case Kind::operation_changed:
    case Kind::secret_changed:
    case Kind::access_changed:
    case Kind::refused: return;
    case Kind::audit_recorded:
      if (const JobRecord* job = state.find(event.job); job && !job->spec.service.empty())
        add(ServiceName(job->spec.service));
      return;
    case Kind::document_changed:
      if (auto service = service_of_document(event.document)) add(ServiceName(*std::move(service)));
      if (auto agent = documents::job_file_moves.key_of(event.document))
        add(master::LiveChange{.agent = AgentId(*std::move(agent))});
      return;
  }
}

std::set<RoleName> ChangeLog::note_reserved(const ClusterState& state, const AgentId& id) {
  std::set<RoleName> now;
  if (const AgentRecord* agent = state.find(id)) {
    for (const Reservation& one : agent->reservations) now.emplace(one.holders.back().role);
  }
  const auto known = reserved_.find(id);
  std::set<RoleName> concerned = now;
  if (known != reserved_.end()) concerned.merge(reserved_.extract(known).mapped());
  if (!now.empty()) reserved_.emplace(id, std::move(now));
  return concerned;
}

void ChangeLog::add_framework(const ClusterState& state, const FrameworkId& id) {
  const FrameworkRecord* framework = state.find(id);
  const RoleName before = roles_[id];
  if (framework == nullptr) {
    roles_.erase(id);
    return push({.task = {.framework = id}, .role = before});
  }
  const RoleName now = framework->role == before.value() ? before : RoleName(framework->role);
  if (!before.empty() && now != before) push({.role = before, .is_wide = true});
  roles_[id] = now;
  push({.task = {.framework = id}, .role = now});
}

void ChangeLog::add(const master::LiveChange& change) {
  push({.agent = change.agent,
        .task = change.framework ? TaskKey{.framework = change.framework} : change.task});
}

void ChangeLog::add(const ServiceName& service) { push({.service = service}); }

void ChangeLog::push(StateChange change) {
  change.position = last_;
  changes_.push_back(std::move(change));
  if (changes_.size() <= kept_max_) return;
  complete_after_ = changes_.front().position;
  changes_.pop_front();
  ++first_;
}

std::optional<std::uint64_t> ChangeLog::first_after(Position position) const {
  if (position < complete_after_ || position > last_) return std::nullopt;
  const auto next = std::ranges::upper_bound(changes_, position, {}, &StateChange::position);
  return first_ + static_cast<std::uint64_t>(next - changes_.begin());
}

}  // namespace cluster::operators
