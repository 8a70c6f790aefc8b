#include "master/controllers/migration/requests/arrival_plan.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/host_privileges.hpp"
#include "api/model/pool.hpp"
#include "api/rules/placement_rules.hpp"
#include "api/rules/spot.hpp"
#include "api/rules/workloads.hpp"
#include "base/task/task_needs.hpp"
#include "master/controllers/migration/requests/grown_cluster.hpp"
#include "master/controllers/migration/requests/installation.hpp"
#include "master/controllers/services/plans/simulation.hpp"
#include "master/state/host_policy.hpp"

namespace cluster::operators {
namespace {

using TiedVolumes = std::vector<MigratedVolume*>;

bool share_binding(const MigratedVolume& a, const MigratedVolume& b, bool counts_mounts) {
  return std::ranges::any_of(a.bindings, [&](const VolumeBinding& one) {
    return (counts_mounts || one.kind != VolumeBinding::Kind::mount) &&
           std::ranges::count(b.bindings, one) > 0;
  });
}

// Returns the sets of volumes that have to be on one agent.
std::vector<TiedVolumes> sets_of_volumes(std::vector<MigratedVolume>& volumes) {
  std::vector<TiedVolumes> sets;
  for (MigratedVolume& volume : volumes) {
    TiedVolumes joined{&volume};
    std::erase_if(sets, [&](const TiedVolumes& set) {
      const bool is_linked = std::ranges::any_of(set, [&](const MigratedVolume* other) {
        return other->from == volume.from && share_binding(volume, *other, true);
      });
      if (is_linked) joined.insert(joined.end(), set.begin(), set.end());
      return is_linked;
    });
    sets.push_back(std::move(joined));
  }
  return sets;
}

class ArrivalPlanner {
 public:
  ArrivalPlanner(const ClusterView& view, const master::LiveView& live,
                 const wire::PlanMigration& request, WallTime now)
      : view_(view), live_(live), request_(request), now_(now) {}

  // The first simulation says where tasks would run without their data, and the second whether they
  // fit beside it.
  Result<wire::ProjectReport> plan() {
    auto workloads = decode_workloads(request_.project, request_.contents);
    if (!workloads) return workloads.error();
    workloads_ = std::move(workloads->all);
    if (registry::is_shared_cluster(view_)) {
      for (Workload& one : workloads_) confine_job(one.job);
    }
    auto report = simulate({});
    unplaced_ = waiting_;
    if (!report || request_.contents.volumes.empty()) return report;
    std::vector<MigratedVolume> volumes = request_.contents.volumes;
    for (const TiedVolumes& set : sets_of_volumes(volumes)) {
      if (place(set)) continue;
      unplaced_.push_back("volume " + set.front()->name);
      report->problems.push_back("no agent of the target can take the volume " + set.front()->name +
                                 " of agent " + set.front()->from +
                                 " (it needs an active one that can run its tasks, and gets no "
                                 "other volume of this name)");
    }
    if (report->problems.empty()) report = simulate(volumes);
    if (!report) return report;
    report->contents.volumes = std::move(volumes);
    return report;
  }

  // Plans again with the machines that pools could add. `report` is the result of `plan`.
  Result<wire::ProjectReport> count_on_pools(wire::ProjectReport report) const {
    if (unplaced_.empty() && unfit_schedules_.empty()) return report;
    GrownCluster cluster =
        with_pool_machines(view_, live_, workloads_, request_.contents.volumes.size());
    const ClusterView larger = cluster.state.view();
    ArrivalPlanner other(larger, cluster.live, request_, now_);
    auto grown = other.plan();
    if (!grown) return grown;
    if (other.unplaced_.size() >= unplaced_.size()) {
      // A run of a schedule gets its machine when it is due.
      for (const std::string& risk : unfit_schedules_) {
        if (!other.unfit_schedules_.contains(risk)) std::erase(report.risks, risk);
      }
      return report;
    }
    grown->growth = unplaced_.front();
    grown->images.clear();
    grown->warnings.insert(grown->warnings.end(), cluster.problems.begin(), cluster.problems.end());
    for (MigratedVolume& volume : grown->contents.volumes) {
      const auto has_begun = [&](const MigratedVolume& begun) {
        return begun.name == volume.name && begun.to == volume.to;
      };
      if (std::ranges::none_of(earlier_.volumes, has_begun)) volume.to.clear();
    }
    return grown;
  }

 private:
  Result<wire::ProjectReport> simulate(const std::vector<MigratedVolume>& volumes) {
    planner::Simulation simulation(view_, live_, now_);
    const ClusterState& state = simulation.state();
    const std::string& project = request_.project;
    if (auto free = check_can_receive(state, project, request_.lineage); !free) return free.error();
    earlier_ = find_migration(state, project)->record;
    auto edits = edits_to_install(state, project, request_.contents, {"plan", now_}, nullptr);
    if (!edits) return edits.error();
    for (StateEdit& edit : edits_to_bind(state, live_.volumes, project, volumes))
      edits->push_back(std::move(edit));
    edits->push_back(document_edit(migration_documents + project, std::nullopt));
    for (const StateEdit& edit : *edits) {
      const auto command = edit(state);
      if (!command) return command.error();
      std::string refusal = *command ? simulation.apply(**command) : "";
      if (!refusal.empty()) return Error{Errc::invalid_argument, std::move(refusal)};
    }
    simulation.run();
    wire::ProjectReport report;
    for (const planner::Happening& one : simulation.take_happenings()) note(state, one, report);
    for (const Workload& one : workloads_) {
      const auto suits = [&](const AgentId& agent) { return can_run(agent, one.job); };
      if (one.schedule && std::ranges::none_of(live_.agents, suits)) {
        report.risks.push_back("no agent of the target can run the schedule " + one.job.name);
        unfit_schedules_.insert(report.risks.back());
      }
      for (const std::string& other : one.settings.depends_on) {
        if (!state.documents().contains(document_of_service(other)))
          report.risks.push_back(one.job.name + " depends on " + other +
                                 ", which the target lacks");
      }
    }
    return report;
  }

  void note(const ClusterState& state, const planner::Happening& happening,
            wire::ProjectReport& report) {
    using Kind = planner::Happening::Kind;
    constexpr std::size_t risks_max = 20;
    const JobRecord* job = happening.job ? state.find(happening.job->job) : nullptr;
    if (job == nullptr) return;
    const std::string& service = job->spec.service;
    const auto workload = std::ranges::find_if(
        workloads_, [&](const Workload& one) { return !one.schedule && one.job.name == service; });
    if (workload == workloads_.end()) {
      if (happening.kind == Kind::stop && !happening.why.empty() && report.warnings.empty())
        report.warnings.emplace_back("the target would preempt tasks of other projects");
      return;
    }
    if (happening.kind == Kind::wait) waiting_.push_back("service " + service);
    if (happening.kind == Kind::wait && report.risks.size() < risks_max)
      report.risks.push_back(service + " would not start in the target: " + happening.why);
    if (happening.kind != Kind::start) return;
    using enum VolumeBinding::Kind;
    const std::string& agent = happening.agent.value();
    starts_[{instance, service, happening.job->index}].push_back(agent);
    if (const std::string& name = job->spec.stages.front().settings.colocate; !name.empty())
      starts_[{group, name}].push_back(agent);
    starts_[{mount, service}].push_back(agent);
    for (const std::string& image : images_of_job(with_pinned_images(*workload))) {
      const wire::PlannedImage needed{.agent = agent, .image = image};
      if (std::ranges::count(report.images, needed) == 0) report.images.push_back(needed);
    }
  }

  bool can_run(const AgentId& id, const JobSpec& job) const {
    const AgentRecord* agent = view_.agents.get(id);
    const auto features = live_.features.find(id);
    if (agent == nullptr || features == live_.features.end()) return false;
    using enum jobs::Obstacle;
    const jobs::Candidate candidate{*agent, &features->second.get()};
    return jobs::Filters(job, 0).judge(candidate, {away, out_of_service, size, reserved}).fits();
  }

  // Agents that report no volumes are too old to receive one.
  bool can_store(const AgentId& id, const MigratedVolume& volume) const {
    const AgentRecord* agent = view_.agents.get(id);
    if (agent == nullptr || agent->service != AgentRecord::Service::active ||
        !live_.volumes.contains(id))
      return false;
    const auto mounts_it = [&](const Workload& one) {
      return std::ranges::count(volume.bindings, one.job.name, &VolumeBinding::name) > 0;
    };
    // Only the rules of a job allow a spot machine.
    if (jobs::is_spot(*agent) && std::ranges::none_of(workloads_, mounts_it)) return false;
    return std::ranges::all_of(
        workloads_, [&](const Workload& one) { return !mounts_it(one) || can_run(id, one.job); });
  }

  // Returns the agents that the set could go to, the best first.
  std::vector<std::string> candidates(const TiedVolumes& set) {
    std::vector<std::string> agents;
    const auto add = [&](const AgentId& id) {
      if (std::ranges::all_of(set, [&](const auto* volume) { return can_store(id, *volume); }))
        agents.push_back(id.value());
    };
    for (const MigratedVolume* volume : set) {  // A copy that has begun stays where it is.
      for (const MigratedVolume& begun : earlier_.volumes) {
        const AgentRecord* agent = view_.agents.get(AgentId(begun.to));
        if (earlier_.info.state == MigrationState::receiving && begun.name == volume->name &&
            (begun.from == volume->from || share_binding(begun, *volume, false)) &&
            agent != nullptr && agent->state != AgentRecord::State::gone &&
            agent->service == AgentRecord::Service::active)
          agents.push_back(begun.to);
      }
    }
    for (const MigratedVolume* volume :
         set) {  // No outdated copy may stay where tasks would use it.
      for (const auto& [id, report] : live_.volumes) {
        if (volume->generation == 0 && report->copies.contains(volume->name)) add(id);
      }
    }
    for (const MigratedVolume* volume : set) {
      for (const VolumeBinding& binding : volume->bindings) {
        for (const std::string& agent : starts_[binding]) add(AgentId(agent));
      }
    }
    for (const AgentId& id : live_.agents) add(id);
    return agents;
  }

  bool place(const TiedVolumes& set) {
    for (const std::string& agent : candidates(set)) {
      const auto is_taken = [&](const auto* volume) {
        return taken_.contains({agent, volume->name});
      };
      if (std::ranges::any_of(set, is_taken)) continue;
      for (MigratedVolume* volume : set) {
        volume->to = agent;
        taken_.emplace(agent, volume->name);
      }
      return true;
    }
    return false;
  }

  const ClusterView& view_;
  const master::LiveView& live_;
  const wire::PlanMigration& request_;
  const WallTime now_;
  std::vector<Workload> workloads_;
  MigrationRecord earlier_;
  std::vector<std::string> waiting_;       // Has an entry for each simulated task that waits.
  std::vector<std::string> unplaced_;      // These tasks and volumes fit on no agent.
  std::set<std::string> unfit_schedules_;  // Has their risks.
  std::map<VolumeBinding, std::vector<std::string>> starts_;  // The agents of simulated tasks.
  std::set<std::pair<std::string, std::string>> taken_;       // Agents, and names of volumes.
};

}  // namespace

Result<wire::ProjectReport> plan_arrival(const ClusterView& view, const master::LiveView& live,
                                         const wire::PlanMigration& request, WallTime now) {
  ArrivalPlanner planner(view, live, request, now);
  auto report = planner.plan();
  if (report && request.awaits_pools && !documents::pools.keys(view).empty())
    report = planner.count_on_pools(*report);
  for (const auto& [id, agent] : view.agents) {
    if (report && agent.state == AgentRecord::State::registered &&
        !std::ranges::binary_search(live.agents, id))
      report->absent = id.value();
  }
  return report;
}

}  // namespace cluster::operators
