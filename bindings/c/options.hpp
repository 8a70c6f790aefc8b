// Converts cluster_log_options to the library's options.
#pragma once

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

enum class LogOwner : std::uint8_t { program, log_host, registry };

Result<LogOptions> taken_log_options(const cluster_log_options*, LogOwner);
// Takes only times and sizes. NULL gives the defaults.
Result<LogOptions> taken_log_limits(const cluster_log_options*);

}  // namespace cluster::c
