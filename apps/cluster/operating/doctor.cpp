// `cluster doctor`: asks the members that answer and reads the directories that are named. It
// changes nothing.
#include <fmt/format.h>
#include <sys/statvfs.h>
#include <memory>

#include <algorithm>
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>
#include <thread>

#include "base/text/json_text.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "diagnosis.hpp"
#include "node/admin_socket.hpp"
#include "replog/recovery/inspection.hpp"
#include "text.hpp"
#include "transfers/outputs.hpp"
#include "wire/access_messages.hpp"
#include "wire/member_messages.hpp"
#include "wire/resource_messages.hpp"
#include "wire/service_messages.hpp"

namespace cluster::app {
namespace {

struct DoctorOptions {
  ConnectOptions client;
  std::vector<std::string> directories;  // Directories of nodes on this machine, running or not.
  bool json = false;
};

constexpr Duration answer_patience = std::chrono::seconds(3);

std::vector<MemberInfo> members_of(const replog::Configuration& configuration) {
  std::vector<MemberInfo> members;
  for (const auto& member : configuration.all()) {
    members.push_back({.id = member.id,
                       .endpoint = member.endpoint,
                       .role = member.role,
                       .has_joined = member.incarnation != 0});
  }
  return members;
}

SeenDirectory look_at(const std::string& path) {
  SeenDirectory seen{.path = path};
  struct statvfs disk {};
  if (::statvfs(path.c_str(), &disk) == 0) {
    seen.bytes_free = std::uint64_t{disk.f_bavail} * disk.f_frsize;
  }
  seen.node = ask_node(path, answer_patience);
  seen.is_in_use = replog::is_directory_in_use(path);
  auto found = replog::inspect_directory(path, replog::InspectionDepth::quick);
  if (!found) {
    seen.problem = std::move(found).error();
    return seen;
  }
  seen.cluster = found->directory.identity.cluster;
  seen.member = found->directory.identity.member;
  seen.chosen_end = found->recovered.chosen_end;
  seen.end = std::max(found->end, found->recovered.chosen_end);
  seen.members = members_of(found->recovered.configuration);
  // While the directory is in use, its end may look damaged because a write is in progress.
  if (!seen.is_in_use) seen.problem = std::move(found->fatal);
  if (found->directory.is_copy) {
    seen.problem = Error{Errc::wrong_cluster,
                         fmt::format("this is a copy of member {}'s directory, and copies never "
                                     "vote; `cluster recover --help` says when one may be adopted",
                                     seen.member.value())};
  }
  return seen;
}

// True if this member reports that it reaches too few voters.
bool misses_quorum(const wire::MasterStatus& member, const std::vector<MemberInfo>& members) {
  std::size_t voters = 0, reachable = 0;
  for (const MemberInfo& one : members) {
    if (one.role == MemberRole::learner) continue;
    ++voters;
    reachable += std::any_of(member.members.begin(), member.members.end(),
                             [&](const auto& row) { return row.id == one.id && row.reachable; })
                     ? 1
                     : 0;
  }
  return !is_majority(reachable, voters);
}

void ask_for_outputs(CliClient& client, const wire::AgentRows& agents, Evidence& seen) {
  const auto serves = [](const wire::AgentRow& row) {
    return row.record.state == AgentRecord::State::registered &&
           row.record.service == AgentRecord::Service::active;
  };
  if (std::ranges::all_of(agents.rows, serves)) return;
  const auto needed = transfers::needed_outputs(client.admin(), client.timeout());
  for (const wire::AgentRow& row : agents.rows) {
    const AgentId& id = row.record.id;
    if (needed && needed->contains(id) && !serves(row))
      seen.outputs_at_risk[id.value()] = needed->at(id);
  }
}

// A healthy member is behind for a moment after each entry or election, so it is asked repeatedly.
void compare_with_leader(CliClient& client, const wire::MasterStatus& leader,
                         wire::MasterStatus status, SeenMember& member) {
  const auto deadline = std::chrono::steady_clock::now() + answer_patience;
  while (true) {
    const auto row = std::ranges::find(status.members, leader.self, &wire::MasterRow::id);
    const bool reaches_leader = row == status.members.end() || row->reachable;
    member.is_cut_off = !status.leader || status.term < leader.term ||
                        (status.term == leader.term && !reaches_leader);
    member.behind = leader.log_end - std::min(leader.log_end, status.log_end);
    if ((!member.is_cut_off && member.behind == 0) || std::chrono::steady_clock::now() >= deadline)
      return;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    auto again = admin::expect<wire::MasterStatus>(
        client.admin().ask_at(member.endpoint, wire::GetStatus{}, answer_patience).get());
    if (!again) return;
    status = *std::move(again);
  }
}

// Collects what the members report about themselves and each other.
void ask_cluster(std::unique_ptr<CliClient> client, Evidence& seen) {
  auto answers = ask_all_members(client, answer_patience);
  const wire::MasterStatus* leader = leader_of(answers);
  if (leader != nullptr) seen.leader = leader->self;
  std::map<Endpoint, const Result<wire::MasterStatus>*> by_endpoint;
  std::optional<Endpoint> witness;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    by_endpoint[client->masters()[i]] = &answers[i];
    if (answers[i] && (!witness || &*answers[i] == leader)) witness = client->masters()[i];
    if (!answers[i]) seen.unreachable = answers[i].error();
  }
  if (!witness) return;
  seen.unreachable.reset();
  if (leader != nullptr) {
    const auto access = client->ask<wire::AccessAnswer>(wire::CheckAccess{.right = Right::view});
    if (access) seen.refusal = access->refusal;  // Masters of earlier versions know no rights.
    if (!access && access.error().code == Errc::permission) seen.refusal = access.error().context;
  }
  auto known = admin::expect<wire::MembersAnswer>(
      client->admin().ask_at(*witness, wire::GetMembers{}, answer_patience).get());
  if (!known) return;
  for (const auto& answer : answers) {
    seen.is_loss_confirmed |= answer && misses_quorum(*answer, known->members.members);
  }
  seen.members.clear();
  for (const MemberInfo& member : known->members.members) {
    if (!member.has_joined) continue;
    SeenMember one{.id = member.id, .endpoint = member.endpoint, .role = member.role};
    if (auto answer = by_endpoint.find(member.endpoint); answer != by_endpoint.end()) {
      one.is_up = answer->second->has_value();
      if (one.is_up) one.version = (**answer->second).version;
      if (one.is_up) one.missing_keys = (**answer->second).missing_keys;
      if (one.is_up && leader != nullptr)
        compare_with_leader(*client, *leader, **answer->second, one);
      if (!one.is_up) one.problem = answer->second->error().context;
    }
    seen.members.push_back(std::move(one));
  }
  if (leader == nullptr) return;
  auto agents = client->ask<wire::AgentRows>(wire::GetAgents{});
  if (!agents) return;
  ask_for_outputs(*client, *agents, seen);
  for (const auto& row : agents->rows) {
    const std::string name = row.record.id.value();
    if (row.record.state == AgentRecord::State::gone) continue;
    ++seen.agents;
    seen.active_agents += row.record.service == AgentRecord::Service::active ? 1 : 0;
    if (row.record.state == AgentRecord::State::unreachable) {
      seen.unreachable_agents[name] = row.tasks;
    } else if (!row.connected) {
      seen.silent_agents.push_back(name);
    }
    for (const auto& problem : row.problems) seen.agent_problems.push_back({name, problem});
  }
  const auto services = client->ask<wire::ServiceRows>(wire::GetServices{.volumes = true});
  if (!services) return;  // Masters of earlier versions know none.
  seen.unassigned_volumes = services->unassigned;
  for (const wire::ServiceRow& row : services->rows) {
    const auto volumes =
        std::ranges::find(services->volumes, row.record.name, &ServiceVolumes::service);
    if (volumes != services->volumes.end()) seen.volumes.push_back(*volumes);
    std::uint32_t ready = 0;
    for (const wire::VersionCount& count : row.counts) ready += count.ready;
    if (row.record.is_stopping || ready >= row.record.instances) continue;
    const auto& deployment = row.record.deployment;
    seen.unready_services.push_back({.name = row.record.name,
                                     .ready = ready,
                                     .wanted = row.record.instances,
                                     .message = deployment ? deployment->message : ""});
  }
}

// If no member answers, takes the members from the directory with the most recent knowledge.
void take_members_from_directories(Evidence& seen) {
  const SeenDirectory* best = nullptr;
  for (const SeenDirectory& one : seen.directories) {
    if (!one.members.empty() && (best == nullptr || one.chosen_end > best->chosen_end)) best = &one;
  }
  if (best == nullptr) return;
  for (const MemberInfo& member : best->members) {
    if (!member.has_joined) continue;
    SeenMember one{.id = member.id, .endpoint = member.endpoint, .role = member.role};
    for (const SeenDirectory& directory : seen.directories) {
      one.is_up = one.is_up || (directory.member == member.id && directory.is_in_use);
    }
    seen.members.push_back(std::move(one));
  }
}

Evidence gather(const DoctorOptions& options) {
  Evidence seen;
  std::optional<FoundCluster> found;
  for (const std::string& path : options.directories) {
    seen.directories.push_back(look_at(path));
    const auto& node = seen.directories.back().node;
    if (!found && node) found = cluster_at(path);
    seen.is_loss_confirmed |=
        node && node->voters != 0 && !is_majority(node->voters_up, node->voters);
  }
  const bool is_named = !options.client.socket.empty() || !options.client.masters.empty() ||
                        options.directories.empty();
  if (!found && is_named) {
    auto named = find_cluster(options.client);
    if (named) {
      found = *std::move(named);
    } else {
      seen.unreachable = std::move(named).error();
    }
  }
  if (found)
    ask_cluster(std::make_unique<CliClient>(*std::move(found), options.client.timeout), seen);
  if (seen.members.empty()) take_members_from_directories(seen);
  return seen;
}

std::string findings_json(const std::vector<Finding>& findings) {
  constexpr const char* weights[] = {"stopped", "broken", "soon", "advice"};
  auto all = nlohmann::ordered_json::array();
  for (const Finding& finding : findings) {
    all.push_back({{"weight", weights[static_cast<std::size_t>(finding.weight)]},
                   {"what", finding.what},
                   {"todo", finding.todo}});
  }
  return printed(all, 2) + "\n";
}

int cmd_doctor(const DoctorOptions& options) {
  const auto findings = diagnose(gather(options));
  const std::string text = options.json ? findings_json(findings) : to_text(findings);
  std::fwrite(text.data(), 1, text.size(), stdout);
  const bool is_well = std::all_of(findings.begin(), findings.end(), [](const Finding& finding) {
    return finding.weight == Finding::Weight::advice;
  });
  return is_well ? 0 : 1;
}

}  // namespace

void add_doctor(CliCommand program) {
  const auto options = std::make_shared<DoctorOptions>();
  const CliCommand command =
      program.add("doctor", "Find problems of a cluster and say how to fix them",
                  [options] { return cmd_doctor(*options); });
  command.option("directories", options->directories,
                 "Directories of nodes on this machine, running or not");
  command.flag("--json", options->json, "An array of objects instead of text");
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster doctor                                   # the cluster that `up` started\n"
      "  cluster doctor --master 10.0.0.1:5050 --certs DIR\n"
      "  cluster doctor /var/lib/cluster/master-1 /var/lib/cluster/master-2\n\n"
      "Asks all masters that answer and reads the directories. Changes nothing. The exit code is 0 "
      "if\n"
      "nothing needs to be done.");
}

}  // namespace cluster::app
