// Rules for parts of settings that a task and its containers have in common. Each returns one line
// that says what is wrong and what would be right, or an empty string. `place` is the setting's
// name: "containers[0].image".
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/task_settings.hpp"

namespace cluster::rules {

// The text in quotes, shortened if it is long.
std::string quoted_setting(std::string_view text);
bool consists_of(std::string_view text, std::string_view allowed);
bool has_step_up(std::string_view path);  // A part of it is "..".

inline constexpr std::string_view variable_letters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";

bool is_container_name(std::string_view name);  // 1 to 63 of a-z, 0-9 and '-'.

std::string problem_of_absolute_path(const std::string& place, std::string_view path);
std::string problem_of_image(const std::string& place, std::string_view image);
std::string problem_of_user(const std::string& place, std::string_view user);
std::string problem_of_check(const std::string& place, const HealthCheck& check);

// name_setting_rules.cpp
std::string problem_of_service_names(const NetworkSettings& network);

// placement_setting_rules.cpp
std::string problem_of_placement(const std::vector<PlacementRule>& placement);

// mount_setting_rules.cpp
std::string problem_of_mounts(const TaskSettings& settings);

// The paths or variables that are in use in each container of a task.
class ContainerPlaces {
 public:
  // Returns false if one of these containers has the place already. Empty: all containers.
  bool take(const std::string& place, const std::vector<std::string>& containers);

 private:
  std::map<std::string, std::vector<std::string>> users_;
};

// task_container_rules.cpp
std::string problem_of_privileges(const TaskSettings& settings);
std::string problem_of_containers(const TaskSettings& settings);
std::string problem_of_secrets(const std::vector<SecretUse>& secrets);
std::string problem_of_templates(const std::vector<ConfigTemplate>& templates);

// batch_setting_rules.cpp
std::string problem_of_batch_settings(const TaskSettings& settings);

// Calls `rule(place, item)` for each item, until one has a problem.
template <class T, class Rule>
std::string problem_of_items(const std::string& name, const std::vector<T>& items, Rule rule) {
  for (std::size_t i = 0; i < items.size(); ++i) {
    std::string problem = rule(name + "[" + std::to_string(i) + "]", items[i]);
    if (!problem.empty()) return problem;
  }
  return {};
}

}  // namespace cluster::rules
