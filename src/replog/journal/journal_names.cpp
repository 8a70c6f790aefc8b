#include "replog/journal/journal_names.hpp"

#include <cstdio>

#include "base/text/parse.hpp"

namespace cluster::replog::journal {

std::string segment_name(std::uint64_t sequence) {
  char text[32];
  std::snprintf(text, sizeof text, "%012llu", static_cast<unsigned long long>(sequence));
  return text + std::string(".segment");
}

std::optional<std::uint64_t> sequence_of(const std::string& name) {
  std::string_view rest = name;
  const std::uint64_t sequence = take_number<std::uint64_t>(rest).value_or(0);
  if (sequence == 0 || segment_name(sequence) != name) return std::nullopt;
  return sequence;
}

bool is_spare_name(const std::string& name) { return name.starts_with(spare_beginning); }

}  // namespace cluster::replog::journal
