// Values of consecutive positions in one buffer. An Accept, the entry cache and the write to the
// disk share it, so passing a group on costs the same whatever its size.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <ranges>
#include <span>
#include <vector>

#include "replog/protocol/types.hpp"

namespace cluster::replog {

// A `Value` that does not own its data.
struct ValueView {
  Kind kind = Kind::data;
  bool is_payload_omitted = false;
  std::uint64_t term = 0;
  ByteView data;

  ValueView() = default;
  explicit ValueView(const Value& value)
      : kind(value.kind),
        is_payload_omitted(value.is_payload_omitted),
        term(value.term),
        data(value.data.view()) {}

  std::size_t cost() const { return data.size() + value_overhead; }
  friend bool operator==(const ValueView&, const ValueView&) = default;
};

// Immutable, and cheap to copy.
class ValueGroup {
 public:
  ValueGroup() = default;
  // Shares `source` if all data lies in it and makes up most of it. Otherwise copies the data, so
  // that a little of it does not keep a large buffer in memory.
  ValueGroup(std::vector<ValueView>, const Bytes& source);
  explicit ValueGroup(std::span<const Value>);
  ValueGroup(std::initializer_list<Value> values) : ValueGroup(std::span(values)) {}

  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }
  std::size_t cost() const { return cost_; }  // The sum over its values.

  // Valid while any part of this group lives.
  std::span<const ValueView> views() const { return {first_, size_}; }
  Value operator[](std::size_t index) const;
  ValueGroup slice(std::size_t offset, std::size_t size) const;
  ValueGroup bare() const;  // See `Value::bare`.

  friend bool operator==(const ValueGroup& a, const ValueGroup& b) {
    return std::ranges::equal(a.views(), b.views());
  }

 private:
  struct Storage {
    std::vector<ValueView> views;
    Bytes buffer;
  };

  std::shared_ptr<const Storage> storage_;
  const ValueView* first_ = nullptr;
  std::size_t size_ = 0;
  std::size_t cost_ = 0;
};

// Entries at the positions from `first` on, all accepted at one ballot.
struct EntryGroup {
  Position first;
  Ballot ballot;
  ValueGroup values;

  Position end() const { return first.plus(values.size()); }
  LogEntry entry(Position at) const { return {at, ballot, values[distance(first, at)]}; }
  EntryGroup slice(Position from, Position to) const {
    return {from, ballot, values.slice(distance(first, from), distance(from, to))};
  }
  friend bool operator==(const EntryGroup&, const EntryGroup&) = default;
};

}  // namespace cluster::replog
