#include "operator/lists/amounts.hpp"

#include <algorithm>

namespace cluster::operators {

std::string amounts_text(const Amounts& amounts) {
  std::string text;
  for (const auto& [name, amount] : amounts) {
    text += (text.empty() ? "" : ";") + name + ":" + amount.to_string();
  }
  return text;
}

Result<Amounts> parse_amounts(std::string_view text) {
  if (text == "none") return Amounts();
  const auto parsed = Resources::parse(text);
  if (!parsed) return parsed.error();
  for (const auto& [name, value] : parsed->values()) {
    if (std::holds_alternative<Scalar>(value)) continue;
    return Error{Errc::invalid_argument,
                 "'" + name + "' is no amount; write amounts such as cpus:4;mem:8GiB"};
  }
  Amounts amounts;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(';'), text.size());
    std::string_view name = text.substr(0, std::min(text.find(':'), end));
    text.remove_prefix(std::min(end + 1, text.size()));
    const std::size_t first = name.find_first_not_of(" \t");
    if (first == std::string_view::npos) continue;
    name = name.substr(first, name.find_last_not_of(" \t") + 1 - first);
    amounts.emplace(name, parsed->scalar(name));
  }
  return amounts;
}

}  // namespace cluster::operators
