#include "setting_options.hpp"

namespace cluster::app {

void SettingOptions::add_to(CliCommand command) {
  for (const NodeSetting& setting : NodeSettings::list(kind_)) {
    if (!setting.why_missing.empty()) continue;
    const CliOption option = add_option(command, setting);
    if (setting.shows_default) option.shows_default(setting.default_value);
    if (!setting.heading.empty()) option.under(setting.heading);
    if (!setting.choices.empty()) option.one_of(setting.choices);
  }
  command.note_words(words_);
}

CliOption SettingOptions::add_option(CliCommand command, const NodeSetting& setting) {
  using Type = NodeSetting::Type;
  const std::string name = "--" + setting.name;
  if (setting.type == Type::flag) return command.flag(name, flag_, setting.help);
  if (setting.type == Type::list) return command.option(name, list_, setting.help);
  const CliOption option = command.option(name, text_, setting.help);
  if (setting.type == Type::number) option.shows_type("NUMBER");
  if (setting.type == Type::size) option.shows_type("SIZE");
  if (setting.type == Type::duration) option.shows_type("DURATION");
  if (setting.type == Type::text) return option;
  return option.check([kind = kind_, key = setting.name](const std::string& value) -> std::string {
    NodeSettings one(kind);
    one.add(key, value);
    const auto valid = one.validate();
    // The parser writes "--NAME: " itself.
    return valid ? "" : valid.error().context.substr(("--" + key + ": ").size());
  });
}

NodeSettings SettingOptions::settings() const {
  NodeSettings all(kind_);
  for (const std::string& word : words_) {
    const std::size_t equals = word.find('=');
    all.add(word.substr(2, equals - 2), word.substr(equals + 1));
  }
  return all;
}

}  // namespace cluster::app
