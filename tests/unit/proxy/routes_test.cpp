// Tests where clients of services are led, and at which addresses.
#include "agentlib/network/proxy/routes.hpp"

#include "agentlib/network/proxy/address_book.hpp"
#include "tests/catch.hpp"

namespace cluster::proxy {
namespace {

wire::InstanceRow instance(const std::string& service, const std::string& address,
                           std::uint16_t port, std::uint16_t service_port = 5432) {
  return {.service = service,
          .address = address,
          .ports = {{.name = "sql", .port = port, .service_port = service_port}},
          .is_ready = true};
}

AddressBlock block(const char* text) { return parse_block(text).value(); }

std::vector<Route> routes_of(const wire::InstanceRows& instances, const Vantage& vantage = {}) {
  RouteTable table(vantage);
  table.update(instances);
  std::vector<Route> all;
  for (const auto& [name, routes] : table.services()) {
    all.insert(all.end(), routes.begin(), routes.end());
  }
  return all;
}

}  // namespace

TEST_CASE("a port of a service leads to its ready instances", "[proxy]") {
  wire::InstanceRow broken = instance("db", "10.0.0.3", 31000);
  broken.is_ready = false;
  const auto routes =
      routes_of({.rows = {instance("db", "10.0.0.2", 31005), instance("db", "10.0.0.1", 31000),
                          broken, instance("cache", "10.0.0.1", 31001, 6379)}});
  CHECK(routes == std::vector<Route>{{"cache", 6379, {{"10.0.0.1", 31001}}},
                                     {"db", 5432, {{"10.0.0.1", 31000}, {"10.0.0.2", 31005}}}});
}

TEST_CASE("a service without a ready instance keeps its port", "[proxy]") {
  wire::InstanceRow starting = instance("db", "10.0.0.3", 31000);
  starting.is_ready = false;
  CHECK(routes_of({.rows = {starting}}) == std::vector<Route>{{"db", 5432, {}}});
}

TEST_CASE("an instance of an ordered service has a route also while it is not ready", "[proxy]") {
  wire::InstanceRow first = instance("kafka", "10.0.0.1", 31000, 9092);
  first.index = 0;
  wire::InstanceRow second = instance("kafka", "10.0.0.2", 31001, 9092);
  second.index = 1;
  second.is_ready = false;
  CHECK(routes_of({.rows = {first, second}}) ==
        std::vector<Route>{{"kafka", 9092, {{"10.0.0.1", 31000}}},
                           {"kafka-0.kafka", 9092, {{"10.0.0.1", 31000}}},
                           {"kafka-1.kafka", 9092, {{"10.0.0.2", 31001}}}});
  // A service keeps its name.
  CHECK(routes_of({.rows = {first, instance("kafka-0.kafka", "10.0.0.3", 1, 9092)}}) ==
        std::vector<Route>{{"kafka", 9092, {{"10.0.0.1", 31000}}},
                           {"kafka-0.kafka", 9092, {{"10.0.0.3", 1}}}});
}

TEST_CASE("only TCP ports that stay, and names that hosts may have, get a route", "[proxy]") {
  wire::InstanceRow datagrams = instance("dns", "10.0.0.1", 31000, 53);
  datagrams.ports.front().protocol = "udp";
  CHECK(routes_of({.rows = {datagrams, instance("free", "10.0.0.1", 31001, 0),
                            instance("two words", "10.0.0.1", 31002),
                            instance("x\n10.0.0.9 bank", "10.0.0.1", 31003),
                            instance("localhost", "10.0.0.1", 31004), instance("", "10.0.0.1", 1)}})
            .empty());
  // A machine that is only known by its name cannot be reached from everywhere.
  CHECK(routes_of({.rows = {instance("db", "host-7", 31000)}}).front().targets.empty());
  CHECK(routes_of({.rows = {instance("db", "fd00::7", 31000)}}).front().targets ==
        std::vector<Target>{{"fd00::7", 31000}});
  // Names of hosts have no case, so the second of these could not be told from the first.
  const auto routes =
      routes_of({.rows = {instance("Web", "10.0.0.1", 1), instance("web", "10.0.0.2", 2)}});
  CHECK(routes == std::vector<Route>{{"Web", 5432, {{"10.0.0.1", 1}}}});
}

TEST_CASE("the kernel leads to all instances of a port or to none", "[proxy]") {
  const auto routes_with = [](std::optional<Target> place) {
    const Vantage vantage{.direct_of = [&](const auto& row, const auto& port) {
      return row.address == "10.0.0.1" ? place : std::optional(Target{row.address, port.port});
    }};
    wire::InstanceRow datagrams = instance("dns", "10.0.0.2", 31000, 53);
    datagrams.ports.front().protocol = "udp";
    return routes_of(
        {.rows = {instance("db", "10.0.0.1", 31000), instance("db", "10.0.0.2", 31005), datagrams}},
        vantage);
  };
  const auto direct = routes_with(Target{"10.87.0.2", 5432});
  REQUIRE(direct.size() == 2);
  CHECK(direct[0].targets == std::vector<Target>{{"10.0.0.1", 31000}, {"10.0.0.2", 31005}});
  CHECK(direct[0].direct == std::vector<Target>{{"10.0.0.2", 31005}, {"10.87.0.2", 5432}});
  CHECK(direct[1].is_udp);
  CHECK(routes_with({}).front().direct.empty());
}

TEST_CASE("the kernel is told a place once, whatever ports lead there", "[proxy]") {
  const Vantage vantage{.direct_of = [](const auto&, const auto&) {
    return Target{"10.87.0.2", 5432};
  }};
  wire::InstanceRow row = instance("db", "10.0.0.1", 31000);
  row.ports.push_back({.name = "same", .port = 31001, .service_port = 5432});
  const auto routes = routes_of({.rows = {row}}, vantage);
  REQUIRE(routes.size() == 1);
  CHECK(routes[0].targets == std::vector<Target>{{"10.0.0.1", 31000}, {"10.0.0.1", 31001}});
  CHECK(routes[0].direct == std::vector<Target>{{"10.87.0.2", 5432}});
}

TEST_CASE("a service that asks for it is reached at the nearest ready instances", "[proxy]") {
  const Vantage vantage{.is_here = [](const std::string& address) { return address == "10.0.0.1"; },
                        .rack = "7",
                        .zone = "north"};
  const auto at = [](std::uint16_t number, const std::string& rack, const std::string& zone) {
    wire::InstanceRow row = instance("db", "10.0.0." + std::to_string(number), number);
    row.is_near = true;
    row.rack = rack;
    row.zone = zone;
    return row;
  };
  std::vector<wire::InstanceRow> rows{at(1, "7", "north"), at(2, "7", "north"), at(3, "8", "north"),
                                      at(4, "7", "south"), at(5, "", "")};
  const auto targets = [&] { return routes_of({.rows = rows}, vantage).front().targets; };
  CHECK(targets() == std::vector<Target>{{"10.0.0.1", 1}});
  rows[0].is_ready = false;
  CHECK(targets() == std::vector<Target>{{"10.0.0.2", 2}});
  rows[1].is_ready = false;
  CHECK(targets() == std::vector<Target>{{"10.0.0.3", 3}});
  rows[2].is_ready = false;
  CHECK(targets() == std::vector<Target>{{"10.0.0.4", 4}, {"10.0.0.5", 5}});
  for (wire::InstanceRow& row : rows) row.is_near = false;
  rows[0].is_ready = true;
  CHECK(targets().size() == 3);
}

TEST_CASE("only services whose instances change get other routes", "[proxy]") {
  RouteTable table({});
  wire::InstanceRow other = instance("db-1a2b", "10.0.0.9", 9);
  other.group = "db";
  using Names = std::set<std::string>;
  CHECK(table.update({.rows = {instance("Web", "10.0.0.1", 1), instance("db", "10.0.0.1", 2),
                               other}}) == Names{"db", "db-1a2b", "web"});
  CHECK(table.services().at("web").front().service == "Web");
  CHECK(table.update({.is_change = true}).empty());
  CHECK(table.update({.rows = {instance("db", "10.0.0.2", 2), other},
                      .is_change = true,
                      .changed = {"db"}}) == Names{"db"});
  CHECK(table.services().at("db").front().targets == std::vector<Target>{{"10.0.0.2", 2}});
  CHECK(table.update({.is_change = true, .changed = {"db"}}) == Names{"db", "db-1a2b"});
  CHECK(table.services().size() == 1);
  // A whole list replaces everything.
  CHECK(table.update({.rows = {instance("db", "10.0.0.2", 2)}}) == Names{"db", "web"});
}

TEST_CASE("the name of an instance follows changes, and a service may take it", "[proxy]") {
  RouteTable table({});
  using Names = std::set<std::string>;
  wire::InstanceRow kafka = instance("Kafka", "10.0.0.1", 1);
  kafka.index = 0;
  CHECK(table.update({.rows = {kafka}}) == Names{"kafka", "kafka-0.kafka"});
  CHECK(table.services().at("kafka-0.kafka").front().service == "Kafka-0.Kafka");
  kafka.is_ready = false;
  CHECK(table.update({.rows = {kafka}, .is_change = true, .changed = {"Kafka"}}) == Names{"kafka"});
  CHECK(table.services().at("kafka").front().targets.empty());
  kafka.index = 1;
  CHECK(table.update({.rows = {kafka}, .is_change = true, .changed = {"Kafka"}}) ==
        Names{"kafka-0.kafka", "kafka-1.kafka"});

  const wire::InstanceRow other = instance("kafka-1.kafka", "10.0.0.2", 2);
  CHECK(table.update({.rows = {other}, .is_change = true, .changed = {other.service}}) ==
        Names{"kafka-1.kafka"});
  CHECK(table.services().at("kafka-1.kafka").front().targets ==
        std::vector<Target>{{"10.0.0.2", 2}});
  CHECK(table.update({.is_change = true, .changed = {other.service}}) == Names{"kafka-1.kafka"});
  CHECK(table.services().at("kafka-1.kafka").front().targets ==
        std::vector<Target>{{"10.0.0.1", 1}});
  CHECK(table.update({.is_change = true, .changed = {"Kafka"}}) == Names{"kafka", "kafka-1.kafka"});
  CHECK(table.services().empty());
}

TEST_CASE("a service keeps its address, also when the book was stored", "[proxy]") {
  AddressBook book(block("127.64.16.0/20"));
  CHECK(ipv4_text(book.assign("db").value()) == "127.64.16.1");
  CHECK(ipv4_text(book.assign("web").value()) == "127.64.16.2");
  CHECK(book.assign("db") == book.find("db"));
  const std::string lines = book.lines();
  CHECK(lines == "# 127.64.16.0/20\n127.64.16.1 db db.cluster\n127.64.16.2 web web.cluster\n");
  const auto again = AddressBook::parse(lines);
  REQUIRE(again);
  CHECK(again->lines() == lines);
  CHECK(again->find("web") == book.find("web"));
  CHECK_FALSE(again->find("none"));
}

TEST_CASE("a service takes over the address of one whose name differs only in case", "[proxy]") {
  AddressBook book(block("127.64.16.0/20"));
  const auto address = book.assign("DB");
  REQUIRE(book.assign("web"));
  CHECK_FALSE(book.find("db"));  // Tasks do not know this spelling yet.
  CHECK(book.assign("db") == address);
  CHECK_FALSE(book.find("DB"));
  CHECK(book.lines() ==
        "# 127.64.16.0/20\n127.64.16.1 db db.cluster\n127.64.16.2 web web.cluster\n");
  book.keep_only({"db"});
  CHECK(book.find("db") == address);
  // Earlier versions gave each spelling an address, and clients found only the first.
  const auto again = AddressBook::parse(
      "# 127.64.16.0/20\n127.64.16.1 DB DB.cluster\n127.64.16.2 db db.cluster\n");
  REQUIRE(again);
  CHECK(again->lines() == "# 127.64.16.0/20\n127.64.16.1 DB DB.cluster\n");
}

TEST_CASE("a service cannot take the name of a site", "[proxy]") {
  AddressBook book(block("127.64.16.0/20"));
  for (const char* name : {"example.org", "db.cluster", "db"}) REQUIRE(book.assign(name));
  const std::string lines = book.lines();
  CHECK(lines ==
        "# 127.64.16.0/20\n127.64.16.1 example.org.cluster\n127.64.16.2 db.cluster.cluster\n"
        "127.64.16.3 db db.cluster\n");
  const auto again = AddressBook::parse(lines);
  REQUIRE(again);
  CHECK(again->lines() == lines);
  CHECK(again->find("example.org") == book.find("example.org"));
}

TEST_CASE("an instance has three names, and a service may take the shortest", "[proxy]") {
  AddressBook book(block("127.64.16.0/20"));
  for (const char* name : {"kafka-0.kafka", "kafka-1.kafka", "Kafka-1", "cluster-0.cluster"}) {
    REQUIRE(book.assign(name));
  }
  const std::string lines = book.lines();
  CHECK(lines ==
        "# 127.64.16.0/20\n127.64.16.1 kafka-0.kafka kafka-0 kafka-0.kafka.cluster\n"
        "127.64.16.2 kafka-1.kafka kafka-1.kafka.cluster\n127.64.16.3 Kafka-1 Kafka-1.cluster\n"
        "127.64.16.4 cluster-0.cluster cluster-0 cluster-0.cluster.cluster\n");
  const auto again = AddressBook::parse(lines);
  REQUIRE(again);
  CHECK(again->lines() == lines);
  for (const char* name : {"kafka-0.kafka", "cluster-0.cluster"}) {
    CHECK(again->find(name) == book.find(name));
  }
}

TEST_CASE("addresses of former services are used when there are no others", "[proxy]") {
  AddressBook book(block("10.0.0.0/29"));  // Five addresses for services.
  for (const char* name : {"a", "b", "c", "d", "e"}) REQUIRE(book.assign(name));
  CHECK_FALSE(book.assign("f"));
  book.keep_only({"a", "c", "e"});
  CHECK(ipv4_text(book.assign("f").value()) == "10.0.0.2");
  CHECK(ipv4_text(book.assign("g").value()) == "10.0.0.4");
  CHECK_FALSE(book.assign("h"));
  CHECK_FALSE(AddressBook(block("10.0.0.0/31")).assign("a"));
}

TEST_CASE("a damaged book is no book", "[proxy]") {
  for (const char* lines : {"", "127.64.16.1 db db.cluster\n", "# 127.64.16.0/20\n127.64.16.1\n",
                            "# 127.64.16.0/20\n10.0.0.1 db db.cluster\n", "# 127.64.16.1/20\n"}) {
    INFO(lines);
    CHECK_FALSE(AddressBook::parse(lines));
  }
}

TEST_CASE("blocks of addresses are read as they are written everywhere", "[proxy]") {
  CHECK(parse_block("10.64.0.0/16") == AddressBlock{.first = 10u << 24 | 64u << 16, .bits = 16});
  CHECK(ipv4_text(block("10.64.0.0/16").last()) == "10.64.255.255");
  CHECK(parse_block("0.0.0.0/0"));
  for (const char* wrong : {"", "10.0.0.0", "10.0.0.1/24", "10.0.0.0/33", "10.0.0/24",
                            "010.0.0.0/8", "10.0.0.0/24 ", "256.0.0.0/8", "::/0"}) {
    INFO(wrong);
    CHECK_FALSE(parse_block(wrong));
  }
}

}  // namespace cluster::proxy
