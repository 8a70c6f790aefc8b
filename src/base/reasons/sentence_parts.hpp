// Takes our own sentences apart, for the functions of sentences.hpp.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/reasons/reasons.hpp"

namespace cluster::reasons::parts {

using Text = std::string_view;

inline bool has(Text text, Text words) { return text.find(words) != Text::npos; }

// Returns what follows `words`, up to one of the characters in `ends`.
inline std::string after(Text text, Text words, Text ends = " ,:;") {
  if (!has(text, words)) return {};
  text.remove_prefix(text.find(words) + words.size());
  return std::string(text.substr(0, text.find_first_of(ends)));
}

inline std::string number_after(Text text, Text words) {
  const std::string word = after(text, words);
  return word.substr(0, word.find_first_not_of("0123456789"));
}

inline TypedReason make(Name kind, std::map<std::string, std::string> values = {}) {
  std::erase_if(values, [](const auto& value) { return value.second.empty(); });
  return {std::string(kind.name), std::move(values)};
}

// "could not run 'PROGRAM': ERROR"
inline TypedReason of_program(Text message) {
  constexpr Text opening = "could not run '";
  if (!has(message, opening)) return {};
  message.remove_prefix(message.find(opening) + opening.size());
  const std::size_t end = std::min(message.rfind("': "), message.size());
  const Text error = message.substr(std::min(end + 3, message.size()));
  return make(error.starts_with("No such file")        ? program_not_found
              : error.starts_with("Permission denied") ? program_not_executable
                                                       : program_not_started,
              {{"program", std::string(message.substr(0, end))}, {"error", std::string(error)}});
}

}  // namespace cluster::reasons::parts
