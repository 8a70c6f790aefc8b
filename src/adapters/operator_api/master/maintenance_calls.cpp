#include "adapters/operator_api/master/maintenance_calls.hpp"

#include <utility>
#include <vector>

#include "api/wire/maintenance_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "master/machine_maintenance.hpp"
#include "master/state/access_control.hpp"

namespace cluster::gateway {
namespace {

std::vector<ScheduledMachine> read_machines(
    const google::protobuf::RepeatedPtrField<mesos::MachineID>& ids) {
  std::vector<ScheduledMachine> machines;
  for (const mesos::MachineID& id : ids)
    machines.push_back({.hostname = id.hostname(), .ip = id.ip()});
  return machines;
}

MachineWindow read_machine_window(const mesos::Window& from) {
  const mesos::Unavailability& period = from.unavailability();
  MachineWindow window{.machines = read_machines(from.machine_ids()),
                       .start_nanoseconds = period.start().nanoseconds()};
  if (period.has_duration()) window.duration_nanoseconds = period.duration().nanoseconds();
  return window;
}

void write_machine(const ScheduledMachine& machine, mesos::MachineID& to) {
  if (!machine.hostname.empty()) to.set_hostname(machine.hostname);
  if (!machine.ip.empty()) to.set_ip(machine.ip);
}

void write_machine_window(const MachineWindow& window, mesos::Window& to) {
  for (const ScheduledMachine& machine : window.machines)
    write_machine(machine, *to.add_machine_ids());
  mesos::Unavailability& period = *to.mutable_unavailability();
  period.mutable_start()->set_nanoseconds(window.start_nanoseconds);
  if (window.duration_nanoseconds)
    period.mutable_duration()->set_nanoseconds(*window.duration_nanoseconds);
}

// A drain lets the instances of services run until they are replaced, but these machines go down.
std::vector<wire::AdminBody> kills_of_instances(const std::vector<ScheduledMachine>& machines,
                                                const ClusterState& state) {
  const MaintenanceSchedule named = indexed_schedule({MachineWindow{.machines = machines}});
  std::vector<wire::AdminBody> kills;
  for (const auto& [id, agent] : state.agents()) {
    const TasksOfAgent* tasks = state.tasks_of(id);
    if (tasks == nullptr || master::entries_for(named, agent).empty()) continue;
    for (const TaskKey& key : tasks->keys) {
      const TaskRecord& task = *state.find(key);
      const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
      if (job == nullptr || job->spec.service.empty() || is_terminal(task.status.state)) continue;
      kills.emplace_back(wire::KillTaskRequest{.framework = key.framework, .task = key.task});
    }
  }
  return kills;
}

}  // namespace

Changes maintenance_changes(const mesos::master::Call& call, const ClusterState& state) {
  Changes changes;
  wire::ChangeMaintenance request;
  if (call.type() == mesos::master::Call::START_MAINTENANCE) {
    request.action = wire::MaintenanceAction::down;
    request.machines = read_machines(call.start_maintenance().machines());
    changes.consequences = kills_of_instances(request.machines, state);
  } else if (call.type() == mesos::master::Call::STOP_MAINTENANCE) {
    request.action = wire::MaintenanceAction::up;
    request.machines = read_machines(call.stop_maintenance().machines());
  } else {
    for (const mesos::Window& window : call.update_maintenance_schedule().schedule().windows())
      request.windows.push_back(read_machine_window(window));
  }
  changes.requests.emplace_back(std::move(request));
  return changes;
}

bool reads_maintenance(const mesos::master::Call& call) {
  return call.type() == mesos::master::Call::GET_MAINTENANCE_SCHEDULE ||
         call.type() == mesos::master::Call::GET_MAINTENANCE_STATUS;
}

Result<mesos::master::Response> read_maintenance(const mesos::master::Call& call,
                                                 const ClusterState& state, const Caller& caller) {
  const registry::AccessControl access(state);
  if (!access.rights_of(caller).allows_some(Right::view))
    return Error{Errc::permission, access.refusal_without_object(caller, Right::view)};
  const std::vector<MachineWindow> windows = master::all_machine_windows(state);
  mesos::master::Response response;
  if (call.type() == mesos::master::Call::GET_MAINTENANCE_SCHEDULE) {
    response.set_type(mesos::master::Response::GET_MAINTENANCE_SCHEDULE);
    mesos::Schedule& schedule = *response.mutable_get_maintenance_schedule()->mutable_schedule();
    for (const MachineWindow& window : windows)
      write_machine_window(window, *schedule.add_windows());
    return response;
  }
  response.set_type(mesos::master::Response::GET_MAINTENANCE_STATUS);
  auto& status = *response.mutable_get_maintenance_status()->mutable_status();
  for (const MachineWindow& window : windows) {
    for (const ScheduledMachine& machine : window.machines) {
      write_machine(machine, machine.is_down() ? *status.add_down_machines()
                                               : *status.add_draining_machines()->mutable_id());
    }
  }
  return response;
}

}  // namespace cluster::gateway
