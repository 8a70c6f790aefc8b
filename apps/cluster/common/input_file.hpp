// Reads input that the user names on the command line: a file, or "-" for standard input.
#pragma once

#include <string>
#include <string_view>

#include "cluster/result.hpp"

namespace cluster::app {

// Returns all bytes unchanged. Errors are `invalid_argument` and name the file.
Result<std::string> read_bytes(const std::string& path);

// Returns the text in UTF-8, converted from any common encoding. An error in the encoding begins
// with "FILE:LINE:COLUMN: ".
Result<std::string> read_text(const std::string& path);

// True if the bytes begin as UTF-8 or UTF-16 with a byte-order mark, which Windows' editors write.
bool has_byte_order_mark(std::string_view bytes);

// Returns "standard input" for "-", else the path.
std::string file_name_of(const std::string& path);

}  // namespace cluster::app
