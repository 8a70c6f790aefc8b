// The key `containers` of mounts, secrets and templates, which says who gets them.
#pragma once

#include <algorithm>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/task_settings.hpp"

namespace cluster {

inline constexpr const char* main_container = ".";  // The task's own command.

inline bool selects_container(const std::vector<std::string>& selection, std::string_view name) {
  return selection.empty() || std::ranges::find(selection, name) != selection.end();
}

inline bool selections_overlap(const std::vector<std::string>& a,
                               const std::vector<std::string>& b) {
  return a.empty() || std::ranges::any_of(
                          a, [&](const std::string& name) { return selects_container(b, name); });
}

// Gives a mount or a secret to one container. An equal entry of other containers is extended.
template <class Entry>
void add_for_container(std::vector<Entry>& entries, Entry entry, const std::string& name) {
  for (Entry& other : entries) {
    entry.containers = other.containers;
    if (entry != other) continue;
    if (!selects_container(other.containers, name)) other.containers.push_back(name);
    return;
  }
  entry.containers = {name};
  entries.push_back(std::move(entry));
}

// Empties the selections that name all containers, and drops tmpfs names that are not needed.
void simplify_selections(TaskSettings&);

}  // namespace cluster
