// The parts of a snapshot of the cluster's state; it is a sequence of encoded messages.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/model/format.hpp"
#include "master/state/tables.hpp"
#include "runtime/framing/known_values.hpp"

namespace cluster::registry {

struct StateHead {
  Position applied;
  ClusterUid cluster;
  std::uint64_t frameworks_made = 0;
  std::uint32_t digest_version = 0;
  std::array<std::uint64_t, 2> digest{};
  std::uint32_t format = format_first;
  std::string format_by;
  friend bool operator==(const StateHead&, const StateHead&) = default;
};
struct StateEnd {};

template <class Row>
using ListOfRows = std::vector<Row>;
// References to rows, so that they need not be copied before they are written.
template <class Row>
using RowRefs = std::vector<const Row*>;

// A part that was read: the head, rows of one table, or the end.
struct StatePart : ClusterTables<ListOfRows, ListOfRows> {
  std::optional<StateHead> head{};
  bool is_end = false;
};
// Rows of one table, to be written.
using RowsPart = ClusterTables<RowRefs, RowRefs>;

Bytes encode(const StateHead&);
// `room`: see `wire::encode_as`.
Bytes encode(const RowsPart&, std::vector<std::uint64_t>* room = nullptr);
Bytes encode(const StateEnd&);

// Decodes a part; fails with `unsupported` if a newer version wrote it. `known` holds values of
// earlier rows, which later rows share.
Result<StatePart> decode_state_part(ByteView, wire::KnownValues* known = nullptr);

}  // namespace cluster::registry
