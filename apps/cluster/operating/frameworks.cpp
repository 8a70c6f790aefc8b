// `cluster frameworks`: lists the frameworks that run tasks on this cluster and what each of them
// uses, and removes one.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "operating/change_output.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct FrameworksOptions {
  ConnectOptions client;
  ChangeOptions change;
  bool json = false;
  WaitOption wait;
  std::string framework;
};

int cmd_frameworks(const FrameworksOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto frameworks = (*client)->framework_api().list().get();
  if (!frameworks) return fail(frameworks.error());
  print(list_of(*frameworks, wall_now()), options.json);
  return 0;
}

int cmd_remove_framework(const FrameworksOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto done = (*client)->framework_api().remove(options.framework, options.change).get();
  if (!done) return fail(done.error());
  if (options.wait) {
    const auto ended = (*client)
                           ->with({.timeout = options.wait.limit})
                           .framework_api()
                           .wait_for_tasks(options.framework)
                           .get();
    if (!ended) return fail(ended.error());
  }
  if (options.json) return print_removed_name(options.framework);
  std::printf("framework %s is removed; its tasks %s\n", options.framework.c_str(),
              options.wait ? "have ended" : "are being ended");
  return 0;
}

}  // namespace

void add_frameworks(CliCommand program) {
  const auto options = std::make_shared<FrameworksOptions>();
  const auto add_shared = [options](CliCommand command) {
    command.json(options->json);
    add_client(command, options->client);
  };
  const CliCommand command = program.add_kind(
      "frameworks", "List frameworks (schedulers) and the resources that each uses",
      [options] { return cmd_frameworks(*options); }, add_shared);
  add_show(command, {.noun = "framework", .keys = {"id", "name"}},
           [](const Client& client, const std::string&) {
             return json_of_list(client.framework_api().list().get());
           });
  command.footer(
      "Examples:\n  cluster frameworks\n  cluster frameworks --json\n"
      "  cluster frameworks remove framework-000007");
  const CliCommand remove =
      command.add("remove", "Kill a framework's tasks, and reject its scheduler from now on",
                  [options] { return cmd_remove_framework(*options); });
  remove.option("framework", options->framework, "Its id").required();
  remove.wait(options->wait, "Wait until its tasks have ended");
  add_change_options(remove, options->change, false);
  add_shared(remove);
}

}  // namespace cluster::app
