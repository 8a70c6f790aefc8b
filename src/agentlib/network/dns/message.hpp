// DNS messages (RFC 1035, 2782 and 6891), as far as a server needs them that knows the addresses of
// services and asks no other server. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::dns {

enum class RecordType : std::uint16_t { a = 1, soa = 6, aaaa = 28, srv = 33, opt = 41, any = 255 };

enum class ResponseCode : std::uint16_t {
  no_error = 0,
  format_error = 1,
  server_failure = 2,
  name_error = 3,  // Nothing has this name.
  not_implemented = 4,
  refused = 5,
  bad_version = 16,  // The version of EDNS is unknown.
};

// The smallest answer over UDP that every client accepts, and the largest that any gets.
inline constexpr std::size_t datagram_size_min = 512;
inline constexpr std::size_t datagram_size_max = 8192;
inline constexpr std::size_t message_size_max = 65535;

struct Query {
  // Describes a client with EDNS.
  struct Extension {
    std::uint16_t size_max = 0;  // The largest answer that it accepts over UDP.
    bool wants_signatures = false;
    friend bool operator==(const Extension&, const Extension&) = default;
  };

  std::uint16_t id = 0;
  std::uint8_t opcode = 0;
  bool wants_recursion = false;
  std::string question{};  // As received, because the response repeats it.
  std::string name{};      // In lower case, without the dot at the end: "web.cluster".
  std::uint16_t type = 0;  // Perhaps no `RecordType`.
  std::optional<Extension> extension{};
  ResponseCode problem = ResponseCode::no_error;  // If the query is wrong: the response's code.
  friend bool operator==(const Query&, const Query&) = default;
};

// Returns nothing if the message deserves no response: it is none, or is a response itself.
std::optional<Query> parse_query(ByteView message);

using Ipv4 = std::array<std::uint8_t, 4>;
using Ipv6 = std::array<std::uint8_t, 16>;

struct ServicePlace {
  std::uint16_t priority = 1;
  std::uint16_t weight = 1;
  std::uint16_t port = 0;
  std::string target{};
  friend bool operator==(const ServicePlace&, const ServicePlace&) = default;
};
struct ZoneStart {
  std::string server{};
  std::string mailbox{};
  std::uint32_t serial = 0;
  std::uint32_t interval = 0;  // In seconds, for every purpose.
  friend bool operator==(const ZoneStart&, const ZoneStart&) = default;
};
struct Record {
  std::string name{};
  std::uint32_t ttl = 0;  // In seconds.
  std::variant<Ipv4, Ipv6, ServicePlace, ZoneStart> data{};
  friend bool operator==(const Record&, const Record&) = default;
};

struct DnsResponse {
  ResponseCode code = ResponseCode::no_error;
  std::vector<Record> answers{};
  std::vector<Record> authority{};
  std::vector<Record> additional{};
  bool offers_recursion = false;
  friend bool operator==(const DnsResponse&, const DnsResponse&) = default;
};

// Returns a message of at most `size_max` bytes, which must be at least `datagram_size_min`. If not
// all answers fit, it is marked as truncated, and clients ask again over TCP. Additional records
// are left out silently.
std::string encode(const Query&, const DnsResponse&, std::size_t size_max);

// Returns the size of the largest answer that the client accepts over UDP.
std::size_t datagram_size_of(const Query&);

}  // namespace cluster::dns
