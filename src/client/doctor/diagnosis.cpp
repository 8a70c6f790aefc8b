#include "client/doctor/diagnosis.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "api/model/feature_set.hpp"
#include "client/doctor/agent_findings.hpp"
#include "client/doctor/certificate_findings.hpp"
#include "client/doctor/network_findings.hpp"
#include "client/doctor/volume_findings.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

// With less space, a segment and a snapshot may not fit.
constexpr std::uint64_t free_min = 256u << 20;

std::string member_text(const SeenMember& member) {
  return fmt::format("member {} ({})", member.id.value(), to_string(member.endpoint));
}

std::string members_text(const std::vector<SeenMember>& members) {
  std::string text;
  for (const SeenMember& member : members) {
    text += (text.empty() ? "" : ", ") + member_text(member);
  }
  return text;
}

bool has_vote(const SeenMember& member) { return member.role != MemberRole::learner; }

// Returns the directory of a member with the most recent data.
const SeenDirectory* best_survivor(const Evidence& seen) {
  const SeenDirectory* best = nullptr;
  for (const SeenDirectory& one : seen.directories) {
    if (one.problem || !one.member || one.members.empty()) continue;
    if (best == nullptr ||
        std::pair(one.chosen_end, one.end) > std::pair(best->chosen_end, best->end))
      best = &one;
  }
  return best;
}

constexpr const char* join_master_advice =
    "`cluster join-tokens create master` prints a token; on another machine, run `sudo cluster "
    "join --as master` with it.";

std::string recovery_advice(const Evidence& seen) {
  const auto best = std::ranges::max_element(seen.members, {}, [](const SeenMember& member) {
    return std::tuple(member.is_up, member.role != MemberRole::witness, member.log_end);
  });
  const auto own = std::ranges::find(seen.directories, best->id, &SeenDirectory::member);
  const bool is_here = own != seen.directories.end();
  return fmt::format(
      "Only if they are lost for good, on the machine of {}: `{}cluster recover --in-place{}`. It "
      "keeps its agent, tasks and volumes; changes that it has not received are lost.",
      member_text(*best), is_here ? "" : "sudo ", is_here ? " " + shell_word(own->path) : "");
}

Finding lost_quorum(const Evidence& seen, std::size_t voters, const std::vector<SeenMember>& down) {
  const std::size_t up = voters - down.size();
  const std::size_t needed = voters / 2 + 1;
  const std::size_t missing = needed - up;
  Finding finding{
      .severity = FindingSeverity::stopped,
      .what = fmt::format("The cluster decides nothing: {} of {} {}, and {} are needed. What was "
                          "acknowledged is safe on the others' disks.",
                          up, count_of(voters, "voter"), up == 1 ? "answers" : "answer", needed)};
  const std::string which = down.size() > missing ? fmt::format("any {} of ", missing) : "";
  finding.todo.push_back(
      fmt::format("Bring back {}{}: start them on their own directories. Nothing is lost then.",
                  which, members_text(down)));
  // The next steps may lose data, so they are suggested only if a member has confirmed the loss.
  if (!seen.is_loss_confirmed) {
    finding.todo.push_back(
        "No member has confirmed this. Run `cluster doctor DIR` on the members' machines, with the "
        "directory of each, before anything else is done.");
    return finding;
  }
  if (seen.is_joined) {
    finding.todo.push_back(recovery_advice(seen));
    return finding;
  }
  const SeenDirectory* survivor = best_survivor(seen);
  const std::string path = survivor ? shell_word(survivor->path) : "DIR";
  finding.todo.push_back(
      fmt::format("Only where their disks are gone for good: `cluster recover {}` shows what {} "
                  "has, and changes nothing.",
                  path, survivor ? "the best survivor named here" : "a survivor, DIR, "));
  finding.todo.push_back("After that, and knowing what is lost: `cluster recover " + path +
                         " --force-new-cluster --dir NEW --listen HOST:PORT`.");
  return finding;
}

void look_at_members(const Evidence& seen, std::vector<Finding>& findings) {
  std::vector<SeenMember> down, learners_down;
  std::size_t voters = 0;
  for (const SeenMember& member : seen.members) {
    voters += has_vote(member) ? 1 : 0;
    if (!member.is_up) (has_vote(member) ? down : learners_down).push_back(member);
  }
  if (voters == 0) return;
  const std::size_t up = voters - down.size();
  const std::size_t needed = voters / 2 + 1;
  if (up < needed) {
    findings.push_back(lost_quorum(seen, voters, down));
    return;
  }
  if (!seen.leader) {
    findings.push_back(
        {.severity = FindingSeverity::stopped,
         .what =
             fmt::format("Nobody leads, though {} of {} answer.", up, count_of(voters, "voter")),
         .todo = {"Wait a few seconds: an election takes no longer.",
                  "Where it lasts, see whether they reach each other: `cluster masters`, and the "
                  "lines \"cannot reach member\" in their logs."}});
  }
  for (const auto& member : down) {
    Finding finding{.severity = up == needed ? FindingSeverity::broken : FindingSeverity::soon,
                    .what = member_text(member) + " does not answer" +
                            (member.problem.empty() ? "." : ": " + member.problem + ".")};
    finding.what.front() = 'M';
    if (up == needed) finding.what += " The loss of one more stops the cluster.";
    finding.todo = {"Start it on its own directory.",
                    fmt::format("Where its disk is gone: `cluster members add HOST:PORT`, start "
                                "the newcomer, then `cluster members replace --wait 60s {} NEW`.",
                                member.id.value())};
    if (seen.is_joined) {
      finding.todo = {start_node_advice, replacement_advice(std::to_string(member.id.value())),
                      join_master_advice};
    }
    findings.push_back(std::move(finding));
  }
  for (const auto& member : learners_down) {
    findings.push_back({.severity = FindingSeverity::soon,
                        .what = fmt::format("Learner {} ({}) does not answer.", member.id.value(),
                                            to_string(member.endpoint)),
                        .todo = {fmt::format("Start it, or `cluster {} {}`.",
                                             seen.is_joined ? "replace-machine" : "members remove",
                                             member.id.value())}});
  }
  if (voters == 1) {
    findings.push_back(
        {.severity = FindingSeverity::advice,
         .what = "There is one voter: its disk is the only copy.",
         .todo = {seen.is_joined ? std::string("Add two masters: ") + join_master_advice
                                 : "Add two members: `cluster members add HOST:PORT`, or after "
                                   "`cluster create`: `cluster join --as master`."}});
  } else if (voters % 2 == 0) {
    findings.push_back(
        {.severity = FindingSeverity::advice,
         .what = fmt::format("{} voters survive no more losses than {} do.", voters, voters - 1),
         .todo = {seen.is_joined ? std::string("Add a master: ") + join_master_advice
                                 : "Add one, or remove one: `cluster members --help`."}});
  }
}

void look_at_running_member(const SeenMember& member, NodeId leader,
                            std::vector<Finding>& findings) {
  const std::string name =
      fmt::format("Member {} ({})", member.id.value(), to_string(member.endpoint));
  const std::string lag = count_of(member.behind, "entry") + " behind";
  if (member.is_cut_off) {
    findings.push_back(
        {.severity = has_vote(member) ? FindingSeverity::broken : FindingSeverity::soon,
         .what = fmt::format("{} is cut off from the leader, member {}{}.", name, leader.value(),
                             member.behind == 0 ? "" : ", and is " + lag),
         .todo = {"Check the network between them in both directions, and their logs for \"cannot "
                  "reach member\". It catches up by itself."}});
  } else if (member.behind > 0) {
    findings.push_back({.severity = FindingSeverity::soon,
                        .what = fmt::format("{} is {} the leader.", name, lag),
                        .todo = {"Watch `cluster masters`. If the gap does not shrink, check its "
                                 "disk and its network."}});
  }
  if (member.id == leader && !member.needed_features.empty()) {
    findings.push_back(
        {.severity = FindingSeverity::broken,
         .what = fmt::format("{} leads without features that the cluster uses: {}. Their objects "
                             "are kept, but nothing manages them.",
                             name, fmt::join(member.needed_features, ", ")),
         .todo = {"Start a master that has these features. It takes over by itself.",
                  "Or link " + feature_libraries(member.needed_features) +
                      " into this master's program, and name the features in Node::open_with."}});
  }
  if (member.missing_keys.empty()) return;
  findings.push_back(
      {.severity = member.id == leader ? FindingSeverity::broken : FindingSeverity::soon,
       .what = fmt::format("{} lacks the key {} of stored secrets. While it leads, tasks with "
                           "these secrets cannot start.",
                           name, fmt::join(member.missing_keys, ", ")),
       .todo = {"Copy secrets.key into its directory of --certs, or to its --secrets-key FILE. It "
                "needs a restart only if it has neither option.",
                "If the key is lost, set the secrets again: `cluster secrets` lists them."}});
}

void look_at_versions(const Evidence& seen, std::vector<Finding>& findings) {
  std::vector<std::string> versions;
  for (const SeenMember& member : seen.members) {
    if (!member.version.empty()) versions.push_back(member.version);
  }
  std::sort(versions.begin(), versions.end());
  versions.erase(std::unique(versions.begin(), versions.end()), versions.end());
  if (versions.size() < 2) return;
  std::string text;
  for (const std::string& version : versions) text += (text.empty() ? "" : ", ") + version;
  findings.push_back({.severity = FindingSeverity::advice,
                      .what = "The members run different versions: " + text + ".",
                      .todo = {"Finish the upgrade, one member after another."}});
}

// Reports problems of a running node that concern only the node itself.
void look_at_node(const SeenDirectory& directory, std::vector<Finding>& findings) {
  const NodeStatus& node = *directory.node;
  FindingSeverity severity = FindingSeverity::soon;
  switch (node.state) {
    case NodeState::serving: return;
    case NodeState::no_quorum:
    case NodeState::electing: return;  // The findings about the cluster explain this better.
    case NodeState::failed: severity = FindingSeverity::broken; break;
    case NodeState::forming: severity = FindingSeverity::stopped; break;
    case NodeState::joining:
    case NodeState::closed: break;
  }
  Finding finding{.severity = severity,
                  .what = fmt::format("The node in {} is {}: {}.", directory.path,
                                      word_of(node.state), node.reason)};
  if (!node.advice.empty()) finding.todo.push_back(node.advice + ".");
  findings.push_back(std::move(finding));
}

void look_at_directory(const SeenDirectory& directory, std::vector<Finding>& findings) {
  if (directory.bytes_free && *directory.bytes_free < free_min) {
    findings.push_back({.severity = FindingSeverity::broken,
                        .what = fmt::format("The disk of {} has {} MiB left. On a full disk, a "
                                            "master stops once its reserve is used up.",
                                            directory.path, *directory.bytes_free >> 20),
                        .todo = {"Make room on it, before anything is started there."}});
  }
  if (directory.node) {
    look_at_node(directory, findings);
    if (!directory.problem || directory.problem->code != Errc::wrong_cluster) return;
  }
  if (directory.problem && directory.problem->code == Errc::not_found) {
    findings.push_back({.severity = FindingSeverity::soon,
                        .what = directory.path + " is no member's directory, or not yet.",
                        .todo = {"Start the program whose it is, or name another directory."}});
  } else if (directory.problem && directory.problem->code == Errc::conflict) {
    findings.push_back({.severity = FindingSeverity::stopped,
                        .what = "No node can start in " + directory.path + ".",
                        .todo = {"First, " + directory.problem->context + "."}});
  } else if (directory.problem) {
    findings.push_back(
        {.severity = FindingSeverity::broken,
         .what = directory.path + ": " + directory.problem->message() + ".",
         .todo = {"See the sentence above. As long as a majority of the others is up, "
                  "a new member with an empty directory can take its place."}});
  } else if (!directory.is_in_use) {
    findings.push_back(
        {.severity = FindingSeverity::soon,
         .what = fmt::format("No node runs on {}, which is member {}'s.", directory.path,
                             directory.member.value()),
         .todo = {directory.is_joined
                      ? "Start it: `cluster join --dir " + shell_word(directory.path) + "`."
                      : "Start it: the program that made it, or `cluster master --dir " +
                            shell_word(directory.path) + " --certs ...`."}});
  }
}

void look_at_crash_loops(const Evidence& seen, std::vector<Finding>& findings) {
  for (const auto& [service, loop] : seen.crash_loops) {
    findings.push_back({.severity = FindingSeverity::soon,
                        .what = fmt::format("Service {}: {}.", service, loop),
                        .todo = {"`cluster why " + shell_word(service) + "` says more."}});
  }
}

std::string advice_for(const wire::AgentProblem& problem) {
  if (problem.kind == "disk") return "Make room on its disk: it goes on by itself.";
  if (problem.kind == "supervisor") return "Install the program again on its machine.";
  if (problem.kind == "registry") {
    return "Check the registry and `--registry-auth`. `cluster tasks` shows the pulls that wait.";
  }
  if (problem.kind == "memory") return "See what uses the memory of its machine.";
  if (problem.kind == "scope") return "See `systemctl status cluster.slice` on its machine.";
  if (problem.kind == "shutdown") return "It gets tasks again when its machine is back.";
  return "See its log. The masters try it again at increasing intervals.";
}

}  // namespace

std::vector<Finding> diagnose(const Evidence& seen) {
  std::vector<Finding> findings;
  look_at_members(seen, findings);
  for (const SeenMember& member : seen.members)
    look_at_running_member(member, seen.leader, findings);
  const bool speaks_for_itself =
      std::any_of(seen.directories.begin(), seen.directories.end(),
                  [](const SeenDirectory& directory) { return directory.node.has_value(); });
  if (seen.unreachable && seen.members.empty() && !speaks_for_itself) {
    findings.push_back({.severity = FindingSeverity::stopped,
                        .what = "No member answers: " + seen.unreachable->message() + ".",
                        .todo = {"Start the members on their own directories.",
                                 "Name their directories, where this is their machine: `cluster "
                                 "doctor DIR...` reads what stands in them."}});
  }
  for (const SeenDirectory& directory : seen.directories) look_at_directory(directory, findings);
  look_at_certificates(seen, findings);
  look_at_absent_agents(seen, findings);
  look_at_task_network(seen, findings);
  look_at_joined_agents(seen, findings);
  if (!seen.backup_problem.empty()) {
    findings.push_back({.severity = FindingSeverity::soon,
                        .what = "The latest scheduled backup of the masters has failed: " +
                                seen.backup_problem + ".",
                        .todo = {"Repair the place, or choose another with `cluster "
                                 "backup-schedule set --wait PLACE`."}});
  }
  for (const auto& [agent, problem] : seen.agent_problems) {
    if (is_about_absence(problem) || problem.kind == wire::problem_network) continue;
    findings.push_back(
        {.severity = problem.blocks_launches ? FindingSeverity::broken : FindingSeverity::soon,
         .what =
             fmt::format("Agent {} gets {}: {}.", agent,
                         problem.blocks_launches ? "no tasks" : "tasks only when no other has room",
                         problem.message),
         .todo = {advice_for(problem)}});
  }
  for (const auto& [agent, outputs] : seen.outputs_at_risk) {
    findings.push_back(
        {.severity = FindingSeverity::advice,
         .what = fmt::format("Agent {} is out of service, and later tasks need its outputs of {}.",
                             agent, outputs),
         .todo = {"If it does not run when these tasks start, the outputs are computed again."}});
  }
  if (seen.agents > 0 && seen.active_agents == 0) {
    findings.push_back({.severity = FindingSeverity::soon,
                        .what = "No agent gets new tasks: all are draining or deactivated.",
                        .todo = {"`cluster agents` lists them; `cluster agents reactivate AGENT` "
                                 "gives one back its tasks."}});
  }
  for (const SeenService& service : seen.unready_services) {
    findings.push_back(
        {.severity = service.ready == 0 ? FindingSeverity::broken : FindingSeverity::advice,
         .what = fmt::format("Service {} has {} of {} ready{}.", service.name, service.ready,
                             count_of(service.wanted, "instance"),
                             service.message.empty() ? "" : ": " + service.message),
         .todo = {"`cluster why " + shell_word(service.name) + "` says more."}});
  }
  look_at_crash_loops(seen, findings);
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
  look_at_volumes(seen, findings);
  look_at_versions(seen, findings);
  std::stable_sort(findings.begin(), findings.end(),
                   [](const Finding& a, const Finding& b) { return a.severity < b.severity; });
  return findings;
}

}  // namespace cluster::calls

namespace cluster {

std::string findings_text(const std::vector<Finding>& findings) {
  if (findings.empty()) return "Nothing is wrong.\n";
  std::string text;
  for (const Finding& finding : findings) {
    text += (text.empty() ? "" : "\n") + finding.what + "\n";
    for (std::size_t i = 0; i < finding.todo.size(); ++i) {
      text += "  " + std::to_string(i + 1) + ". " + finding.todo[i] + "\n";
    }
  }
  return for_terminal(std::move(text));
}

}  // namespace cluster
