// `cluster instances`: where services can be reached.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct InstancesArguments {
  ConnectOptions client;
  std::string service;  // Empty: all.
  bool json = false;
  bool follow = false;
};

// Returns false if the reader has closed the pipe.
bool print_instances(const std::vector<InstanceInfo>& instances, bool as_json) {
  const std::string text = as_json ? to_json(instances) + "\n" : list_of(instances).table();
  std::fwrite(text.data(), 1, text.size(), stdout);
  return std::fflush(stdout) == 0;
}

int cmd_instances(const InstancesArguments& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto name = (*client)->name_to_read(options.service);
  if (!name) return fail(name.error());
  auto lists = (*client)->service_api().watch_instances({.service = *name});
  for (bool is_first = true;; is_first = false) {
    const auto answer = lists.next().get();
    if (!answer) return fail(answer.error());
    if (!*answer) return 0;
    if (!is_first && !options.json) std::printf("\n");
    if (!print_instances(**answer, options.json)) return 0;
    if ((*answer)->empty() && !options.service.empty() && !options.json) {
      complain("no instance of " + options.service + " runs; `cluster services` lists services");
    }
    if (!options.follow) return 0;
  }
}

}  // namespace

void add_instances(CliCommand program) {
  const auto options = std::make_shared<InstancesArguments>();
  const CliCommand command =
      program.add("instances", "List where the instances of services can be reached",
                  [options] { return cmd_instances(*options); });
  command.option("service", options->service, "A service; default: all").not_empty();
  command.json(options->json);
  command.flag("--follow", options->follow, "Print the list again after each change");
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster instances\n"
      "  cluster instances web --json --follow\n\n"
      "Clients should use instances that are ready. docs/applications/discovery.md says when an "
      "instance is "
      "listed.");
}

}  // namespace cluster::app
