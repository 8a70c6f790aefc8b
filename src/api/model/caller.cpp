#include "api/model/caller.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/text/parse.hpp"

namespace cluster {
namespace {

constexpr std::string_view impersonation_prefix = "for:";

// Returns alice for "cluster:client:alice". Nobody is called like a group or an agent, so a name
// with a colon is none.
std::string name_in(std::string_view certificate_name) {
  constexpr std::string_view client = "cluster:client:";
  constexpr std::string_view agent = "cluster:agent:";
  const bool is_agent = certificate_name.starts_with(agent);
  if (!is_agent && !certificate_name.starts_with(client)) return {};
  const std::string name(certificate_name.substr((is_agent ? agent : client).size()));
  if (name.empty() || name.find(':') != std::string::npos) return {};
  return is_agent ? "agent:" + name : name;
}

}  // namespace

Caller caller_of(const std::vector<std::string>& certificate_names, bool is_master,
                 std::string from) {
  Caller caller{.from = std::move(from), .is_trusted = is_master};
  for (const std::string& name : certificate_names) {
    caller.name = name_in(name);
    if (!caller.name.empty()) break;
  }
  if (!is_master) return caller;
  caller.name = "master";
  constexpr std::string_view prefix = "cluster:member:";
  for (const std::string& name : certificate_names) {
    if (!name.starts_with(prefix)) continue;
    std::string_view rest = std::string_view(name).substr(prefix.size());
    const std::uint64_t id = take_number<std::uint64_t>(rest).value_or(0);
    if (id != 0) caller.members.emplace_back(id);
  }
  return caller;
}

std::string impersonation_token(const Caller& caller) {
  return std::string(impersonation_prefix) + caller.name + '@' + caller.from;
}

std::optional<Caller> impersonated_caller(const Caller& sender) {
  if (!sender.is_trusted || !sender.token.starts_with(impersonation_prefix)) return std::nullopt;
  const std::string text = sender.token.substr(impersonation_prefix.size());
  const std::size_t at = text.rfind('@');
  if (at == std::string::npos) return std::nullopt;
  return Caller{.name = text.substr(0, at), .from = text.substr(at + 1), .members = sender.members};
}

std::string refusal_of_removed(const Caller& caller, const std::vector<NodeId>& removed) {
  const auto is_removed = [&](NodeId id) { return std::ranges::binary_search(removed, id); };
  if (caller.members.empty() || !std::ranges::all_of(caller.members, is_removed)) return {};
  return "member " + std::to_string(caller.members.front().value()) +
         " was removed from the cluster, so its certificate has no permissions; use another one";
}

}  // namespace cluster
