#include "master/operator/host_admission.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "api/model/host_privileges.hpp"
#include "api/model/project_scope.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "master/controllers/services/capacity_check.hpp"
#include "master/controllers/services/changes.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/operator/migration/installation.hpp"
#include "master/state/host_policy.hpp"

namespace cluster::operators {
namespace {

// `name` is the id of the job, or the name of its service or schedule.
AccessObject object_to_run(const JobSpec& job, const std::string& name) {
  return {.role = role_of(job), .job = name, .is_job = true};
}

JobSpec job_of_stored_schedule(const ClusterState& state, const std::string& name) {
  const auto schedule = documents::schedules.find(state, name);
  return schedule ? registry::scheduled_job_of(*schedule) : JobSpec();
}

// An operator who deploys a team's file must not make it root, nor lock the team out.
bool replaces_confined(const ClusterState& state, const std::string& name) {
  return registry::is_confined_service(state, name) ||
         has_confined_stage(job_of_stored_schedule(state, name));
}

struct HostNeeds {
  RequestNeeds& all;
  const ClusterState& state;

  void add(const JobSpec& job, const std::string& name) const {
    const std::vector<std::string> privileges = host_privileges_of(job);
    if (privileges.empty()) return;
    all.needs.push_back({Right::host, object_to_run(job, name), host_privileges_text(privileges)});
  }

  // Stopping, shrinking and moving a service start nothing that did not run before.
  void add(const wire::ChangeServiceRequest& change) const {
    using enum wire::ServiceAction;
    const wire::ServiceAction action = change.action;
    if (action == remove || action == pause || (action == cancel && change.number == 0) ||
        services::changes_volumes(action))
      return;
    const auto service = services::find_service(state, change.name);
    if (!service) {
      const JobRecord* job = state.find(JobId(change.name));
      if (job != nullptr && change.number > std::ranges::count_if(job->tasks.front(), is_wanted))
        add(job->spec, change.name);
      return;
    }
    if (action == scale && change.number <= service->record.instances) return;
    const auto changed = services::change(state, service->record, change, {});
    if (const JobSpec* job = changed ? services::target_job(state, *changed) : nullptr)
      return add(*job, change.name);
    // The change is made again if another one comes first, and may then succeed.
    for (const ServiceVersion& version : service->record.versions) {
      if (const JobRecord* job = state.find(JobId(version.job))) add(job->spec, change.name);
    }
  }

  void add(const std::string& project, const wire::ProjectContents& contents) const {
    const auto workloads = arriving_workloads(state, project, contents);
    if (!workloads) return;
    for (const Workload& one : workloads->all) add(one.job, one.job.name);
  }
};

}  // namespace

void apply_confinement(JobSpec& job, const Request& request, const ClusterState& state) {
  if (request.was_admitted) return;
  bool lacks_right = false;
  if (registry::enforces_host_privileges(state.tables())) {
    const bool is_deployed = !request.body.is<wire::SubmitJobRequest>();
    lacks_right = !registry::AccessControl(state).allows(
        request.caller, Right::host, object_to_run(job, is_deployed ? job.name : job.id.value()));
    if (lacks_right || !project_of(job).empty() ||
        (is_deployed && replaces_confined(state, job.name)))
      confine_job(job);
  }
  // The denial of a privileged stage then names only the settings that its author wrote.
  for (StageSpec& stage : job.stages) {
    if (lacks_right || stage.settings.confined)
      confine_stage(stage, asks_for_host_network(job, stage));
  }
  job.host_network_stages.clear();
}

void add_host_needs(RequestNeeds& all, const wire::AdminBody& body, const ClusterState& state) {
  if (!registry::enforces_host_privileges(state.tables())) return;
  const HostNeeds host{all, state};
  if (const auto* submit = body.get_if<wire::SubmitJobRequest>()) {
    host.add(submit->job, submit->job.id.value());
  } else if (const auto* deploy = body.get_if<wire::DeployRequest>()) {
    host.add(deploy->job, deploy->job.name);
  } else if (const auto* plan = body.get_if<wire::PlanRequest>()) {
    if (plan->deploy) host.add(plan->deploy->job, plan->deploy->job.name);
  } else if (const auto* retry = body.get_if<wire::RetryJobRequest>()) {
    if (const JobRecord* job = state.find(retry->job)) host.add(job->spec, retry->job.value());
  } else if (const auto* service = body.get_if<wire::ChangeServiceRequest>()) {
    host.add(*service);
  } else if (const auto* schedule = body.get_if<wire::ChangeScheduleRequest>()) {
    if (schedule->action == wire::ScheduleAction::run ||
        schedule->action == wire::ScheduleAction::resume)
      host.add(job_of_stored_schedule(state, schedule->name), schedule->name);
  } else if (const auto* arrival = body.get_if<wire::PlanMigration>()) {
    host.add(arrival->project, arrival->contents);
  } else if (const auto* migration = body.get_if<wire::ChangeMigration>()) {
    host.add(migration->project, migration->contents);
  }
}

}  // namespace cluster::operators
