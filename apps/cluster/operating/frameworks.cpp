// `cluster frameworks`: lists the frameworks that run tasks on this cluster and what each of them
// uses, and removes one.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "listing.hpp"
#include "operator/lists/lists.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct RemoveFrameworkOptions {
  ConnectOptions client;
  std::string framework;
};

int cmd_frameworks(const ListOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto frameworks = (*client)->ask<wire::FrameworkRows>(wire::GetFrameworks{});
  if (!frameworks) return fail(frameworks.error());
  Listing(operators::list_of(*frameworks, wall_now())).print(options.json);
  return 0;
}

int cmd_remove_framework(const RemoveFrameworkOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto done =
      (*client)->ask<wire::Done>(wire::RemoveFrameworkRequest{FrameworkId(options.framework)});
  if (!done) return fail(done.error());
  std::printf("framework %s is removed; its tasks are being ended\n", options.framework.c_str());
  return 0;
}

}  // namespace

void add_frameworks(CliCommand program) {
  const auto list = std::make_shared<ListOptions>();
  const CliCommand command =
      program.add("frameworks", "List frameworks (schedulers) and the resources that each uses",
                  [list] { return cmd_frameworks(*list); });
  command.flag("--json", list->json, "An array of objects instead of a table");
  add_client(command, list->client);
  command.footer(
      "Examples:\n  cluster frameworks\n  cluster frameworks --json\n"
      "  cluster frameworks remove framework-000007");
  const auto options = std::make_shared<RemoveFrameworkOptions>();
  const CliCommand remove = command.add(
      "remove", "End a framework's tasks, and refuse its scheduler from now on", [list, options] {
        options->client = list->client;
        return cmd_remove_framework(*options);
      });
  remove.option("framework", options->framework, "Its id").required();
  add_client(remove, list->client);
}

}  // namespace cluster::app
