// Converts cluster_log_options to the library's options.
#pragma once

#include <algorithm>
#include <limits>
#include <vector>

#include "bindings/c/handles.hpp"

namespace cluster::c {

// Overwrite a default unless the given value is 0.
inline void set_given(Duration& to, std::int64_t ms) {
  if (ms > 0) to = std::chrono::milliseconds(ms);
}
template <std::integral Number>
void set_given(Number& to, std::uint64_t given) {
  if (given > 0) to = static_cast<Number>(given);
}
// Does the same for an option that 0 turns off in C++.
template <std::unsigned_integral Number>
void set_given_or_off(Number& to, std::uint64_t given) {
  set_given(to, std::min<std::uint64_t>(given, std::numeric_limits<Number>::max()));
  if (given == CLUSTER_OFF) to = 0;
}

// `name` is the field's name for errors.
Result<std::vector<Peer>> taken_peers(const cluster_member*, std::size_t count, const char* name);

enum class LogOwner : std::uint8_t { program, log_host, registry };

Result<LogOptions> taken_log_options(const cluster_log_options*, LogOwner);
// Takes only times and sizes. NULL gives the defaults.
Result<LogOptions> taken_log_limits(const cluster_log_options*);

}  // namespace cluster::c
