// `cluster reserve` gives a role whole agents for a time, and `cluster reservations` lists and
// removes what was reserved.
#include <algorithm>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "cli.hpp"
#include "client.hpp"
#include "listing.hpp"
#include "operator/lists/lists.hpp"
#include "schedules/deadline.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ReserveOptions {
  ConnectOptions client;
  BookingRecord booking;
  std::string from;
  std::string until;
  std::string time_zone;
  std::vector<std::string> attributes;
};

struct ReservationsOptions {
  ConnectOptions client;
  bool json = false;
  std::string role;
  std::string remove;
};

Error in_option(const char* option, const Error& error) {
  return {error.code, std::string(option) + ": " + error.context};
}

int cmd_reserve(const ReserveOptions& options) {
  BookingRecord booking = options.booking;
  const WallTime now = wall_now();
  if (!options.from.empty()) {
    const auto from = schedules::resolve_time(options.from, options.time_zone, now);
    if (!from) return fail(in_option("--from", from.error()));
    booking.from = *from;
  }
  if (!options.until.empty()) {
    const auto until =
        schedules::resolve_time(options.until, options.time_zone, std::max(booking.from, now));
    if (!until) return fail(in_option("--until", until.error()));
    booking.until = *until;
  }
  for (const std::string& text : options.attributes) {
    const std::size_t sign = text.find('=');
    booking.attributes[text.substr(0, sign)] = text.substr(sign + 1);
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto done =
      ask_when_able<wire::Done>(**client, wire::ChangeBookingRequest{.booking = booking});
  if (!done) return fail(done.error());
  // The right to reserve does not include the right to see it.
  const auto bookings =
      (*client)->ask<wire::BookingRows>(wire::GetBookings{.role = options.booking.role});
  if (bookings) Listing(operators::list_of(*bookings)).print(false);
  return 0;
}

int cmd_reservations(const ReservationsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (!options.remove.empty()) {
    const wire::ChangeBookingRequest removal{.booking = {.name = options.remove},
                                             .is_removal = true};
    const auto done = ask_when_able<wire::Done>(**client, removal);
    if (!done) return fail(done.error());
    std::printf("reservation %s is removed\n", options.remove.c_str());
    return 0;
  }
  const auto bookings =
      ask_when_able<wire::BookingRows>(**client, wire::GetBookings{.role = options.role});
  if (!bookings) return fail(bookings.error());
  Listing(operators::list_of(*bookings)).print(options.json);
  return 0;
}

}  // namespace

void add_reserve(CliCommand program) {
  const auto options = std::make_shared<ReserveOptions>();
  const CliCommand command =
      program.add("reserve", "Reserve machines for a role, now or for a later time",
                  [options] { return cmd_reserve(*options); });
  command.option("role", options->booking.role, "The role, such as eng or eng/search")
      .not_empty()
      .required();
  const CliOption agents = command.number("--agents", options->booking.count, "How many agents", 1);
  command
      .option("--resources", options->booking.resources,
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
  command.option("--name", options->booking.name, "Its name; default: made from the role")
      .not_empty();
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster reserve training --agents 20 --from 'fri 20:00' --until 'sun 24:00'\n"
      "  cluster reserve eng/search --resources 'cpus:40;gpus:8' --attribute rack=a7\n"
      "  cluster reservations --remove training\n\n"
      "Times are also such as '20:00' and '2026-01-31 20:00'. The agents are those on which the "
      "fewest\n"
      "tasks have to end. Until it begins, only tasks start there that end in time or can be "
      "evicted;\n"
      "then only tasks of the role. docs/sharing.md says more.");
}

void add_reservations(CliCommand program) {
  const auto options = std::make_shared<ReservationsOptions>();
  const CliCommand command =
      program.add("reservations", "List the machines that are reserved for roles, or free them",
                  [options] { return cmd_reservations(*options); });
  command.option("role", options->role, "Only those of this role and of those within it")
      .not_empty();
  command.option("--remove", options->remove, "Remove the reservation with this name").not_empty();
  command.flag("--json", options->json, "An array of objects instead of a table");
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster reservations\n  cluster reservations --remove training\n\n"
      "`cluster reserve` makes them. One that has ended is shown for a day.");
}

}  // namespace cluster::app
