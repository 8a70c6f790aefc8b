// Converts capabilities, `privileged` and security options.
#include <algorithm>
#include <string_view>

#include "adapters/container/option_parts.hpp"
#include "base/task/capability_names.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::container {
namespace {

std::vector<std::string> native_capabilities(const std::vector<std::string>& given, Option option,
                                             Losses& losses) {
  std::vector<std::string> names;
  for (const std::string& one : given) {
    std::string name = upper_case(one);
    if (name.starts_with("CAP_")) name.erase(0, 4);
    if (name == "ALL" || std::ranges::count(capability_names, name) > 0) {
      add_missing(names, {name});
    } else {
      losses.push_back({option, Severity::refusal,
                        "has '" + one + "', which is no capability; write one such as NET_ADMIN"});
    }
  }
  return names;
}

// Docker subtracts dropped capabilities from an added ALL, while agents add after dropping.
void subtract_from_all(Privileges& privileges) {
  std::vector<std::string>& added = privileges.add_capabilities;
  const std::vector<std::string>& dropped = privileges.drop_capabilities;
  if (std::ranges::count(added, "ALL") == 0) return;
  added.clear();
  for (const std::string_view name : capability_names) {
    if (std::ranges::count(dropped, name) == 0) added.emplace_back(name);
  }
  if (added.size() == capability_names.size()) added = {"ALL"};
}

// Returns false if the option asks for a protection that agents do not have.
bool apply_security_option(const std::string& option, Privileges& privileges) {
  const std::size_t mark = option.find_first_of(":=");
  const std::string name = option.substr(0, mark);
  const std::string value = mark == option.npos ? "" : lower_case(option.substr(mark + 1));
  if (name == "no-new-privileges") {
    privileges.new_privileges = value == "false" || value == "0";
    return true;
  }
  if (name == "seccomp" && value == "unconfined") privileges.seccomp = "none";
  return value == "unconfined" || value == "disable" || option == "disable" ||
         (name == "seccomp" && value == "builtin");
}

}  // namespace

Privileges privileges_of(const ContainerOptions& options, ProcessModel model, Losses& losses) {
  Privileges privileges{
      .read_only = options.read_only,
      .add_capabilities = native_capabilities(options.cap_add, Option::cap_add, losses),
      .drop_capabilities = native_capabilities(options.cap_drop, Option::cap_drop, losses),
      .new_privileges = model == ProcessModel::docker};
  subtract_from_all(privileges);
  if (options.privileged) {
    privileges.add_capabilities = {"ALL"};
    privileges.seccomp = "none";
    if (model == ProcessModel::docker && options.devices.empty()) {
      losses.push_back({Option::privileged, Severity::note,
                        "gives all capabilities, but only the devices that are listed"});
    }
  }
  for (const std::string& option : options.security_options) {
    if (apply_security_option(option, privileges)) continue;
    constexpr std::size_t shown_max = 80;  // Docker's client sends the whole profile.
    losses.push_back({Option::security_options, Severity::refusal,
                      "has " + option.substr(0, shown_max) +
                          ", but custom security profiles are not supported; leave it out for the "
                          "default seccomp filter"});
  }
  return privileges;
}

}  // namespace cluster::container
