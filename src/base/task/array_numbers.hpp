// The numbers of an array's tasks, as `TaskSettings::array` writes them: "1-1000:2" is 1, 3, 5 ...,
// and "1,5,10-20" has parts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"

namespace cluster {

// Returns how many numbers there are. The error says what is wrong and what would be right.
Result<std::uint64_t> count_array(std::string_view array);

// Returns the number with this index, from 0. The array must be valid and have it.
std::uint64_t array_number(std::string_view array, std::uint64_t index);
// Returns the first `count` numbers of a valid array.
std::vector<std::uint64_t> array_numbers(std::string_view array, std::size_t count);

}  // namespace cluster
