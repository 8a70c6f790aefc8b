#include "agentlib/container/plan.hpp"

#include <sched.h>

#include <array>

#include "base/files/record_fields.hpp"

namespace cluster::agentlib {

namespace {

// Every field's name begins with this.
constexpr std::string_view prefix = "container.";

void put_part(std::string& out, std::string_view name, std::string_view value) {
  if (!value.empty()) put_field(out, std::string(prefix) + std::string(name), value);
}

void put_number(std::string& out, std::string_view name, std::uint64_t value) {
  if (value != 0) put_part(out, name, std::to_string(value));
}

// Writes numbers as "1 2 3".
template <class... N>
void put_numbers(std::string& out, std::string_view name, N... values) {
  std::string text;
  ((text += (text.empty() ? "" : " ") + std::to_string(values)), ...);
  put_part(out, name, text);
}

template <std::size_t size>
bool take_numbers(std::string_view text, std::array<std::uint64_t, size>& numbers) {
  for (std::size_t i = 0; i < size; ++i) {
    const std::size_t end = i + 1 < size ? text.find(' ') : text.size();
    if (end == text.npos || !parse_number(text.substr(0, end), numbers[i])) return false;
    text.remove_prefix(i + 1 < size ? end + 1 : end);
  }
  return true;
}

bool take_range(std::string_view text, std::vector<IdRange>& ranges) {
  std::array<std::uint64_t, 3> numbers{};
  if (!take_numbers(text, numbers)) return false;
  for (std::uint64_t number : numbers) {
    if (number > UINT32_MAX) return false;
  }
  ranges.push_back({.inside = static_cast<std::uint32_t>(numbers[0]),
                    .outside = static_cast<std::uint32_t>(numbers[1]),
                    .count = static_cast<std::uint32_t>(numbers[2])});
  return true;
}

bool take_limit(std::string_view text, std::vector<ResourceLimit>& limits) {
  std::array<std::uint64_t, 3> numbers{};
  if (!take_numbers(text, numbers) || numbers[0] > 64) return false;
  limits.push_back(
      {.resource = static_cast<int>(numbers[0]), .soft = numbers[1], .hard = numbers[2]});
  return true;
}

void put_mount(std::string& out, const MountPlan& mount) {
  put_part(out, "mount", mount.target);
  put_part(out, "mount.source", mount.source);
  put_part(out, "mount.type", mount.type);
  put_part(out, "mount.options", mount.options);
  put_number(out, "mount.read_only", mount.read_only);
  put_number(out, "mount.devices", mount.has_devices);
  put_number(out, "mount.optional", mount.is_optional);
  put_number(out, "mount.shifted", mount.is_shifted);
  put_number(out, "mount.map_ids", mount.maps_ids);
  put_number(out, "mount.no_exec", mount.no_exec);
  put_part(out, "mount.sub_path", mount.sub_path);
  if (mount.group) put_part(out, "mount.group", std::to_string(*mount.group));
}

// The fields of a mount follow its target.
bool take_mount_field(std::vector<MountPlan>& mounts, std::string_view name,
                      std::string_view value) {
  if (name == "mount") return mounts.push_back({.target = std::string(value)}), true;
  if (mounts.empty()) return false;
  MountPlan& mount = mounts.back();
  if (name == "mount.source") mount.source = value;
  if (name == "mount.type") mount.type = value;
  if (name == "mount.options") mount.options = value;
  if (name == "mount.read_only") mount.read_only = true;
  if (name == "mount.devices") mount.has_devices = true;
  if (name == "mount.optional") mount.is_optional = true;
  if (name == "mount.shifted") mount.is_shifted = true;
  if (name == "mount.map_ids") mount.maps_ids = true;
  if (name == "mount.no_exec") mount.no_exec = true;
  if (name == "mount.sub_path") mount.sub_path = value;
  if (name == "mount.group") return parse_number(value, mount.group.emplace());
  return true;
}

void put_hook(std::string& out, const HookPlan& hook) {
  put_numbers(out, "hook", static_cast<unsigned>(hook.stage), hook.timeout_seconds);
  put_part(out, "hook.program", hook.program);
  for (const std::string& argument : hook.arguments)
    put_field(out, std::string(prefix) + "hook.argument", argument);  // It may be empty.
  for (const std::string& variable : hook.environment) put_part(out, "hook.variable", variable);
}

bool take_hook_field(std::vector<HookPlan>& hooks, std::string_view name, std::string_view value) {
  if (name == "hook") {
    std::array<std::uint64_t, 2> numbers{};
    if (!take_numbers(value, numbers) || numbers[0] > static_cast<unsigned>(HookStage::poststop) ||
        numbers[1] > UINT32_MAX)
      return false;
    hooks.push_back({.stage = static_cast<HookStage>(numbers[0]),
                     .timeout_seconds = static_cast<std::uint32_t>(numbers[1])});
  }
  if (hooks.empty()) return false;
  if (name == "hook.program") hooks.back().program = value;
  if (name == "hook.argument") hooks.back().arguments.emplace_back(value);
  if (name == "hook.variable" && !value.empty()) hooks.back().environment.emplace_back(value);
  return true;
}

}  // namespace

bool has_own_root(const ContainerPlan& plan) { return plan.has_empty_root || !plan.layers.empty(); }

bool has_init(const ContainerPlan& plan) {
  return (plan.namespaces & CLONE_NEWPID) != 0 && !plan.omits_init;
}

bool has_host_users(const ContainerPlan& plan) {
  return !plan.users.empty() && (plan.namespaces & CLONE_NEWUSER) == 0;
}

void put_plan(std::string& out, const ContainerPlan& plan) {
  put_number(out, "namespaces", plan.namespaces);
  for (const NetworkPlugin& plugin : plan.plugins) {
    put_part(out, "plugin", plugin.program);
    put_part(out, "plugin.config", plugin.config);
  }
  put_part(out, "plugin_path", plan.plugin_path);
  put_part(out, "network_id", plan.network_id);
  put_part(out, "name_of_address", plan.name_of_address);
  for (const IdRange& range : plan.users) {
    put_numbers(out, "users", range.inside, range.outside, range.count);
  }
  for (const IdRange& range : plan.groups) {
    put_numbers(out, "groups", range.inside, range.outside, range.count);
  }
  for (const std::string& layer : plan.layers) put_part(out, "layer", layer);
  put_part(out, "upper", plan.upper);
  put_part(out, "work", plan.work);
  put_number(out, "read_only", plan.read_only);
  for (const std::string& path : plan.volumes) put_part(out, "volume", path);
  for (const MountPlan& mount : plan.mounts) put_mount(out, mount);
  for (const HookPlan& hook : plan.hooks) put_hook(out, hook);
  for (const LinkPlan& link : plan.links) {
    put_part(out, "link", link.target);
    put_part(out, "link.leads_to", link.leads_to);
  }
  for (const std::string& path : plan.masked) put_part(out, "masked", path);
  for (const std::string& path : plan.read_only_paths) put_part(out, "read_only_path", path);
  put_part(out, "hostname", plan.hostname);
  put_part(out, "mac_address", plan.mac_address);
  put_part(out, "domainname", plan.domainname);
  for (const std::string& setting : plan.sysctls) put_part(out, "sysctl", setting);
  put_number(out, "empty_root", plan.has_empty_root);
  for (const std::string& range : plan.blocked_ranges) put_part(out, "blocked_range", range);
  put_number(out, "omits_init", plan.omits_init);
  put_number(out, "own_system_files", plan.has_own_system_files);
  put_part(out, "directory", plan.directory);
  put_number(out, "sets_user", plan.sets_user);
  put_number(out, "user", plan.user);
  put_number(out, "group", plan.group);
  for (std::uint32_t group : plan.more_groups) put_part(out, "more_group", std::to_string(group));
  for (std::uint32_t group : plan.added_groups) put_part(out, "added_group", std::to_string(group));
  put_number(out, "capabilities", plan.capabilities);
  put_number(out, "ambient_capabilities", plan.ambient_capabilities);
  put_number(out, "keeps_groups", plan.keeps_groups);
  put_number(out, "new_privileges", plan.new_privileges);
  put_part(out, "seccomp", to_hex(plan.seccomp));
  for (const ResourceLimit& limit : plan.limits) {
    put_numbers(out, "limit", limit.resource, limit.soft, limit.hard);
  }
}

bool take_plan_field(ContainerPlan& plan, std::string_view name, std::string_view value) {
  if (!name.starts_with(prefix)) return true;
  name.remove_prefix(prefix.size());
  if (name == "namespaces") return parse_number(value, plan.namespaces);
  if (name == "plugin") plan.plugins.push_back({.program = std::string(value)});
  if (name == "plugin.config") {
    if (plan.plugins.empty()) return false;
    plan.plugins.back().config = value;
  }
  if (name == "plugin_path") plan.plugin_path = value;
  if (name == "network_id") plan.network_id = value;
  if (name == "name_of_address") plan.name_of_address = value;
  if (name == "users") return take_range(value, plan.users);
  if (name == "groups") return take_range(value, plan.groups);
  if (name == "layer") plan.layers.emplace_back(value);
  if (name == "upper") plan.upper = value;
  if (name == "work") plan.work = value;
  if (name == "read_only") plan.read_only = true;
  if (name == "volume") plan.volumes.emplace_back(value);
  if (name.starts_with("mount")) return take_mount_field(plan.mounts, name, value);
  if (name.starts_with("hook")) return take_hook_field(plan.hooks, name, value);
  if (name == "link") plan.links.push_back({.target = std::string(value)});
  if (name == "link.leads_to") {
    if (plan.links.empty()) return false;
    plan.links.back().leads_to = value;
  }
  if (name == "masked") plan.masked.emplace_back(value);
  if (name == "read_only_path") plan.read_only_paths.emplace_back(value);
  if (name == "hostname") plan.hostname = value;
  if (name == "mac_address") plan.mac_address = value;
  if (name == "domainname") plan.domainname = value;
  if (name == "sysctl") plan.sysctls.emplace_back(value);
  if (name == "empty_root") plan.has_empty_root = true;
  if (name == "blocked_range") plan.blocked_ranges.emplace_back(value);
  if (name == "omits_init") plan.omits_init = true;
  if (name == "own_system_files") plan.has_own_system_files = true;
  if (name == "directory") plan.directory = value;
  if (name == "sets_user") plan.sets_user = true;
  if (name == "user") return parse_number(value, plan.user);
  if (name == "group") return parse_number(value, plan.group);
  if (name == "more_group") return parse_number(value, plan.more_groups.emplace_back());
  if (name == "added_group") return parse_number(value, plan.added_groups.emplace_back());
  if (name == "capabilities") return parse_number(value, plan.capabilities);
  if (name == "ambient_capabilities") return parse_number(value, plan.ambient_capabilities);
  if (name == "keeps_groups") plan.keeps_groups = true;
  if (name == "new_privileges") plan.new_privileges = true;
  if (name == "seccomp") return from_hex(value, plan.seccomp);
  if (name == "limit") return take_limit(value, plan.limits);
  return true;
}

}  // namespace cluster::agentlib
