// The names of services below one domain, made from their ready instances. Pure.
//
//   web.cluster                the addresses of service web; SRV: the first port of each instance
//   _http._tcp.web.cluster     SRV: the port "http" of each instance; _0 is the first port
//   3.web.cluster              only version 3, with the same names below it
//   kafka-0.kafka.cluster      instance 0 of an ordered service, also while it is not ready
//   kafka-0.cluster            the same, unless a service has this name
//   web.shop.cluster           the service web of the project shop, with the same names below it
//   0a000007-80.addr.cluster   the address 10.0.0.7
//
// SRV answers refer to names of the last kind. Each instance has its own, because HAProxy gives an
// additional record to one server only, and would have to ask for the addresses of the others.
//
// A service exists as long as an instance runs, even if none is ready. Nothing else exists, and no
// question is passed on to another server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "agentlib/network/dns/message.hpp"
#include "api/wire/service_messages.hpp"
#include "base/random.hpp"
#include "cluster/result.hpp"

namespace cluster::dns {

struct ZoneOptions {
  std::string domain = "cluster";  // In lower case.
  std::uint32_t ttl = 1;           // How many seconds clients may keep an answer.
};

// Fails if the text is not the name of a domain. Returns it in lower case, without a dot at the
// end.
Result<std::string> parse_domain(std::string_view text);

class Zone {
 public:
  // `serial` must grow with each change.
  Zone(const wire::InstanceRows&, ZoneOptions, std::uint32_t serial);

  // `random` brings the answers into another order each time, which spreads clients.
  DnsResponse answer(const Query&, Random& random) const;

  // Ready instances that have no numeric address, and therefore no name.
  std::size_t without_address() const { return without_address_; }

 private:
  using Address = std::variant<Ipv4, Ipv6>;
  struct Instance {
    Address address;
    std::vector<wire::InstancePort> ports;  // Names and protocols in lower case.
  };
  using Instances = std::vector<Instance>;

  static std::optional<Address> parse_address(const std::string& text);
  // Returns the address that "0a000007-80" means.
  static std::optional<Address> read_target(std::string_view label);
  std::string target_of(const Address&, std::uint16_t port) const;

  DnsResponse answer_service(const Query&, const Instances&, std::string_view port,
                             std::string_view protocol, Random&) const;
  DnsResponse nothing(ResponseCode) const;  // With the zone's beginning, as RFC 2308 demands.
  Record start() const;
  bool has_names_below(std::string_view name) const;

  const ZoneOptions options_;
  const std::uint32_t serial_;
  std::map<std::string, Instances, std::less<>> services_;  // Also "3.web".
  std::size_t without_address_ = 0;
};

}  // namespace cluster::dns
