#include "api/model/password_cost.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>

#include "base/text/parse.hpp"

namespace cluster {
namespace {

// All costs are milliseconds of libxcrypt on an AMD EPYC. This one admits bcrypt with cost 17,
// the highest that htpasswd writes.
constexpr double password_cost_max = 8192;
constexpr double password_blocks_max = 1 << 21;  // Blocks have 128 bytes, so this is 256 MiB.
constexpr double unknown_password_cost = HUGE_VAL;

double hash_parameter(std::string_view text) {
  const auto number = take_number<std::uint32_t>(text);
  return number ? *number : unknown_password_cost;
}

// Reads a little-endian number in the base 64 of crypt(5).
double crypt_number(std::string_view text) {
  constexpr std::string_view digits =
      "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  double number = 0;
  for (std::size_t i = text.size(); i-- > 0;)
    number = number * 64 + static_cast<double>(digits.find(text[i]));
  return number;
}

double limited_hash_blocks(double log_n, double r) {
  const double blocks = std::exp2(log_n) * r;
  return blocks <= password_blocks_max ? blocks : unknown_password_cost;
}

double estimate_password_cost(std::string_view method, std::string_view rest) {
  if (method == "1") return 1;
  if (method == "5" || method == "6") {
    constexpr std::string_view rounds = "rounds=";
    return (rest.starts_with(rounds) ? hash_parameter(rest.substr(rounds.size())) : 5000) / 1000;
  }
  if (method.starts_with('2')) return std::exp2(hash_parameter(rest) - 4);
  // yescrypt has a flavour, log2(N) - 1 and r - 1. Further parameters would multiply the time.
  if ((method == "y" || method == "gy") && rest.find('$') == 3) {
    return limited_hash_blocks(crypt_number(rest.substr(1, 1)) + 1,
                               crypt_number(rest.substr(2, 1)) + 1) /
           5000;
  }
  // scrypt has log2(N), r and p.
  if (method == "7" && rest.size() > 11) {
    const double r = crypt_number(rest.substr(1, 5));
    const double p = crypt_number(rest.substr(6, 5));
    if (r * p > password_blocks_max) return unknown_password_cost;
    return limited_hash_blocks(crypt_number(rest.substr(0, 1)), r) * p / 2000;
  }
  return unknown_password_cost;
}

}  // namespace

std::optional<std::chrono::milliseconds> password_cost(std::string_view hash) {
  const std::size_t end = hash.find('$', 1);
  if (!hash.starts_with('$') || end == std::string_view::npos) return std::nullopt;
  const double cost = estimate_password_cost(hash.substr(1, end - 1), hash.substr(end + 1));
  if (std::isnan(cost) || cost > password_cost_max) return std::nullopt;
  return std::chrono::milliseconds(std::max(1L, std::lround(cost)));
}

}  // namespace cluster
