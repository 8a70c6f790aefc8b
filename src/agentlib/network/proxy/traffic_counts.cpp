#include "agentlib/network/proxy/traffic_counts.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "agentlib/network/proxy/ipv4.hpp"
#include "base/text/parse.hpp"
#include "cluster/project_names.hpp"

namespace cluster::proxy {
namespace {

std::uint64_t count_in(std::string_view text) {
  return take_number<std::uint64_t>(text).value_or(0);
}

}  // namespace

// The columns are those of HAProxy's management guide, 9.1.
TrafficByName read_haproxy_counters(std::string_view table) {
  constexpr std::size_t section = 0, part = 1, sessions = 7, failed_connections = 13;
  TrafficByName counters;
  for (const std::string_view line : split(table, "\n")) {
    const std::vector<std::string_view> cells = split(line, ",");
    if (cells.size() <= failed_connections) continue;
    const std::size_t colon = cells[section].rfind(':');  // "db:5432" or "shop:db:5432"
    if (colon == std::string_view::npos) continue;
    std::string name(cells[section].substr(0, colon));
    std::ranges::replace(name, ':', project_separator);
    Traffic& traffic = counters[name];
    if (cells[part] == "FRONTEND") traffic.connections += count_in(cells[sessions]);
    if (cells[part] == "BACKEND") traffic.errors += count_in(cells[failed_connections]);
  }
  return counters;
}

// "elements = { 198.18.0.1 counter packets 2 bytes 120, ..."
std::map<std::uint32_t, std::uint64_t> read_kernel_counters(std::string_view listing) {
  std::map<std::uint32_t, std::uint64_t> counters;
  const std::vector<std::string_view> words = split(listing, " \t\n,");
  for (std::size_t i = 0; i + 3 < words.size(); ++i) {
    if (words[i + 1] != "counter") continue;
    if (const auto address = parse_ipv4(words[i])) counters[*address] = count_in(words[i + 3]);
  }
  return counters;
}

void TrafficCounts::add(Time now, const std::string& source, TrafficByName counters) {
  const auto [known, is_first] = last_.try_emplace(source);
  const auto growth = [](std::uint64_t before, std::uint64_t present) {
    return present < before ? present : present - before;
  };
  Step step{.at = now, .added = {}};
  for (const auto& [name, present] : counters) {
    const Traffic& before = known->second[name];
    const Traffic added{.connections = growth(before.connections, present.connections),
                        .errors = growth(before.errors, present.errors)};
    if (!is_first && added != Traffic()) step.added[name] = added;
  }
  known->second = std::move(counters);
  if (!step.added.empty()) steps_.push_back(std::move(step));
}

std::string TrafficCounts::lines(Time now) {
  while (!steps_.empty() && now - steps_.front().at >= window) steps_.pop_front();
  TrafficByName sums;
  for (const Step& step : steps_) {
    for (const auto& [name, added] : step.added) {
      sums[name].connections += added.connections;
      sums[name].errors += added.errors;
    }
  }
  std::string lines;
  for (const auto& [name, sum] : sums) {
    lines += name + " " + std::to_string(sum.connections) + " " + std::to_string(sum.errors) + "\n";
  }
  return lines;
}

}  // namespace cluster::proxy
