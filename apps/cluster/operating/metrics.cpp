// `cluster metrics`: prints the metrics of all masters and agents in Prometheus' format.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

int cmd_metrics(const ListOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto metrics = (*client)->monitoring_api().metrics().get();
  if (!metrics) return fail(metrics.error());
  for (const std::string& warning : metrics->warnings) complain(warning);
  const std::string text = options.json ? record_to_json(*metrics, 2) + "\n"
                                        : to_prometheus(merge_metrics(metrics->processes));
  std::fputs(text.c_str(), stdout);
  return metrics->processes.empty() || !metrics->warnings.empty() ? 1 : 0;
}

}  // namespace

void add_metrics(CliCommand program) {
  const auto options = std::make_shared<ListOptions>();
  const CliCommand command =
      program.add("metrics", "Print the metrics of masters and agents, for Prometheus",
                  [options] { return cmd_metrics(*options); });
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster metrics\n"
      "  cluster metrics | grep cluster_log_sync\n"
      "  cluster metrics > /var/lib/node_exporter/cluster.prom.new\n"
      "  mv /var/lib/node_exporter/cluster.prom.new /var/lib/node_exporter/cluster.prom\n\n"
      "The label `process` names the source of each value: process=\"master-1\". Standard error\n"
      "lists processes that did not respond, and the exit code is then 1.");
}

}  // namespace cluster::app
