#include "client/advice/diagnosis.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <string>
#include <utility>

#include "api/model/agent_names.hpp"
#include "client/advice/agent_findings.hpp"
#include "client/advice/backup_findings.hpp"
#include "client/advice/certificate_findings.hpp"
#include "client/advice/clock_findings.hpp"
#include "client/advice/directory_findings.hpp"
#include "client/advice/disk_findings.hpp"
#include "client/advice/lost_machines.hpp"
#include "client/advice/member_findings.hpp"
#include "client/advice/network_findings.hpp"
#include "client/advice/remedies.hpp"
#include "client/advice/restore_findings.hpp"
#include "client/advice/volume_findings.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

// Absent agents and unusable volumes have findings of their own.
AdvisedSteps steps_for_service(const Evidence& seen, const std::string& name) {
  AdvisedSteps steps = seen.agents == 0 ? capacity_steps(seen) : AdvisedSteps();
  steps.insert(steps.begin(), remark("`cluster why " + shell_word(name) + "` says more."));
  const auto volumes = std::ranges::find(seen.volumes, name, &ServiceVolumes::service);
  if (volumes == seen.volumes.end()) return steps;
  for (const wire::AgentRow& row : seen.agent_list.rows) {
    if (!row.connected || row.record.service == AgentRecord::Service::active ||
        !has_home_on(*volumes, row.record.id))
      continue;
    const std::string& agent = row.record.id.value();
    steps.push_back(advised({.kind = RemedyKind::reactivate_agent, .agent = agent},
                            "It has volumes on agent " + agent + ", which is out of service"));
    steps.push_back(advised({.kind = RemedyKind::evacuate_agent, .agent = agent}, "Or move them"));
  }
  return steps;
}

void look_at_services(const Evidence& seen, std::vector<Finding>& findings) {
  for (const SeenService& service : seen.unready_services) {
    findings.push_back(
        finding_with(seen, service.ready == 0 ? FindingSeverity::broken : FindingSeverity::advice,
                     fmt::format("Service {} has {} of {} ready{}.", service.name, service.ready,
                                 count_of(service.wanted, "instance"),
                                 service.message.empty() ? "" : ": " + service.message),
                     steps_for_service(seen, service.name)));
  }
  for (const auto& [service, loop] : seen.crash_loops) {
    findings.push_back({.severity = FindingSeverity::soon,
                        .what = fmt::format("Service {}: {}.", service, loop),
                        .todo = {"`cluster why " + shell_word(service) + "` says more."}});
  }
}

void look_at_gaps(const Evidence& seen, std::vector<Finding>& findings) {
  if (!seen.refusal.empty()) {
    findings.push_back({.severity = FindingSeverity::soon,
                        .what = "You may not see everything in this cluster, so more may be wrong.",
                        .todo = {seen.refusal}});
  }
  if (!seen.interruption.empty()) {
    findings.push_back(
        {.severity = FindingSeverity::soon,
         .what = "The diagnosis is incomplete: " + seen.interruption + ".",
         .todo = {"`cluster masters` shows which masters respond. Then try again."}});
  }
  for (const auto& [subject, error] : seen.failed_checks) {
    const bool is_refused = error.code == Errc::permission;
    findings.push_back(
        {.severity = is_refused ? FindingSeverity::advice : FindingSeverity::soon,
         .what = fmt::format("The diagnosis leaves out {}: {}.", subject,
                             is_refused ? "you lack the permission" : error.context),
         .todo = {is_refused ? "An administrator's `cluster doctor` examines this too."
                             : "Try again."}});
  }
}

void name_hosts(const Evidence& seen, std::vector<Finding>& findings) {
  std::map<std::string, std::string> hosts;
  for (const wire::AgentRow& row : seen.agent_list.rows)
    hosts[row.record.id.value()] = row.record.hostname;
  const HostOfAgent host_of = [&](const std::string& agent) { return hosts[agent]; };
  for (Finding& finding : findings) {
    add_host_names(finding.what, host_of);
    for (std::string& step : finding.todo) {
      if (!step.starts_with("cluster ")) add_host_names(step, host_of);  // That is a bare command.
    }
  }
}

}  // namespace

std::vector<Finding> diagnose(const Evidence& seen, std::vector<Finding> others) {
  std::vector<Finding> findings;
  // Among findings of one severity, causes come before their effects.
  for (const auto look :
       {look_at_clocks, look_at_masters, look_at_directories, look_at_certificates,
        look_at_restores, look_at_agents, look_at_full_disks, look_at_task_network, look_at_volumes,
        look_at_backups, look_at_services, look_at_gaps})
    look(seen, findings);
  std::ranges::move(others, std::back_inserter(findings));
  name_hosts(seen, findings);
  std::ranges::stable_sort(findings, {}, &Finding::severity);
  return findings;
}

}  // namespace cluster::calls

namespace cluster {

std::string findings_text(const std::vector<Finding>& findings) {
  if (findings.empty()) return "Nothing is wrong.\n";
  std::string text;
  for (const Finding& finding : findings) {
    text += (text.empty() ? "" : "\n") + terminal_line(finding.what) + "\n";
    for (std::size_t i = 0; i < finding.todo.size(); ++i) {
      text += "  " + std::to_string(i + 1) + ". " + terminal_line(finding.todo[i]) + "\n";
    }
  }
  return text;
}

}  // namespace cluster
