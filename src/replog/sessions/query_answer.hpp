// The final answer to a query. Unlike a failure of the member that was asked, its error is no
// reason to ask another.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::replog {

inline constexpr std::size_t open_query_overhead = 256;  // Its memory besides the request.

struct QueryAnswer {
  Bytes data{};
  std::optional<Error> error{};

  Result<Bytes> result() const { return error ? Result<Bytes>(*error) : Result<Bytes>(data); }
  friend bool operator==(const QueryAnswer&, const QueryAnswer&) = default;
};

inline Error query_too_large(std::size_t size, std::size_t limit) {
  return {Errc::too_large, "a query of " + std::to_string(size) + " bytes is over the limit of " +
                               std::to_string(limit) + " (LogOptions::entry_size_max)"};
}

inline Error too_many_queries() {
  return {Errc::overloaded, "too many queries are under way; try again"};
}

}  // namespace cluster::replog
