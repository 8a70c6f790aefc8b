// `cluster reserve` gives a role whole agents for a time, and `cluster reservations` lists and
// removes what was reserved.
#include <algorithm>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "operating/change_output.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ReserveOptions {
  ConnectOptions client;
  ChangeOptions change;
  bool json = false;
  AgentReservationSpec spec;
  std::string resources;
  std::string from;
  std::string until;
  std::string time_zone;
  std::vector<std::string> attributes;
};

struct ReservationsOptions {
  ConnectOptions client;
  ChangeOptions change;
  bool json = false;
  std::string role;
  std::string remove;
};

Error in_option(const char* option, const Error& error) {
  return {error.code, std::string(option) + ": " + error.context};
}

int cmd_reserve(const ReserveOptions& options) {
  AgentReservationSpec spec = options.spec;
  auto resources = Resources::parse(options.resources);
  if (!resources) return fail(in_option("the resources", resources.error()));
  spec.resources = *std::move(resources);
  const WallTime now = wall_now();
  if (!options.from.empty()) {
    const auto from = parse_future_time(options.from, options.time_zone, now);
    if (!from) return fail(in_option("--from", from.error()));
    spec.begins = *from;
  }
  if (!options.until.empty()) {
    const auto until = parse_future_time(options.until, options.time_zone,
                                         std::max(spec.begins.value_or(now), now));
    if (!until) return fail(in_option("--until", until.error()));
    spec.ends = *until;
  }
  for (const std::string& text : options.attributes) {
    const std::size_t sign = text.find('=');
    spec.attributes[text.substr(0, sign)] = text.substr(sign + 1);
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto reservation = (*client)->role_api().reserve_agents(spec, options.change).get();
  if (!reservation) return fail(reservation.error());
  if (options.json) return print_changed_row(list_of(std::vector{*reservation}));
  // The right to reserve does not include the right to see other reservations.
  const auto all = (*client)->role_api().list_reservations({.role = spec.role}).get();
  print(list_of(all ? *all : std::vector{*reservation}), false);
  return 0;
}

int cmd_reservations(const ReservationsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (!options.remove.empty()) {
    if (!options.client.project.empty())
      return fail({Errc::invalid_argument, "a reservation has no project; leave out --project"});
    const auto done =
        (*client)->role_api().remove_reservation(options.remove, options.change).get();
    if (!done) return fail(done.error());
    if (options.json) return print_removed_name(options.remove);
    std::printf("reservation %s is removed\n", options.remove.c_str());
    return 0;
  }
  const auto within = (*client)->role_to_list(options.role, options.client.project);
  if (!within) return fail(within.error());
  const auto reservations = (*client)->role_api().list_reservations({.role = *within}).get();
  if (!reservations) return fail(reservations.error());
  print(list_of(*reservations), options.json);
  return 0;
}

}  // namespace

void add_reserve(CliCommand program) {
  const auto options = std::make_shared<ReserveOptions>();
  const CliCommand command =
      program.add("reserve", "Reserve machines for a role, now or for a later time",
                  [options] { return cmd_reserve(*options); });
  command.option("role", options->spec.role, "The role, such as eng or eng/search")
      .not_empty()
      .required();
  const CliOption agents = command.number("--agents", options->spec.count, "How many agents", 1);
  command
      .option("--resources", options->resources,
              "Instead: what the agents must have together: 'cpus:40;gpus:8'")
      .not_empty()
      .excludes(agents);
  command.option("--from", options->from, "When it begins, such as 'fri 20:00'; default: now")
      .not_empty();
  command
      .option("--until", options->until,
              "When it ends, such as 'sun 24:00'; default: when it is removed")
      .not_empty();
  command.option("--time-zone", options->time_zone, "Such as Europe/Berlin; default: UTC");
  command
      .option("--attribute", options->attributes,
              "Only agents with this attribute, such as rack=a7")
      .assignment()
      .one_at_a_time();
  command.option("--name", options->spec.name, "Its name; default: made from the role").not_empty();
  command.json(options->json);
  add_change_options(command, options->change, false);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster reserve training --agents 20 --from 'fri 20:00' --until 'sun 24:00'\n"
      "  cluster reserve eng/search --resources 'cpus:40;gpus:8' --attribute rack=a7\n"
      "  cluster reservations remove training\n\n"
      "Times are also such as '20:00' and '2026-01-31 20:00'. The agents are those on which the "
      "fewest\n"
      "tasks have to end. Until it begins, only tasks start there that end in time or can be "
      "evicted;\n"
      "then only tasks of the role. docs/operations/quotas-and-priorities.md says more.");
}

void add_reservations(CliCommand program) {
  const auto options = std::make_shared<ReservationsOptions>();
  const auto run = [options] { return cmd_reservations(*options); };
  const CliCommand command = program.add_kind(
      "reservations", "List the machines that are reserved for roles, or free them", run,
      [options](CliCommand list) {
        list.option("role", options->role, "Only those of this role and its sub-roles").not_empty();
        list.json(options->json);
        add_client(list, options->client);
      });
  add_show(command, {.noun = "reservation", .keys = {"name"}},
           [](const Client& client, const std::string&) {
             return json_of_list(client.role_api().list_reservations().get());
           });
  command.option("--remove", options->remove, "Remove the reservation with this name").not_empty();
  const CliCommand remove = command.add("remove", "Release the machines of a reservation", run);
  remove.option("name", options->remove, "Its name").not_empty().required();
  remove.json(options->json);
  add_change_options(remove, options->change, false);
  add_client(remove, options->client);
  command.footer(
      "Examples:\n  cluster reservations\n  cluster reservations remove training\n\n"
      "`cluster reserve` creates them. An expired one is shown for a day.");
}

}  // namespace cluster::app
