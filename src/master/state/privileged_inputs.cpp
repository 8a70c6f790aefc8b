#include "master/state/privileged_inputs.hpp"

#include <algorithm>
#include <utility>

#include "api/model/host_privileges.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/service_volumes.hpp"
#include "api/wire/spec_codec.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/document_index.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::registry {
namespace {

// A series stands for the volumes of all instances: "db.#.data", or "data-#" with `per_instance`.
// Readers are indexed by their terms, and a writer's terms find those whose volumes overlap.
enum class InputSide : bool { reader, writer };

IndexTerms terms_of_volume(const std::string& name, InputSide side) {
  const std::string kind = side == InputSide::reader ? "one of " : "all of ";
  IndexTerms terms{"volume " + name};
  if (const auto service = owner_of_volume(name))
    terms.push_back(kind + *service + ".#" + name.substr(name.rfind('.')));
  const std::size_t dash = name.find_last_not_of("0123456789");
  if (dash != name.npos && name[dash] == '-') terms.push_back(kind + name.substr(0, dash) + "-#");
  return terms;
}

IndexTerms terms_of_mount(const TaskSettings& settings, const VolumeMount& mount,
                          const std::string& service, InputSide side) {
  if (mount.kind != VolumeKind::persistent) return {};
  const bool is_ordered = settings.ordered && is_lone(mount) && !service.empty();
  IndexTerms terms = is_ordered ? IndexTerms() : terms_of_volume(mount.source, side);
  if (!is_ordered && !mount.per_instance) return terms;
  const std::string series = is_ordered
                                 ? service + ".#." + std::string(unqualified_name(mount.source))
                                 : mount.source + "-#";
  terms.push_back("all of " + series);
  if (side == InputSide::writer) terms.push_back("one of " + series);
  return terms;
}

void add_input_terms(const TaskSettings& settings, const std::string& service, IndexTerms& terms) {
  for (const SecretUse& secret : settings.secrets) terms.push_back("secret " + secret.name);
  for (const VolumeMount& mount : settings.volumes) {
    for (std::string& term : terms_of_mount(settings, mount, service, InputSide::reader))
      terms.push_back(std::move(term));
    // The next version gets the mounts of its image only after its admission.
    if (settings.image_volumes && mount.kind == VolumeKind::persistent && !service.empty())
      terms.push_back("image of " + service);
  }
}

// All stages count, because a confined one may pass its outputs to a privileged one.
IndexTerms privileged_inputs_of(const JobSpec& job) {
  IndexTerms terms;
  for (const StageSpec& stage : job.stages) add_input_terms(stage.settings, job.service, terms);
  return terms.empty() || host_privileges_of(job).empty() ? IndexTerms() : terms;
}

IndexTerms privileged_job_terms(const JobRecord& job) {
  return is_terminal(job.state) ? IndexTerms() : privileged_inputs_of(job.spec);
}

IndexTerms privileged_schedule_terms(const ScheduleRecord& schedule) {
  return privileged_inputs_of(scheduled_job_of(schedule));
}

IndexTerms privileged_task_terms(const TaskRecord& task) {
  IndexTerms terms;
  if (task.job || is_terminal(task.status.state)) return terms;
  const auto spec = wire::decode_task_spec(task.own_spec().view());
  if (spec && !host_privileges_of(spec->settings).empty())
    add_input_terms(spec->settings, "", terms);
  return terms;
}

constexpr TableIndex<JobRecord> privileged_jobs{"privileged jobs by input", privileged_job_terms};
constexpr TableIndex<TaskRecord> privileged_tasks{"privileged tasks by input",
                                                  privileged_task_terms};
constexpr DocumentIndex<documents::schedules, privileged_schedule_terms> privileged_schedules{
    "privileged schedules by input"};

// Such a version runs again only after a rollback, which needs `host`.
bool is_replaced_version(const ClusterState& state, const JobRecord& job) {
  if (job.spec.service.empty()) return false;
  const ServiceRecord& service = find_service_record(state, job.spec.service);
  const std::uint32_t number = job.spec.version;
  const bool is_deployed = is_deploying(service) &&
                           (service.deployment->from == number || service.deployment->to == number);
  if (!service.is_stopping && (service.current == number || is_deployed)) return false;
  return std::ranges::none_of(job.tasks.front(), [](const JobTask& task) {
    return is_wanted(task) || task.state == JobTask::State::launched;
  });
}

// A team confines its earlier, unconfined work by deploying it again. A service replaces
// only a service, and a schedule only a schedule.
struct ConfinedSuccessor {
  std::string name{};
  JobKind kind = JobKind::service;
};

std::vector<AccessObject> privileged_readers(const ClusterState& state, const std::string& term,
                                             const ConfinedSuccessor& successor) {
  std::vector<AccessObject> readers;
  const auto add = [&](const JobSpec& job, const std::string& name, bool is_deployed) {
    if (!is_deployed || name != successor.name || job.kind != successor.kind ||
        host_privileges_of(job) != std::vector<std::string>{unconfined_privilege})
      readers.push_back({.role = role_of(job), .job = name, .is_job = true});
  };
  for (const JobRecord* job : state.jobs().lookup(privileged_jobs, term)) {
    if (!is_replaced_version(state, *job))
      add(job->spec, job->spec.service.empty() ? job->spec.id.value() : job->spec.service,
          !job->spec.service.empty());
  }
  for (const auto& schedule : privileged_schedules.lookup(state, term))
    add(scheduled_job_of(*schedule), schedule->name, true);
  for (const TaskRecord* task : state.tasks().lookup(privileged_tasks, term))
    readers.push_back(object_of(state, task->key.framework));
  return readers;
}

// No task's token has `host`, but a privileged task gains nothing by such a change.
bool may_change_all_inputs(const ClusterState& state, const Caller& caller) {
  if (!is_shared_cluster(state)) return true;
  if (!caller.workload) return AccessControl(state).allows(caller, Right::host, {});
  const TaskKey task{jobs_framework(), caller.workload->task};
  return state.find(task) != nullptr && !host_privileges_of_task(state, task).empty();
}

std::vector<AccessNeed> host_needs_of_input(const ClusterState& state, const Caller& caller,
                                            const std::string& input, const IndexTerms& terms,
                                            const ConfinedSuccessor& successor = {}) {
  if (terms.empty() || may_change_all_inputs(state, caller)) return {};
  const AccessControl access(state);
  for (const std::string& term : terms) {
    for (const AccessObject& reader : privileged_readers(state, term, successor)) {
      if (access.allows(caller, Right::host, reader)) continue;
      const bool is_seen = access.allows(caller, Right::view, reader);
      const std::string stop =
          access.allows(caller, Right::run, reader) ? "stop " + reader.job + " first, " : "";
      return {{.right = Right::host,
               .object = is_seen ? reader : AccessObject(),
               .cause = "this can change " + input + ", which " +
                        (is_seen ? reader.job : "another job") + " reads with host privileges: ",
               .advice = "use another name, " + stop + "or ask an operator to do this"}};
    }
  }
  return {};
}

}  // namespace

std::vector<AccessNeed> host_needs_of_secret(const ClusterState& state, const Caller& caller,
                                             const std::string& name) {
  return host_needs_of_input(state, caller, "the secret " + name, {"secret " + name});
}

std::vector<AccessNeed> host_needs_of_volume(const ClusterState& state, const Caller& caller,
                                             const std::string& name) {
  // Agents let these callers manage all volumes without asking about each.
  if (AccessControl(state).allows(caller, Right::agents, {})) return {};
  return host_needs_of_input(state, caller, "the volume " + name,
                             terms_of_volume(name, InputSide::writer));
}

std::vector<AccessNeed> host_needs_of_mounts(const ClusterState& state, const Caller& caller,
                                             const TaskSettings& settings, const std::string& owner,
                                             JobKind kind) {
  for (const VolumeMount& mount : settings.volumes) {
    if (mount.read_only) continue;
    auto needs = host_needs_of_input(state, caller, "the volume " + mount.source,
                                     terms_of_mount(settings, mount, owner, InputSide::writer),
                                     {owner, kind});
    if (!needs.empty()) return needs;
  }
  if (!settings.image_volumes) return {};
  return host_needs_of_input(state, caller, "the image's volumes", {"image of " + owner},
                             {owner, kind});
}

std::vector<AccessNeed> host_needs_of_writer(const ClusterState& state, const Caller& caller,
                                             const TaskKey& key) {
  const TaskRecord* task = state.find(key);
  if (task == nullptr || may_change_all_inputs(state, caller)) return {};
  const auto reads_earlier_stage = [](const StageSpec& stage) {
    return !stage.after.empty() && !host_privileges_of(stage.settings).empty();
  };
  const JobRecord* job = task->job ? state.find(task->job->job) : nullptr;
  if (job != nullptr && std::ranges::any_of(job->spec.stages, reads_earlier_stage) &&
      !AccessControl(state).allows(caller, Right::host, object_of(job->spec)))
    return {{Right::host, object_of(job->spec), "a later stage has host privileges: "}};
  const auto spec = wire::decode_task_spec(task->own_spec().view());
  return spec ? host_needs_of_mounts(state, caller, spec->settings) : std::vector<AccessNeed>();
}

}  // namespace cluster::registry
