#include "base/metrics/prometheus.hpp"

#include <algorithm>
#include <cmath>
#include <optional>

#include "base/text/parse.hpp"
#include "base/text/url_encoding.hpp"

namespace cluster {
namespace {

using Labels = std::vector<std::pair<std::string, std::string>>;

bool is_metric_letter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == ':';
}

void skip_blanks(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
}

std::string_view take_name(std::string_view& text) {
  const auto end = std::ranges::find_if_not(text, is_metric_letter);
  const std::string_view name = text.substr(0, static_cast<std::size_t>(end - text.begin()));
  text.remove_prefix(name.size());
  return name;
}

// Reads text in quotes, in which \\, \" and \n are escaped.
std::optional<std::string> take_quoted(std::string_view& text) {
  if (!text.starts_with('"')) return std::nullopt;
  std::string value;
  for (std::size_t i = 1; i < text.size(); ++i) {
    if (text[i] == '"') {
      text.remove_prefix(i + 1);
      return value;
    }
    if (text[i] == '\\' && i + 1 < text.size()) {
      ++i;
      value += text[i] == 'n' ? '\n' : text[i];
    } else {
      value += text[i];
    }
  }
  return std::nullopt;
}

// Reads what follows a metric's name: nothing, or labels in braces.
std::optional<Labels> take_labels(std::string_view& text) {
  Labels labels;
  skip_blanks(text);
  if (!text.starts_with('{')) return labels;
  text.remove_prefix(1);
  while (true) {
    skip_blanks(text);
    if (text.starts_with('}')) break;
    const std::string_view name = take_name(text);
    skip_blanks(text);
    if (name.empty() || !text.starts_with('=')) return std::nullopt;
    text.remove_prefix(1);
    skip_blanks(text);
    auto value = take_quoted(text);
    if (!value) return std::nullopt;
    labels.emplace_back(name, *std::move(value));
    skip_blanks(text);
    if (text.starts_with(',')) {
      text.remove_prefix(1);
    } else if (!text.starts_with('}')) {
      return std::nullopt;
    }
  }
  text.remove_prefix(1);
  return labels;
}

bool has_all(const Labels& labels, const Labels& wanted) {
  return std::ranges::all_of(
      wanted, [&](const auto& label) { return std::ranges::find(labels, label) != labels.end(); });
}

std::optional<double> take_value(std::string_view text) {
  skip_blanks(text);
  if (text.starts_with('+')) text.remove_prefix(1);
  return to_number<double>(text.substr(0, text.find_first_of(" \t\r")));
}

}  // namespace

Result<MetricSelector> parse_selector(std::string_view text) {
  MetricSelector selector;
  skip_blanks(text);
  selector.name = take_name(text);
  auto labels = take_labels(text);
  skip_blanks(text);
  if (selector.name.empty() || !labels || !text.empty()) {
    return Error{Errc::invalid_argument,
                 "write the name of a metric, with or without labels: "
                 "http_requests_total{code=\"200\"}"};
  }
  selector.labels = *std::move(labels);
  return selector;
}

Result<double> sum_of_metric(std::string_view page, const MetricSelector& selector) {
  double sum = 0;
  bool is_found = false;
  while (!page.empty()) {
    const std::size_t end = std::min(page.find('\n'), page.size());
    std::string_view line = page.substr(0, end);
    page.remove_prefix(std::min(end + 1, page.size()));
    if (!line.starts_with(selector.name)) continue;
    line.remove_prefix(selector.name.size());
    if (line.empty() || is_metric_letter(line.front())) continue;
    const auto labels = take_labels(line);
    if (!labels) {
      return Error{Errc::protocol, "the labels of " + selector.name + " cannot be read"};
    }
    if (!has_all(*labels, selector.labels)) continue;
    const auto value = take_value(line);
    if (!value) {
      return Error{Errc::protocol, "the value of " + selector.name + " is not a number"};
    }
    if (std::isnan(*value)) continue;  // Summaries have it while there is nothing to summarise.
    sum += *value;
    is_found = true;
  }
  if (is_found) return sum;
  return Error{Errc::not_found, "the page has no " + selector.name +
                                    (selector.labels.empty() ? "" : " with these labels")};
}

std::string query_address(std::string_view server, std::string_view query) {
  while (server.ends_with('/')) server.remove_suffix(1);
  return std::string(server) + "/api/v1/query?query=" + url_encoded(query);
}

}  // namespace cluster
