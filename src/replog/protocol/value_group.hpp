// Values of consecutive positions in one buffer. An Accept, the entry cache and the write to the
// disk share it, so passing a group on costs the same whatever its size.
//
// A group may be a run (run.hpp), which messages and journals take as one value. Every part of a
// run still has the entries that it stands for, so the protocol may cut it at any position.
#pragma once

#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "replog/protocol/session_entry.hpp"
#include "replog/protocol/types.hpp"

namespace cluster::replog {

// A `Value` that does not own its data.
struct ValueView {
  Kind kind = Kind::data;
  bool is_payload_omitted = false;
  // In a run of proposals, `data` is only the command, and lacks this many bytes before it.
  std::uint8_t head_size = 0;
  std::uint64_t term = 0;
  ByteView data;

  ValueView() = default;
  explicit ValueView(const Value& value)
      : kind(value.kind),
        is_payload_omitted(value.is_payload_omitted),
        term(value.term),
        data(value.data.view()) {}

  std::size_t size() const { return head_size + data.size(); }
  std::size_t cost() const { return size() + value_overhead; }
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

  // Shares the run's data. Returns nothing if it is malformed.
  static std::optional<ValueGroup> of_run(const Value& run);
  // Copies the values, and makes a run if they are several plain appends of one term.
  static ValueGroup combine(std::vector<ValueView>);

  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }
  std::size_t cost() const { return cost_; }  // The sum over its values.

  // Valid while any part of this group lives.
  std::span<const ValueView> views() const { return {first_, size_}; }
  Value operator[](std::size_t index) const;
  Bytes share(ByteView part) const;  // `part` lies in the data of one of its views.
  // Returns null unless this is a whole run.
  const Value* run() const { return is_run_ ? &storage_->whole : nullptr; }
  // In a run of proposals, returns the first value without its command. The next ones differ only
  // by their sequence numbers.
  std::optional<SessionEntry> session_head() const;
  // A whole run or a single value may carry the CRC-32C of its data, which messages and the journal
  // then use instead of reading the data again. `set_checksum` computes it where that pays.
  std::optional<std::uint32_t> checksum() const { return checksum_; }
  void set_checksum();
  void set_checksum(std::uint32_t known) { checksum_ = known; }
  // Returns the whole run, or else the first value.
  ValueView sole() const { return is_run_ ? ValueView(storage_->whole) : *first_; }
  ValueGroup plain() const;  // Returns the same values without run or checksum, as complete views.
  ValueGroup slice(std::size_t offset, std::size_t size) const;
  ValueGroup bare() const;  // See `Value::bare`.

  friend bool operator==(const ValueGroup&, const ValueGroup&);

 private:
  struct Storage {
    std::vector<ValueView> views;
    Value whole;  // Its data is the buffer of the views. The rest is set only for a run.
    std::optional<SessionEntry> head{};
  };

  std::shared_ptr<const Storage> storage_;
  const ValueView* first_ = nullptr;
  std::size_t size_ = 0;
  std::size_t cost_ = 0;
  std::optional<std::uint32_t> checksum_;
  bool is_run_ = false;
};

// Entries at the positions from `first` on, all accepted at one ballot.
struct EntryGroup {
  Position first;
  Ballot ballot;
  ValueGroup values;

  Position end() const { return first.plus(values.size()); }
  LogEntry entry(Position at) const { return {at, ballot, values[distance(first, at)]}; }
  const ValueView& view(Position at) const { return values.views()[distance(first, at)]; }
  EntryGroup slice(Position from, Position to) const {
    return {from, ballot, values.slice(distance(first, from), distance(from, to))};
  }
  friend bool operator==(const EntryGroup&, const EntryGroup&) = default;
};

}  // namespace cluster::replog
