// The small formats of Docker's API: ids, names, times, filters and stream frames. Pure.
#pragma once

#include <functional>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/json/object_reader.hpp"
#include "cluster/client/logs.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::docker {

using namespace json;
using json::Finding;  // Not `cluster::Finding`.
using Labels = std::map<std::string, std::string>;
using Query = std::map<std::string, std::string>;

inline constexpr const char* api_version = "1.44";

bool is_object_name(std::string_view);  // [a-zA-Z0-9][a-zA-Z0-9_.-]*, at most 200 characters.
bool is_network_name(std::string);      // It may also have spaces.

std::string time_text(WallTime);  // RFC 3339 with nanoseconds. No time is Go's zero time.
// Reads "1700000000.5", RFC 3339, or a duration before `now`. An empty text is no time.
Result<WallTime> parse_time(std::string_view, WallTime now);

std::string query_text(const Query&, const std::string& name);
bool query_flag(const Query&, const std::string& name);

// The parameter `filters`, in either of its forms. Boolean values become "true" or "false".
class Filters {
 public:
  static Result<Filters> parse(const Query&, std::initializer_list<std::string_view> known);

  const std::vector<std::string>& values(std::string_view key) const;
  // These are true if the key has no values, or if one of them fits.
  bool any(std::string_view key, const std::function<bool(const std::string&)>& fits) const;
  bool equals(std::string_view key, std::string_view text) const;
  bool is_prefix_of(std::string_view key, std::string_view text) const;
  // All values of "label" must fit, and none of "label!".
  bool match_labels(const Labels&) const;
  // Returns the earliest value of "until", or else the latest possible time.
  Result<WallTime> until(WallTime now) const;

 private:
  std::map<std::string, std::vector<std::string>, std::less<>> values_;
};

// Returns the data behind the eight bytes that name its stream and size.
std::string stream_frame(bool is_error, std::string_view data);

// Reads the parameters stdout, stderr, follow, tail, since and timestamps.
Result<LogsOptions> parse_log_query(const Query&, WallTime now);

}  // namespace cluster::docker
