// Lists where services can be reached: the running instances of services, and of jobs of kind
// `service` that belong to none. Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/lists/service_lists.hpp"
#include "api/wire/service_messages.hpp"
#include "base/bytes/row_hash.hpp"
#include "master/operator/queries/listed_rows.hpp"
#include "master/state/access_control.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

struct InstanceSources {
  const ClusterState& state;
  // Returns a task's status, including its agent's latest report.
  std::function<TaskStatus(const TaskRecord&)> status_of;
  // True if the agent is connected to this leader, and has reported its tasks.
  std::function<bool(const AgentId&)> has_reported;
  // Returns the address at which others reach the agent's machine.
  std::function<std::string(const AgentRecord&)> address_of;
  // True if the agent has said that it carries out `allow_from`.
  std::function<bool(const AgentId&)> limits_clients{};
};

class ClientMachines;

struct InstanceList {
  // The cursor depends only on the rows, so it stays valid when another master leads.
  wire::InstanceRows rows{};
  // False: nobody has reported yet how some launched tasks are. Those on agents that are silent
  // since this leader began are listed as ready, because most of them are: only the masters have
  // changed.
  bool is_complete = true;
  registry::Digest digest{};          // Describes the rows; zeros: a group without instances.
  bool awaits_agents = false;         // It is incomplete because of silent agents.
  std::vector<std::string> routed{};  // For `exposed`: all services that claim routes.
  bool is_unchanged = false;          // For `list_group`: `rows` and `digest` are left empty.
  std::size_t tasks_read = 0;
};

// Returns the text that stands for rows in cursors.
std::string cursor_of(const registry::Digest&);

// Returns the instances that clients may use, or may soon use. An instance that is not wanted any
// more, or whose kill was requested, is missing although it still runs.
//
// The new version of a `blue_green` deployment is listed as "NAME-next" until it replaces the old
// one. A job that belongs to no service is listed under its name if its id begins with that name,
// and otherwise under its id, so that nobody can add instances to the service of somebody else.
//
// The request's `service` is a name in the list; empty: all.
InstanceList list_instances(const InstanceSources&, const wire::GetInstances&,
                            const registry::CallerRights&);

// Returns the group of a job's instances: names in the list depend on the other jobs of a group,
// and on no others.
const std::string& group_of(const JobRecord&);
// Returns the jobs of a group that may have instances or launched tasks.
std::vector<const JobRecord*> jobs_of_group(const ClusterState&, std::string_view group);
// Lists the instances of jobs that are all those of their groups, for requests for `changes`. Only
// the first instance of each job has its `client_machines`. `listed` describes the `earlier` rows,
// and afterwards the present ones.
InstanceList list_group(const InstanceSources&, const std::vector<const JobRecord*>&,
                        ClientMachines&, std::span<const wire::InstanceRow> earlier,
                        ListedJobs& listed);

}  // namespace cluster::operators
