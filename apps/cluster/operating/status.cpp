// `cluster status`: summarizes the whole cluster in a few lines.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <map>
#include <memory>
#include <optional>

#include "cli.hpp"
#include "client.hpp"
#include "json.hpp"
#include "several_contexts.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct StatusOptions {
  ConnectOptions client;
  bool json = false;
  Duration wait{};  // How long to wait for a leader.
};

constexpr Duration election_patience = std::chrono::seconds(5);

// Waits for a leader for up to `wait`. If a majority of the masters answers, it also waits for the
// duration of an election.
Result<ClusterStatus> summarise(const CliClient& client, Duration wait) {
  auto status = client.monitoring_api().status({.leader_timeout = Duration::zero()}).get();
  if (status) return status;
  const bool is_electing = status.error().code == Errc::no_leader;
  if (is_electing) wait = std::max(wait, std::min(election_patience, client.timeout()));
  if (wait == Duration::zero() || (!is_electing && status.error().code != Errc::unreachable))
    return status;
  complain(status.error().context + "; waiting for at most " + to_text(wait));
  return client.monitoring_api().status({.leader_timeout = wait}).get();
}

std::string counts_text(const std::map<std::string, std::uint64_t>& counts) {
  std::string text;
  for (const auto& [state, n] : counts) {
    text += (text.empty() ? "" : ", ") + std::to_string(n) + " " + state;
  }
  return text.empty() ? "none" : text;
}

std::string capacity_line(const ClusterStatus& summary, const char* name, const char* unit) {
  const auto amount = [&](const Resources& all) { return all.scalar(name).to_string(); };
  const ResourceUtilization& use = summary.utilization;
  return fmt::format("{:<8} {} of {}{} reserved, {} used, {} reclaimed, {} reclaimable\n", name,
                     amount(summary.used), amount(summary.total), unit, amount(use.measured),
                     amount(use.reclaimed), amount(use.reclaimable));
}

std::string table_of(const ClusterStatus& summary) {
  const auto& leader = summary.leader;
  std::string endpoint;
  for (const auto& member : leader.members) {
    if (member.id == leader.id) endpoint = " (" + to_string(member.endpoint) + ")";
  }
  std::string text = fmt::format("cluster  {}\n", to_hex(leader.cluster));
  text += fmt::format("leader   master {}{}, term {}\n", leader.id.value(), endpoint, leader.term);
  text += fmt::format("masters  {} of {} answer\n", summary.masters_up, summary.masters);
  text += fmt::format("agents   {}\n", counts_text(summary.agents));
  text += capacity_line(summary, "cpus", "") + capacity_line(summary, "mem", " MiB");
  text += fmt::format("tasks    {}\n", counts_text(summary.tasks));
  text += fmt::format("jobs     {}\n", counts_text(summary.jobs));
  for (const std::string& problem : summary.disk_problems)
    text += fmt::format("problem  {}; see `cluster doctor`\n", for_terminal(problem));
  if (!leader.problem.empty())
    text += fmt::format("problem  the leader: {}; see `cluster doctor`\n", leader.problem);
  if (!leader.needed_features.empty())
    text += fmt::format("problem  the leader lacks features in use: {}; see `cluster doctor`\n",
                        fmt::join(leader.needed_features, ", "));
  return text;
}

std::string summary_json(const ClusterStatus& summary) {
  const auto& leader = summary.leader;
  auto masters = Json::array();
  for (const auto& member : leader.members) {
    masters.push_back({{"id", member.id.value()},
                       {"endpoint", to_string(member.endpoint)},
                       {"reachable", member.is_reachable}});
  }
  Json root;
  root["cluster"] = to_hex(leader.cluster);
  root["leader"] = leader.id.value();
  root["term"] = leader.term;
  root["pid"] = leader.pid;
  root["version"] = leader.version;
  root["masters"] = std::move(masters);
  root["masters_answering"] = summary.masters_up;
  root["agents"] = summary.agents;
  root["resources"] = summary.total.to_string();
  root["used"] = summary.used.to_string();
  root["measured"] = summary.utilization.measured.to_string();
  root["reclaimable"] = summary.utilization.reclaimable.to_string();
  root["reclaimed"] = summary.utilization.reclaimed.to_string();
  root["tasks"] = summary.tasks;
  root["jobs"] = summary.jobs;
  if (!leader.needed_features.empty()) root["needed_features"] = leader.needed_features;
  if (!summary.disk_problems.empty()) root["disk_problems"] = summary.disk_problems;
  return dump_json(root, 2) + "\n";
}

// Prints why the node whose socket is used does not serve.
void explain(CliClient& client) {
  if (!client.found().gate) return;
  const auto status =
      client.with({.timeout = std::chrono::seconds(2)}).monitoring_api().node_status().get();
  if (!status || status->state == NodeState::serving) return;
  const NodeStatus& node = *status;
  complain(fmt::format("this node is {}: {}", to_string(node.state), node.reason));
  if (!node.advice.empty()) complain(node.advice);
}

int status_of_contexts(const StatusOptions& options) {
  const auto contexts = split_contexts(options.client);
  if (!contexts) return fail(contexts.error());
  auto results = query_contexts(*contexts, [&](const ConnectOptions& one) {
    const auto client = CliClient::open(one);
    return client ? summarise(**client, options.wait) : client.error();
  });
  int code = 0;
  auto all = Json::array();
  for (std::size_t i = 0; i < results.size(); ++i) {
    const std::string& name = (*contexts)[i].context;
    const auto summary = results[i].get();
    if (!summary) code = 1;
    all.push_back(summary ? parse_json(with_context(summary_json(*summary), name))
                          : Json{{"context", name}, {"error", summary.error().context}});
    if (options.json) continue;
    fmt::print(
        "{}context  {}\n{}", i == 0 ? "" : "\n", name,
        summary ? table_of(*summary) : "error    " + for_terminal(summary.error().context) + "\n");
  }
  if (options.json) print_json(all);
  return code;
}

int cmd_status(const StatusOptions& options) {
  if (names_several_contexts(options.client)) return status_of_contexts(options);
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto summary = summarise(**client, options.wait);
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
  command.json(options->json);
  command.wait(options->wait, "How long to wait for a leader");
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster status\n  cluster status --wait 10s --json\n"
      "  cluster status --master 127.0.0.1:7001\n  cluster status --context eu,us\n\n"
      "If most masters answer but none leads yet, it waits up to 5 s for their election.");
}

}  // namespace cluster::app
