// The names of a journal's files.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cluster::replog::journal {

inline constexpr std::string_view spare_beginning = "spare-";

std::string segment_name(std::uint64_t sequence);
std::optional<std::uint64_t> sequence_of(const std::string& name);  // Parses a segment's file name.
bool is_spare_name(const std::string& name);

}  // namespace cluster::replog::journal
