#include "replog/hosting/member_options.hpp"

#include <algorithm>

#include "cluster/text.hpp"
#include "replog/protocol/members/member_addresses.hpp"

namespace cluster::replog {

Result<void> check_member_options(const LogOptions& options) {
  const std::string& label = options.label;
  if (label.size() > member_label_size_max) {
    return Error{Errc::invalid_argument, "LogOptions::label has " + std::to_string(label.size()) +
                                             " bytes; the limit is " +
                                             std::to_string(member_label_size_max)};
  }
  if (!is_utf8(label) || label.find('\0') != std::string::npos) {
    return Error{Errc::invalid_argument, "LogOptions::label must be UTF-8 without null bytes"};
  }
  return check_addresses("LogOptions::addresses", options.addresses);
}

Result<void> check_addresses(const std::string& option, const std::vector<Peer>& addresses) {
  for (const Peer& peer : addresses) {
    const Endpoint& at = peer.endpoint;
    const auto refuse = [&](const std::string& why) {
      return Error{Errc::invalid_argument,
                   option + ", member " + to_field(peer.id) + " at " + to_string(at) + ": " + why};
    };
    if (!peer.id || peer.id.value() > member_id_max) {
      return refuse("the id is not in 1.." + std::to_string(member_id_max));
    }
    if (at.host.empty() || at.port == 0 || is_wildcard_host(at.host)) {
      return refuse("give the HOST:PORT at which the other members reach it");
    }
    if (std::ranges::count(addresses, peer.id, &Peer::id) > 1) return refuse("it is named twice");
    if (std::ranges::count(addresses, at, &Peer::endpoint) > 1) {
      return refuse("another member has the same address");
    }
  }
  return {};
}

std::optional<Endpoint> address_in(const std::vector<Peer>& addresses, NodeId id) {
  const auto at = std::ranges::find(addresses, id, &Peer::id);
  return at == addresses.end() ? std::nullopt : std::optional(at->endpoint);
}

void drop_stale_address(std::vector<Peer>& addresses, NodeId self, const Endpoint& listen,
                        const Configuration& members, const Logger& log) {
  const Member* member = members.find(self);
  const std::optional<Endpoint> address = address_in(addresses, self);
  if (member == nullptr || !address || *address == member->endpoint) return;
  const bool has_stayed = listen == member->endpoint;
  if (!has_stayed && !is_outdated_address(*member, *address, listen == *address)) return;
  log.warning("ignores its own entry of `addresses`", "entry", *address, "endpoint",
              member->endpoint, "why",
              has_stayed ? "it listens at its endpoint" : "it has left that address", "remedy",
              "drop the entry; if it is right, record it with SetMemberEndpoint");
  std::erase(addresses, Peer{self, *address});
}

MemberProfile profile_from(const LogOptions& options) {
  const std::optional<Endpoint> address = address_in(options.addresses, options.self);
  return {.priority = options.priority,
          .label = options.label,
          .address = address.value_or(Endpoint{}),
          .listens_there = address == options.listen};
}

}  // namespace cluster::replog
