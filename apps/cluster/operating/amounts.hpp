// Reads options such as `--limit 'cpus:4;mem:8GiB'`.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "cluster/client/roles.hpp"
#include "cluster/text.hpp"

namespace cluster::app {

// Reads the amounts of an option. An option that is not given leaves them as they are.
inline Result<void> read_amounts(const std::optional<std::string>& text, const char* option,
                                 std::optional<std::map<std::string, Scalar>>& out) {
  if (!text) return {};
  auto amounts = parse_amounts(*text);
  if (!amounts)
    return Error{amounts.error().code, std::string(option) + ": " + amounts.error().context};
  out = *std::move(amounts);
  return {};
}

inline Result<void> read_class_max(const std::optional<std::string>& text,
                                   std::optional<TaskClass>& out) {
  if (!text) return {};
  const auto& words = Words<TaskClass>::all;
  const auto word = std::ranges::find(words, *text);
  const bool is_none = *text == "none";
  if (!is_none && (word == words.end() || word == words.begin())) {
    return Error{
        Errc::invalid_argument,
        "--class-max: write best-effort, batch, production or none, not \"" + *text + "\""};
  }
  out = is_none ? TaskClass::standard : static_cast<TaskClass>(word - words.begin());
  return {};
}

}  // namespace cluster::app
