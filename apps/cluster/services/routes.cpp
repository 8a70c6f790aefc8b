// `cluster routes`: where ingresses publish services.
#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

int cmd_routes(const ListOptions& options) {
  const auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto routes = (*client)->network_api().list_routes().get();
  if (!routes) return fail(routes.error());
  print(list_of(*routes), options.json);
  return 0;
}

}  // namespace

void add_routes(CliCommand program) {
  const CliCommand routes =
      add_list(program, "routes", "List ingress routes with their services and owners", cmd_routes);
  add_show(routes,
           {.noun = "route", .keys = {"service"}, .is_in_project = true, .has_namesakes = true},
           [](const Client& client, const std::string&) {
             return json_of_list(client.network_api().list_routes().get());
           });
}

}  // namespace cluster::app
