#include "base/text/number_text.hpp"

#include <fmt/format.h>

#include <cmath>
#include <optional>
#include <utility>

#include "base/text/parse.hpp"

namespace cluster {
namespace {

// Quotes text for an error and shortens long text.
std::string quoted_input(std::string_view text) {
  constexpr std::size_t shown_max = 40;
  return "'" + std::string(text.substr(0, shown_max)) + (text.size() > shown_max ? "...'" : "'");
}

// Larger limits come from a number's type, and errors do not mention them.
constexpr std::uint64_t named_limit_max = 1'000'000'000;

}  // namespace

std::string_view without_spaces(std::string_view text) {
  const auto first = text.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(" \t\r\n") - first + 1);
}

std::string limits_text(std::uint64_t least, std::uint64_t most) {
  if (most > named_limit_max) return "of at least " + std::to_string(least);
  return fmt::format("from {} to {}", least, most);
}

Result<std::uint64_t> parse_whole_number(std::string_view text, std::uint64_t least,
                                         std::uint64_t most) {
  const std::string_view digits = without_spaces(text);
  const auto value = to_number<std::uint64_t>(digits);
  if (value && *value >= least && *value <= most) return *value;
  const bool is_whole = !digits.empty() && digits.find_first_not_of("0123456789") == digits.npos;
  const bool is_too_large = is_whole && (!value || *value > most);
  if (is_too_large && most > named_limit_max) {
    return Error{Errc::invalid_argument,
                 fmt::format("{} is too large; the most is {}", quoted_input(text), most)};
  }
  return Error{Errc::invalid_argument,
               quoted_input(text) + " is not a whole number " + limits_text(least, most)};
}

Result<Scalar> amount_of(double value, Scalar least, Scalar most) {
  auto wrong = [](const std::string& what) { return Error{Errc::invalid_argument, what}; };
  const Scalar amount = Scalar::from_double(value);
  if (!std::isfinite(value)) return wrong("is not a number");
  if (value > 0 && amount == Scalar()) return wrong("is too small; the least is 0.001");
  if (value < 0 || amount < least) return wrong("is not a number of at least " + least.to_string());
  if (amount > most) return wrong("is too large; the most is " + most.to_string());
  return amount;
}

Result<Scalar> parse_amount(std::string_view text, Scalar least, Scalar most) {
  const auto number = to_number<double>(without_spaces(text));
  if (!number || !std::isfinite(*number)) {
    const bool has_comma = text.find(',') != std::string_view::npos;
    return Error{
        Errc::invalid_argument,
        fmt::format("{} is not a number of at least {}{}", quoted_input(text), least.to_string(),
                    has_comma ? "; write a decimal point, as in 0.5" : "")};
  }
  auto amount = amount_of(*number, least, most);
  if (!amount)
    return Error{Errc::invalid_argument, quoted_input(text) + " " + amount.error().context};
  return amount;
}

Result<Scalar> parse_space(std::string_view text, Scalar least, Scalar most) {
  const auto mebibytes = parse_mebibytes(text);
  if (!mebibytes) return mebibytes.error();
  auto amount = amount_of(*mebibytes, least, most);
  if (!amount)
    return Error{Errc::invalid_argument, quoted_input(text) + " " + amount.error().context};
  return amount;
}

std::string to_hex(ClusterUid id) { return fmt::format("{:016x}", id.value()); }

Result<ClusterUid> parse_cluster_uid(std::string_view text) {
  const std::uint64_t value = to_number<std::uint64_t>(text, 16).value_or(0);
  if (value == 0) {
    return Error{Errc::invalid_argument,
                 "'" + std::string(text) +
                     "' is no cluster id; it is 1 to 16 hexadecimal digits, not all zero"};
  }
  return ClusterUid(value);
}

std::string count_of(std::size_t n, std::string_view noun) {
  std::string text = fmt::format("{} {}", n, noun);
  if (n == 1) return text;
  const auto ends_in = [&](std::string_view letters) {
    return !noun.empty() && letters.find(noun.back()) != std::string_view::npos;
  };
  const std::string_view before = noun.substr(0, noun.empty() ? 0 : noun.size() - 1);
  const bool is_after_vowel =
      !before.empty() && std::string_view("aeiou").find(before.back()) != std::string_view::npos;
  if (ends_in("y") && !is_after_vowel) {
    text.pop_back();
    return text + "ies";
  }
  return text + (ends_in("sxz") || noun.ends_with("ch") || noun.ends_with("sh") ? "es" : "s");
}

std::string amounts_text(const std::map<std::string, Scalar>& amounts) {
  std::string text;
  for (const auto& [name, amount] : amounts) {
    text += (text.empty() ? "" : ";") + name + ":" + amount.to_string();
  }
  return text;
}

Result<std::map<std::string, Scalar>> parse_amounts(std::string_view text) {
  if (text == "none") return std::map<std::string, Scalar>();
  const auto parsed = Resources::parse(text);
  if (!parsed) return parsed.error();
  for (const auto& [name, value] : parsed->values()) {
    if (std::holds_alternative<Scalar>(value)) continue;
    return Error{Errc::invalid_argument,
                 "'" + name + "' is no amount; write amounts such as cpus:4;mem:8GiB"};
  }
  std::map<std::string, Scalar> amounts;
  for (const std::string_view entry : split(text, ";")) {
    std::string_view name = entry.substr(0, entry.find(':'));
    const std::size_t first = name.find_first_not_of(" \t");
    if (first == std::string_view::npos) continue;
    name = name.substr(first, name.find_last_not_of(" \t") + 1 - first);
    amounts.emplace(name, parsed->scalar(name));
  }
  return amounts;
}

}  // namespace cluster
