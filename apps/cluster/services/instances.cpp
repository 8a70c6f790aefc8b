// `cluster instances`: where services can be reached.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "listing.hpp"
#include "operator/queries/instance_rows.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct InstancesOptions {
  ConnectOptions client;
  std::string service;  // Empty: all.
  bool json = false;
  bool follow = false;
};

constexpr Duration follow_wait = std::chrono::seconds(30);

// Returns false if the reader has closed the pipe.
bool print(const wire::InstanceRows& instances, bool as_json) {
  const std::string text =
      as_json ? operators::json_of(instances) + "\n" : operators::list_of(instances).table();
  std::fwrite(text.data(), 1, text.size(), stdout);
  return std::fflush(stdout) == 0;
}

int cmd_instances(const InstancesOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  std::string cursor;
  while (true) {
    // The first answer shows that the cluster exists. Later, the command waits for it to come back.
    const bool is_first = cursor.empty();
    const Duration wait = is_first ? Duration() : follow_wait;
    const Duration timeout = (*client)->timeout() + wait;
    auto asked = (*client)->admin().ask(
        wire::GetInstances{.service = options.service, .cursor = cursor, .wait = wait}, timeout);
    auto answer =
        admin::expect<wire::InstanceRows>((*client)->await_leader(std::move(asked), timeout, wait));
    if (!answer && !is_first && answer.error().code == Errc::no_leader) continue;
    if (!answer) return fail(answer.error());
    if (answer->cursor == cursor) continue;
    if (!is_first && !options.json) std::printf("\n");
    if (!print(*answer, options.json)) return 0;
    if (answer->rows.empty() && !options.service.empty() && !options.json) {
      complain("no instance of " + options.service + " runs; `cluster services` lists services");
    }
    if (!options.follow) return 0;
    cursor = answer->cursor;
  }
}

}  // namespace

void add_instances(CliCommand program) {
  const auto options = std::make_shared<InstancesOptions>();
  const CliCommand command =
      program.add("instances", "List where the instances of services can be reached",
                  [options] { return cmd_instances(*options); });
  command.option("service", options->service, "A service; default: all").not_empty();
  command.flag("--json", options->json, "An array of objects on one line instead of a table");
  command.flag("--follow", options->follow, "Print the list again after each change");
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster instances\n"
      "  cluster instances web --json --follow\n\n"
      "Clients should use instances that are ready. docs/discovery.md says when an instance is "
      "listed.");
}

}  // namespace cluster::app
