// `cluster doctor`: asks the members that answer and reads the directories that are named. It
// changes nothing.
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "cluster/client/listings.hpp"
#include "contexts.hpp"
#include "json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct DoctorOptions {
  ConnectOptions client;
  std::vector<std::string> directories;  // Directories of nodes on this machine, running or not.
  bool json = false;
};

// Asks the cluster of the first directory whose node runs, else the one that the options name.
Result<std::vector<Finding>> find_problems(const DoctorOptions& options) {
  const DiagnoseOptions query{.directories = options.directories};
  for (const std::string& path : options.directories) {
    const auto node = CliClient::open(cluster_at(path), options.client.timeout);
    if (node &&
        (*node)->with({.timeout = std::chrono::seconds(3)}).monitoring_api().node_status().get()) {
      return (*node)->monitoring_api().diagnose(query).get();
    }
  }
  const bool has_address = !options.client.socket.empty() || !options.client.masters.empty() ||
                           !options.client.context.empty();
  if (!has_address && !options.directories.empty())
    return diagnose_directories(options.directories);
  const auto client = CliClient::open(options.client);
  if (client) return (*client)->monitoring_api().diagnose(query).get();
  // This machine's node may be unable to start.
  std::vector<std::string> directories = options.directories;
  const std::string node = default_node_directory();
  std::error_code error;
  if (directories.empty() && !has_address && std::filesystem::exists(node + "/node.conf", error))
    directories.push_back(node);
  return diagnose_directories(directories, client.error());
}

std::string findings_json(const std::vector<Finding>& findings) {
  auto all = Json::array();
  for (const Finding& finding : findings) {
    all.push_back({{"weight", word_of(finding.severity)},
                   {"what", finding.what},
                   {"todo", finding.todo},
                   {"remedies", parse_json(record_to_json(finding.remedies))}});
  }
  return dump_json(all, 2) + "\n";
}

int cmd_doctor(const DoctorOptions& options) {
  const auto findings = find_problems(options);
  if (!findings) return fail(findings.error());
  const std::string text = options.json ? findings_json(*findings) : findings_text(*findings);
  std::fwrite(text.data(), 1, text.size(), stdout);
  const bool is_well = std::ranges::all_of(*findings, [](const Finding& finding) {
    return finding.severity == FindingSeverity::advice;
  });
  return is_well ? 0 : 1;
}

}  // namespace

void add_doctor(CliCommand program) {
  const auto options = std::make_shared<DoctorOptions>();
  const CliCommand command = program.add("doctor", "Diagnose a cluster and suggest fixes",
                                         [options] { return cmd_doctor(*options); });
  command.option("directories", options->directories,
                 "Directories of nodes on this machine, running or not");
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster doctor                                   # the cluster that `up` started\n"
      "  cluster doctor --master 10.0.0.1:5050 --certs DIR\n"
      "  cluster doctor /var/lib/cluster/master-1 /var/lib/cluster/master-2\n\n"
      "Queries all reachable masters and reads the directories. Changes nothing.\n"
      "The exit code is 0 if nothing needs to be done.");
}

}  // namespace cluster::app
