#include "adapters/docker/engine/image_changes.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/task/setting_checks.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::docker {
namespace {

using ChangeWords = std::vector<std::string>;
constexpr std::size_t change_size_max = 64 << 10;

// Takes "NAME" or "{NAME}" from the text after a dollar sign.
std::optional<std::string> take_image_variable(std::string_view& text, const Json& config) {
  const bool has_braces = text.starts_with('{');
  if (has_braces) text.remove_prefix(1);
  const std::string name(text.substr(0, text.find_first_not_of(rules::variable_letters)));
  text.remove_prefix(name.size());
  if (has_braces && !text.starts_with('}')) return std::nullopt;
  if (has_braces) text.remove_prefix(1);
  for (const std::string& one : texts_in(config, "Env")) {
    if (one.starts_with(name + "=")) return one.substr(name.size() + 1);
  }
  return name.empty() ? "$" : "";
}

// Resolves quotes, escapes and variables. Returns no words for a malformed text.
ChangeWords words_of_change(std::string_view text, const Json& config) {
  ChangeWords words(1);
  char quote = 0;
  for (std::size_t expanded = 0; !text.empty();) {
    const char c = text.front();
    text.remove_prefix(1);
    if (quote == 0 ? c == '"' || c == '\'' : c == quote) {
      quote = quote == 0 ? c : '\0';
    } else if (c == '\\' && quote != '\'' && !text.empty() &&
               (quote == 0 || text.find_first_of("\"$\\") == 0)) {
      words.back() += text.front();
      text.remove_prefix(1);
    } else if (c == '$' && quote != '\'') {
      const auto value = take_image_variable(text, config);
      if (!value || (expanded += value->size()) > change_size_max) return {};
      words.back() += *value;
    } else if (quote != 0 || (c != ' ' && c != '\t')) {
      words.back() += c;
    } else if (!words.back().empty()) {
      words.emplace_back();
    }
  }
  return quote == 0 ? words : ChangeWords();
}

bool assign_image_values(Json& config, bool is_label, ChangeWords words) {
  if (words.front().find('=') == std::string::npos) {  // This is the form "NAME some value".
    for (std::size_t i = 1; i < words.size(); ++i) words.front() += (i == 1 ? "=" : " ") + words[i];
    words.resize(1);
  }
  Labels labels = map_in(config, "Labels");
  ChangeWords variables = texts_in(config, "Env");
  for (const std::string& word : words) {
    const std::size_t sign = word.find('=');
    if (sign == 0 || sign == word.npos) return false;
    labels[word.substr(0, sign)] = word.substr(sign + 1);
    std::erase_if(variables, [&](const std::string& one) {
      return one.starts_with(word.substr(0, sign + 1));
    });
    variables.push_back(word);
  }
  config[is_label ? "Labels" : "Env"] = is_label ? Json(labels) : Json(variables);
  return true;
}

bool apply_image_change(Json& config, const std::string& verb, const std::string& rest) {
  const auto json = parse_json(rest);
  const bool is_list =
      json && json->is_array() &&
      std::all_of(json->begin(), json->end(), [](const Json& one) { return one.is_string(); });
  if (verb == "cmd" || verb == "entrypoint") {
    config[verb == "cmd" ? "Cmd" : "Entrypoint"] = is_list ? *json : Json{"/bin/sh", "-c", rest};
    return true;
  }
  const ChangeWords words = is_list ? json->get<ChangeWords>() : words_of_change(rest, config);
  if (words.empty()) return false;
  if (verb == "env" || verb == "label") return assign_image_values(config, verb == "label", words);
  if (verb == "expose" || verb == "volume") {
    Json& set = config[verb == "expose" ? "ExposedPorts" : "Volumes"];
    if (!set.is_object()) set = Json::object();
    for (const std::string& word : words) {
      if (verb == "expose" && !parse_whole_number(word.substr(0, word.find('/')), 1, UINT16_MAX))
        return false;
      set[verb == "expose" && word.find('/') == word.npos ? word + "/tcp" : word] = Json::object();
    }
    return true;
  }
  if (verb == "workdir") {
    config["WorkingDir"] =
        (words[0].starts_with('/') ? "" : text_in(config, "WorkingDir") + "/") + words[0];
  } else if (verb == "user" || verb == "stopsignal") {
    config[verb == "user" ? "User" : "StopSignal"] = words[0];
  } else {
    return false;
  }
  return words.size() == 1;
}

}  // namespace

Result<Json> with_image_changes(Json config, const std::vector<std::string>& changes) {
  for (const std::string& change : changes) {
    for (const std::string& raw : split<std::string>(change, "\n")) {
      const std::string_view line = without_spaces(raw);
      const std::size_t end = line.find_first_of(" \t");
      if (line.empty() ||
          (end != line.npos && apply_image_change(config, lower_case(line.substr(0, end)),
                                                  std::string(without_spaces(line.substr(end))))))
        continue;
      return Error{Errc::invalid_argument,
                   "cannot apply the change '" + raw +
                       "'; write CMD, ENTRYPOINT, ENV, EXPOSE, LABEL, STOPSIGNAL, USER, VOLUME or "
                       "WORKDIR as in a Dockerfile"};
    }
  }
  return config;
}

}  // namespace cluster::docker
