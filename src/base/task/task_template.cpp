#include "base/task/task_template.hpp"

#include <algorithm>
#include <csignal>
#include <string>
#include <utility>
#include <vector>

#include "base/text/signal_name.hpp"

namespace cluster {
namespace {

constexpr std::string_view variable_prefix = "env.";
constexpr std::string_view port_prefix = "ports.";

std::string_view rest_after(std::string_view prefix, std::string_view name) {
  return name.starts_with(prefix) ? name.substr(prefix.size()) : std::string_view();
}

bool is_value_of_instance(std::string_view name) {
  constexpr std::string_view all[] = {"name",  "index", "address", "hostname", "port",
                                      "ready", "first", "last",    "position"};
  return std::ranges::find(all, name) != std::end(all) || !rest_after(port_prefix, name).empty();
}

bool is_value_of_member(std::string_view name) {
  return name == "name" || name == "index" || name == "first" || name == "last";
}

// Finds what a part names. `is_known` says whether the lists around it have such a value.
std::string problem_of_part(const TemplatePart& part, bool is_known) {
  const bool is_list = part.text == list_of_members || !service_of_ready_list(part.text).empty() ||
                       !service_of_running_list(part.text).empty();
  const bool is_value = part.kind == TemplatePart::Kind::value;
  if (is_list && is_value) {
    return part.text + " is a list; write {{#" + part.text + "}} ... {{/" + part.text + "}}";
  }
  if (is_list || is_known || !rest_after(variable_prefix, part.text).empty()) return {};
  if (is_value_of_instance(part.text)) {
    return part.text + " belongs to an instance; write it within a list such as {{#services.db}}";
  }
  return "there is no " + part.text +
         "; a template has env.VARIABLE, services.NAME, instances.NAME and members";
}

}  // namespace

std::string_view service_of_ready_list(std::string_view name) {
  return rest_after("services.", name);
}
std::string_view service_of_running_list(std::string_view name) {
  return rest_after("instances.", name);
}

Result<TextTemplate> parse_task_template(std::string_view text) {
  auto parsed = TextTemplate::parse(text);
  if (!parsed) return parsed;
  struct List {
    std::size_t end = 0;
    bool has_members = false;
  };
  std::vector<List> lists;  // They contain the part.
  const std::vector<TemplatePart>& parts = parsed->parts();
  for (std::size_t i = 0; i < parts.size(); ++i) {
    while (!lists.empty() && lists.back().end <= i) lists.pop_back();
    const TemplatePart& part = parts[i];
    if (part.kind == TemplatePart::Kind::text) continue;
    const bool is_known = std::ranges::any_of(lists, [&](const List& list) {
      return list.has_members ? is_value_of_member(part.text) : is_value_of_instance(part.text);
    });
    std::string problem = problem_of_part(part, is_known);
    if (!problem.empty()) return template_error(part.line, problem);
    const bool is_of_value = is_known || part.text.starts_with(variable_prefix);
    if (part.kind == TemplatePart::Kind::section && !is_of_value) {
      lists.push_back({.end = part.end, .has_members = part.text == list_of_members});
    }
  }
  return parsed;
}

std::optional<int> signal_of_change(std::string_view on_change) {
  const std::string_view name = rest_after("signal ", on_change);
  const auto number = name.empty() ? std::nullopt : signal_number(name);
  return number == SIGKILL || number == SIGSTOP ? std::nullopt : number;
}

std::string problem_of_own_restarts(const ConfigTemplate& one, std::string_view service) {
  if (one.on_change != "restart" || service.empty()) return {};
  const auto parsed = parse_task_template(one.text);
  if (!parsed) return {};
  for (const TemplatePart& part : parsed->parts()) {
    if (part.kind == TemplatePart::Kind::text) continue;
    const bool is_own = service_of_ready_list(part.text) == service ||
                        service_of_running_list(part.text) == service;
    if (!is_own) continue;
    return "on_change is \"restart\", and its text has " + part.text +
           ", so the service's own restarts would never end; use members or a signal";
  }
  return {};
}

}  // namespace cluster
