#include "api/jobfile/job_parameters.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/task/spec_rules.hpp"
#include "base/text/json_text.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/text.hpp"

namespace cluster::jobfile {
namespace {

Error wrong_parameter(std::string what) { return {Errc::invalid_argument, std::move(what)}; }

bool is_in_parameter_name(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '-';
}

bool is_parameter_name(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, is_in_parameter_name) &&
         std::isdigit(static_cast<unsigned char>(text.front())) == 0 && text.front() != '-';
}

// "start-date" -> "CLUSTER_PARAM_START_DATE"
std::string variable_of_parameter(const std::string& name) {
  std::string variable = "CLUSTER_PARAM_" + upper_case(name);
  std::ranges::replace(variable, '-', '_');
  return variable;
}

std::set<std::string> names_between(std::string_view text, std::string_view open,
                                    std::string_view close) {
  std::set<std::string> names;
  for (std::size_t at = text.find(open); at != text.npos; at = text.find(open, at + 1)) {
    const std::string_view rest = text.substr(at + open.size());
    const std::string_view name(rest.begin(), std::ranges::find_if_not(rest, is_in_parameter_name));
    if (rest.substr(name.size()).starts_with(close)) names.emplace(name);
  }
  return names;
}

// "did you mean date?", or the names of all parameters.
std::string advice_about_parameter(const std::string& name, const std::vector<std::string>& known) {
  const std::string meant = nearest(name, known);
  if (!meant.empty()) return "did you mean " + meant + "?";
  std::string all;
  for (const std::string& one : known) all += (all.empty() ? "" : ", ") + one;
  return all.empty() ? "it has none" : "it has " + all;
}

std::optional<std::string> text_of_default(const nlohmann::json& value) {
  if (value.is_string()) return value.get<std::string>();
  if (value.is_number() || value.is_boolean()) return printed(value);
  return std::nullopt;
}

struct DeclaredParameter {
  std::optional<std::string> value{};  // Its default.
  std::string description{};
};

// `place` begins the error.
Result<DeclaredParameter> read_declaration(const std::string& place, const nlohmann::json& given) {
  DeclaredParameter parameter;
  const auto set_default = [&](const nlohmann::json& value) -> Result<void> {
    parameter.value = text_of_default(value);
    if (parameter.value) return {};
    return wrong_parameter(place + ": the default is a text in quotes, a number, true or false");
  };
  if (!given.is_object()) {
    if (auto set = set_default(given); !set) return std::move(set).error();
    return parameter;
  }
  for (const auto& [key, value] : given.items()) {
    if (key == "default") {
      if (auto set = set_default(value); !set) return std::move(set).error();
    } else if (key == "description" && value.is_string()) {
      parameter.description = value.get<std::string>();
    } else {
      return wrong_parameter(
          fmt::format("{}.{}: a parameter has a default and a description, as in {{ default = "
                      "\"eu\", description = \"Where it runs\" }}",
                      place, key));
    }
  }
  return parameter;
}

}  // namespace

Result<JobParameters> JobParameters::read(const std::string& declared,
                                          const ParameterValues& given) {
  const auto table =
      declared.empty() ? nlohmann::json::object() : json_from<nlohmann::json>(declared);
  if (!table.is_object()) {
    return wrong_parameter("parameters is a table, as in parameters = { region = \"eu\" }");
  }
  std::vector<std::string> known;
  for (const auto& [name, declaration] : table.items()) known.push_back(name);
  for (const auto& [name, value] : given) {
    if (table.contains(name)) continue;
    if (known.empty()) {
      return wrong_parameter("parameters: the file has none; add [parameters] and below it " +
                             name + " = {}");
    }
    return wrong_parameter(fmt::format("parameters: the file has no parameter {}; {}", name,
                                       advice_about_parameter(name, known)));
  }
  JobParameters parameters;
  for (const auto& [name, declaration] : table.items()) {
    const std::string place = "parameters." + name;
    if (!is_parameter_name(name)) {
      return wrong_parameter(place + ": a name has letters, digits, _ and -, as in start_date");
    }
    auto read = read_declaration(place, declaration);
    if (!read) return std::move(read).error();
    if (const auto chosen = given.find(name); chosen != given.end()) read->value = chosen->second;
    if (!read->value) {
      return wrong_parameter(
          fmt::format("{}{} has no value; add -p {}=VALUE, or a default to the file", place,
                      read->description.empty() ? "" : " (" + read->description + ")", name));
    }
    if (!is_utf8(*read->value)) return wrong_parameter(place + ": its value is not UTF-8");
    const std::string variable = variable_of_parameter(name);
    if (!parameters.variables_.emplace(variable, *read->value).second) {
      return wrong_parameter(place + ": another parameter has the variable " + variable + ", too");
    }
    parameters.names_.emplace(variable, name);
    parameters.values_.emplace(name, *std::move(read->value));
  }
  return parameters;
}

std::string JobParameters::warning_for_shell(const std::string& line) const {
  std::string dense = line;
  std::erase(dense, ' ');
  const auto is_code = [](const std::string& value) {
    return value.find_first_of("$`;|&<>\n") != value.npos;
  };
  const auto warning = [](const std::string& name) {
    return fmt::format(
        "warning: the shell runs the value of the parameter {} as code; write \"${}\" to pass it "
        "as data",
        name, variable_of_parameter(name));
  };
  for (const std::string& name : names_between(dense, "{{", "}}")) {
    const auto found = values_.find(name);
    if (found != values_.end() && is_code(found->second)) return warning(name);
  }
  for (const std::string& variable : names_between(line, "$(", ")")) {
    const auto found = variables_.find(variable);
    if (found != variables_.end() && is_code(found->second)) return warning(names_.at(variable));
  }
  return {};
}

Result<void> JobParameters::replace_in(std::string& text) {
  const auto after_spaces = [&](std::size_t at) {
    return std::min(text.find_first_not_of(' ', at), text.size());
  };
  std::string replaced;
  std::size_t copied = 0;
  for (std::size_t open = text.find("{{"); open != text.npos; open = text.find("{{", open + 1)) {
    const std::size_t begin = after_spaces(open + 2);
    std::size_t end = begin;
    while (end < text.size() && is_in_parameter_name(text[end])) ++end;
    const std::size_t close = after_spaces(end);
    const std::string name = text.substr(begin, end - begin);
    // Other programs' templates, such as {{.Name}}, stay as they are.
    if (!is_parameter_name(name) || text.compare(close, 2, "}}") != 0) continue;
    const auto value = values_.find(name);
    if (value == values_.end()) {
      std::vector<std::string> known;
      for (const auto& [one, its_value] : values_) known.push_back(one);
      return wrong_parameter(
          fmt::format("{{{{{0}}}}} names no parameter of the file ({1}); if another program reads "
                      "it, add {0} = \"{{{{{0}}}}}\" to [parameters]",
                      name, advice_about_parameter(name, known)));
    }
    inserted_ += value->second.size();
    if (inserted_ > rules::spec_size_max) {
      return wrong_parameter(
          "the values of parameters take over 960 KiB; put large texts into "
          "files");
    }
    used_.insert(name);
    replaced.append(text, copied, open - copied).append(value->second);
    copied = close + 2;
    open = copied - 1;
  }
  if (copied > 0) text = replaced.append(text, copied);
  return {};
}

}  // namespace cluster::jobfile
