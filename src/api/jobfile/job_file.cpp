#include "api/jobfile/job_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <vector>

#include "api/calendar/times.hpp"
#include "api/jobfile/batch_settings.hpp"
#include "api/jobfile/job_defaults.hpp"
#include "api/jobfile/job_id.hpp"
#include "api/jobfile/json_job.hpp"
#include "api/jobfile/toml_nesting.hpp"
#include "api/jobfile/toml_reader.hpp"
#include "api/jobfile/volume_targets.hpp"
#include "api/model/paused_schedule.hpp"
#include "api/model/project.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_disk.hpp"
#include "base/task/task_ports.hpp"
#include "base/task/task_settings_json.hpp"
#include "base/task/usual_resources.hpp"
#include "base/text/json_text.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster::jobfile {
namespace {

const std::vector<std::string>& job_keys() {
  static const auto all = [] {
    std::vector<std::string> keys{"name", "kind", "stage", "parameters", "project", "paused"};
    keys.insert(keys.end(), service_setting_names().begin(), service_setting_names().end());
    keys.insert(keys.end(), schedule_setting_names().begin(), schedule_setting_names().end());
    keys.insert(keys.end(), job_setting_names().begin(), job_setting_names().end());
    return keys;
  }();
  return all;
}

// The settings of tasks are keys of a stage, too.
const std::vector<std::string>& stage_keys() {
  static const auto all = [] {
    std::vector<std::string> keys{"name",      "after",      "command", "shell", "env",
                                  "instances", "cpus",       "mem",     "disk",  "resources",
                                  "attempts",  "kill_grace", "task"};
    keys.insert(keys.end(), setting_names().begin(), setting_names().end());
    return keys;
  }();
  return all;
}

// In a job with [[stage]], these are for all stages that have none of their own.
const std::vector<std::string>& common_keys() {
  static const std::vector<std::string> all{"role", "class", "priority", "uploads", "reserved"};
  return all;
}

const std::vector<std::string>& task_keys() {
  static const std::vector<std::string> all{"command", "shell", "env"};
  return all;
}

// Reads the file's tables.
class JobReader : public TomlReader {
 public:
  JobReader(std::string_view file_name, JobUse use, std::optional<JsonKeys> json_keys)
      : TomlReader(file_name, std::move(json_keys)), use_(use) {}

  // Replaces the parameters in all texts of the file. Called before `read`.
  Result<void> use_parameters(toml::table& root, const ParameterValues& given) {
    const toml::node* declared = root.get("parameters");
    if (declared == nullptr && given.empty()) return {};
    auto parameters =
        JobParameters::read(declared == nullptr ? "" : printed(json_of_toml(*declared)), given);
    if (!parameters) {
      const std::string& problem = parameters.error().context;
      return error_at(value_at(root, problem).source().begin, problem);
    }
    warn_of_shell_code(root, *parameters, false);
    for (auto&& [key, value] : root) {
      if (key.str() != "parameters") replace_in(value, *parameters, key.str() == "templates");
    }
    if (error()) return *std::move(error());
    variables_ = parameters->variables();
    const auto* table = declared == nullptr ? nullptr : declared->as_table();
    if (table != nullptr) {
      warn_of_keys(*table, "parameters", "a parameter",
                   [&](const std::string& name) { return !parameters->is_used(name); });
    }
    return {};
  }

  Result<JobFile> read(const toml::table& root) {
    JobFile file;
    JobSpec& job = file.job;
    job.name = text(root, "name");
    job.project = text(root, "project");
    if (root.contains("project") && !is_project_name(job.project))
      refuse(*root.get("project"), problem_of_project_name(job.project));
    is_in_project_ = !job.project.empty() && job.project != default_project;
    const std::string kind = text(root, "kind", "batch");
    const std::string known_kind = lower_case(without_spaces(kind));
    if (known_kind == "service") {
      job.kind = JobKind::service;
      may_scale_to_zero_ = use_ != JobUse::submit;
    } else if (known_kind != "batch") {
      refuse(*root.get("kind"), "kind is '" + kind + "'; write \"batch\" or \"service\"");
    }
    if (const auto* stages = tables(root, "stage")) {
      if (stages->size() > stages_max) {
        return error_at(
            (*stages)[stages_max].source().begin,
            fmt::format(
                "the job has {} stages; the most is {}. For many similar tasks use array or inputs",
                stages->size(), stages_max));
      }
      auto keys = job_keys();
      keys.insert(keys.end(), common_keys().begin(), common_keys().end());
      allow(root, keys, "a job with [[stage]] has them in its stages");
      root_ = &root;
      read_stages(*stages, job);
    } else {
      auto keys = stage_keys();
      keys.insert(keys.end(), job_keys().begin(), job_keys().end());
      allow(root, keys, "");
      job.stages.push_back(stage(root, "main"));
    }
    for (std::size_t i = 0; i < stages_.size(); ++i) {
      if ((*stages_[i].table)["network"]["mode"] &&
          job.stages[i].settings.network.mode == NetworkMode::host)
        file.host_network_stages.push_back(stages_[i].name);
    }
    file.service = service(root, job.kind);
    file.schedule = schedule(root, job);
    if (const toml::node* paused = root.get("paused")) {
      if (!paused->is_boolean()) refuse(*paused, "paused must be true or false");
      if (!root.contains("schedule"))
        refuse(*paused, "paused needs a schedule, such as schedule = \"0 2 * * *\"");
      if (paused->value_or(false)) file.service.notes[paused_schedule_note] = "true";
    }
    check_order(job);
    file.deadline = set_job_settings(root, job);
    file.time_zone = text(root, "time_zone");
    if (job.kind == JobKind::service && use_ == JobUse::deploy) check_name(root, job.name);
    if (error()) return *std::move(error());
    file.warnings = std::move(warnings_);
    job.id = new_job_id(job.name);
    if (auto problem = problem_before_admission(job); !problem.empty()) {
      return error_at(place_of(problem, root), problem);
    }
    std::string problem = problem_of_exposed_port(file.service, job.stages.front());
    if (problem.empty()) problem = problem_of_ordered(file.service, job.stages.front());
    if (!problem.empty()) {
      return error_at(value_at(root, problem).source().begin, problem);
    }
    if (is_scaled_to_zero_) job.stages.front().instances = 0;
    // Each run has a deadline of its own.
    if (!file.schedule.times.empty()) job.settings.deadline = file.deadline;
    return file;
  }

 private:
  // Each stage gets a copy of the parameters and the common keys, which could fill the memory.
  void read_stages(const toml::array& stages, JobSpec& job) {
    std::size_t size = 0;
    for (const toml::node& entry : stages) {
      const StageSpec& added = job.stages.emplace_back(stage(*entry.as_table()));
      size += rules::size_of(added.command) + rules::size_of(added.settings);
      if (size > rules::job_size_max) {
        refuse(entry, rules::problem_of_size("the job's spec up to this stage", size,
                                             rules::job_size_max));
      }
      if (error()) return;
    }
  }

  void check_name(const toml::table& root, const std::string& name) {
    const toml::node* node = root.get("name");
    if (node == nullptr) {
      warnings_.push_back(
          error_at({1, 1}, "a service without a name can be submitted, but not deployed").context);
    } else if (auto problem = rules::problem_of_scoped_id("the service's name", name);
               !problem.empty()) {
      refuse(*node, problem);
    }
  }

  struct StagePlace {
    std::string name;
    const toml::table* table;
  };

  // Says which stage was probably meant, unlike `problem_of`.
  void check_order(const JobSpec& job) {
    std::vector<std::string> names;
    for (const StageSpec& stage : job.stages) names.push_back(stage.name);
    std::ranges::sort(names);
    for (const StagePlace& stage : stages_) {
      const auto* after = (*stage.table)["after"].as_array();
      if (after == nullptr) continue;
      for (const auto& node : *after) {
        const auto name = node.value_exact<std::string>();
        if (!name || std::ranges::binary_search(names, *name)) continue;
        const std::string meant = nearest(*name, names);
        return refuse(
            node,
            fmt::format("stage \"{}\" comes after \"{}\", which is not a stage of this "
                        "job{}",
                        stage.name, *name, meant.empty() ? "" : "; did you mean '" + meant + "'?"));
      }
    }
  }

  // Returns the place in the file of a problem that concerns the whole job: the stage that the
  // problem names first, or the later one of two stages with that name. If a key of the stage
  // follows, it is the place of its value.
  toml::source_position place_of(std::string_view problem, const toml::table& root) const {
    bool is_order = problem.find("after") != std::string_view::npos;
    std::size_t first = std::string_view::npos;
    toml::source_position place = root.source().begin;
    if (const auto* name = root.get("name")) place = name->source().begin;
    if (const auto* kind = root.get("kind")) place = kind->source().begin;
    for (const StagePlace& stage : stages_) {
      auto at = problem.find('"' + stage.name + '"');
      if (at == std::string_view::npos || (first != std::string_view::npos && at > first)) continue;
      first = at;
      std::string_view rest = problem.substr(at + stage.name.size() + 2);
      rest.remove_prefix(std::min(rest.find_first_not_of(": "), rest.size()));
      const toml::node* node = &value_at(*stage.table, rest);
      if (node == stage.table && is_order && stage.table->contains("after")) {
        node = stage.table->get("after");
      }
      place = node->source().begin;
    }
    return place;
  }

  ServiceSettings service(const toml::table& root, JobKind kind) {
    auto object = nlohmann::json::object();
    for (const std::string& name : service_setting_names()) {
      const toml::node* node = root.get(name);
      if (node == nullptr) continue;
      object[name] = json_of_toml(*node);
      if (kind != JobKind::service) refuse(*node, name + " is only for kind = \"service\"");
    }
    if (object.empty()) return {};
    auto settings = parse_service_settings(printed(object));
    const std::string problem = settings ? problem_of(*settings) : settings.error().context;
    if (!problem.empty()) refuse(value_at(root, problem), problem);
    return settings ? *std::move(settings) : ServiceSettings();
  }

  ScheduleSettings schedule(const toml::table& root, const JobSpec& job) {
    auto object = nlohmann::json::object();
    for (const std::string& name : schedule_setting_names()) {
      const toml::node* node = root.get(name);
      if (node == nullptr) continue;
      const bool is_of_deadline = name == "time_zone" && root.contains("deadline");
      if (!root.contains("schedule") && is_of_deadline) continue;
      object[name] = json_of_toml(*node);
      if (job.kind == JobKind::service) refuse(*node, name + " is only for batches");
      if (!root.contains("schedule")) {
        refuse(*node, name + " needs a schedule, such as schedule = \"0 2 * * *\"");
      }
    }
    if (object.empty()) return {};
    auto settings = parse_schedule_settings(printed(object));
    const auto times = settings ? schedules::Times::parse(*settings) : settings.error();
    if (!times) refuse(value_at(root, times.error().context), times.error().context);
    // Runs are found by the schedule's name.
    const toml::node* place = root.contains("name") ? root.get("name") : root.get("schedule");
    std::string problem = rules::problem_of_id("the schedule's name", job.name);
    if (job.name.empty()) problem = "a schedule needs a name, such as name = \"report\"";
    if (place != nullptr && !problem.empty()) refuse(*place, problem);
    return settings ? *std::move(settings) : ScheduleSettings();
  }

  // Returns the deadline as it is written.
  std::string set_job_settings(const toml::table& root, JobSpec& job) {
    auto object = nlohmann::json::object();
    for (const std::string& name : job_setting_names()) {
      const toml::node* node = root.get(name);
      if (node == nullptr) continue;
      object[name] = json_of_toml(*node);
      if (job.kind == JobKind::service) refuse(*node, name + " is only for batches");
    }
    if (object.empty()) return {};
    const auto settings = parse_job_settings(printed(object));
    const auto set = settings ? set_settings(job, *settings, text(root, "time_zone"), system_time())
                              : Result<void>(settings.error());
    if (!set) refuse(value_at(root, set.error().context), set.error().context);
    const bool is_date = settings && settings->deadline.size() > std::string_view("06:00").size();
    if (is_date && root.contains("schedule")) {
      refuse(*root.get("deadline"),
             "each run of a schedule has its own deadline; write a time of day such as \"06:00\"");
    }
    if (settings && !settings->after_jobs.empty() && root.contains("schedule")) {
      refuse(*root.get("after_jobs"),
             "a schedule follows others with schedule = \"after extract, load\"");
    }
    return settings ? settings->deadline : "";
  }

  StageSpec stage(const toml::table& table, std::string name = {}) {
    StageSpec stage;
    if (name.empty()) {
      allow(table, stage_keys(), "");
      if (table.contains("project"))
        refuse(*table.get("project"),
               "project is for the whole job; write it before the first [[stage]]");
      name = text(table, "name");
      if (name.empty()) refuse(table, "the stage has no name; write name = \"...\"");
    }
    stage.name = std::move(name);
    stage.after = texts(table, "after");
    stages_.push_back({.name = stage.name, .table = &table});
    stage.command = command(table);
    for (const auto& [variable, value] : variables_) stage.command.environment[variable] = value;
    stage.resources = resources(table);
    for (const char* resource : {"cpus", "mem"}) {
      if (!table.contains(resource) && !stage.resources.values().contains(resource))
        assume_resource(stage, resource, usual_resources().scalar(resource));
    }
    stage.attempts_max = number(table, "attempts", rules::attempts_limit);
    stage.kill_grace = duration(table, "kill_grace", stage.kill_grace);
    stage.settings = settings(table);
    add_disk_of_volumes(stage.settings, stage.resources);
    add_host_ports(stage.settings.network, stage.resources);
    bool has_command = !stage.command.argv.empty() || !stage.command.shell.empty();
    if (const auto* tasks = tables(table, "task")) {
      if (has_command)
        refuse(table, "the stage has a command of its own and [[stage.task]]; choose one");
      for (const char* key : {"instances", "array", "inputs"}) {
        if (!table.contains(key)) continue;
        refuse(*table.get(key), "the number of instances is that of [[stage.task]]");
      }
      for (const auto& entry : *tasks) {
        const auto& task = *entry.as_table();
        allow(task, task_keys(), "");
        stage.commands.push_back(command(task));
        if (stage.commands.back().argv.empty() && stage.commands.back().shell.empty()) {
          refuse(task, "the task has no command; write command = [\"...\"] or shell = \"...\"");
        }
      }
      stage.instances = static_cast<std::uint32_t>(stage.commands.size());
    } else {
      if (!has_command && stage.settings.image.empty()) {
        refuse(table,
               "nothing to run; write command = [\"PROGRAM\", \"ARGUMENT\"] or shell = \"...\"" +
                   place_of_command(table));
      }
      stage.instances = instances(table, stage.settings);
    }
    return stage;
  }

  std::uint32_t instances(const toml::table& table, const TaskSettings& settings) {
    const auto inputs = count_inputs(settings);
    if (!inputs) refuse(value_at(table, inputs.error().context), inputs.error().context);
    for (const char* key : {"array", "inputs"}) {
      const toml::node* node = table.get(key);
      if (node == nullptr || !inputs) continue;
      if (*inputs == 0) refuse(*node, std::string(key) + " is empty, so there is nothing to run");
      const std::uint32_t given = number(table, "instances", UINT32_MAX);
      if (table.contains("instances") && given != *inputs) {
        refuse(*table.get("instances"),
               fmt::format("instances is {}, but {} makes {}; leave instances out", given, key,
                           count_of(*inputs, "task")));
      }
      return std::max(*inputs, 1u);
    }
    // A service without instances is validated as if it had one.
    is_scaled_to_zero_ =
        may_scale_to_zero_ &&
        (table["instances"].value_exact<std::int64_t>() == 0 || table["instances"] == "0");
    return is_scaled_to_zero_ ? 1 : number(table, "instances", rules::instances_max);
  }

  void warn_of_shell_code(const toml::node& node, const JobParameters& parameters, bool is_shell) {
    if (const auto* table = node.as_table()) {
      for (const auto& [key, value] : *table) {
        const bool is_hook =
            key.str() == "on_failure" && !value.value_or(std::string()).starts_with("http");
        warn_of_shell_code(value, parameters, is_hook || key.str() == "shell");
      }
    } else if (const auto* list = node.as_array()) {
      const bool runs_shell =
          !list->empty() && list->front().value_or(std::string()).ends_with("sh");
      std::string before;
      for (const toml::node& value : *list) {
        warn_of_shell_code(value, parameters,
                           runs_shell && before.starts_with('-') && before.ends_with('c'));
        before = value.value_or(std::string());
      }
    } else if (is_shell) {
      const std::string warning = parameters.warning_for_shell(node.value_or(std::string()));
      if (!warning.empty()) warnings_.push_back(error_at(node.source().begin, warning).context);
    }
  }

  // The text of a template has names of its own, and finds the parameters' variables.
  void replace_in(toml::node& node, JobParameters& parameters, bool is_template) {
    if (auto* table = node.as_table()) {
      for (auto&& [key, value] : *table) {
        if (is_template && key.str() == "text") continue;
        replace_in(value, parameters, key.str() == "templates");
      }
    } else if (auto* list = node.as_array()) {
      for (toml::node& value : *list) replace_in(value, parameters, is_template);
    } else if (auto* text = node.as_string(); text != nullptr && !error()) {
      if (auto replaced = parameters.replace_in(text->get()); !replaced) {
        refuse(node, replaced.error().context);
      }
    }
  }

  // Completes an error if the command belongs to another table, below whose heading it stands.
  static std::string place_of_command(const toml::table& table) {
    for (const char* heading : {"env", "parameters"}) {
      const auto* other = table[heading].as_table();
      for (const char* key : {"command", "shell"}) {
        if (other == nullptr || !other->contains(key)) continue;
        return fmt::format("; the {} below [{}] belongs to that table, so write it above", key,
                           heading);
      }
    }
    return "";
  }

  Command command(const toml::table& table) {
    Command command;
    command.argv = texts(table, "command");
    if (table.contains("command") && command.argv.empty())
      refuse(*table.get("command"), "command is empty");
    command.shell = text(table, "shell");
    if (table.contains("command") && table.contains("shell")) {
      refuse(*table.get("shell"), "both command and shell are set; choose one");
    }
    const toml::node* env = table.get("env");
    if (env == nullptr) return command;
    if (!env->is_table()) {
      refuse(*env, "env is a table: env = { NAME = \"value\" }");
      return command;
    }
    warn_of_keys(*env->as_table(), "env", "an environment variable");
    for (const auto& [key, value] : *env->as_table()) {
      std::string name(key.str());
      if (auto string = value.value_exact<std::string>()) {
        command.environment[name] = *string;
      } else if (auto integer = value.value_exact<std::int64_t>()) {
        command.environment[name] = std::to_string(*integer);
      } else if (auto truth = value.value_exact<bool>()) {
        command.environment[name] = *truth ? "true" : "false";
      } else {
        refuse(value, "env." + name + " is not a string; put the value in quotes");
      }
    }
    return command;
  }

  // All lines below "[env]" belong to it, also those that were meant for the task.
  void warn_of_keys(
      const toml::table& table, const char* heading, const char* what,
      const std::function<bool(const std::string&)>& is_doubtful = [](const auto&) {
        return true;
      }) {
    if (table.is_inline()) return;
    for (const auto& [key, value] : table) {
      const std::string name(key.str());
      const bool is_key = std::ranges::find(stage_keys(), name) != stage_keys().end() ||
                          std::ranges::find(job_keys(), name) != job_keys().end();
      if (!is_key || !is_doubtful(name)) continue;
      warnings_.push_back(
          error_at(
              key.source().begin,
              fmt::format("{} is only {} here, because it stands below [{}]; if it is a key of "
                          "the job, write it above",
                          name, what, heading))
              .context);
    }
  }

  TaskSettings settings(const toml::table& table) {
    auto object = nlohmann::json::object();
    for (const std::string& name : setting_names()) {
      const toml::node* node = table.get(name);
      if (node == nullptr && root_ != nullptr && is_common(name)) node = root_->get(name);
      if (node != nullptr && name != "project") object[name] = json_of_toml(*node);
    }
    if (object.empty()) return {};
    ReadSettings read = read_settings(printed(object));
    const auto network = object.find("network");
    const bool names_mode = network != object.end() && network->contains("mode");
    if (!names_mode) {
      choose_network(read.settings);
      // In other modes, the checks below would demand ports.
      if (is_in_project_ && !read.settings.allow_from.empty())
        read.settings.network.mode = NetworkMode::cluster;
    }
    const std::string misplaced = resolve_volume_targets(read.settings);
    std::string problem = read.problem;
    if (!problem.empty() && !read.place.empty()) problem = read.place + ": " + problem;
    if (problem.empty()) problem = problem_before_admission(read.settings, names_mode);
    if (problem.empty()) problem = misplaced;
    if (!problem.empty()) {
      const toml::node& own = value_at(table, problem);
      refuse(&own == &table && root_ != nullptr ? value_at(*root_, problem) : own, problem);
    }
    if (const auto* containers = table["containers"].as_array()) {
      for (const auto& container : *containers) {
        const auto* one = container.as_table();
        const auto* variables = one == nullptr ? nullptr : (*one)["environment"].as_table();
        if (variables != nullptr)
          warn_of_keys(*variables, "containers.environment", "an environment variable");
      }
    }
    return std::move(read.settings);
  }

  Resources resources(const toml::table& table) {
    Resources all;
    if (const toml::node* node = table.get("resources")) {
      auto parsed = Resources::parse(text(table, "resources"));
      if (!parsed) {
        refuse(*node, parsed.error().context);
        return all;
      }
      all = *std::move(parsed);
    }
    for (const char* name : {"cpus", "mem", "disk"}) {
      const toml::node* node = table.get(name);
      if (node == nullptr) continue;
      const bool is_space = name != std::string_view("cpus");
      auto value = amount(*node, is_space);
      if (!value) {
        refuse(*node,
               fmt::format("{} is a number{}: 0, or from 0.001 to {}", name,
                           is_space ? " of MiB, or a size such as \"512M\" or \"1.5 GiB\"" : "",
                           rules::scalar_max.to_string()));
        continue;
      }
      if (all.values().contains(name)) {
        refuse(*node, std::string(name) + " is given twice: here and in resources");
      }
      all.set(name, *value);
    }
    return all;
  }

  void allow(const toml::table& table, const std::vector<std::string>& keys,
             std::string_view remark) {
    for (const auto& [key, value] : table) {
      std::string name(key.str());
      if (std::find(keys.begin(), keys.end(), name) != keys.end()) continue;
      std::string what = "unknown key '" + name + "'";
      std::string meant = nearest(name, keys);
      if (!meant.empty()) what += "; did you mean '" + meant + "'?";
      bool is_stage_key =
          std::find(stage_keys().begin(), stage_keys().end(), name) != stage_keys().end();
      if (is_stage_key && !remark.empty()) what = fmt::format("'{}' stands here: {}", name, remark);
      if (!is_stage_key && std::ranges::find(job_keys(), name) != job_keys().end()) {
        what = fmt::format("'{}' is a key of the job; write it above the first [[stage]]", name);
      }
      return refuse_at(key.source().begin, what);
    }
  }

  static bool is_common(const std::string& key) {
    return std::ranges::find(common_keys(), key) != common_keys().end();
  }

  const JobUse use_;
  bool may_scale_to_zero_ = false;
  bool is_scaled_to_zero_ = false;
  bool is_in_project_ = false;
  const toml::table* root_ = nullptr;             // Set if the job has [[stage]].
  std::map<std::string, std::string> variables_;  // Every task gets them: one for each parameter.
  std::vector<std::string> warnings_;
  std::vector<StagePlace> stages_;
};

// Suggests the usual correction for a syntax error at this place. The text is appended to the
// error.
std::string advice_for(std::string_view toml_description, std::string_view text,
                       const toml::source_position& at) {
  if (toml_description.contains("parsing time")) return "; put a time in double quotes";
  for (toml::source_index line = 1; line < at.line; ++line) {
    text.remove_prefix(std::min(text.find('\n'), text.size() - 1) + 1);
  }
  for (toml::source_index column = 1; column < at.column && !text.empty(); ++column) {
    text.remove_prefix(utf8_character_size(text));
  }
  for (const char* quote : {"\u201c", "\u201d", "\u201e", "\u2018", "\u2019", "\u00ab", "\u00bb"}) {
    if (text.starts_with(quote)) return "; use straight quotes: \"";
  }
  if (text.starts_with("\u00a0")) return "; replace this no-break space by an ordinary one";
  if (text.starts_with("`")) return "; remove the Markdown around the job file";
  if (text.starts_with(",")) return "; numbers have no commas: write 0.5 and 1000";
  const char first = text.empty() ? ' ' : text.front();
  const bool is_letter = (first >= 'a' && first <= 'z') || (first >= 'A' && first <= 'Z');
  return is_letter ? "; put text in double quotes" : "";
}

// All TOML goes through this, because the parser alone would overflow the stack.
toml::parse_result parse_toml(std::string_view text, std::string_view file_name = {}) {
  const auto excess = find_excess_nesting(text);
  if (!excess) return toml::parse(text, file_name);
  toml::source_position at{1, 1};
  for (const char one : text.substr(0, *excess)) {
    const bool continues_character = (one & 0xc0) == 0x80;
    if (!continues_character) ++at.column;
    if (one == '\n') at = {at.line + 1, 1};
  }
  // After a mistake such as a missing quote, the text may only seem to be nested.
  auto before = toml::parse(text.substr(0, *excess + 1), file_name);
  if (!before && before.error().source().begin.line < at.line) return before;
  return toml::parse_result(toml::parse_error(
      fmt::format("keys and values are nested too deeply; the limit is {} levels", toml_levels_max),
      at));
}

}  // namespace

Result<JobSpec> parse_job(std::string_view bytes, std::string_view file_name) {
  auto file = parse_job_file(bytes, file_name, JobUse::submit);
  if (!file) return std::move(file).error();
  return std::move(file->job);
}

Result<JobFile> parse_job_file(std::string_view bytes, std::string_view file_name, JobUse use,
                               const ParameterValues& parameters) {
  auto text = decode_text(std::string(bytes));
  if (!text) {
    return Error{text.error().code, std::string(file_name) + ":" + text.error().context};
  }
  std::optional<JsonKeys> json_keys;
  if (is_json_job(*text)) {
    auto converted = toml_of_json_job(*text);
    if (!converted) {
      return Error{Errc::invalid_argument,
                   std::string(file_name) + ": " + converted.error().context};
    }
    *text = std::move(converted->toml);
    json_keys = std::move(converted->keys);
  }
  JobReader reader(file_name, use, std::move(json_keys));
  auto parsed = parse_toml(*text, file_name);
  if (!parsed) {
    const toml::source_position at = parsed.error().source().begin;
    const std::string problem(parsed.error().description());
    return reader.error_at(at, problem + advice_for(problem, *text, at));
  }
  if (auto used = reader.use_parameters(parsed.table(), parameters); !used) {
    return std::move(used).error();
  }
  return reader.read(parsed.table());
}

Result<std::string> json_of_document(std::string_view toml, std::string_view file_name) {
  const auto parsed = parse_toml(toml, file_name);
  if (parsed) return printed(json_of_toml(parsed.table()));
  return TomlReader(file_name).error_at(parsed.error().source().begin,
                                        parsed.error().description());
}

std::string json_of_value(std::string_view toml) {
  auto parsed = parse_toml("value = " + std::string(toml));
  const toml::node* value = parsed ? parsed.table().get("value") : nullptr;
  return value == nullptr ? "" : printed(json_of_toml(*value));
}

}  // namespace cluster::jobfile
