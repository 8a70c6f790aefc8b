#include "api/model/route_owners.hpp"

#include <algorithm>
#include <set>
#include <tuple>

#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"
#include "base/text/url_encoding.hpp"

namespace cluster {
namespace {

struct ClaimHolder {
  const RouteClaim* first = nullptr;
  std::set<std::string> admitted{};
};
using ClaimHolders = std::map<std::string, ClaimHolder>;

const RouteClaim* winner_over(const RouteClaim& claim, const ClaimHolders& holders) {
  std::uint64_t since = claim.seniority;
  if (const auto same = holders.find(claim.key); same != holders.end()) {
    const RouteClaim* first = same->second.first;
    if (claim.key.starts_with("tcp:")) return first->service == claim.service ? nullptr : first;
    if (first->seniority < since && !same->second.admitted.contains(claim.owner)) return first;
    since = first->seniority;  // A later wildcard has no say over this host.
  }
  for (const std::string& key : wider_claim_keys(claim.key)) {
    const auto wider = holders.find(key);
    if (wider == holders.end() || wider->second.first->seniority >= since) continue;
    if (!wider->second.admitted.contains(claim.owner)) return wider->second.first;
  }
  return nullptr;
}

}  // namespace

std::string route_prefix(std::string_view path) {
  std::string prefix;
  while (!path.empty()) {
    const bool may_be_escape = path.size() >= 3 && path.front() == '%';
    const unsigned byte =
        may_be_escape ? to_number<unsigned>(path.substr(1, 2), 16).value_or(0) : 0;
    prefix += byte != 0 ? static_cast<char>(byte) : path.front();
    path.remove_prefix(byte != 0 ? 3 : 1);
  }
  return prefix.ends_with('/') ? prefix : prefix + "/";
}

std::vector<std::string> claim_keys(const ExposeSettings& route) {
  if (route.tcp != 0) return {"tcp:" + std::to_string(route.tcp)};
  // Keys are stored in JSON, so they must be valid UTF-8.
  const auto is_plain = [](char c) { return c > ' ' && c <= '~' && c != '%'; };
  if (route.hosts.empty()) return {"path:" + percent_encoded(route_prefix(route.path), is_plain)};
  std::vector<std::string> keys;
  keys.reserve(route.hosts.size());
  for (const std::string& host : route.hosts) keys.push_back("host:" + lower_case(host));
  return keys;
}

std::vector<std::string> wider_claim_keys(const std::string& key) {
  std::vector<std::string> keys;
  if (key.starts_with("host:")) {
    for (std::size_t dot = key.find('.'); dot != key.rfind('.'); dot = key.find('.', dot + 1)) {
      keys.push_back("host:*" + key.substr(dot));
    }
  } else if (key.starts_with("path:")) {
    for (std::size_t end = key.find('/') + 1; end + 1 < key.size(); ++end) {
      if (key[end] == '/') keys.push_back(key.substr(0, end + 1));
    }
  }
  return keys;
}

std::string claim_text(const std::string& key) {
  const std::string name = key.substr(key.find(':') + 1);
  if (key.starts_with("tcp:")) return "TCP port " + name;
  return key.starts_with("host:") ? "host " + name : "path " + name + " without a host";
}

LostClaims find_lost_claims(std::vector<RouteClaim> claims) {
  std::ranges::sort(
      claims, {}, [](const RouteClaim& claim) { return std::tie(claim.seniority, claim.service); });
  ClaimHolders holders;
  LostClaims lost;
  for (const RouteClaim& claim : claims) {
    if (const RouteClaim* winner = winner_over(claim, holders)) {
      lost[{claim.service, claim.key}] = *winner;
      continue;
    }
    ClaimHolder& holder = holders[claim.key];
    if (holder.first == nullptr) holder.first = &claim;
    // A guest cannot invite others.
    if (holder.first->seniority != claim.seniority && holder.first->owner != claim.owner) continue;
    holder.admitted.insert(claim.owner);
    holder.admitted.insert(claim.share_with.begin(), claim.share_with.end());
  }
  return lost;
}

std::string lost_claim_text(const RouteClaim& winner, const std::string& owner, bool names_winner) {
  const std::string text = claim_text(winner.key) + " belongs to ";
  if (winner.key.starts_with("tcp:")) {
    return text + (names_winner ? "service " + winner.service : "another service") +
           "; choose another port";
  }
  return text +
         (names_winner ? winner.owner + " (service " + winner.service + ")"
                       : "another role or project") +
         "; choose another one, or ask the owner to add share_with = [\"" + owner +
         "\"] to its route";
}

}  // namespace cluster
