// `cluster status`: summarizes the whole cluster in a few lines.
#include <fmt/format.h>

#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <thread>

#include "base/text/json_text.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "text.hpp"
#include "wire/resource_messages.hpp"
#include "wire/task_messages.hpp"

namespace cluster::app {
namespace {

struct StatusOptions {
  ConnectOptions client;
  bool json = false;
  Duration wait{};  // How long to wait for a leader.
};

using Clock = std::chrono::steady_clock;
using Json = nlohmann::ordered_json;

struct Summary {
  wire::MasterStatus leader;
  std::size_t masters = 0;
  std::size_t masters_answering = 0;
  std::map<std::string, std::uint64_t> agents;  // The number of agents in each state.
  Resources total, used;
  std::map<std::string, std::uint64_t> tasks, jobs;
};

constexpr Duration election_patience = std::chrono::seconds(5);

// Asks for the leader's status for up to `wait`. If a majority of the masters answers, it also
// waits for the duration of an election.
Result<Summary> find_leader(std::unique_ptr<CliClient>& client, Duration wait) {
  auto began = Clock::now();
  Duration election = std::max(wait, std::min(election_patience, client->timeout()));
  bool said = false;
  while (true) {
    auto answers = ask_all_members(client, std::chrono::seconds(2));
    if (const auto* leader = leader_of(answers)) {
      Summary summary;
      summary.leader = *leader;
      summary.masters = answers.size();
      for (const auto& answer : answers) summary.masters_answering += answer ? 1 : 0;
      return summary;
    }
    std::size_t answering = 0;
    for (const auto& answer : answers) answering += answer ? 1 : 0;
    std::string problem = no_leader_text(answering, answers.size());
    if (answering == 0) problem += " (" + answers.front().error().context + ")";
    Duration patience = is_majority(answering, answers.size()) ? election : wait;
    if (Clock::now() - began >= patience) return Error{Errc::no_leader, problem};
    if (!said) complain(problem + "; waiting for at most " + to_text(patience));
    said = true;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

Result<Summary> summarise(std::unique_ptr<CliClient>& client, Duration wait) {
  auto summary = find_leader(client, wait);
  if (!summary) return summary;
  auto agents = client->ask<wire::AgentRows>(wire::GetAgents{});
  if (!agents) return std::move(agents).error();
  auto tasks = client->ask<wire::TaskRows>(wire::GetTasks{.limit = 100'000});
  if (!tasks) return std::move(tasks).error();
  auto jobs = client->ask<wire::JobRows>(wire::GetJobs{});
  if (!jobs) return std::move(jobs).error();
  for (const auto& row : agents->rows) {
    if (row.record.state == AgentRecord::State::gone) continue;
    const bool is_lost = row.record.state == AgentRecord::State::unreachable;
    ++summary->agents[is_lost ? "unreachable" : row.connected ? "registered" : "disconnected"];
    if (is_lost) continue;
    summary->total += row.record.total;
    summary->used += row.used;
  }
  for (const auto& row : tasks->rows) {
    bool waits = row.agent.empty() && !is_terminal(row.status.state);
    ++summary->tasks[waits ? "waiting" : std::string(to_string(row.status.state))];
  }
  for (const auto& job : jobs->jobs) ++summary->jobs[std::string(to_string(job.state))];
  return summary;
}

std::string counts_text(const std::map<std::string, std::uint64_t>& counts) {
  std::string text;
  for (const auto& [state, n] : counts) {
    text += (text.empty() ? "" : ", ") + std::to_string(n) + " " + state;
  }
  return text.empty() ? "none" : text;
}

std::string table_of(const Summary& summary) {
  const auto& leader = summary.leader;
  std::string endpoint;
  for (const auto& member : leader.members) {
    if (member.id == leader.self) endpoint = " (" + to_string(member.endpoint) + ")";
  }
  std::string text = fmt::format("cluster  {}\n", to_hex(leader.cluster));
  text +=
      fmt::format("leader   master {}{}, term {}\n", leader.self.value(), endpoint, leader.term);
  text += fmt::format("masters  {} of {} answer\n", summary.masters_answering, summary.masters);
  text += fmt::format("agents   {}\n", counts_text(summary.agents));
  text += fmt::format("cpus     {} of {} used, mem {} of {} MiB\n", summary.used.cpus().to_string(),
                      summary.total.cpus().to_string(), summary.used.mem().to_string(),
                      summary.total.mem().to_string());
  text += fmt::format("tasks    {}\n", counts_text(summary.tasks));
  text += fmt::format("jobs     {}\n", counts_text(summary.jobs));
  return text;
}

std::string summary_json(const Summary& summary) {
  const auto& leader = summary.leader;
  auto masters = Json::array();
  for (const auto& member : leader.members) {
    masters.push_back({{"id", member.id.value()},
                       {"endpoint", to_string(member.endpoint)},
                       {"reachable", member.reachable}});
  }
  Json root;
  root["cluster"] = to_hex(leader.cluster);
  root["leader"] = leader.self.value();
  root["term"] = leader.term;
  root["pid"] = leader.process;
  root["version"] = leader.version;
  root["masters"] = std::move(masters);
  root["masters_answering"] = summary.masters_answering;
  root["agents"] = summary.agents;
  root["resources"] = summary.total.to_string();
  root["used"] = summary.used.to_string();
  root["tasks"] = summary.tasks;
  root["jobs"] = summary.jobs;
  return printed(root, 2) + "\n";
}

// Prints why the node whose socket is used does not serve.
void explain(CliClient& client) {
  const auto& gate = client.found().gate;
  if (!gate) return;
  auto answer = admin::expect<wire::NodeAnswer>(
      client.admin().ask_at(*gate, wire::GetNode{}, std::chrono::seconds(2)).get());
  if (!answer || answer->status.state == NodeState::serving) return;
  const NodeStatus& node = answer->status;
  complain(fmt::format("this node is {}: {}", to_string(node.state), node.reason));
  if (!node.advice.empty()) complain(node.advice);
}

int cmd_status(const StatusOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto summary = summarise(*client, options.wait);
  if (!summary) {
    explain(**client);
    return fail(summary.error());
  }
  std::string text = options.json ? summary_json(*summary) : table_of(*summary);
  std::fwrite(text.data(), 1, text.size(), stdout);
  return 0;
}

}  // namespace

void add_status(CliCommand program) {
  const auto options = std::make_shared<StatusOptions>();
  const CliCommand command =
      program.add("status", "Show the state of the whole cluster in a few lines",
                  [options] { return cmd_status(*options); });
  command.flag("--json", options->json, "An object instead of text");
  command.duration("--wait", options->wait, "How long to wait for a leader");
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster status\n  cluster status --wait 10s --json\n"
      "  cluster status --master 127.0.0.1:7001\n\n"
      "If most masters answer but none leads yet, it waits up to 5 s for their election.");
}

}  // namespace cluster::app
