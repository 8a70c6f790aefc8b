// Launches of tasks, and the custom executors that run some of them.
#include <algorithm>
#include <utility>

#include "adapters/mesos/ids.hpp"
#include "adapters/operator_api/reservations.hpp"
#include "adapters/scheduler_api/executor_spec.hpp"
#include "adapters/scheduler_api/session.hpp"
#include "adapters/scheduler_api/stream_id.hpp"
#include "adapters/scheduler_api/task_groups.hpp"
#include "api/wire/spec_codec.hpp"
#include "cluster/usage.hpp"

namespace cluster::gateway {
namespace {

// Every task here needs resources, and Mesos' executors may have none. Such an executor takes this
// much from its first task.
constexpr Scalar executor_share = Scalar::thousandths(1);

// Takes the share from what the first task uses, if that has more.
AgentResources take_share(AgentResources& used) {
  Resources share;
  if (used.unreserved.scalar(revocable_cpus) > executor_share) {
    share.set(revocable_cpus, executor_share);
    used.unreserved -= share;
    return {.unreserved = share};
  }
  share.set("cpus", executor_share);
  const auto has_more = [](const Resources& of) { return of.cpus() > executor_share; };
  const auto reserved = std::ranges::find_if(
      used.reserved, [&](const Reservation& one) { return has_more(one.resources); });
  if (!has_more(used.unreserved) && reserved != used.reserved.end()) {
    reserved->resources -= share;
    return {.reserved = {{reserved->holders, share}}};
  }
  if (has_more(used.unreserved)) used.unreserved -= share;
  return {.unreserved = share};
}

// As Mesos says it; empty if a task and its new executor can use these resources together.
std::string problem_of_mixture(Resources all, const Resources& of_executor) {
  if (!all.compatible(of_executor)) {
    return "The task and its executor have different types of the same resource";
  }
  all += of_executor;
  for (const auto& [name, value] : all.values()) {
    if (all.values().contains(std::string(revocable_prefix) + name)) {
      return "Cannot use both revocable and non-revocable '" + name + "' at the same time";
    }
  }
  return {};
}

}  // namespace

void SchedulerSession::launch(const mesos::TaskInfo& task, OfferNote& offer,
                              std::vector<MasterLink::Launch>& launches) {
  const std::size_t before = launches.size();
  if (std::string problem = try_launch(task, offer, {}, launches); !problem.empty()) {
    return send(refused_event(task.task_id(), &task.agent_id(), mesos::TASK_ERROR,
                              mesos::TaskStatus::REASON_TASK_INVALID, problem));
  }
  // The master refuses what the offers do not have.
  for (std::size_t i = before; i < launches.size(); ++i)
    offer.resources.take(launches[i].resources);
}

void SchedulerSession::launch_group(const mesos::Offer::Operation::LaunchGroup& group,
                                    OfferNote& offer, std::vector<MasterLink::Launch>& launches) {
  const std::size_t before = launches.size();
  std::string problem = try_launch_group(group, offer, launches);
  const auto begin = launches.begin() + static_cast<std::ptrdiff_t>(before);
  AgentResources rest = offer.resources;
  for (auto launch = begin; launch != launches.end() && problem.empty(); ++launch) {
    problem = rest.take(launch->resources);
  }
  if (problem.empty()) {
    offer.resources = std::move(rest);
    std::vector<TaskId> tasks;
    ++last_group_;
    for (auto launch = begin; launch != launches.end(); ++launch) {
      launch->group = last_group_;
      tasks.push_back(launch->task);
    }
    if (tasks.size() > 1) starting_groups_.push_back(std::move(tasks));
    return;
  }
  for (auto launch = begin; launch != launches.end(); ++launch) {
    std::erase_if(executors_, [&](const auto& one) { return one.second.task == launch->task; });
  }
  launches.erase(begin, launches.end());
  for (const mesos::TaskInfo& task : group.task_group().tasks()) {
    send(refused_event(task.task_id(), &task.agent_id(), mesos::TASK_ERROR,
                       mesos::TaskStatus::REASON_TASK_GROUP_INVALID, problem));
  }
}

std::string SchedulerSession::try_launch_group(const mesos::Offer::Operation::LaunchGroup& group,
                                               const OfferNote& offer,
                                               std::vector<MasterLink::Launch>& launches) {
  const auto& tasks = group.task_group().tasks();
  const mesos::ExecutorInfo& executor = group.executor();
  const bool is_custom = executor.type() == mesos::ExecutorInfo::CUSTOM || executor.has_command();
  if (!is_custom && executor.container().network_infos_size() > 0) {
    return "This cluster does not run groups with a network of their own";
  }
  // A framework may use the ids of tasks again.
  const bool is_tied = tasks.size() > 1 && !is_custom;
  Group tied;
  if (is_tied) tied.name = tasks[0].task_id().value() + " " + make_stream_id();
  if (!is_custom) tied.executor = executor.executor_id().value();
  for (mesos::TaskInfo task : tasks) {
    if (is_custom) *task.mutable_executor() = executor;
    if (std::string problem = try_launch(task, offer, tied, launches); !problem.empty()) {
      return "Task '" + task.task_id().value() + "' is invalid: " + problem;
    }
  }
  return {};
}

void SchedulerSession::end_refused_group(const TaskStatus& status) {
  const auto group = std::ranges::find_if(starting_groups_, [&](const std::vector<TaskId>& tasks) {
    return std::ranges::find(tasks, status.task) != tasks.end();
  });
  if (group == starting_groups_.end()) return;
  // The agents' updates have numbers. What the master refuses comes before any of them.
  if (status.sequence == 0 && is_terminal(status.state)) link_->kill_known(*group);
  starting_groups_.erase(group);
}

std::string SchedulerSession::try_launch(const mesos::TaskInfo& task, const OfferNote& offer,
                                         const Group& group,
                                         std::vector<MasterLink::Launch>& launches) {
  const std::string& id = task.task_id().value();
  if (std::string problem = mesos::problem_of_id("TaskID", id); !problem.empty()) return problem;
  if (mesos::to_cluster_id(task.agent_id().value()) != offer.agent.value()) {
    return "Task uses invalid agent " + task.agent_id().value() + " while agent " +
           mesos::to_mesos_id(offer.agent.value()) + " is expected";
  }
  if (task.has_command() == task.has_executor()) {
    return "Task should have at least one (but not both) of CommandInfo or ExecutorInfo present";
  }
  const TaskOrigin origin{.framework = info_,
                          .role = offer.role,
                          .can_set_user = offer.can_set_user,
                          .agent = offer.agent,
                          .http = offer.http,
                          .executor = group.executor,
                          .ignores_user = offer.ignores_user};
  auto spec = to_task_spec(task, origin);
  if (!spec) return spec.error().context;
  const bool is_repeated = std::ranges::any_of(
      launches, [&](const MasterLink::Launch& one) { return one.task == spec->id; });
  if (is_repeated) return "Task has duplicate ID: " + id;
  if (!group.name.empty()) spec->labels[group_label] = group.name;
  AgentResources used{.unreserved = spec->resources};
  if (has_reserved(task.resources())) used = *read_resources(task.resources());
  std::optional<MasterLink::Launch> executor;
  if (task.has_executor()) {
    std::string problem = give_to_executor(task.executor(), offer, origin, *spec, used, executor);
    if (!problem.empty()) return problem;
  }
  std::string problem =
      problem_of_mixture(used.total(), executor ? executor->resources.total() : Resources());
  if (problem.empty()) problem = wire::problem_of(*spec);
  if (!problem.empty()) {
    if (executor) executors_.erase({offer.agent, task.executor().executor_id().value()});
    return problem;
  }
  if (executor) launches.push_back(*std::move(executor));
  Bytes encoded = wire::encode(*spec);
  launches.push_back(
      {.task = std::move(spec->id), .spec = std::move(encoded), .resources = std::move(used)});
  return {};
}

// Finds the executor on the offer's agent, or sets `launch` to start it there.
std::string SchedulerSession::give_to_executor(const mesos::ExecutorInfo& info,
                                               const OfferNote& offer, const TaskOrigin& origin,
                                               TaskSpec& spec, AgentResources& used,
                                               std::optional<MasterLink::Launch>& launch) {
  const std::string& id = info.executor_id().value();
  if (std::string problem = mesos::problem_of_id("ExecutorID", id); !problem.empty()) {
    return problem;
  }
  if (info.has_framework_id() && info.framework_id().value() != id_) {
    return "ExecutorInfo has an invalid FrameworkID (Actual: " + info.framework_id().value() +
           " vs Expected: " + id_ + ")";
  }
  if (!info.has_command()) return "'ExecutorInfo.command' must be set for 'CUSTOM' executor";
  const std::string own = completed(info, info_).SerializeAsString();
  const auto running = executors_.find({offer.agent, id});
  spec.command.argv = {"true"};  // Not run: the executor gets the task.
  if (running != executors_.end() && running->second.role != offer.role) {
    return "Executor '" + id + "' runs on resources of the role '" + running->second.role +
           "', but the offer is for the role '" + offer.role + "'";
  }
  if (running != executors_.end()) {
    spec.settings.executor = running->second.task.value();
    return running->second.info == own
               ? ""
               : "ExecutorInfo is not compatible with existing ExecutorInfo with same ExecutorID";
  }
  const TaskId task(mesos::executor_task_id(id, make_stream_id().substr(0, 8)));
  auto made = to_executor_spec(info, origin, task);
  if (!made) return made.error().context;
  AgentResources its = *read_resources(info.resources());
  if (made->resources.empty()) {
    its.add(take_share(used));
    made->resources = its.total();
    spec.resources = used.total();
  }
  if (std::string problem = wire::problem_of(*made); !problem.empty()) return problem;
  executors_[{offer.agent, id}] = {.role = offer.role, .task = task, .info = own};
  spec.settings.executor = task.value();
  launch = {.task = task, .spec = wire::encode(*made), .resources = std::move(its)};
  return {};
}

void SchedulerSession::on(const KnownExecutor& known) {
  const auto id = mesos::executor_id_of(known.task.value());
  auto spec = wire::decode_task_spec(known.spec.view());
  if (!id || !spec) return;
  executors_[{known.agent, *id}] = {
      .role = known.role, .task = known.task, .info = executor_info_in(*spec)};
}

void SchedulerSession::on_executor_end(const TaskStatus& status, const std::string& executor) {
  const auto known = executors_.find({status.agent, executor});
  if (known != executors_.end() && known->second.task == status.task) executors_.erase(known);
  SchedulerEvent event;
  event.set_type(SchedulerEvent::FAILURE);
  event.mutable_failure()->mutable_executor_id()->set_value(executor);
  event.mutable_failure()->mutable_agent_id()->set_value(mesos::to_mesos_id(status.agent.value()));
  // As wait(2) reports it.
  const TaskExit exit = status.exit.value_or(TaskExit{});
  event.mutable_failure()->set_status(exit.signal != 0 ? exit.signal : exit.code << 8);
  send(event);
}

void SchedulerSession::on(const wire::ExecutorMessage& message) {
  const auto executor = mesos::executor_id_of(message.executor.value());
  if (!executor) return;
  SchedulerEvent event;
  event.set_type(SchedulerEvent::MESSAGE);
  auto& told = *event.mutable_message();
  told.mutable_agent_id()->set_value(mesos::to_mesos_id(message.agent.value()));
  told.mutable_executor_id()->set_value(*executor);
  told.set_data(message.data.data(), message.data.size());
  send(event);
}

const SchedulerSession::ExecutorNote* SchedulerSession::find_executor(
    const mesos::AgentID& agent, const mesos::ExecutorID& executor) const {
  const auto known =
      executors_.find({AgentId(mesos::to_cluster_id(agent.value())), executor.value()});
  return known == executors_.end() ? nullptr : &known->second;
}

}  // namespace cluster::gateway
