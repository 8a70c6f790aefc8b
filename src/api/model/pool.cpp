#include "api/model/pool.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <set>

#include "base/bytes/sha256.hpp"
#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/project_names.hpp"
#include "cluster/resources.hpp"

namespace cluster {
namespace {

constexpr std::size_t pool_name_size_max = 40;
constexpr std::size_t pool_types_max = 100;
constexpr std::size_t pool_spec_size_max = 128u << 10;
constexpr std::uint32_t pool_machines_max = 5'000;

std::string problem_of_pool_word(const std::string& key, const std::string& word) {
  if (is_project_name(word) && word.size() <= pool_name_size_max) return {};
  return key + ": " + rules::quoted_setting(word) +
         " is no name; use 1 to 40 of a-z, 0-9 and '-', without '-' at either end";
}

std::string problem_of_pool_attributes(const std::map<std::string, std::string>& attributes) {
  const std::set<std::string> reserved{"agent", "hostname", pool_attribute, pool_type_attribute,
                                       pool_machine_attribute};
  for (const auto& [name, value] : attributes) {
    if (std::string problem = rules::problem_of_id("attributes: a name", name); !problem.empty())
      return problem;
    if (reserved.contains(name)) return "attributes: " + name + " is set automatically; remove it";
    const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
    if (value.empty() || value.size() > 200 || !std::ranges::all_of(value, is_visible))
      return "attributes." + name + ": write 1 to 200 ASCII characters without spaces";
  }
  return {};
}

std::string problem_of_machine_type(const PoolMachineType& type) {
  if (std::string problem = rules::problem_of_id("name", type.name); !problem.empty())
    return problem;
  const auto resources = Resources::parse(type.resources);
  if (!resources) return "resources: " + resources.error().context;
  if (resources->cpus() == Scalar() || resources->mem() == Scalar())
    return "resources: write at least cpus and mem, as in \"cpus:4;mem:16GiB\"";
  if (std::string problem = rules::problem_of_resources("resources", *resources); !problem.empty())
    return problem;
  const bool is_price = type.price >= 0 && type.price <= 1e9;  // This is false for NaN.
  if (!is_price) return "price: write a number from 0 to 1e9";
  return problem_of_pool_attributes(type.attributes);
}

}  // namespace

std::string problem_of(const PoolSpec& pool) {
  using std::chrono::seconds;
  for (std::string problem :
       {problem_of_pool_word("name", pool.name), problem_of_pool_word("provider", pool.provider),
        problem_of_pool_attributes(pool.attributes)}) {
    if (!problem.empty()) return problem;
  }
  if (pool.machines_max > pool_machines_max) return "machines_max: write at most 5000";
  if (pool.machines_min > pool.machines_max)
    return "machines_min: write at most machines_max, " + std::to_string(pool.machines_max);
  constexpr std::chrono::days year{365};
  if (pool.idle_max < seconds(1) || pool.idle_max > year) return "idle_max: write 1s to 8760h";
  if (pool.join_timeout < seconds(1) || pool.join_timeout > std::chrono::days(1))
    return "join_timeout: write 1s to 24h";
  if (pool.keep_outputs && (*pool.keep_outputs < seconds(0) || *pool.keep_outputs > year))
    return "keep_outputs: write 0s to 8760h";
  if (pool.types.empty() || pool.types.size() > pool_types_max)
    return "types: write 1 to 100 tables [[types]], each with name, resources and price";
  std::set<std::string> names;
  for (const PoolMachineType& type : pool.types) {
    const std::string place = "types[" + std::to_string(names.size()) + "].";
    if (std::string problem = problem_of_machine_type(type); !problem.empty())
      return place + problem;
    if (!names.insert(type.name).second) return place + "name: another type is named " + type.name;
  }
  const bool fits = encode_pool_document(PoolRecord{.spec = pool}).size() <= pool_spec_size_max;
  return fits ? "" : "the pool has over 128 KiB; shorten its settings";
}

std::map<std::string, std::string> type_attributes(const PoolSpec& pool,
                                                   const PoolMachineType& type) {
  std::map<std::string, std::string> all = type.attributes;
  all.insert(pool.attributes.begin(), pool.attributes.end());
  all[pool_attribute] = pool.name;
  all[pool_type_attribute] = type.name;
  if (has_attribute(type.settings.contains("spot") ? type.settings : pool.settings, "spot=true"))
    all.try_emplace(pool_spot_attribute, "true");
  return all;
}

bool is_spot_type(const PoolSpec& pool, const PoolMachineType& type) {
  return type_attributes(pool, type)[pool_spot_attribute] == "true";
}

std::string forced_removal_advice(const PoolMachineRecord& machine) {
  return "; `cluster pools remove-machine --force " + machine.pool + " " + machine.info.id +
         "` deletes it with its data";
}

std::string type_fingerprint(const PoolSpec& pool, const PoolMachineType& type) {
  std::map<std::string, std::string> all = type.settings;
  all.insert(pool.settings.begin(), pool.settings.end());
  std::string text = pool.provider + '\n' + type.resources;
  for (const auto& [name, value] : all) text.append("\n").append(name).append("=").append(value);
  return sha256_hex(text).substr(0, 16);
}

bool has_attribute(const std::map<std::string, std::string>& all, std::string_view attribute) {
  const std::size_t equals = attribute.find('=');
  if (equals == std::string_view::npos) return false;
  const auto found = all.find(std::string(attribute.substr(0, equals)));
  return found != all.end() && found->second == attribute.substr(equals + 1);
}

}  // namespace cluster
