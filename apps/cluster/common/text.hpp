// Converts words and numbers between people and the program.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/result.hpp"
#include "cluster/text.hpp"
#include "cluster/types.hpp"

namespace cluster::app {

using cluster::to_text;  // Commands add overloads.

std::string lower_case(std::string_view text);  // Changes only ASCII letters.

WallTime wall_now();  // This machine's clock.

std::string number(Position);
std::uint64_t random_number();  // From the operating system.

// Returns the name by which this program was called. Packages may install it as `libcluster`.
std::string called_name();
// Replaces the program's name by `called_name` in the commands of a text. Commands follow a ` or
// two spaces.
std::string with_called_name(std::string text);

// Prints "cluster: ..." on standard error. Commands in the text are changed by `with_called_name`.
void complain(std::string_view text);
// Returns the error's sentence. If the action may have taken effect, it ends in "(may have been
// applied)", for which scripts can look.
std::string sentence_of(const Error&);
// Prints the error and returns the exit code for it: 2 if the caller's input is wrong, else 1.
int fail(const Error&);
// From now on, `fail` also prints the error as a line of JSON.
void print_errors_as_json();

}  // namespace cluster::app
