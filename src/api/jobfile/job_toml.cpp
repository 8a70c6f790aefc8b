#include "api/jobfile/job_toml.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/jobfile/volume_targets.hpp"
#include "api/model/paused_schedule.hpp"
#include "base/task/usual_resources.hpp"
#include "base/text/json_text.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster::jobfile {
namespace {

using Table = nlohmann::ordered_json;

std::string toml_string(std::string_view text) {
  const bool has_lines = text.size() > 60 && text.find('\n') != text.npos;
  std::string out = has_lines ? "\"\"\"\n" : "\"";
  for (char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (c == '\n' && has_lines) {
      out += c;
    } else if (c == '\n') {
      out += "\\n";
    } else if (c == '\t') {
      out += "\\t";
    } else if (byte < 0x20 || byte == 0x7f) {
      out += fmt::format("\\u{:04X}", byte);
    } else {
      out += c;
    }
  }
  return out + (has_lines ? "\"\"\"" : "\"");
}

std::string key_text(const std::string& key) {
  const bool is_bare = !key.empty() && std::ranges::all_of(key, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-';
  });
  return is_bare ? key : toml_string(key);
}

bool is_list_of_tables(const Table& value) {
  return value.is_array() && !value.empty() &&
         std::ranges::all_of(value, [](const Table& one) { return one.is_object(); });
}

std::string value_text(const Table& value) {
  if (value.is_string()) return toml_string(value.get_ref<const std::string&>());
  if (value.is_array()) {
    std::string out;
    for (const Table& one : value) out += (out.empty() ? "" : ", ") + value_text(one);
    return "[" + out + "]";
  }
  if (value.is_object()) {
    std::string out;
    for (const auto& [key, one] : value.items()) {
      out += (out.empty() ? "" : ", ") + key_text(key) + " = " + value_text(one);
    }
    return out.empty() ? "{}" : "{ " + out + " }";
  }
  return printed(value);
}

// Values come before tables, because a key after a table's head belongs to that table.
void write_table(const Table& table, const std::string& path, std::string& out) {
  for (const auto& [key, value] : table.items()) {
    if (value.is_object() || is_list_of_tables(value)) continue;
    out += key_text(key) + " = " + value_text(value) + "\n";
  }
  for (const auto& [key, value] : table.items()) {
    const std::string own = (path.empty() ? "" : path + ".") + key_text(key);
    if (value.is_object()) {
      out += "\n[" + own + "]\n";
      write_table(value, own, out);
    } else if (is_list_of_tables(value)) {
      for (const Table& one : value) {
        out += "\n[[" + own + "]]\n";
        write_table(one, own, out);
      }
    }
  }
}

// A table with room for the usual fields, because one that grows copies them.
Table new_table() {
  constexpr std::size_t usual_size = 32;
  Table table = Table::object();
  table.get_ref<Table::object_t&>().reserve(usual_size);
  return table;
}

void add_fields(Table fields, Table& to) {
  if (!fields.is_object()) return;
  for (auto& [key, value] : fields.get_ref<Table::object_t&>()) to[key] = std::move(value);
}

void add_fields(const std::string& json, Table& to) {
  add_fields(Table::parse(json, nullptr, false), to);
}

void add_command(const Command& command, Table& to) {
  if (!command.argv.empty()) to["command"] = command.argv;
  if (!command.shell.empty()) to["shell"] = command.shell;
}

Table stage_table(const JobSpec& job, const StageSpec& stage, bool is_alone) {
  static const StageSpec usual;
  Table table = new_table();
  if (!is_alone) table["name"] = stage.name;
  if (!stage.after.empty()) table["after"] = stage.after;
  add_command(stage.command, table);
  for (const Command& command : stage.commands) {
    Table task = Table::object();
    add_command(command, task);
    if (!command.environment.empty()) task["env"] = command.environment;
    table["task"].push_back(std::move(task));
  }
  const bool has_usual_count =
      stage.instances == usual.instances || !stage.commands.empty() || is_array(stage);
  if (!has_usual_count) table["instances"] = stage.instances;
  const Resources usual_amounts = usual_resources();
  Resources rest = stage.resources.empty() ? usual_amounts : stage.resources;
  for (const char* name : {"cpus", "mem", "disk"}) {
    const Scalar amount = rest.scalar(name);
    // In a project, a missing key would mean the project's default.
    const bool is_requested =
        !job.project.empty() && stage.resources.scalar(name) > Scalar() && !is_assumed(stage, name);
    if (is_requested || amount != usual_amounts.scalar(name))
      table[name] = Table::parse(amount.to_string());
    rest.set(name, Scalar());
  }
  if (!rest.empty()) table["resources"] = rest.to_string();
  if (stage.attempts_max != usual.attempts_max) table["attempts"] = stage.attempts_max;
  if (stage.kill_grace != usual.kill_grace) table["kill_grace"] = to_text(stage.kill_grace);
  if (!stage.command.environment.empty()) table["env"] = stage.command.environment;
  add_fields(to_json(stage.settings), table);
  // Without a mode, named ports would mean a network of its own.
  const bool is_default = job.project.empty() || job.project == default_project;
  const bool is_listed =
      std::ranges::count(job.host_network_stages, stage.name.empty() ? "main" : stage.name) > 0;
  if (stage.settings.network.mode == NetworkMode::host &&
      (is_listed || (is_default && table.contains("network")))) {
    table["network"]["mode"] = "host";
  }
  return table;
}

}  // namespace

Table job_table(const JobSpec& job, const ServiceSettings& settings,
                const ScheduleSettings& schedule) {
  Table table = new_table();
  if (!job.name.empty()) table["name"] = job.name;
  if (!job.project.empty()) table["project"] = job.project;
  if (job.kind == JobKind::service) table["kind"] = "service";
  add_fields(to_json(schedule), table);
  if (!schedule.times.empty() && settings.notes.contains(paused_schedule_note))
    table["paused"] = true;
  add_fields(to_json(job.settings), table);
  const bool is_alone = job.stages.size() == 1;
  if (is_alone) {
    add_fields(stage_table(job, job.stages.front(), true), table);
  } else {
    Table stages = Table::array();
    for (const StageSpec& stage : job.stages) stages.push_back(stage_table(job, stage, false));
    table["stage"] = std::move(stages);
  }
  if (job.kind == JobKind::service) add_fields(to_json(settings), table);
  if (table.contains("expose") && table.contains("more_routes")) {
    Table routes = std::move(table["more_routes"]);
    table.erase("more_routes");
    routes.insert(routes.begin(), table["expose"]);
    table["expose"] = std::move(routes);
  }
  return table;
}

std::string job_toml(const JobSpec& job, const ServiceSettings& settings,
                     const ScheduleSettings& schedule) {
  std::string out;
  JobSpec written = job;
  for (StageSpec& stage : written.stages)
    stage.settings = with_written_targets(std::move(stage.settings));
  write_table(job_table(written, settings, schedule), "", out);
  return out;
}

}  // namespace cluster::jobfile
