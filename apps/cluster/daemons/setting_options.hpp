// Gives a command the settings of a kind of node as its options.
#pragma once

#include <string>
#include <vector>

#include "cli.hpp"
#include "cluster/node_settings.hpp"

namespace cluster::app {

class SettingOptions {
 public:
  explicit SettingOptions(NodeKind kind) : kind_(kind) {}

  void add_to(CliCommand);  // Call it before the command gets other options.

  const std::vector<std::string>& words() const { return words_; }  // "--port=7001"
  NodeSettings settings() const;

 private:
  CliOption add_option(CliCommand, const NodeSetting&);

  NodeKind kind_;
  std::vector<std::string> words_;
  // The parser stores values here. Nobody reads them, because the library converts the words.
  bool flag_ = false;
  std::string text_;
  std::vector<std::string> list_;
};

}  // namespace cluster::app
