// Conditions for the restarts of a task's containers, and time limits of its init containers.
//
// They travel in a variable of the task, so that an agent which does not know them still runs it.
// Its words are CONTAINER:KEY=NUMBER, and "." is the task's own command. This file has no source
// file, because the supervisor links no library.
#pragma once

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

namespace cluster {

inline constexpr const char* exit_rules_variable = "CLUSTER_EXIT_RULES";

struct ExitRule {
  std::chrono::seconds run_min{};   // Only a run of this length is followed by a restart.
  std::vector<int> final_codes{};   // With `run_min`: no restart follows these exit codes.
  std::chrono::seconds time_max{};  // The task fails if this init container runs longer.

  bool decides_restarts() const { return run_min.count() > 0; }
  // `signal` is 0 after an exit. As in a shell, signal 9 counts as the code 137.
  bool restarts_after(std::chrono::milliseconds run, int code, int signal) const {
    return run >= run_min &&
           std::ranges::count(final_codes, signal == 0 ? code : 128 + signal) == 0;
  }
};

inline void append_exit_rule(std::string& text, const std::string& container,
                             const ExitRule& rule) {
  const auto add = [&](const char* key, std::int64_t number) {
    text += (text.empty() ? "" : " ") + container + ":" + key + "=" + std::to_string(number);
  };
  if (rule.decides_restarts()) add("run_min", rule.run_min.count());
  for (const int code : rule.final_codes) add("final_code", code);
  if (rule.time_max.count() > 0) add("time_max", rule.time_max.count());
}

// Skips the words that it does not understand.
inline ExitRule find_exit_rule(std::string_view text, const std::string& container) {
  ExitRule rule;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    const std::string_view key = word.substr(0, word.find('=') + 1);
    const char* const end = word.data() + word.size();
    int number = -1;
    if (std::from_chars(word.data() + key.size(), end, number).ptr != end || number < 0) continue;
    if (key == container + ":run_min=") rule.run_min = std::chrono::seconds(number);
    if (key == container + ":final_code=") rule.final_codes.push_back(number);
    if (key == container + ":time_max=") rule.time_max = std::chrono::seconds(number);
  }
  return rule;
}

}  // namespace cluster
