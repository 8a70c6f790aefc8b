// link: cluster::dns
// Reads arbitrary DNS messages and answers them. Each response can be read by its client as far as
// its question, and fits into what the client accepts.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "agentlib/network/dns/resolver.hpp"
#include "agentlib/network/dns/zone.hpp"
#include "base/check.hpp"

namespace {

using namespace cluster;

const dns::Zone& zone() {
  static const dns::Zone known = [] {
    wire::InstanceRows rows;
    for (int i = 0; i < 200; ++i) {
      rows.rows.push_back(
          {.service = i % 2 == 0 ? "a" : "b.c",
           .version = 1,
           .job = i % 2 == 0 ? "a.1" : "b.c.1",
           .address = i % 3 == 0 ? "fd00::" + std::to_string(i) : "10.0.0." + std::to_string(i),
           .ports = {{.name = "p", .port = 80}},
           .is_ready = true});
    }
    return dns::Zone(rows, {.domain = "d"}, 1);
  }();
  return known;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const ByteView message(reinterpret_cast<const char*>(data), size);
  const dns::TaskScope scope = dns::parse_resolver_options(message).scope;
  const auto query = dns::parse_query(message);
  if (!query) return 0;
  dns::TaskScope changed{.own_address = "10.0.0.2", .task = "t", .has_direct_names = true};
  bool forwards = true;
  dns::update_scope("~t " + std::string(message), changed, forwards);
  static_cast<void>(dns::answer_task(*query, changed, message));
  // The message also serves as a damaged record table.
  for (const ByteView table :
       {ByteView("a 10.0.0.1 80:a 81:b..c\nd~a 10.0.0.2 80:d~a\n"), message}) {
    if (const auto answer = dns::answer_task(*query, scope, table)) {
      const std::string bytes = dns::encode(*query, *answer, dns::datagram_size_min);
      CLUSTER_CHECK(bytes.size() <= dns::datagram_size_min, "the response for a task fits");
    }
  }
  Random random(size);
  const dns::DnsResponse response = zone().answer(*query, random);
  for (const std::size_t size_max : {dns::datagram_size_of(*query), dns::message_size_max}) {
    std::string bytes = dns::encode(*query, response, size_max);
    CLUSTER_CHECK(bytes.size() <= size_max, "the response fits", bytes.size());
    CLUSTER_CHECK(!dns::parse_query(bytes), "a response is no query");
    bytes[2] = static_cast<char>(bytes[2] & 0x7f);  // Now it looks like one.
    const auto again = dns::parse_query(bytes);
    CLUSTER_CHECK(again && again->id == query->id, "it has the query's id");
    if (query->opcode == 0 && !query->question.empty()) {
      CLUSTER_CHECK(again->name == query->name && again->type == query->type,
                    "it repeats the question");
      CLUSTER_CHECK(again->extension.has_value() == query->extension.has_value(),
                    "it has an OPT record if the query has one");
    }
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  using namespace std::string_literals;
  const std::string head = "\x12\x34\1\0\0\1\0\0\0\0\0"s;
  const std::string extension = "\0\0\x29\x10\0\0\0\0\0\0\0"s;
  return {head + "\0\1a\1d\3svc\0\0\x21\0\1"s,
          head + "\0\1a\1d\0\0\1\0\1"s,
          head + "\1\2_p\4_tcp\1a\1d\0\0\x21\0\1"s + extension,
          head + "\1\1b\1c\1d\0\0\x1c\0\1"s + extension,
          head + "\0\10a0000001\4addr\1d\0\0\xff\0\1"s,
          head + "\0\1d\0\0\6\0\1"s};
}
