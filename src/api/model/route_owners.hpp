// Decides who owns the hosts, paths and TCP ports of ingress routes (ADR 0040). Pure.
//
// A route claims "host:shop.example.org" for each of its hosts, "path:/api/" if it has none, or
// "tcp:5432". The oldest claim wins.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/service_settings.hpp"

namespace cluster {

// Returns the form in which paths are compared: percent-decoded, with a slash at the end.
std::string route_prefix(std::string_view path);

// Returns one key for each host of the route, in their order, or a single one if it has no host.
std::vector<std::string> claim_keys(const ExposeSettings&);
// Returns the wildcards and shorter paths from which this key would take requests. "/" and "*.org"
// are only fallbacks, because their owner could otherwise lock out everybody else.
std::vector<std::string> wider_claim_keys(const std::string& key);
std::string claim_text(const std::string& key);  // "host shop.example.org"

struct RouteClaim {
  std::string key{};
  std::string service{};
  std::string owner{};          // "role:web" or "project:shop".
  std::uint64_t seniority = 0;  // Lower is older. Equal claims to a host own it together.
  std::vector<std::string> share_with{};
};

// Returns the claims that lose, by service and key, each with the claim that it loses to.
using LostClaims = std::map<std::pair<std::string, std::string>, RouteClaim>;
LostClaims find_lost_claims(std::vector<RouteClaim>);

// Says why `owner` cannot have what `winner` has, and what to do.
std::string lost_claim_text(const RouteClaim& winner, const std::string& owner, bool names_winner);

}  // namespace cluster
