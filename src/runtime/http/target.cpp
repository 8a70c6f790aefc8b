#include "runtime/http/target.hpp"

#include <algorithm>

#include "base/text/parse.hpp"

namespace cluster::http {
namespace {

// Characters that are not encoded correctly stay as they are.
std::string percent_decoded(std::string_view text, bool is_form) {
  std::string decoded;
  decoded.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool may_be_escape = text[i] == '%' && i + 2 < text.size();
    const auto byte = may_be_escape ? to_number<unsigned>(text.substr(i + 1, 2), 16) : std::nullopt;
    if (byte) {
      decoded += static_cast<char>(*byte);
      i += 2;
    } else {
      decoded += is_form && text[i] == '+' ? ' ' : text[i];
    }
  }
  return decoded;
}

}  // namespace

std::vector<std::string> parts_of_path(std::string_view target) {
  std::vector<std::string> parts;
  for (const std::string_view part :
       split(target.substr(0, target.find('?')), "/", EmptyFields::drop))
    parts.push_back(percent_decoded(part, false));
  return parts;
}

std::map<std::string, std::string> parse_form(std::string_view text) {
  std::map<std::string, std::string> values;
  while (!text.empty()) {
    const std::string_view one = text.substr(0, text.find('&'));
    text.remove_prefix(std::min(text.size(), one.size() + 1));
    if (one.empty()) continue;
    const std::size_t equals = std::min(one.find('='), one.size());
    values[percent_decoded(one.substr(0, equals), true)] =
        percent_decoded(one.substr(std::min(equals + 1, one.size())), true);
  }
  return values;
}

void split_target(HttpRequest& request) {
  std::string& target = request.target;
  if (const std::size_t scheme = target.find("://");
      !target.starts_with('/') && scheme != std::string::npos) {
    const std::size_t path = target.find('/', scheme + 3);
    target = path == std::string::npos ? "/" : target.substr(path);
  }
  const std::string_view all(target);
  const std::size_t query = std::min(all.find('?'), all.size());
  request.path = percent_decoded(all.substr(0, query), false);
  request.parameters = parse_form(all.substr(std::min(query + 1, all.size())));
}

}  // namespace cluster::http
