#include "adapters/import/valid_job.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "adapters/json/values.hpp"
#include "api/calendar/times.hpp"
#include "api/model/service_volumes.hpp"
#include "base/task/container_selection.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/parse.hpp"

namespace cluster::importing {
namespace {

using json::Json;

constexpr int repairs_max = 200;

// Removes the setting that a problem names at its beginning, as in "checks[0].path is ...". If that
// is in a list, the innermost item around it is removed.
bool remove_named(Json& settings, std::string_view problem) {
  Json* at = &settings;
  Json* holder = nullptr;  // Contains what will be removed.
  std::string key;
  std::size_t index = 0;
  while (!problem.empty()) {
    if (problem.front() == '[' && at->is_array()) {
      problem.remove_prefix(1);
      index = take_number<std::size_t>(problem).value_or(index);
      if (index >= at->size()) break;
      holder = at;
      at = &(*at)[index];
      problem.remove_prefix(std::min(problem.find(']') + 1, problem.size()));
    } else if (at->is_object()) {
      if (problem.front() == '.') problem.remove_prefix(1);
      const std::string name(problem.substr(0, problem.find_first_of(".[ :")));
      const auto field = at->find(name);
      if (field == at->end()) break;
      if (holder == nullptr || !holder->is_array()) {
        holder = at;
        key = name;
      }
      at = &*field;
      problem.remove_prefix(name.size());
    } else {
      break;
    }
  }
  if (holder == nullptr) return false;
  if (holder->is_array()) {
    holder->erase(index);
  } else {
    holder->erase(key);
  }
  return true;
}

// Corrects `settings` until `problem_of(settings)` finds nothing. `parse` reads them from JSON.
template <class Settings, class Problem, class Parse>
std::string repair(Settings& settings, Problem find_problem, Parse parse,
                   std::vector<std::string>& told) {
  for (int i = 0; i < repairs_max; ++i) {
    const std::string problem = find_problem(settings);
    if (problem.empty()) return {};
    Json object = json_from<Json>(to_json(settings));
    if (!object.is_object() || !remove_named(object, problem)) return problem;
    auto rest = parse(printed(object));
    if (!rest || *rest == settings) return problem;
    settings = *std::move(rest);
    told.push_back(problem + "; it was left out");
  }
  return find_problem(settings);
}

void remove_double_targets(TaskSettings& settings, std::vector<std::string>& told) {
  auto& volumes = settings.volumes;
  for (std::size_t i = 0; i < volumes.size(); ++i) {
    const auto is_same = [&](const VolumeMount& other) {
      return other.target == volumes[i].target &&
             selections_overlap(other.containers, volumes[i].containers);
    };
    const auto begin = volumes.begin() + static_cast<std::ptrdiff_t>(i) + 1;
    const auto rest = std::remove_if(begin, volumes.end(), is_same);
    if (rest == volumes.end()) continue;
    told.push_back("two volumes have the target " + volumes[i].target + "; the first one was kept");
    volumes.erase(rest, volumes.end());
  }
}

void remove_wrong_variables(std::map<std::string, std::string>& environment,
                            std::vector<std::string>& told) {
  std::erase_if(environment, [&](const auto& variable) {
    const bool is_wrong = variable.first.empty() || variable.first.find('=') != std::string::npos;
    if (is_wrong) told.push_back("the variable '" + variable.first + "' has no valid name");
    return is_wrong;
  });
}

std::string repair_stage(StageSpec& stage, std::vector<std::string>& told,
                         std::vector<std::string>& left_out) {
  remove_wrong_variables(stage.command.environment, told);
  for (TaskContainer& one : stage.settings.containers) {
    remove_wrong_variables(one.environment, told);
    // Without an image, no entrypoint can be replaced.
    if (one.image.empty() && stage.settings.image.empty()) one.image_entrypoint = true;
  }
  remove_double_targets(stage.settings, told);
  stage.kill_grace = std::clamp(stage.kill_grace, Duration(), Duration(rules::kill_grace_max));
  Resources resources;
  for (const auto& [name, value] : stage.resources.values()) {
    const auto* amount = std::get_if<Scalar>(&value);
    resources.set(name, amount == nullptr ? value : std::min(*amount, rules::scalar_max));
  }
  stage.resources = std::move(resources);
  const auto find_problem = [&](const TaskSettings& settings) {
    std::string problem = problem_of(settings);
    return problem.empty() ? problem_of_check_ports(settings, stage.resources) : problem;
  };
  return repair(stage.settings, find_problem, parse_task_settings, left_out);
}

// Importers give such a service the rule `unique`, which stays if masters would reject
// `every_agent`.
void repair_every_agent(ImportedJob& imported, std::vector<std::string>& told) {
  TaskSettings settings = imported.job.stages.front().settings;
  std::erase(settings.placement, PlacementRule{.rule = PlacementOperator::unique});
  for (VolumeMount& volume : settings.volumes) {
    if (is_lone(volume) && !is_external(volume)) volume.shared = true;
  }
  const auto only_selects = [](const PlacementRule& rule) {
    return rule.rule <= PlacementOperator::unlike || rule.weight != 0;
  };
  if (!settings.ordered && settings.colocate.empty() && imported.settings.scaling.rules.empty() &&
      std::ranges::none_of(settings.volumes, is_lone) &&
      std::ranges::all_of(settings.placement, only_selects)) {
    imported.job.stages.front().settings = std::move(settings);
    return;
  }
  imported.settings.every_agent = false;
  told.emplace_back(
      "its volumes, scaling or placement rule out every_agent; set `instances` to the number of "
      "agents");
}

}  // namespace

bool has_suspended_stage(const JobSpec& job) {
  return std::ranges::any_of(job.stages, [](const StageSpec& stage) {
    return std::ranges::any_of(stage.settings.placement, [](const PlacementRule& rule) {
      return rule.attribute == "suspended";
    });
  });
}

std::string make_valid(ImportedJob& imported, std::vector<std::string>& told,
                       std::vector<std::string>& left_out) {
  for (StageSpec& stage : imported.job.stages) {
    if (std::string problem = repair_stage(stage, told, left_out); !problem.empty()) return problem;
  }
  if (imported.settings.every_agent && !imported.job.stages.empty())
    repair_every_agent(imported, told);
  const auto find_problem = [](const ServiceSettings& settings) { return problem_of(settings); };
  std::string problem = repair(imported.settings, find_problem, parse_service_settings, left_out);
  if (problem.empty()) {
    const auto find_job_problem = [](const JobSettings& settings) { return problem_of(settings); };
    problem = repair(imported.job.settings, find_job_problem, parse_job_settings, left_out);
  }
  if (!problem.empty()) return problem;
  if (!imported.schedule.times.empty() && has_suspended_stage(imported.job)) {
    told.push_back("nothing shall run at present, so the schedule \"" + imported.schedule.times +
                   "\" was left out; its runs would wait for ever");
    imported.schedule = {};
  }
  if (!imported.schedule.times.empty()) {
    if (const auto times = schedules::Times::parse(imported.schedule); !times) {
      told.push_back(times.error().context +
                     "; the schedule was left out, and a placement rule for \"suspended\" keeps "
                     "the job from running at once");
      for (StageSpec& stage : imported.job.stages) {
        stage.settings.placement.push_back({.attribute = "suspended", .value = "no"});
      }
      imported.schedule = {};
    }
  }
  if (imported.job.stages.size() == 1) imported.job.stages.front().name = "main";
  JobSpec submitted = imported.job;
  // The longest id that `cluster submit` would choose.
  submitted.id = JobId(imported.job.name + "-0123456789abcdef");
  return problem_of(submitted);
}

}  // namespace cluster::importing
