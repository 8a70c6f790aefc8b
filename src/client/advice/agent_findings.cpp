#include "client/advice/agent_findings.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <set>
#include <string>
#include <utility>

#include "api/model/job_file_move.hpp"
#include "client/advice/lost_machines.hpp"
#include "client/advice/remedies.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr const char* returning_agent_note =
    "Tasks of jobs continue if they still run and have no replacement. If it runs, its log says "
    "why it cannot connect, for example because a certificate has expired.";

// The masters wait for such instances, which therefore still count as ready.
void look_at_stranded_services(const Evidence& seen, std::vector<Finding>& findings) {
  std::map<std::string, std::set<std::string>> services;  // By agent.
  for (const ServiceVolumes& volumes : seen.volumes) {
    for (const VolumeHome& home : volumes.homes) {
      if (home.csi.driver.empty() && is_agent_away(seen, home.agent))
        services[home.agent].insert(volumes.service);
    }
  }
  for (const auto& [agent, names] : services) {
    AdvisedSteps steps{start_step(agent)};
    add_replacement_steps(seen, agent, {}, steps);
    findings.push_back(finding_with(
        seen, FindingSeverity::broken,
        fmt::format(
            "Instances of {} may be down: their volumes are on agent {}, which does not respond.",
            fmt::join(names, ", "), agent),
        std::move(steps)));
  }
}

// Returns the agents that the finding covers.
std::set<std::string> look_at_partition(const Evidence& seen, std::vector<Finding>& findings) {
  constexpr std::size_t named_max = 5;
  std::set<std::string> agents;
  std::string names;
  std::string message;
  for (const auto& [agent, problem] : seen.agent_problems) {
    if (problem.kind != wire::problem_partition) continue;
    message = problem.message;
    agents.insert(agent);
    if (agents.size() <= named_max) names += (names.empty() ? "" : ", ") + agent;
  }
  if (agents.empty()) return agents;
  if (agents.size() > named_max) names += " and others";
  AdvisedSteps steps{
      remark("Check the network between masters and agents. The agents' logs say why they cannot "
             "connect, for example because a certificate has expired."),
      advised({.kind = RemedyKind::start_machine, .agent = *agents.begin()},
              "Start agents that are down on their own directories")};
  add_replacement_steps(seen, *agents.begin(), {}, steps);
  findings.push_back(finding_with(
      seen, FindingSeverity::broken,
      fmt::format("The leader does not hear from {} of {} ({}): {}. They may still run.",
                  agents.size(), count_of(seen.agents, "agent"), names, message),
      std::move(steps)));
  return agents;
}

void look_at_absent_agents(const Evidence& seen, std::vector<Finding>& findings) {
  const std::set<std::string> cut_off = look_at_partition(seen, findings);
  for (const std::string& agent : seen.silent_agents) {
    if (cut_off.contains(agent)) continue;
    findings.push_back(finding_with(seen, FindingSeverity::soon,
                                    "Agent " + agent +
                                        " is not connected. Its tasks may still run; by default "
                                        "they count as lost after the agent timeout.",
                                    {start_step(agent, {}, returning_agent_note)}));
  }
  for (const auto& [agent, open_tasks] : seen.unreachable_agents) {
    const std::string tasks = open_tasks == 0 ? "Its tasks"
                                              : "The masters still wait for " +
                                                    count_of(open_tasks, "task") + " on it. Others";
    AdvisedSteps steps{start_step(agent, {}, returning_agent_note)};
    add_replacement_steps(seen, agent, {}, steps);
    findings.push_back(finding_with(seen, FindingSeverity::soon,
                                    fmt::format("Agent {} is unreachable. {} count as lost; those "
                                                "that were replaced are killed when it returns.",
                                                agent, tasks),
                                    std::move(steps)));
  }
}

// Reports what machines that have joined lack: support for images, or a host name of their own.
void look_at_joined_agents(const Evidence& seen, std::vector<Finding>& findings) {
  if (!seen.why_no_images.empty()) {
    findings.push_back(finding_with(seen, FindingSeverity::advice,
                                    "No agent can run images: " + seen.why_no_images + ".",
                                    {advised({},
                                             "`cluster agents --features` shows what each lacks. "
                                             "Install that, and restart its node")}));
  }
  for (const auto& [host, agents] : seen.agents_by_host) {
    if (agents.size() < 2) continue;
    findings.push_back(finding_with(
        seen, FindingSeverity::advice,
        fmt::format("{} agents have the host name {}, such as {} and {}. Placement rules take them "
                    "for one machine.",
                    agents.size(), host, agents[0], agents[1]),
        {advised({.kind = RemedyKind::rename_machine, .name = host + "-2", .agent = agents[1]},
                 "On one of their machines")}));
  }
}

AdvisedStep step_for_unhealthy(const std::string& agent, const std::string& kind) {
  const Remedy repair{.agent = agent};
  if (kind == "disk")
    return advised({.kind = RemedyKind::free_space, .agent = agent},
                   "Make room on its disk: it goes on by itself");
  if (kind == wire::problem_disk_stalled)
    return advised(repair, "Check that disk: `dmesg` on its machine",
                   "It returns by itself. Tasks that write to volumes wait for it.");
  if (kind == wire::problem_disk_failed)
    return advised(repair, "Repair or replace that disk, and restart its node",
                   "`dmesg` on its machine says more.");
  if (kind == "supervisor") return advised(repair, "Install the program again on its machine");
  if (kind == "registry")
    return advised(repair, "Check the registry and `--registry-auth`",
                   "`cluster tasks` shows the pulls that wait.");
  if (kind == "memory") return advised(repair, "See what uses the memory of its machine");
  if (kind == "scope")
    return advised(repair, "See `systemctl status cluster.slice` on its machine");
  if (kind == "shutdown")
    return advised({.kind = RemedyKind::wait}, "It gets tasks again when its machine is back");
  return advised(repair, "See its log", "The masters try it again at increasing intervals.");
}

Finding finding_of_agent_problem(const Evidence& seen, const std::string& agent,
                                 const wire::AgentProblem& problem) {
  const Remedy repair{.agent = agent};
  if (problem.kind == wire::problem_refused) {
    return finding_with(
        seen, FindingSeverity::soon,
        "Agent " + agent + " still tries to register, but it was declared gone.",
        {advised(repair, seen.is_joined
                             ? "Stop its node, and run `sudo cluster join TOKEN` there with a new "
                               "token, adding --as master for a master. It keeps its volumes"
                             : "Stop it, or start it with a new directory")});
  }
  if (problem.kind == wire::problem_outdated) {
    return finding_with(
        seen, FindingSeverity::broken,
        fmt::format("Agent {} is refused, because it is older than release 1.1.0.", agent),
        {advised(repair, "Upgrade it in the same directory", "Its tasks keep running.")});
  }
  if (problem.kind == wire::problem_unfenced) {
    return finding_with(seen, FindingSeverity::soon,
                        fmt::format("Agent {} is not fenced: {}.", agent, problem.message),
                        {advised(repair, "Restart its tasks that have volumes")});
  }
  if (problem.kind == wire::problem_returning || problem.kind == wire::problem_fenced) {
    return finding_with(
        seen, FindingSeverity::advice,
        fmt::format("Agent {} gets no tasks yet: {}.", agent, problem.message),
        {advised({.kind = RemedyKind::wait}, "Wait: this ends within the agent timeout")});
  }
  if (problem.kind == problem_job_files) {
    return finding_with(seen, FindingSeverity::advice,
                        fmt::format("Agent {} cannot leave yet: {}.", agent, problem.message),
                        {advised({.kind = RemedyKind::wait}, "Wait until they have moved")});
  }
  if (problem.kind == wire::problem_maintenance) {
    return finding_with(seen, FindingSeverity::advice,
                        fmt::format("Agent {} gets no tasks: {}.", agent, problem.message),
                        {advised(repair, "End the maintenance when the machine is ready")});
  }
  if (problem.kind == wire::problem_duplicate) {
    return finding_with(
        seen, FindingSeverity::broken,
        fmt::format("Two agents have the id {}: {}.", agent, problem.message),
        {advised(repair, "To use both, start the copy with an empty directory",
                 "Keep agents' directories out of machine images."),
         advised(repair, "To replace the original, stop it: the copy then takes over")});
  }
  // Only the next launch can clear a failed one, and an idle agent may never get it.
  const FindingSeverity caution =
      problem.kind == "launches" ? FindingSeverity::advice : FindingSeverity::soon;
  return finding_with(
      seen, problem.blocks_launches ? FindingSeverity::broken : caution,
      fmt::format("Agent {} gets {}: {}.", agent,
                  problem.blocks_launches ? "no tasks" : "tasks only when no other has room",
                  problem.message),
      {step_for_unhealthy(agent, problem.kind)});
}

}  // namespace

void look_at_agents(const Evidence& seen, std::vector<Finding>& findings) {
  look_at_stranded_services(seen, findings);
  look_at_absent_agents(seen, findings);
  if (seen.is_joined) look_at_joined_agents(seen, findings);
  for (const auto& [agent, problem] : seen.agent_problems) {
    if (problem.kind != wire::problem_partition && problem.kind != wire::problem_network)
      findings.push_back(finding_of_agent_problem(seen, agent, problem));
  }
  for (const auto& [agent, outputs] : seen.outputs_at_risk) {
    findings.push_back(finding_with(
        seen, FindingSeverity::advice,
        fmt::format("Agent {} is out of service, and later tasks need its outputs of {}.", agent,
                    outputs),
        {advised({.kind = RemedyKind::wait},
                 "If it does not run when these tasks start, the outputs are computed again")}));
  }
  for (const wire::JobFileHolder& held : seen.job_files) {
    if (held.problem.empty()) continue;
    findings.push_back(finding_with(
        seen, held.is_awaited ? FindingSeverity::soon : FindingSeverity::advice,
        fmt::format("If agent {} leaves, {} are lost: {}.", held.agent, held.files, held.problem),
        {advised({.agent = held.agent},
                 "Keep it running until they have moved, or save them with `cluster outputs` and "
                 "`cluster logs`"),
         remark("They need an agent outside of pools with free disk space, which may be "
                "deactivated. Without one, a pool deletes them after `keep_outputs`.")}));
  }
  if (seen.agents > 0 && seen.active_agents == 0) {
    findings.push_back(finding_with(seen, FindingSeverity::soon,
                                    "No agent gets new tasks: all are draining or deactivated.",
                                    capacity_steps(seen)));
  }
}

}  // namespace cluster::calls
