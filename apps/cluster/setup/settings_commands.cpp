#include "settings_commands.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <memory>

#include "client.hpp"
#include "cluster/credentials.hpp"
#include "json.hpp"
#include "listing.hpp"
#include "local/cluster_starter.hpp"
#include "node_unit.hpp"
#include "node_waiting.hpp"
#include "settings_change.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct SettingsCommand {
  std::string directory;
  std::vector<std::string> words;
  Duration timeout = std::chrono::seconds(30);
  bool json = false;
};

std::vector<std::string> values_named(const NodeSettings::Values& all, const std::string& name) {
  const auto found = all.find(name);
  return found == all.end() ? std::vector<std::string>() : found->second;
}

Cell setting_cell(const NodeSetting& setting, std::vector<std::string> values) {
  if (values.empty() && !setting.default_value.empty()) values.push_back(setting.default_value);
  if (setting.type != NodeSetting::Type::list)
    return values.empty() ? Cell::none() : Cell(values.back());
  Cell cell = Cell::structure(dump_json(values));
  cell.text = values.empty() ? "-" : fmt::format("{}", fmt::join(values, " "));
  return cell;
}

int cmd_node_settings(const SettingsCommand& command) {
  const MachineDirectory directory(command.directory);
  if (auto found = directory.check_is_set_up(); !found) return fail(found.error());
  const auto stored = NodeSettings::load(directory.path());
  if (!stored) return fail(stored.error());
  for (const std::string& name : command.words) {
    if (auto known = NodeSettings().change({name + "="}); !known) return fail(known.error());
  }
  const NodeSettings running = directory.running_settings().value_or(*stored);
  const NodeSettings::Values shown = stored->shown_values();
  Listing list({{"name", "NAME"},
                {"source", "SOURCE"},
                {"value", "VALUE"},
                {"default", ""},
                {"needs_restart", ""},
                {"help", ""}});
  for (const NodeSetting& setting : NodeSettings::list()) {
    const std::string& name = setting.name;
    const bool is_wanted = command.words.empty() || std::ranges::count(command.words, name) > 0;
    if (!is_wanted || !setting.why_missing.empty()) continue;
    const std::string source = shown.contains(name) ? "set" : "default";
    const bool is_pending =
        values_named(running.values(), name) != values_named(stored->values(), name);
    list.add({name, Cell(source, is_pending ? source + ", needs restart" : ""),
              setting_cell(setting, values_named(shown, name)), setting_cell(setting, {}),
              Cell::truth(is_pending), setting.help});
  }
  print(list, command.json);
  if (const auto valid = stored->validate(); !valid)
    complain(fmt::format("warning: {}: {}", directory.options_path(), valid.error().context));
  return 0;
}

void warn_of_unused_settings(const SettingsChange& change) {
  const NodeOptions& node = change.configured.node;
  for (const NodeSetting& setting : NodeSettings::list()) {
    const auto values = values_named(change.wanted.values(), setting.name);
    if (values.empty() || values == values_named(change.stored.values(), setting.name)) continue;
    if ((setting.part == NodeSetting::Part::master && !node.is_member) ||
        (setting.part == NodeSetting::Part::agent && !node.agent)) {
      complain(fmt::format("warning: {} has no effect, because this node has no {}", setting.name,
                           node.agent ? "master" : "agent"));
    }
  }
}

Result<void> restart_with_change(const MachineDirectory& directory, const SettingsChange& change,
                                 Duration timeout) {
  if (const auto started = start_unit(directory.path(), /*restart=*/true); !started)
    return started.error();
  const auto client = CliClient::open(cluster_at(directory.path()), timeout, /*is_quiet=*/true);
  if (!client) return client.error();
  NodeWait wait{.timeout = timeout, .uses_unit = true};
  auto serving = wait.until_serving(**client);
  if (!serving) print_unit_log();
  if (wait.has_failed) undo_settings_change(directory, change, /*uses_unit=*/true);
  return serving;
}

int cmd_node_set(const SettingsCommand& command) {
  MachineDirectory directory(command.directory);
  if (auto found = directory.check_is_set_up(); !found) return fail(found.error());
  if (auto locked = directory.begin_change(); !locked) return fail(locked.error());
  const auto credentials = Credentials::open(directory.path());
  if (!credentials) return fail(credentials.error());
  const auto change = plan_settings_change(directory, command.words,
                                           credentials->identity().kind == IdentityKind::master);
  if (!change) return fail(change.error());
  const bool is_changed = change->wanted != change->stored;
  if (is_changed) {
    if (auto saved = change->wanted.save(directory.path()); !saved) return fail(saved.error());
  }
  warn_of_unused_settings(*change);

  const auto process = directory.running_node();
  const bool has_unit = can_install_unit() && has_unit_for(directory.path());
  const bool is_outdated = process && change->wanted != change->running;
  const std::string start = has_unit
                                ? "systemctl start cluster-node"
                                : called_name() + " node --dir " + shell_word(directory.path());
  std::string text = is_changed ? "the settings are stored" : "nothing has changed";
  if (is_outdated && has_unit) {
    if (auto done = restart_with_change(directory, *change, command.timeout); !done)
      return fail(done.error());
    text = "the node has restarted with the new settings";
  } else if (is_outdated) {
    text += fmt::format(
        "; the node needs a restart, during which its tasks keep running: `kill {}`, then `{}`",
        process->pid, start);
  } else if (!process) {
    text += fmt::format("; the node is stopped, and `{}` starts it", start);
  }
  say(command.json ? dump_json({{"changed", is_changed},
                                {"running", process.has_value()},
                                {"restarted", is_outdated && has_unit},
                                {"needs_restart", is_outdated && !has_unit}})
                   : text);
  return 0;
}

}  // namespace

void add_settings_commands(CliCommand node) {
  const auto options = std::make_shared<SettingsCommand>();
  std::vector<std::string> names;
  for (const NodeSetting& setting : NodeSettings::list()) {
    if (setting.why_missing.empty()) names.push_back(setting.name);
  }
  const CliCommand show = node.add("settings", "Show the settings of this machine's node",
                                   [options] { return cmd_node_settings(*options); });
  show.option("setting", options->words, "Show only these").suggests(names);
  show.footer(
      "Examples:\n  sudo cluster node settings\n  sudo cluster node settings resources "
      "--json\n\n`cluster join --help` describes them, and the defaults that are shown as -.");
  const CliCommand set = node.add("set", "Change settings of this machine's node",
                                  [options] { return cmd_node_set(*options); });
  set.option("setting", options->words,
             "NAME=VALUE, repeated for all values of a list; NAME= restores the default")
      .suggests(names)
      .required();
  set.duration("--timeout", options->timeout, "How long to wait until the restarted node serves");
  set.footer(
      "Examples:\n"
      "  sudo cluster node set offer-timeout=5m attribute=rack=a7 attribute=zone=b\n"
      "  sudo cluster node set offer-timeout=\n\n"
      "The names are the options of `cluster join`. It checks the values, stores them and "
      "restarts\n"
      "cluster-node.service; tasks keep running. If the node then fails, the change is undone.");
  for (const CliCommand command : {show, set}) {
    add_machine_directory(command, options->directory);
    command.json(options->json);
  }
}

}  // namespace cluster::app
