// The place in the stream of changes up to which a client has everything. Clients get it as a text
// and return it with their next request. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "master/operator/changes/change_log.hpp"

namespace cluster::operators {

struct ChangeCursor {
  ClusterUid cluster;
  std::uint64_t term = 0;  // The leader that numbered the changes had this term.
  std::uint64_t next = 0;  // The first change that the client has not received.
  // The client has had the complete state at this position; 0: it never had.
  Position position;
  std::uint32_t rights = 0;  // A checksum of what the client was allowed to see.
  bool is_partial = false;   // More rows follow before the client has a complete state.
  // Set while the client gets all rows: the last one that it has received.
  std::optional<RowId> listed;

  friend bool operator==(const ChangeCursor&, const ChangeCursor&) = default;
};

// The text has only letters, digits, "-" and "_", so that it can be part of a URL.
std::string cursor_text(const ChangeCursor&);
// Accepts any text. Returns nothing if it is no cursor.
std::optional<ChangeCursor> parse_cursor(std::string_view);

}  // namespace cluster::operators
