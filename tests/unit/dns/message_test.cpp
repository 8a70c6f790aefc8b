// Tests how DNS messages are read and written, byte by byte.
#include "agentlib/network/dns/message.hpp"

#include "tests/catch.hpp"

namespace cluster::dns {
namespace {

using namespace std::string_literals;

// A question about Web.cluster.
std::string question(char type = 1) { return "\3Web\7cluster\0\0"s + type + "\0\1"s; }
std::string message(std::string flags, std::string counts, std::string rest) {
  return "\x12\x34"s + flags + counts + rest;
}
std::string ask(char type = 1) { return message("\1\0"s, "\0\1\0\0\0\0\0\0"s, question(type)); }

Record address(std::string name, std::uint8_t last) {
  return {.name = std::move(name), .ttl = 5, .data = Ipv4{10, 0, 0, last}};
}

// The flags of a response: 0x8400 is an authoritative answer.
int flags_of(const std::string& response) {
  return static_cast<std::uint8_t>(response[2]) << 8 | static_cast<std::uint8_t>(response[3]);
}
int count_at(const std::string& response, std::size_t at) {
  return static_cast<std::uint8_t>(response[at]) << 8 | static_cast<std::uint8_t>(response[at + 1]);
}

}  // namespace

TEST_CASE("a question is read, and repeated as the client wrote it", "[dns]") {
  const auto query = parse_query(ask());
  REQUIRE(query);
  CHECK(query->id == 0x1234);
  CHECK(query->name == "web.cluster");
  CHECK(query->type == 1);
  CHECK(query->wants_recursion);
  CHECK(query->problem == ResponseCode::no_error);
  CHECK_FALSE(query->extension);

  const std::string response = encode(*query, {.answers = {address("web.cluster", 7)}}, 512);
  CHECK(response == message("\x85\0"s, "\0\1\0\1\0\0\0\0"s,
                            question() + "\xc0\x0c\0\1\0\1\0\0\0\5\0\4\x0a\0\0\7"s));
}

TEST_CASE("names are compressed, but not those to which SRV records refer", "[dns]") {
  const auto query = parse_query(ask(33));
  REQUIRE(query);
  const Record place{
      .name = "web.cluster", .ttl = 1, .data = ServicePlace{.port = 80, .target = "a.cluster"}};
  const std::string response =
      encode(*query, {.answers = {place}, .additional = {address("a.cluster", 1)}}, 512);
  CHECK(
      response.ends_with("\xc0\x0c\0\x21\0\1\0\0\0\1\0\x11\0\1\0\1\0\x50\1a\7cluster\0"s
                         "\1a\xc0\x10\0\1\0\1\0\0\0\5\0\4\x0a\0\0\1"s));
}

TEST_CASE("an answer that is too long is truncated, and says so", "[dns]") {
  auto query = parse_query(ask());
  REQUIRE(query);
  DnsResponse response;
  for (int i = 0; i < 100; ++i) {
    response.answers.push_back(address("web.cluster", static_cast<std::uint8_t>(i)));
  }
  const std::string part = encode(*query, response, datagram_size_of(*query));
  CHECK(part.size() <= 512);
  CHECK(flags_of(part) == 0x8700);
  CHECK(count_at(part, 6) == 30);
  const std::string whole = encode(*query, response, message_size_max);
  CHECK(flags_of(whole) == 0x8500);
  CHECK(count_at(whole, 6) == 100);
}

TEST_CASE("a client with EDNS gets longer answers", "[dns]") {
  const auto with_extension = [](std::string version) {
    return parse_query(message("\0\0"s, "\0\1\0\0\0\0\0\1"s,
                               question() + "\0\0\x29\x10\0\0"s + version + "\x80\0\0\0"s));
  };
  const auto query = with_extension("\0"s);
  REQUIRE(query);
  CHECK(query->extension == Query::Extension{.size_max = 4096, .wants_signatures = true});
  CHECK(datagram_size_of(*query) == 4096);
  const std::string response = encode(*query, {}, 4096);
  CHECK(count_at(response, 10) == 1);
  CHECK(response.ends_with("\0\0\x29\x20\0\0\0\x80\0\0\0"s));

  const auto newer = with_extension("\1"s);
  REQUIRE(newer);
  CHECK(newer->problem == ResponseCode::bad_version);
  CHECK(encode(*newer, {.code = newer->problem}, 512).ends_with("\0\0\x29\x20\0\1\0\x80\0\0\0"s));
}

TEST_CASE("wrong messages are refused, and responses get none", "[dns]") {
  const auto problem_of = [](const std::string& bytes) {
    const auto query = parse_query(bytes);
    REQUIRE(query);
    return query->problem;
  };
  CHECK_FALSE(parse_query("short"));
  CHECK_FALSE(parse_query(message("\x80\0"s, "\0\1\0\0\0\0\0\0"s, question())));
  CHECK(problem_of(message("\x28\0"s, "\0\1\0\0\0\0\0\0"s, question())) ==
        ResponseCode::not_implemented);
  CHECK(problem_of(message("\0\0"s, "\0\2\0\0\0\0\0\0"s, question() + question())) ==
        ResponseCode::format_error);
  CHECK(problem_of(message("\0\0"s, "\0\1\0\0\0\0\0\0"s, "\3we")) == ResponseCode::format_error);
  // A pointer to itself.
  CHECK(problem_of(message("\0\0"s, "\0\1\0\0\0\0\0\0"s, "\xc0\x0c\0\1\0\1"s)) ==
        ResponseCode::format_error);
}

}  // namespace cluster::dns
