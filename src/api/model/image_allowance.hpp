// The leader's answer when an agent asks how many unused built images a caller may store there.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>

namespace cluster {

// An `AccessQuery` with this `volume` asks for the allowance, which comes in place of a refusal.
inline constexpr const char* image_allowance_in_query = "image allowance";

struct ImageAllowance {
  std::string team{};  // Empty: there is no limit.
  std::uint64_t bytes = 0;
};

inline std::string encode_image_allowance(const ImageAllowance& allowance) {
  return allowance.team.empty() ? ""
                                : "\n" + std::to_string(allowance.bytes) + " " + allowance.team;
}

// Returns false if the verdict is a refusal.
inline bool decode_image_allowance(std::string_view verdict, ImageAllowance& allowance) {
  if (!verdict.starts_with('\n')) return verdict.empty();
  const char* const last = verdict.data() + verdict.size();
  const auto [space, error] = std::from_chars(verdict.data() + 1, last, allowance.bytes);
  if (error != std::errc() || last - space < 2 || *space != ' ') return false;
  allowance.team.assign(space + 1, last);
  return true;
}

}  // namespace cluster
