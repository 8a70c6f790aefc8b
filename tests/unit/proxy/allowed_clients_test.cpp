// Tests what the rules for `allow_from` are told.
#include "agentlib/network/proxy/allowed_clients.hpp"

#include <set>
#include <string>
#include <vector>

#include "tests/catch.hpp"

namespace cluster::proxy {
namespace {

wire::InstanceRow guarded_db(int version, std::vector<std::string> allow_from) {
  const std::string number = std::to_string(version);
  return {.service = "db",
          .job = "db." + number,
          .task = "task-" + number,
          .address = "10.0.0." + number,
          .ports = {{.port = 31000, .service_port = 5432}},
          .allow_from = std::move(allow_from),
          .client_machines = {"10.0.0.9"}};
}

struct GuardedMachine {
  agentlib::GuardNews news_of(const wire::InstanceRows& rows) {
    clients.update(rows);
    auto news = clients.news([](const std::string&) { return "198.18.0.1"; });
    clients.mark_told();
    return news;
  }

  AllowedClients clients{
      [](const wire::InstanceRow& row) { return row.task == "task-1" ? "/one" : ""; }};
};

using PlacesOfPorts = decltype(agentlib::GuardPlaces::ports);

}  // namespace

TEST_CASE("a service's address is for the clients that all its versions allow", "[proxy][guard]") {
  GuardedMachine machine;

  auto news = machine.news_of(
      {.rows = {guarded_db(1, {"shop", "old"}), guarded_db(2, {"shop", "../new"})}});

  CHECK(news.is_all);
  CHECK(news.clients.size() == 3);  // With db itself, and without the name that is none.
  CHECK(news.gates->addresses == std::set<std::string>{"198.18.0.1"});
  CHECK(news.clients["shop"].addresses == news.gates->addresses);
  CHECK(news.clients["db"].addresses == news.gates->addresses);
  CHECK(news.clients["old"].addresses.empty());
  CHECK(news.clients["old"].ports == PlacesOfPorts{{"10.0.0.1", 31000}});
  CHECK(news.machines.size() == 1);
  CHECK(news.machines["/one"].ports == PlacesOfPorts{{"10.0.0.9", 31000}});
}

TEST_CASE("clients lose their places with the last instance, and other changes are no news",
          "[proxy][guard]") {
  GuardedMachine machine;
  machine.news_of({.rows = {guarded_db(1, {"shop"})}});

  machine.clients.update({.rows = {{.service = "web"}}, .is_change = true, .changed = {"web"}});
  CHECK_FALSE(machine.clients.has_news());

  const auto news = machine.news_of({.is_change = true, .changed = {"db"}});
  CHECK(news.clients.at("shop").empty());
  CHECK(news.gates->empty());
  CHECK(news.machines.empty());  // The instance keeps them while it ends.
}

}  // namespace cluster::proxy
