#include "master/operator/host_admission.hpp"

#include <string>
#include <vector>

#include "api/model/host_privileges.hpp"
#include "api/model/project_scope.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "master/operator/started_jobs.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/privileged_inputs.hpp"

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

void add_writer_needs(RequestNeeds& all, const Request& request, const StartedJob& started,
                      const ClusterState& state) {
  if (started.origin == StartedJob::Origin::active) return;  // It runs no other code than before.
  // A submitted job replaces nothing, and its volumes have the names that it gives.
  const bool is_submitted =
      request.body.is<wire::SubmitJobRequest, wire::RerunJobRequest, wire::RetryJobRequest>();
  for (const StageSpec& stage : started.job.stages)
    all.add(registry::host_needs_of_mounts(state, request.caller, stage.settings,
                                           is_submitted ? "" : started.name, started.job.kind));
}

}  // namespace

void apply_confinement(JobSpec& job, const Request& request, const ClusterState& state) {
  if (request.was_admitted) return;
  bool lacks_right = false;
  if (registry::is_shared_cluster(state)) {
    const bool is_deployed = !request.body.is<wire::SubmitJobRequest, wire::RerunJobRequest>();
    const JobRecord* corrected =
        request.body.is<wire::RerunJobRequest>() ? state.find(job.id) : nullptr;
    lacks_right = !registry::AccessControl(state).allows(
        request.caller, Right::host, object_to_run(job, is_deployed ? job.name : job.id.value()));
    if (lacks_right || !project_of(job).empty() ||
        (corrected != nullptr && has_confined_stage(corrected->spec)) ||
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

void add_host_needs(RequestNeeds& all, const Request& request, const ClusterState& state,
                    const RequestTable& table) {
  if (!registry::is_shared_cluster(state)) return;
  for_each_started_job(request.body, state, table, [&](const StartedJob& started) {
    const std::vector<std::string> privileges = host_privileges_of(started.job);
    if (privileges.empty()) return add_writer_needs(all, request, started, state);
    all.needs.push_back(
        {Right::host, object_to_run(started.job, started.name), host_privileges_text(privileges),
         started.origin == StartedJob::Origin::given ? "leave out these settings to run it confined"
                                                     : "ask an operator to do this"});
  });
}

}  // namespace cluster::operators
