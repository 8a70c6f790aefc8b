// Converts words and numbers between people and the program.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/task/spec_rules.hpp"
#include "base/text/size_text.hpp"
#include "base/text/text_values.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "operator/lists/text.hpp"

namespace cluster::app {

using cluster::nearest;
using cluster::parse_duration;
using cluster::parse_size;
using cluster::to_text;

// Parses a whole number in decimal digits. An error repeats `text` and names the limits.
Result<std::uint64_t> parse_whole_number(std::string_view text, std::uint64_t least,
                                         std::uint64_t most);
// Parses an amount such as "0.25". Amounts are multiples of a thousandth; smaller ones are refused
// unless they are 0.
Result<Scalar> parse_amount(std::string_view text, Scalar least = {},
                            Scalar most = rules::scalar_max);
Result<Scalar> amount_of(double value, Scalar least = {}, Scalar most = rules::scalar_max);
// Parses an amount of memory or disk space in MiB, with or without a unit: "512", "1.5GiB".
Result<Scalar> parse_space(std::string_view text, Scalar least = {},
                           Scalar most = rules::scalar_max);

// Returns "from 1 to 9", or "of at least 1" if `most` is only the limit of the type.
std::string limits_text(std::uint64_t least, std::uint64_t most);

std::string lower_case(std::string_view text);           // Changes only ASCII letters.
std::string_view without_spaces(std::string_view text);  // Removes spaces at both ends.

using operators::age_text;
using operators::for_terminal;
using operators::iso_text;
WallTime wall_now();              // This machine's clock.
Duration age_of(WallTime since);  // Never negative.

// 16 hexadecimal digits.
std::string number(Position);
std::string to_hex(ClusterUid);
Result<ClusterUid> parse_cluster_uid(std::string_view text);

// Returns a new id that begins with `name`, reduced to the allowed characters: "web-1f0c9a3b".
JobId new_job_id(std::string_view name);

// Returns "1 task", "3 tasks", "2 entries", "2 processes".
std::string count_of(std::size_t n, std::string_view noun);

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

}  // namespace cluster::app
