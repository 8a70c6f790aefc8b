// Tests which names services have in DNS.
#include "agentlib/network/dns/zone.hpp"

#include <set>

#include "tests/catch.hpp"

namespace cluster::dns {
namespace {

using Catch::Contains;

wire::InstanceRow instance(std::string service, std::uint32_t version, std::string address,
                           std::uint16_t port, bool is_ready = true) {
  return {
      .service = service,
      .version = version,
      .job = (service.ends_with("-next") ? service.substr(0, service.size() - 5) : service) + "." +
             std::to_string(version),
      .address = std::move(address),
      .ports = {{.name = "http", .port = port}, {"", static_cast<std::uint16_t>(port + 1), "udp"}},
      .is_ready = is_ready};
}

Zone zone() {
  return Zone(
      {.rows = {instance("web", 1, "10.0.0.1", 31000), instance("web", 1, "10.0.0.1", 31002),
                instance("web", 2, "fd00::2", 31000), instance("web", 2, "10.0.0.3", 31000, false),
                instance("web-next", 3, "10.0.0.4", 31000),
                instance("slow", 1, "10.0.0.5", 31000, false),
                instance("named", 1, "host-7", 31000)}},
      {.domain = "dc1.cluster", .ttl = 7}, 42);
}

DnsResponse ask(const std::string& name, RecordType type) {
  Random random(1);
  return zone().answer({.name = name, .type = static_cast<std::uint16_t>(type)}, random);
}
// Describes the answers, in alphabetical order.
std::set<std::string> answers(const std::string& name, RecordType type) {
  std::set<std::string> all;
  for (const Record& record : ask(name, type).answers) {
    CHECK(record.name == name);
    CHECK(record.ttl == 7);
    if (const auto* v4 = std::get_if<Ipv4>(&record.data)) {
      all.insert("10.0.0." + std::to_string((*v4)[3]));
    } else if (const auto* v6 = std::get_if<Ipv6>(&record.data)) {
      all.insert("fd00::" + std::to_string((*v6)[15]));
    } else if (const auto* place = std::get_if<ServicePlace>(&record.data)) {
      all.insert(place->target + ":" + std::to_string(place->port));
    }
  }
  return all;
}

using Texts = std::set<std::string>;

}  // namespace

TEST_CASE("a service has the addresses of its ready instances", "[dns]") {
  CHECK(answers("web.dc1.cluster", RecordType::a) == Texts{"10.0.0.1"});
  CHECK(answers("web.dc1.cluster", RecordType::aaaa) == Texts{"fd00::2"});
  CHECK(answers("web.dc1.cluster", RecordType::any) == Texts{"10.0.0.1", "fd00::2"});
  CHECK(answers("1.web.dc1.cluster", RecordType::any) == Texts{"10.0.0.1"});
  CHECK(answers("3.web.dc1.cluster", RecordType::any) == Texts{"10.0.0.4"});
  CHECK(answers("web-next.dc1.cluster", RecordType::any) == Texts{"10.0.0.4"});
  CHECK(zone().without_address() == 1);
}

TEST_CASE("SRV records name the ports of all instances, also of several on one machine", "[dns]") {
  const auto v4 = [](const std::string& port) {
    return "0a000001-" + port + ".addr.dc1.cluster:" + port;
  };
  const std::string v6 = "fd000000000000000000000000000002-31000.addr.dc1.cluster";
  const Texts http = {v4("31000"), v4("31002"), v6 + ":31000"};
  CHECK(answers("_http._tcp.web.dc1.cluster", RecordType::srv) == http);
  CHECK(answers("_0._tcp.web.dc1.cluster", RecordType::srv) == http);
  CHECK(answers("web.dc1.cluster", RecordType::srv) == http);
  CHECK(answers("_1._udp.1.web.dc1.cluster", RecordType::srv) == Texts{v4("31001"), v4("31003")});
  CHECK(answers("_http._udp.web.dc1.cluster", RecordType::srv).empty());
  CHECK(ask("_http._tcp.web.dc1.cluster", RecordType::srv).additional.size() == 3);
  CHECK(answers("0a000001-31000.addr.dc1.cluster", RecordType::a) == Texts{"10.0.0.1"});
  CHECK(answers(v6, RecordType::aaaa) == Texts{"fd00::2"});
}

TEST_CASE("an instance of an ordered service has a name, also while it is not ready", "[dns]") {
  wire::InstanceRow first = instance("Kafka", 1, "10.0.0.1", 31000);
  first.index = 0;
  wire::InstanceRow second = instance("Kafka", 1, "10.0.0.2", 31001, false);
  second.index = 1;
  const Zone zone({.rows = {first, second, instance("kafka-0", 1, "10.0.0.3", 80)}}, {}, 1);
  const auto last_byte = [&](const char* name) {
    Random random(1);
    const DnsResponse response = zone.answer({.name = name, .type = 1}, random);
    REQUIRE(response.answers.size() == 1);
    return std::get<Ipv4>(response.answers.front().data)[3];
  };
  CHECK(last_byte("kafka.cluster") == 1);
  CHECK(last_byte("kafka-0.kafka.cluster") == 1);
  CHECK(last_byte("kafka-1.kafka.cluster") == 2);
  CHECK(last_byte("kafka-1.cluster") == 2);
  CHECK(last_byte("kafka-0.cluster") == 3);  // A service has this name.
}

TEST_CASE("other names get a negative answer, which clients may keep", "[dns]") {
  const auto code_of = [](const char* name) {
    const DnsResponse response = ask(name, RecordType::a);
    CHECK(response.answers.empty());
    if (response.code != ResponseCode::refused) {
      REQUIRE(response.authority.size() == 1);
      CHECK(std::get<ZoneStart>(response.authority[0].data).serial == 42);
    }
    return response.code;
  };
  CHECK(code_of("none.dc1.cluster") == ResponseCode::name_error);
  CHECK(code_of("9.web.dc1.cluster") == ResponseCode::name_error);
  CHECK(code_of("12.addr.dc1.cluster") == ResponseCode::name_error);
  // These exist, or have names below them.
  for (const char* name : {"slow.dc1.cluster", "dc1.cluster", "addr.dc1.cluster",
                           "_tcp.web.dc1.cluster", "_http._tcp.web.dc1.cluster"}) {
    CHECK(code_of(name) == ResponseCode::no_error);
  }
  for (const char* name : {"example.com", "cluster", "xdc1.cluster", ""}) {
    CHECK(code_of(name) == ResponseCode::refused);
  }
}

TEST_CASE("answers come in changing order", "[dns]") {
  wire::InstanceRows rows;
  for (int i = 1; i <= 5; ++i) {
    rows.rows.push_back(instance("web", 1, "10.0.0." + std::to_string(i), 80));
  }
  const Zone five(rows, {}, 1);
  Random random(1);
  std::set<std::uint8_t> first;
  for (int i = 0; i < 200; ++i) {
    const DnsResponse response = five.answer({.name = "web.cluster", .type = 1}, random);
    first.insert(std::get<Ipv4>(response.answers.at(0).data)[3]);
  }
  CHECK(first.size() == 5);
}

TEST_CASE("a domain consists of letters, digits and hyphens", "[dns]") {
  CHECK(parse_domain("DC1.Example.com.").value() == "dc1.example.com");
  for (const char* wrong : {"", ".", "a..b", "a_b", "-a", "a b"}) {
    const auto domain = parse_domain(wrong);
    REQUIRE_FALSE(domain);
    CHECK_THAT(domain.error().context, Contains("is no domain"));
  }
}

}  // namespace cluster::dns
