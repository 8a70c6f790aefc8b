#include "client/advice/member_findings.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "api/model/feature_set.hpp"
#include "base/task/task_needs.hpp"
#include "client/advice/lost_machines.hpp"
#include "client/advice/remedies.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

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

std::string member_title(const SeenMember& member) { return "M" + member_text(member).substr(1); }

AdvisedStep add_master_step(const Evidence& seen, const std::string& text) {
  return advised({.kind = RemedyKind::add_master}, text,
                 seen.is_joined
                     ? "On another machine, run `sudo cluster join --as master` with this token."
                     : "");
}

void add_recovery_steps(const Evidence& seen, AdvisedSteps& steps) {
  Remedy remedy{.kind = RemedyKind::recover_quorum, .losses = {DataLoss()}};
  const auto best = std::ranges::max_element(seen.members, {}, [](const SeenMember& member) {
    return std::tuple(member.is_up, member.role != MemberRole::witness, member.log_end);
  });
  remedy.member = best->id;
  if (seen.is_joined) {
    const auto own = std::ranges::find(seen.directories, best->id, &SeenDirectory::member);
    if (own != seen.directories.end()) remedy.directory = own->path;
    steps.push_back(
        advised(remedy, "Only if they are lost for good, on the machine of " + member_text(*best),
                "It keeps its agent, tasks and volumes."));
    return;
  }
  const SeenDirectory* survivor = best_survivor(seen);
  if (survivor != nullptr) {
    remedy.member = survivor->member;
    remedy.directory = survivor->path;
  }
  steps.push_back(
      remark(fmt::format("Only where their disks are gone for good: `cluster recover {}` shows "
                         "what {} has, and changes nothing.",
                         survivor ? shell_word(survivor->path) : "DIR",
                         survivor ? "the best survivor named here" : "a survivor, DIR,")));
  steps.push_back(advised(remedy, "After that"));
}

Finding lost_quorum(const Evidence& seen, std::size_t voters, const std::vector<SeenMember>& down) {
  const std::size_t up = voters - down.size();
  const std::size_t needed = voters / 2 + 1;
  const std::size_t missing = needed - up;
  const std::string which = down.size() > missing ? fmt::format("any {} of ", missing) : "";
  AdvisedSteps steps{advised({.kind = RemedyKind::start_machine, .member = down.front().id},
                             fmt::format("Bring back {}{}. Start them on their own directories",
                                         which, members_text(down)),
                             "Nothing is lost then.")};
  // A recovery may lose data, so it is suggested only if a member has confirmed the loss.
  if (std::ranges::any_of(seen.members,
                          [](const SeenMember& one) { return !one.moved_to.empty(); })) {
    steps.push_back(
        remark("They may have new addresses too. Run `cluster doctor` on their machines."));
  } else if (seen.is_loss_confirmed) {
    add_recovery_steps(seen, steps);
  } else {
    steps.push_back(
        remark("No member has confirmed this. Run `cluster doctor DIR` on the members' machines, "
               "with the directory of each, before anything else is done."));
  }
  Finding finding = finding_with(
      seen, FindingSeverity::stopped,
      fmt::format("The cluster decides nothing: {} of {} {}, and {} are needed. What was "
                  "acknowledged is safe on the others' disks.",
                  up, count_of(voters, "voter"), up == 1 ? "answers" : "answer", needed),
      std::move(steps));
  // The first step stands for one remedy for each member.
  finding.remedies.insert(finding.remedies.begin(), down.size() - 1,
                          Remedy(finding.remedies.front()));
  for (std::size_t i = 0; i < down.size(); ++i) finding.remedies[i].member = down[i].id;
  return finding;
}

Finding absent_member(const Evidence& seen, const SeenMember& member, bool is_last_spare) {
  AdvisedSteps steps{start_step({}, member.id)};
  if (is_agent_connected(seen, member.agent)) {
    steps = {advised({.member = member.id}, "Its agent is connected, so the machine is not lost",
                     "`sudo cluster doctor` on it says more.")};
  } else if (seen.is_joined) {
    add_replacement_steps(seen, member.agent, member.id, steps);
  } else if (has_vote(member)) {
    steps.push_back(advised(
        {.kind = RemedyKind::replace_member, .member = member.id},
        "If its disk is gone, run `cluster members add HOST:PORT`, start the newcomer, and then"));
  } else {
    steps.push_back(
        advised({.kind = RemedyKind::remove_member, .member = member.id}, "Or remove it"));
  }
  if (!has_vote(member)) {
    return finding_with(seen, FindingSeverity::soon,
                        fmt::format("Learner {} ({}) does not answer.", member.id.value(),
                                    to_string(member.endpoint)),
                        std::move(steps));
  }
  if (seen.is_joined)
    steps.push_back(
        remark("After a replacement, `cluster join-tokens create master` prints a token for `sudo "
               "cluster join --as master`."));
  return finding_with(seen, is_last_spare ? FindingSeverity::broken : FindingSeverity::soon,
                      fmt::format("{} does not answer{}.{}", member_title(member),
                                  member.problem.empty() ? "" : ": " + member.problem,
                                  is_last_spare ? " The loss of one more stops the cluster." : ""),
                      std::move(steps));
}

// Such a member runs and has its data, so neither a replacement nor a recovery is called for.
bool is_hindered(const SeenMember& member) {
  return !member.moved_to.empty() || !member.failure.empty() || !member.disk_problem.empty();
}

AdvisedStep new_address_step(const Evidence& seen, const SeenMember& member) {
  if (seen.leader)
    return advised(
        {.kind = RemedyKind::move_member, .member = member.id, .address = member.moved_to},
        "Record it");
  std::string all;
  for (const SeenMember& one : seen.members) {
    all += fmt::format("{}{}={}", all.empty() ? "" : ",", one.id.value(),
                       one.moved_to.empty() ? to_string(one.endpoint) : one.moved_to);
  }
  return advised({.kind = RemedyKind::set_addresses, .address = all},
                 seen.is_joined ? "Give every node the present addresses of all masters"
                                : "Restart the masters with --master-addresses " + all,
                 "Correct those of other masters that have moved too.");
}

Finding hindered_member(const Evidence& seen, const SeenMember& member) {
  const auto severity = seen.leader ? FindingSeverity::broken : FindingSeverity::stopped;
  if (!member.moved_to.empty()) {
    return finding_with(
        seen, severity,
        fmt::format("{} has a new address: {}.", member_title(member), member.moved_to),
        {new_address_step(seen, member)});
  }
  if (member.failure.empty()) {
    return finding_with(
        seen, severity,
        fmt::format("{} cannot store changes: {}.", member_title(member), member.disk_problem),
        {advised({.member = member.id}, "Check that disk: `dmesg` on its machine",
                 "After a stall it catches up by itself.")});
  }
  return finding_with(
      seen, severity, fmt::format("{} has stopped: {}.", member_title(member), member.failure),
      {member.is_disk_full ? advised({.kind = RemedyKind::free_space, .member = member.id},
                                     "Free at least 32 MiB on its disk",
                                     seen.is_joined ? "It returns by itself." : "Then restart it.")
                           : advised({.member = member.id}, "Repair its machine, and restart it",
                                     "`cluster doctor DIR` on that machine says more.")});
}

Finding leader_out_of_reach(const Evidence& seen, const SeenMember& leader) {
  const AdvisedStep repair = advised(
      {}, "Check the routes and firewalls between this machine and " + to_string(leader.endpoint));
  if (leader.is_up) {
    return finding_with(
        seen, FindingSeverity::soon,
        fmt::format("This client cannot reach the leader, {}, and works through the master at {}.",
                    member_text(leader), leader.forwarder),
        {repair});
  }
  return finding_with(
      seen, FindingSeverity::broken,
      fmt::format("This client cannot reach the leader, {}, although its followers do: {}.",
                  member_text(leader), leader.problem),
      {repair, remark("Until then, run commands on a master's machine.")});
}

void look_at_quorum(const Evidence& seen, std::vector<Finding>& findings) {
  const auto is_absent = [](const SeenMember& one) {
    return !one.is_up && !is_hindered(one) && !one.is_unreached_leader;
  };
  std::vector<SeenMember> down;
  std::size_t voters = 0, hindered = 0, stalled = 0;
  for (const SeenMember& member : seen.members) {
    if (is_hindered(member)) findings.push_back(hindered_member(seen, member));
    if (member.is_unreached_leader || !member.forwarder.empty())
      findings.push_back(leader_out_of_reach(seen, member));
    if (!has_vote(member)) continue;
    ++voters;
    if (is_hindered(member)) ++hindered;
    if (!member.disk_problem.empty()) ++stalled;
    if (is_absent(member)) down.push_back(member);
  }
  if (voters == 0) return;
  const std::size_t up = voters - down.size();
  const std::size_t needed = voters / 2 + 1;
  if (up < needed) return findings.push_back(lost_quorum(seen, voters, down));
  const bool is_led =
      seen.leader || std::ranges::any_of(seen.members, &SeenMember::is_unreached_leader);
  if (!is_led && up - hindered >= needed) {
    findings.push_back(finding_with(
        seen, FindingSeverity::stopped,
        fmt::format("Nobody leads, though {} of {} answer.", up, count_of(voters, "voter")),
        {advised({.kind = RemedyKind::wait}, "Wait a few seconds: an election takes no longer"),
         advised({},
                 "Where it lasts, see whether they reach each other: `cluster masters`, and the "
                 "lines \"cannot reach member\" in their logs")}));
  }
  if (stalled > 0 && up - stalled < needed) {
    findings.push_back(finding_with(
        seen, FindingSeverity::stopped,
        fmt::format("The cluster decides nothing: {} of {} can store changes, and {} are needed.",
                    up - stalled, count_of(voters, "voter"), needed),
        {remark("Repair the members that are named here.")}));
  }
  for (const SeenMember& member : seen.members) {
    if (is_absent(member)) findings.push_back(absent_member(seen, member, up == needed));
  }
  if (voters == 1) {
    findings.push_back(finding_with(seen, FindingSeverity::advice,
                                    "There is one voter: its disk is the only copy.",
                                    {add_master_step(seen, "Add two masters")}));
  } else if (voters % 2 == 0) {
    findings.push_back(finding_with(
        seen, FindingSeverity::advice,
        fmt::format("{} voters survive no more losses than {} do.", voters, voters - 1),
        {add_master_step(seen, "Add a master")}));
  }
}

void look_at_running_member(const Evidence& seen, const SeenMember& member,
                            std::vector<Finding>& findings) {
  const std::string name = member_title(member);
  const std::string lag = count_of(member.behind, "entry") + " behind";
  const Remedy repair{.member = member.id};
  if (member.is_cut_off) {
    findings.push_back(
        finding_with(seen, has_vote(member) ? FindingSeverity::broken : FindingSeverity::soon,
                     fmt::format("{} is cut off from the leader, member {}{}.", name,
                                 seen.leader.value(), member.behind == 0 ? "" : ", and is " + lag),
                     {advised(repair,
                              "Check the network between them in both directions, and their logs "
                              "for \"cannot reach member\"",
                              "It catches up by itself.")}));
  } else if (member.behind > 0) {
    findings.push_back(finding_with(
        seen, FindingSeverity::soon, fmt::format("{} is {} the leader.", name, lag),
        {advised({.kind = RemedyKind::wait}, "Watch `cluster masters`"),
         advised(repair, "If the gap does not shrink, check its disk and its network")}));
  }
  if (member.id == seen.leader && !member.needed_features.empty()) {
    findings.push_back(finding_with(
        seen, FindingSeverity::broken,
        fmt::format("{} leads without features that the cluster uses: {}. Their objects are kept, "
                    "but nothing manages them.",
                    name, fmt::join(member.needed_features, ", ")),
        {advised({}, "Start a master that has these features", "It takes over by itself."),
         advised(repair,
                 "Or link " + feature_libraries(member.needed_features) +
                     " into this master's program, and name the features in Node::open_with")}));
  }
  if (member.missing_keys.empty()) return;
  findings.push_back(finding_with(
      seen, member.id == seen.leader ? FindingSeverity::broken : FindingSeverity::soon,
      fmt::format("{} lacks the key {} of stored secrets. While it leads, tasks with these secrets "
                  "cannot start.",
                  name, fmt::join(member.missing_keys, ", ")),
      {advised(
           repair,
           "Copy secrets.key into its directory pki, that of --certs, or to its --secrets-key FILE",
           "It needs a restart only if it has none of these."),
       advised({}, "If the key is lost, set the secrets again: `cluster secrets` lists them")}));
}

// An agent lists every feature that its release knows, also those that it lacks.
bool is_outdated_agent(const wire::AgentRow& row) {
  const auto is_known = [&](const std::string& need) {
    return std::ranges::count(row.features, need, &AgentFeature::name) > 0;
  };
  return row.connected && !row.version.empty() && !std::ranges::all_of(all_needs(), is_known);
}

void look_at_versions(const Evidence& seen, std::vector<Finding>& findings) {
  std::vector<std::string> outdated;
  for (const SeenMember& member : seen.members) {
    if (member.is_outdated) outdated.push_back(member_text(member));
  }
  for (const wire::AgentRow& row : seen.agent_list.rows) {
    if (is_outdated_agent(row)) outdated.push_back("agent " + row.record.id.value());
  }
  if (!outdated.empty()) {
    constexpr std::size_t named_max = 10;
    if (const std::size_t all = outdated.size(); all > named_max) {
      outdated.resize(named_max);
      outdated.push_back(fmt::format("and {} more", all - named_max));
    }
    findings.push_back(finding_with(
        seen, FindingSeverity::soon,
        fmt::format("An earlier release, which lacks the protections of this one and may admit "
                    "every local account, still runs as {}.",
                    fmt::join(outdated, ", ")),
        {advised({}, "Restart them with this program, one at a time and the masters first",
                 "Tasks keep running. For a local cluster, `cluster up` does this.")}));
    return;
  }
  std::set<std::string> versions;
  for (const SeenMember& member : seen.members) {
    if (!member.version.empty()) versions.insert(member.version);
  }
  if (versions.size() < 2) return;
  findings.push_back(finding_with(
      seen, FindingSeverity::advice,
      fmt::format("The members run different versions: {}.", fmt::join(versions, ", ")),
      {advised({}, "Finish the upgrade, one member after another")}));
}

}  // namespace

void look_at_masters(const Evidence& seen, std::vector<Finding>& findings) {
  look_at_quorum(seen, findings);
  for (const SeenMember& member : seen.members) {
    if (!is_hindered(member)) look_at_running_member(seen, member, findings);
  }
  look_at_versions(seen, findings);
  const bool speaks_for_itself = std::ranges::any_of(
      seen.directories,
      [](const SeenDirectory& one) { return one.node || one.is_checkpoint_damaged; });
  if (!seen.unreachable || !seen.members.empty() || speaks_for_itself) return;
  findings.push_back(finding_with(
      seen, FindingSeverity::stopped, "No member answers: " + seen.unreachable->message() + ".",
      {advised({.kind = RemedyKind::start_machine}, "Start the members on their own directories"),
       remark("On their machines, `cluster doctor DIR` reads those directories.")}));
}

}  // namespace cluster::calls
