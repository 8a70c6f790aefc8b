#include "api/images/dockerfile.hpp"

#include <algorithm>
#include <cctype>
#include <set>
#include <utility>

#include "api/images/image_name.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::agentlib {
namespace {

using BuildVariables = std::map<std::string, std::string>;
using Instruction = std::vector<std::string_view>;  // Its words point into the Dockerfile.

std::string_view take_until(std::string_view& rest, std::string_view separators) {
  const std::string_view part = rest.substr(0, rest.find_first_of(separators));
  rest.remove_prefix(std::min(part.size() + 1, rest.size()));
  return part;
}

Instruction take_dockerfile_line(std::string_view& rest) {
  Instruction words;
  for (std::string_view line = take_until(rest, "\n"); !line.empty();) {
    if (const auto word = take_until(line, " \t\r"); !word.empty()) words.push_back(word);
  }
  return words;
}

// Without a closing line, the word is something else, such as a shift.
void skip_here_document(std::string_view word, std::string_view& rest) {
  if (!word.starts_with("<<")) return;
  word.remove_prefix(std::min(word.find_first_not_of("<-\"'"), word.size()));
  const Instruction closing{take_until(word, "\"'")};
  for (std::string_view after = rest; !after.empty();) {
    if (take_dockerfile_line(after) != closing) continue;
    rest = after;
    return;
  }
}

Instruction take_instruction(std::string_view& rest) {
  Instruction words;
  while (!rest.empty()) {
    const Instruction line = take_dockerfile_line(rest);
    if (line.empty() || line.front().starts_with('#')) continue;
    words.insert(words.end(), line.begin(), line.end());
    if (!words.back().ends_with('\\')) break;
    words.back().remove_suffix(1);
    if (words.back().empty()) words.pop_back();
  }
  for (const std::string_view word : words) skip_here_document(word, rest);
  return words;
}

// Removes quotes, and expands $A, ${A}, ${A:-default} and ${A:+alternative}.
std::string expand_build_word(std::string_view rest, const BuildVariables& variables) {
  const auto take = [&](char c) {
    const bool is_next = rest.starts_with(c);
    if (is_next) rest.remove_prefix(1);
    return is_next;
  };
  std::string text;
  while (!rest.empty() && text.size() <= image_name_length_max) {
    if (take('"') || take('\'') || take('}')) continue;
    if (!take('$')) {
      text += rest.front();
      rest.remove_prefix(1);
      continue;
    }
    const bool has_braces = take('{');
    std::string name;
    for (; !rest.empty() &&
           (std::isalnum(static_cast<unsigned char>(rest[0])) != 0 || rest[0] == '_');
         rest.remove_prefix(1))
      name += rest.front();
    const std::string value = variables.contains(name) ? variables.at(name) : "";
    if (has_braces) take(':');
    if (has_braces && take(value.empty() ? '-' : '+')) continue;  // The following text counts.
    text += value;
    for (int depth = has_braces ? 1 : 0; depth > 0 && !rest.empty(); rest.remove_prefix(1)) {
      if (rest.front() == '{') ++depth;
      if (rest.front() == '}') --depth;
    }
  }
  return text;
}

Instruction sources_in_options(const Instruction& words) {
  Instruction sources;
  for (std::string_view word : words) {
    if (!word.starts_with("--")) break;
    const std::string_view option = take_until(word, "=");
    if (option == "--from") sources.push_back(word);
    while (option == "--mount" && !word.empty()) {
      std::string_view field = take_until(word, ",");
      if (take_until(field, "=") == "from") sources.push_back(field);
    }
  }
  return sources;
}

void declare_build_variables(const Instruction& words, const BuildVariables& arguments,
                             BuildVariables& variables) {
  for (std::string_view word : words) {
    const std::string name(take_until(word, "="));
    if (arguments.contains(name)) {
      variables[name] = arguments.at(name);
    } else if (!word.empty()) {
      variables[name] = expand_build_word(word, variables);
    }
  }
}

}  // namespace

std::vector<DockerfileImage> images_in_dockerfile(std::string_view text,
                                                  const BuildVariables& arguments,
                                                  std::string_view target) {
  std::vector<DockerfileImage> images;
  std::set<std::string> stages;
  BuildVariables global;
  BuildVariables local;
  const auto add = [&](std::string_view word) {
    std::string name = expand_build_word(word, local);
    if (stages.contains(lower_case(name))) return;
    images.push_back(
        {std::move(name), static_cast<std::size_t>(word.data() - text.data()), word.size()});
  };
  for (std::string_view rest = text.substr(text.starts_with("\xEF\xBB\xBF") ? 3 : 0);
       !rest.empty();) {
    Instruction words = take_instruction(rest);
    if (words.empty()) break;
    const std::string command = lower_case(words.front());
    words.erase(words.begin());
    if (command == "arg")
      declare_build_variables(words, arguments, images.empty() ? global : local);
    if (command == "copy" || command == "run")
      std::ranges::for_each(sources_in_options(words), add);
    std::erase_if(words, [](std::string_view word) { return word.starts_with("--"); });
    if (command != "from" || words.empty()) continue;
    if (stages.contains(lower_case(target))) break;
    local = global;
    add(words.front());
    if (words.size() >= 3) stages.insert(lower_case(words[2]));
  }
  return images;
}

std::string DockerfileStep::expand(std::string_view name) const {
  return expand_build_word(name, variables);
}

std::vector<DockerfileStage> stages_in_dockerfile(std::string_view text,
                                                  const BuildVariables& arguments) {
  std::vector<DockerfileStage> stages;
  BuildVariables global;
  BuildVariables local;
  for (std::string_view rest = text.substr(text.starts_with("\xEF\xBB\xBF") ? 3 : 0);
       !rest.empty();) {
    const Instruction words = take_instruction(rest);
    if (words.empty()) break;
    const auto plain = std::find_if(words.begin() + 1, words.end(),
                                    [](std::string_view word) { return !word.starts_with("--"); });
    DockerfileStep step{.command = lower_case(words.front()),
                        .offset = static_cast<std::size_t>(words.front().data() - text.data()),
                        .options = Instruction(words.begin() + 1, plain),
                        .arguments = Instruction(plain, words.end())};
    if (step.command == "arg") {
      declare_build_variables(step.arguments, arguments, stages.empty() ? global : local);
    } else if (step.command == "from" && !step.arguments.empty()) {
      local = global;
      stages.push_back({.name = step.arguments.size() >= 3 ? lower_case(step.arguments[2]) : "",
                        .offset = step.offset,
                        .inputs = {expand_build_word(step.arguments.front(), local)}});
    } else if (!stages.empty()) {
      step.variables = local;
      for (const std::string_view source : sources_in_options(step.options))
        stages.back().inputs.push_back(step.expand(source));
      stages.back().steps.push_back(std::move(step));
    }
  }
  return stages;
}

}  // namespace cluster::agentlib
