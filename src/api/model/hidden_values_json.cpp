#include "api/model/hidden_values.hpp"

#include <algorithm>
#include <initializer_list>
#include <nlohmann/json.hpp>

#include "base/text/json_text.hpp"
#include "formats/sentences/history_texts.hpp"

namespace cluster {
namespace {

using Definition = nlohmann::json;

// Options and assignments are no programs.
bool is_program_name(std::string_view word) {
  return !word.starts_with('-') && word.find_first_of("=@:'\"$<(") == std::string_view::npos;
}

// With an entrypoint, even the first word is an argument.
void hide_words(std::vector<std::string>& words, bool follows_entrypoint) {
  const std::size_t kept = !words.empty() && !follows_entrypoint && is_program_name(words[0]);
  if (words.size() == kept) return;
  words.resize(kept);
  words.emplace_back(hidden_value);
}

void hide_each_value(std::map<std::string, std::string>& values) {
  // The cluster sets these, and its clients read them.
  static constexpr std::string_view open[] = {
      "CLUSTER_SCHEDULED_AT", "DCOS_PACKAGE_NAME", "DCOS_PACKAGE_VERSION",
      "MARATHON_APP_LABEL_DCOS_PACKAGE_NAME", "MARATHON_APP_LABEL_DCOS_PACKAGE_VERSION"};
  for (auto& [name, value] : values) {
    if (std::ranges::count(open, name) == 0) value = hidden_value;
  }
}

void hide_command(Command& command, const TaskSettings& settings) {
  hide_words(command.argv, !settings.image.empty() && settings.image_entrypoint);
  command.shell = line_without_arguments(command.shell);
  hide_each_value(command.environment);
}

void hide_url(std::string& url) {
  if (url.find("://") != std::string::npos && url.find_first_of("?@") != std::string::npos)
    url = hidden_value;
}

void hide_task_settings(TaskSettings& settings) {
  for (HealthCheck& check : settings.checks) hide_words(check.command, false);
  for (std::string& input : settings.inputs) input = hidden_value;
  for (Download& download : settings.downloads) hide_url(download.url);
  for (ConfigTemplate& one : settings.templates) {
    if (!one.text.empty()) one.text = hidden_value;
  }
  for (TaskContainer& container : settings.containers) {
    const bool has_image = !container.image.empty() || !settings.image.empty();
    hide_words(container.command, has_image && container.image_entrypoint);
    hide_each_value(container.environment);
    for (HealthCheck& check : container.checks) hide_words(check.command, false);
  }
}

// Variables are an object, or a list of "NAME=VALUE" or of objects with a "value".
void hide_listed_variables(Definition& variables) {
  if (!variables.is_structured()) return;
  for (Definition& one : variables) {
    if (one.is_object()) {
      if (one.contains("value")) one["value"] = hidden_value;
    } else if (variables.is_object()) {
      one = hidden_value;
    } else if (one.is_string()) {
      const auto& text = one.get_ref<const std::string&>();
      one = text.substr(0, text.find('=')) + "=" + std::string(hidden_value);
    }
  }
}

void hide_in_definition(Definition& value) {
  if (!value.is_structured()) return;
  for (const auto& [name, member] : value.items()) {
    const auto is = [&key = name](std::initializer_list<std::string_view> names) {
      return std::ranges::count(names, key) > 0;
    };
    if (is({"labels", "Labels", "dockerLabels", "secrets"})) continue;
    if (is({"env", "Env", "environment", "environmentVariables", "parameters"})) {
      hide_listed_variables(member);
    } else if (!is({"cmd", "Cmd", "command", "Command", "shell", "args", "Args", "argv",
                    "arguments", "Entrypoint", "entryPoint", "Test"})) {
      hide_in_definition(member);
    } else if (member.is_string()) {
      member = line_without_arguments(member.get_ref<const std::string&>());
    } else if (member.is_array() && !member.empty()) {
      member = Definition::array({hidden_value});
    } else if (member.is_object()) {
      if (member.contains("value")) member["value"] = hidden_value;
      hide_in_definition(member);
    }
  }
}

}  // namespace

std::string line_without_arguments(std::string_view line) {
  line.remove_prefix(std::min(line.find_first_not_of(" \t\n"), line.size()));
  const std::string_view program = line.substr(0, line.find_first_of(" \t\n"));
  if (!is_program_name(program)) return std::string(hidden_value);
  return program == line ? std::string(line)
                         : std::string(program).append(" ").append(hidden_value);
}

void hide_values(TaskSpec& task) {
  hide_command(task.command, task.settings);
  hide_task_settings(task.settings);
  task.data = {};  // Mesos' frameworks have the command there too.
}

void hide_values(JobSpec& job) {
  for (StageSpec& stage : job.stages) {
    hide_command(stage.command, stage.settings);
    for (Command& command : stage.commands) hide_command(command, stage.settings);
    hide_task_settings(stage.settings);
  }
  if (!job.settings.on_failure.empty()) job.settings.on_failure = hidden_value;
}

void hide_values(ServiceSettings& settings) {
  for (auto& [name, note] : settings.notes) note = json_without_values(note);
}

std::string json_without_values(std::string_view json) {
  auto definition = json_from<Definition>(json);
  if (!definition.is_structured()) return std::string(json);
  hide_in_definition(definition);
  return printed(definition);
}

bool has_hidden_values(const JobSpec& job) {
  const auto is_hidden = [](const std::string& text) { return text.ends_with(hidden_value); };
  const auto in_words = [&](const std::vector<std::string>& words) {
    return !words.empty() && is_hidden(words.back());
  };
  const auto in_values = [&](const std::map<std::string, std::string>& values) {
    return std::ranges::any_of(values, [&](const auto& one) { return is_hidden(one.second); });
  };
  const auto in_command = [&](const Command& one) {
    return in_words(one.argv) || is_hidden(one.shell) || in_values(one.environment);
  };
  const auto in_container = [&](const TaskContainer& one) {
    return in_words(one.command) || in_values(one.environment) ||
           std::ranges::any_of(one.checks, in_words, &HealthCheck::command);
  };
  const auto in_stage = [&](const StageSpec& stage) {
    const TaskSettings& settings = stage.settings;
    return in_command(stage.command) || std::ranges::any_of(stage.commands, in_command) ||
           std::ranges::any_of(settings.checks, in_words, &HealthCheck::command) ||
           std::ranges::count(settings.inputs, hidden_value) > 0 ||
           std::ranges::any_of(settings.downloads, is_hidden, &Download::url) ||
           std::ranges::any_of(settings.templates, is_hidden, &ConfigTemplate::text) ||
           std::ranges::any_of(settings.containers, in_container);
  };
  return is_hidden(job.settings.on_failure) || std::ranges::any_of(job.stages, in_stage);
}

std::string audit_text_without_arguments(std::string_view what) {
  const auto command = reasons::command_in_audit_row(what);
  if (!command) return std::string(what);
  return std::string(command->before)
      .append(is_program_name(command->program) ? command->program : hidden_value)
      .append(command->after);
}

}  // namespace cluster
