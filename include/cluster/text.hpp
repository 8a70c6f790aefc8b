// The text forms that the command line, job files and the HTTP API share, for programs that want to
// read and print values in the same way. Parsers fail with `invalid_argument` and say what is
// wrong.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/rules.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Durations and times.

// Parses "500ms", "1.5s", "5 min" or "1h30m". Numbers need a unit, except 0.
Result<Duration> parse_duration(std::string_view text);
std::string to_text(Duration);   // In the largest unit that gives a whole number: "90s", "2m".
std::string age_text(Duration);  // Rounded: "0.4s", "12s", "3m", "2h", "4d".

// Parses RFC 3339 and the usual forms of ISO 8601. A time without an offset is UTC.
std::optional<WallTime> parse_utc_time(std::string_view text);
std::string utc_text(WallTime);  // "2026-01-31T12:00:00.123Z", or "" for no time.

// Sizes and amounts. Units are powers of 1024, and are case-insensitive.

// Parses a number of bytes, with or without a unit: "4096", "512M", "64MiB", "1.5 GB".
Result<std::uint64_t> parse_size(std::string_view text);

// Parses memory or disk space as resources count it, in MiB: "512" and "512M" are 512, "1.5 GiB" is
// 1536. Never negative.
Result<double> parse_mebibytes(std::string_view text);

// Parses the amounts of a quota: "cpus:40;mem:64GiB", or "none". Unlike in `Resources`, an amount
// can be 0, and there are no ranges or sets.
Result<std::map<std::string, Scalar>> parse_amounts(std::string_view text);
std::string amounts_text(const std::map<std::string, Scalar>&);

// Parses a whole number in decimal digits. An error repeats `text` and names the limits.
Result<std::uint64_t> parse_whole_number(std::string_view text, std::uint64_t least,
                                         std::uint64_t most);
// Parses an amount such as "0.25". Amounts are multiples of a thousandth; smaller ones are refused
// unless they are 0.
Result<Scalar> parse_amount(std::string_view text, Scalar least = {},
                            Scalar most = rules::scalar_max);
// Parses an amount of memory or disk space in MiB, with or without a unit: "512", "1.5GiB".
Result<Scalar> parse_space(std::string_view text, Scalar least = {},
                           Scalar most = rules::scalar_max);

// Endpoints and ids. cluster/types.hpp has `parse_endpoint`.

// 127.0.0.0/8, ::1 or "localhost": reachable from this machine only.
bool is_loopback(const Endpoint&);
// Returns true for 0.0.0.0 and ::, with which a listener accepts connections at every address.
bool is_wildcard_host(std::string_view host);

// Returns the endpoint of a Unix socket, for programs on this machine: its host is "unix:PATH", and
// it has no port.
Endpoint unix_endpoint(const std::string& path);
// Returns the socket's path, or nothing for any other endpoint.
std::optional<std::string> unix_path(const Endpoint&);

Result<ClusterUid> parse_cluster_uid(std::string_view text);
std::string to_hex(ClusterUid);  // 16 digits.

// Input from users.

// Returns the size in bytes of the first character of `text`; 0 if it is not valid UTF-8 or `text`
// is empty.
std::size_t utf8_character_size(std::string_view text);
bool is_utf8(std::string_view text);

// Returns the content of a text file as UTF-8 without a byte-order mark; its lines end with \n or
// \r\n. Converts UTF-16, which is detected by its byte-order mark or by the zero bytes of its first
// character. Fails with `invalid_argument` for any other encoding; the context begins with
// "LINE:COLUMN: ".
Result<std::string> decode_text(std::string bytes);

std::string_view without_spaces(std::string_view text);  // Trims white space at both ends.
// Returns the known word that was probably meant, or "" if none is similar.
std::string nearest(std::string_view word, const std::vector<std::string>& known);

// Output for users.

// Makes untrusted text safe for a terminal: replaces control characters except \n and \t by
// spaces, and escapes characters that change the direction of text.
std::string for_terminal(std::string text);
// Also replaces \n and \t, so that a part of the text cannot pass for a line of its own.
std::string terminal_line(std::string text);
// Returns `text` as one word of a shell command, quoted if necessary.
std::string shell_word(std::string_view text);
// Returns "1 task", "3 tasks", "2 entries", "2 processes".
std::string count_of(std::size_t n, std::string_view noun);

}  // namespace cluster
