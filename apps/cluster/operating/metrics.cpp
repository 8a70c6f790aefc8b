// `cluster metrics`: prints the metrics of all masters and agents in Prometheus' format.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "metrics_text.hpp"
#include "text.hpp"
#include "wire/resource_messages.hpp"

namespace cluster::app {
namespace {

struct MetricsOptions {
  ConnectOptions client;
};

struct Asked {
  std::string process;
  Op<wire::AdminBody> answer;
};

int cmd_metrics(const MetricsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  Duration patience = std::min<Duration>(options.client.timeout, std::chrono::seconds(3));

  std::vector<Asked> asked;
  auto ask = [&](std::string process, const Endpoint& at) {
    asked.push_back(
        {std::move(process), (*client)->admin().ask_at(at, wire::GetMetrics{}, patience)});
  };
  auto masters = ask_all_members(*client, patience);
  for (std::size_t i = 0; i < masters.size(); ++i) {
    const Endpoint& endpoint = (*client)->masters()[i];
    if (masters[i]) {
      ask("master-" + std::to_string(masters[i]->self.value()), endpoint);
    } else {
      complain(to_string(endpoint) + " is left out: " + masters[i].error().message());
    }
  }
  if (leader_of(masters) != nullptr) {
    auto agents = (*client)->ask<wire::AgentRows>(wire::GetAgents{});
    if (!agents) return fail(agents.error());
    for (const auto& row : agents->rows) {
      if (row.connected) ask("agent-" + row.record.id.value(), row.record.endpoint);
    }
  } else {
    complain("agents are left out: only a leader knows them, and there is none");
  }

  std::vector<ProcessMetrics> processes;
  for (Asked& one : asked) {
    auto answer = admin::expect<wire::MetricsAnswer>(one.answer.get());
    if (!answer) {
      complain(one.process + " is left out: " + answer.error().message());
      continue;
    }
    processes.push_back({std::move(one.process), std::move(answer->metrics)});
  }
  std::fputs(to_prometheus(processes).c_str(), stdout);
  return processes.empty() ? 1 : 0;
}

}  // namespace

void add_metrics(CliCommand program) {
  const auto options = std::make_shared<MetricsOptions>();
  const CliCommand command =
      program.add("metrics", "Print the metrics of masters and agents, for Prometheus",
                  [options] { return cmd_metrics(*options); });
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster metrics\n"
      "  cluster metrics | grep cluster_log_sync\n"
      "  cluster metrics > /var/lib/node_exporter/cluster.prom.new &&\n"
      "    mv /var/lib/node_exporter/cluster.prom.new /var/lib/node_exporter/cluster.prom\n\n"
      "The label `process` names the source of each value: process=\"master-1\". Standard error\n"
      "lists processes that did not answer.");
}

}  // namespace cluster::app
