#include "client/doctor/agent_findings.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr const char* start_agent_advice =
    "Check its network, or start it on its own directory. Tasks of jobs continue if they still run "
    "and have no replacement. If it runs, its log says why it cannot connect, for example because "
    "a certificate has expired.";

// The masters wait for such instances, which therefore still count as ready.
void look_at_stranded_services(const Evidence& seen, std::vector<Finding>& findings) {
  std::map<std::string, std::set<std::string>> services;  // By agent.
  for (const ServiceVolumes& volumes : seen.volumes) {
    for (const VolumeHome& home : volumes.homes) {
      if (home.csi.driver.empty() && (seen.unreachable_agents.contains(home.agent) ||
                                      std::ranges::count(seen.silent_agents, home.agent) > 0))
        services[home.agent].insert(volumes.service);
    }
  }
  for (const auto& [agent, names] : services) {
    findings.push_back(
        {.severity = FindingSeverity::broken,
         .what = fmt::format(
             "Instances of {} may be down: their volumes are on agent {}, which does not respond.",
             fmt::join(names, ", "), agent),
         .todo = {seen.is_joined ? start_node_advice : "Start it on its own directory.",
                  replacement_advice(agent)}});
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
  findings.push_back(
      {.severity = FindingSeverity::broken,
       .what = fmt::format("The leader does not hear from {} of {} ({}): {}. They may still run.",
                           agents.size(), count_of(seen.agents, "agent"), names, message),
       .todo = {"Check the network between masters and agents. The agents' logs say why they "
                "cannot connect, for example because a certificate has expired.",
                "Start agents that are down on their own directories.",
                replacement_advice(*agents.begin())}});
  return agents;
}

}  // namespace

std::string replacement_advice(const std::string& machine) {
  return "If the machine is lost for good: `cluster replace-machine " + shell_word(machine) +
         "`. Its volumes go back to their last backups; --dry-run shows how old those are.";
}

void look_at_joined_agents(const Evidence& seen, std::vector<Finding>& findings) {
  if (!seen.is_joined) return;
  if (!seen.why_no_images.empty()) {
    findings.push_back({.severity = FindingSeverity::advice,
                        .what = "No agent can run images: " + seen.why_no_images + ".",
                        .todo = {"`cluster agents --features` shows what each lacks. Install that, "
                                 "and restart its node."}});
  }
  for (const auto& [host, agents] : seen.agents_by_host) {
    if (agents.size() < 2) continue;
    findings.push_back({.severity = FindingSeverity::advice,
                        .what = fmt::format("{} agents have the host name {}, such as {} and {}. "
                                            "Placement rules take them for one machine.",
                                            agents.size(), host, agents[0], agents[1]),
                        .todo = {"On one of their machines: `sudo cluster join --hostname " +
                                 shell_word(host + "-2") + "`."}});
  }
}

bool is_about_absence(const wire::AgentProblem& problem) {
  return problem.kind == wire::problem_partition || problem.kind == wire::problem_duplicate ||
         problem.kind == wire::problem_returning || problem.kind == wire::problem_maintenance;
}

void look_at_absent_agents(const Evidence& seen, std::vector<Finding>& findings) {
  look_at_stranded_services(seen, findings);
  const std::set<std::string> cut_off = look_at_partition(seen, findings);
  for (const std::string& agent : seen.silent_agents) {
    if (cut_off.contains(agent)) continue;
    findings.push_back({.severity = FindingSeverity::soon,
                        .what = "Agent " + agent +
                                " is not connected. Its tasks may still run; by default they count "
                                "as lost after the agent timeout.",
                        .todo = {start_agent_advice}});
  }
  for (const auto& [agent, open_tasks] : seen.unreachable_agents) {
    const std::string tasks = open_tasks == 0 ? "Its tasks"
                                              : "The masters still wait for " +
                                                    count_of(open_tasks, "task") + " on it. Others";
    findings.push_back(
        {.severity = FindingSeverity::soon,
         .what = fmt::format("Agent {} is unreachable. {} count as lost; those that "
                             "were replaced are killed when it returns.",
                             agent, tasks),
         .todo = {start_agent_advice, replacement_advice(agent),
                  "To give its volumes up instead: `cluster agents gone " + agent + "`."}});
  }
  for (const auto& [agent, problem] : seen.agent_problems) {
    if (problem.kind == wire::problem_returning) {
      findings.push_back(
          {.severity = FindingSeverity::advice,
           .what = fmt::format("Agent {} gets no tasks yet: {}.", agent, problem.message),
           .todo = {"Wait: this ends within the agent timeout."}});
    } else if (problem.kind == wire::problem_maintenance) {
      findings.push_back(
          {.severity = FindingSeverity::advice,
           .what = fmt::format("Agent {} gets no tasks: {}.", agent, problem.message),
           .todo = {"End the maintenance when the machine is ready."}});
    } else if (problem.kind == wire::problem_duplicate) {
      findings.push_back(
          {.severity = FindingSeverity::broken,
           .what = fmt::format("Two agents have the id {}: {}.", agent, problem.message),
           .todo = {"To use both, start the copy with an empty directory. Keep agents' directories "
                    "out of machine images.",
                    "To replace the original, stop it: the copy then takes over."}});
    }
  }
}

}  // namespace cluster::calls
