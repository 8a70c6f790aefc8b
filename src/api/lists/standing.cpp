#include "api/lists/standing.hpp"

#include <algorithm>
#include <set>
#include <string_view>

#include "base/task/task_settings_fields.hpp"

namespace cluster::operators {
namespace {

std::string joined_with_commas(const std::set<std::string_view>& words) {
  std::string text;
  for (std::string_view word : words) text.append(text.empty() ? "" : ",").append(word);
  return text;
}

}  // namespace

wire::TaskStanding standing_of(const StageSpec* stage) {
  if (stage == nullptr) return {};
  const TaskSettings& settings = stage->settings;
  const bool has_class = settings.task_class != TaskClass::standard;
  return {.role = role_of(*stage),
          .task_class = has_class ? std::string(word_of(settings.task_class)) : "",
          .priority = settings.priority};
}

wire::TaskStanding standing_of(const JobSpec& job) {
  if (job.stages.size() == 1) return standing_of(&job.stages.front());
  std::set<std::string_view> roles, classes;
  std::uint32_t priority = 0;
  for (const StageSpec& stage : job.stages) {
    roles.insert(role_of(stage));
    classes.insert(word_of(stage.settings.task_class));
    priority = std::max(priority, stage.settings.priority);
  }
  if (classes == std::set{word_of(TaskClass::standard)}) classes.clear();
  return {.role = joined_with_commas(roles),
          .task_class = joined_with_commas(classes),
          .priority = priority};
}

TaskSettings only_standing(const TaskSettings& settings) {
  return {.role = settings.role,
          .task_class = settings.task_class,
          .priority = settings.priority,
          .gang = settings.gang};
}

}  // namespace cluster::operators
