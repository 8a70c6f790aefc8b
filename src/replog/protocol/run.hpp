// A run is one value that covers consecutive positions: docs/PROTOCOL.md, "Runs". Its data is a
// list of appends, or a `SessionEntry` whose command is a list of commands. Pure.
#pragma once

#include <cstddef>
#include <ranges>
#include <vector>

#include "base/bytes/byte_codec.hpp"
#include "replog/protocol/session_entry.hpp"
#include "replog/protocol/types.hpp"

namespace cluster::replog {

inline constexpr std::size_t run_items_max = 4096;
inline constexpr std::size_t run_bytes_max = 256u << 10;  // Limits its list.
// Shorter runs are not worth a message of their own beside other values.
inline constexpr std::size_t run_items_wanted = 8;

// A list is the number of its items, and then each after its size.
template <std::ranges::sized_range Range>
std::size_t size_of_run_list(const Range& items) {
  std::size_t size = size_of_number(std::ranges::size(items));
  for (const ByteView item : items) size += size_of_number(item.size()) + item.size();
  return size;
}
template <std::ranges::sized_range Range>
void write_run_list(const Range& items, ByteWriter& out) {
  out.number(std::ranges::size(items));
  for (const ByteView item : items) out.text(item);
}

// Calls `on_count`, and then `on_item` for each item. Returns false if the list is malformed.
template <class OnCount, class OnItem>
bool read_run_list(ByteView list, OnCount on_count, OnItem on_item) {
  ByteReader in(list);
  const std::size_t count = in.count();
  if (count == 0 || count > run_items_max || list.size() > run_bytes_max) return false;
  on_count(count);
  for (std::size_t i = 0; i < count; ++i) on_item(in.text());
  return in.is_sound() && in.at_end();
}

// These take a value before it has its position. Only proposals are runs by then.
inline bool is_run(Kind kind, const Bytes& data) {
  return kind == Kind::proposal && has_verb(data.view(), SessionVerb::run);
}
std::size_t positions_of(const Value&);

// Replaces each run among these proposals by its entries, for a receiver that knows no runs.
std::vector<Bytes> split_runs(std::vector<Bytes> proposals);

}  // namespace cluster::replog
