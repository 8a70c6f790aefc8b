#include "machine_notes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "cluster/text.hpp"
#include "local_cluster.hpp"

namespace cluster::app {
namespace {

constexpr std::pair<std::string_view, std::string_view> effects_of_missing_features[] = {
    {"image", "images cannot run"},
    {"image.users", "images that change users, such as databases, will fail"},
    {"network.cluster", "applications cannot start"},
    {"network.names", "service names and published ports do not work"},
    {"network.internal", "only declared TCP ports work, and projects are not isolated"},
    {"network.bridge", "the network mode bridge does not work"},
    {"downloads", "tasks cannot download files"}};

// Agents write "nft is not installed (package nftables)".
void add_named_packages(std::string_view reason, std::set<std::string>& packages) {
  constexpr std::string_view mark = "(package ";
  for (std::size_t at = 0; (at = reason.find(mark)) != reason.npos;) {
    reason.remove_prefix(at + mark.size());
    packages.emplace(reason.substr(0, reason.find(')')));
  }
}

}  // namespace

std::vector<std::string> machine_notes(const std::vector<AgentInfo>& agents,
                                       const std::string& directory) {
  const auto agent = std::ranges::find_if(agents, &AgentInfo::is_connected);
  if (agent == agents.end()) return {};
  std::vector<std::string> notes;
  constexpr std::string_view none = "none: ";
  if (agent->isolation.starts_with(none)) notes.push_back(agent->isolation.substr(none.size()));
  std::set<std::string> reasons;
  std::set<std::string> packages;
  for (const auto& [name, effect] : effects_of_missing_features) {
    const auto feature = std::ranges::find(agent->features, name, &AgentFeature::name);
    if (feature == agent->features.end() || feature->missing.empty()) continue;
    if (reasons.insert(feature->missing).second)
      notes.push_back(fmt::format("{}: {}", effect, feature->missing));
    add_named_packages(feature->missing, packages);
  }
  if (!packages.empty()) {
    notes.emplace_back("on Debian and Ubuntu: sudo apt install");
    for (const std::string& package : packages) notes.back() += " " + package;
  }
  if (reasons.empty()) return notes;
  notes.push_back(
      fmt::format("once that is corrected, run `cluster down --keep{0}` and `cluster up{0}`",
                  directory == chosen_directory("") ? "" : " --dir " + shell_word(directory)));
  return notes;
}

}  // namespace cluster::app
