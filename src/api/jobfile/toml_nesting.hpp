// Limits the nesting of a TOML text before it is parsed. toml++ limits only that of values, but it
// also recurses once for each part of a dotted key or a table's header. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace cluster::jobfile {

// For a header, and separately for a key with the lists, tables and keys in its value.
inline constexpr std::size_t toml_levels_max = 64;

// Returns the offset at which the text exceeds the limit. The text need not be valid.
std::optional<std::size_t> find_excess_nesting(std::string_view toml);

}  // namespace cluster::jobfile
