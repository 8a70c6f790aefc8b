#include "adapters/marathon/request_path.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "adapters/marathon/path_id.hpp"
#include "base/text/parse.hpp"
#include "runtime/http/parameters.hpp"
#include "runtime/http/target.hpp"

namespace cluster::marathon {
namespace {

constexpr std::string_view api_path = "/v2/";
// Marathon's apps must not end in these names.
constexpr std::array<std::string_view, 4> parts_of_apps = {"tasks", "versions", "restart", "delay"};

std::string_view trimmed_text(std::string_view text) {
  while (text.starts_with(' ')) text.remove_prefix(1);
  while (text.ends_with(' ')) text.remove_suffix(1);
  return text;
}

std::string joined(const std::vector<std::string>& segments) {
  std::string path;
  for (const std::string& segment : segments) path += "/" + segment;
  return path.empty() ? "/" : path;
}

}  // namespace

bool is_marathon_path(std::string_view path) {
  return path.starts_with(api_path) || path == "/v2" || path == "/ping";
}

RequestPath read_path(std::string_view path) {
  path.remove_prefix(std::min(api_path.size(), path.size()));
  std::vector<std::string> segments = split<std::string>(path, "/", EmptyFields::drop);
  RequestPath result;
  if (segments.empty()) return result;
  result.kind = segments.front();
  segments.erase(segments.begin());
  if (result.kind == "deployments" || (result.kind == "tasks" && !segments.empty())) {
    if (result.kind == "tasks") result.part = segments.front();
    if (result.kind == "deployments" && !segments.empty()) result.name = segments.front();
    result.id = "/";
    return result;
  }
  // "/v2/pods/shop/web::status"
  if (!segments.empty()) {
    std::string& last = segments.back();
    if (const std::size_t colons = last.find("::"); colons != last.npos) {
      result.part = last.substr(colons + 2);
      last.resize(colons);
    } else if (segments.size() > 1) {
      std::string& before = segments[segments.size() - 2];
      if (const std::size_t mark = before.find("::"); mark != before.npos) {
        result.part = before.substr(mark + 2);
        result.name = std::exchange(last, {});
        before.resize(mark);
      }
    }
    std::erase(segments, "");
  }
  const auto is_part = [](const std::string& segment) {
    return std::ranges::find(parts_of_apps, segment) != parts_of_apps.end();
  };
  const std::size_t size = segments.size();
  if (size > 1 && is_part(segments.back())) {
    result.part = segments.back();
    segments.pop_back();
  } else if (size > 1 && result.kind == "groups" && segments[size - 2] == "versions") {
    result.part = "versions";
    result.name = segments.back();
    segments.resize(size - 2);
  } else if (size > 2 && is_part(segments[size - 2])) {
    result.part = segments[size - 2];
    result.name = segments.back();
    segments.resize(size - 2);
  } else if (size > 0 && segments.back() == "*") {
    result.is_group = true;
    segments.pop_back();
  } else if (size == 1 && result.kind == "groups" && segments.front() == "versions") {
    result.part = "versions";
    segments.clear();
  }
  result.id = joined(segments);
  return result;
}

std::vector<std::string> values_of(const HttpRequest& request, std::string_view parameter) {
  std::vector<std::string> values;
  const std::string_view target = request.target;
  const std::size_t mark = target.find('?');
  if (mark == target.npos) return values;
  for (const std::string_view pair : split(target.substr(mark + 1), "&")) {
    for (auto& [name, value] : http::parse_form(pair)) {
      if (name == parameter) values.push_back(value);
    }
  }
  return values;
}

bool is_set(const HttpRequest& request, const std::string& parameter) {
  return http::flag_of(request, parameter);
}

bool read_selector(std::string_view text, std::vector<LabelRule>& rules) {
  while (!text.empty()) {
    // Commas within parentheses separate values.
    std::size_t end = 0;
    for (int depth = 0; end < text.size() && (text[end] != ',' || depth > 0); ++end) {
      depth += text[end] == '(' ? 1 : text[end] == ')' ? -1 : 0;
    }
    const std::string_view one = trimmed_text(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (one.empty()) return false;
    LabelRule rule;
    const std::size_t equals = one.find('=');
    const std::size_t list = one.find('(');
    if (list != one.npos) {
      std::string_view head = trimmed_text(one.substr(0, list));
      if (!one.ends_with(')') || !head.ends_with("in")) return false;
      rule.is_negated = head.ends_with(" notin");
      head = trimmed_text(head.substr(0, head.size() - (rule.is_negated ? 5 : 2)));
      rule.label = head;
      std::string_view values = one.substr(list + 1, one.size() - list - 2);
      while (!values.empty()) {
        const std::size_t comma = std::min(values.find(','), values.size());
        rule.values.emplace_back(trimmed_text(values.substr(0, comma)));
        values.remove_prefix(std::min(comma + 1, values.size()));
      }
    } else if (equals != one.npos) {
      rule.is_negated = equals > 0 && one[equals - 1] == '!';
      rule.label = trimmed_text(one.substr(0, equals - (rule.is_negated ? 1 : 0)));
      std::string_view value = one.substr(equals + 1);
      if (value.starts_with('=')) value.remove_prefix(1);
      rule.values.emplace_back(trimmed_text(value));
    } else {
      rule.label = one;
    }
    if (rule.label.empty()) return false;
    rules.push_back(std::move(rule));
  }
  return true;
}

}  // namespace cluster::marathon
