// The basic types that all parts use: ids, positions, bytes, time, endpoints.
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/result.hpp"

namespace cluster {

// A typed number without arithmetic or implicit conversions. Ids start at 1; 0 means none.
template <class Tag>
class Id {
 public:
  constexpr Id() = default;
  constexpr explicit Id(std::uint64_t value) : value_(value) {}

  constexpr std::uint64_t value() const { return value_; }
  constexpr explicit operator bool() const { return value_ != 0; }

  friend constexpr bool operator==(Id, Id) = default;
  friend constexpr auto operator<=>(Id, Id) = default;

 private:
  std::uint64_t value_ = 0;
};

using NodeId = Id<struct NodeTag>;  // Identifies a member of a cluster.
// Identifies a cluster; chosen at random when it is formed.
using ClusterUid = Id<struct ClusterTag>;

// An immutable value that its copies share: copying costs a pointer, however large the value is.
// `T()` needs no memory. It converts implicitly from and to the value.
template <class T>
class Shared {
 public:
  Shared() = default;
  Shared(T value) {
    if (!(value == T())) value_ = std::make_shared<const T>(std::move(value));
  }

  const T& get() const { return value_ ? *value_ : none(); }
  operator const T&() const { return get(); }
  const T& operator*() const { return get(); }
  const T* operator->() const { return &get(); }
  bool is_default() const { return value_ == nullptr; }  // It equals `T()`.

  friend bool operator==(const Shared& a, const Shared& b) {
    return a.value_ == b.value_ || a.get() == b.get();
  }
  friend bool operator==(const Shared& a, const T& b) { return a.get() == b; }
  friend auto operator<=>(const Shared& a, const Shared& b) { return a.get() <=> b.get(); }

 private:
  // It is a function of its own, so that `get` stays small enough to be inlined.
  [[gnu::noinline]] static const T& none() {
    static const T value{};
    return value;
  }

  std::shared_ptr<const T> value_;
};

// A typed name, for the ids that users see: agents, frameworks, tasks, jobs. Copies share the text,
// because many records refer to the same names.
template <class Tag>
class Name {
 public:
  Name() = default;
  explicit Name(std::string value) : value_(std::move(value)) {}

  const std::string& value() const { return value_.get(); }
  bool empty() const { return value_.is_default(); }
  explicit operator bool() const { return !empty(); }

  friend bool operator==(const Name&, const Name&) = default;
  friend std::strong_ordering operator<=>(const Name& a, const Name& b) {
    // Copies are equal without a look at their text, which may not be in the processor's cache.
    return &a.value() == &b.value() ? std::strong_ordering::equal : a.value() <=> b.value();
  }

 private:
  Shared<std::string> value_;
};

using AgentId = Name<struct AgentTag>;
using FrameworkId = Name<struct FrameworkTag>;
using TaskId = Name<struct TaskTag>;  // Unique within its framework, chosen by the framework.
using JobId = Name<struct JobTag>;
using OfferId = Id<struct OfferTag>;

// A place in the log. Positions start at 1 and have no gaps.
class Position {
 public:
  constexpr Position() = default;
  constexpr explicit Position(std::uint64_t value) : value_(value) {}

  constexpr std::uint64_t value() const { return value_; }
  constexpr explicit operator bool() const { return value_ != 0; }
  constexpr Position next() const { return Position(value_ + 1); }
  constexpr Position plus(std::uint64_t n) const { return Position(value_ + n); }

  friend constexpr bool operator==(Position, Position) = default;
  friend constexpr auto operator<=>(Position, Position) = default;
  // Returns the number of positions in [from, to); `from` must not be after `to`.
  friend constexpr std::uint64_t distance(Position from, Position to) {
    return to.value_ - from.value_;
  }

 private:
  std::uint64_t value_ = 0;
};

using ByteView = std::string_view;

// Immutable bytes, cheap to copy: copies and slices share one allocation.
class Bytes {
 public:
  Bytes() = default;
  explicit Bytes(ByteView view);  // Copies the bytes.
  explicit Bytes(const char* text) : Bytes(ByteView(text)) {}
  explicit Bytes(std::string&& value);  // Takes ownership of the string.

  ByteView view() const { return {data_.get(), size_}; }
  const char* data() const { return data_.get(); }
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  // Returns the bytes [offset, offset + size), which share this allocation. The range must lie
  // inside.
  Bytes slice(std::size_t offset, std::size_t size) const;

  friend bool operator==(const Bytes& a, const Bytes& b) { return a.view() == b.view(); }

 private:
  std::shared_ptr<const char> data_;
  std::size_t size_ = 0;
};

// Time on the node's own clock: monotonic, comparable only within one process, and simulated in
// tests.
struct NodeClock {
  using duration = std::chrono::microseconds;
  using rep = duration::rep;
  using period = duration::period;
  using time_point = std::chrono::time_point<NodeClock, duration>;
  static constexpr bool is_steady = true;
};
using Time = NodeClock::time_point;
using Duration = NodeClock::duration;
inline constexpr Time time_never = Time::max();

// Time of day. Used only for people and for records that they read.
using WallTime = std::chrono::time_point<std::chrono::system_clock, std::chrono::milliseconds>;

// An address where a process listens. `host` is a numeric address or a name; IPv6 addresses have no
// brackets.
struct Endpoint {
  std::string host;
  std::uint16_t port = 0;

  friend bool operator==(const Endpoint&, const Endpoint&) = default;
  friend auto operator<=>(const Endpoint&, const Endpoint&) = default;
};

// "10.0.0.1:5050", "[::1]:5050".
std::string to_string(const Endpoint&);

// Accepts "10.0.0.1:5050", "[::1]:5050" and "host:5050". The error says which part is wrong.
Result<Endpoint> parse_endpoint(std::string_view text);

// Parses one or more endpoints, separated by commas.
Result<std::vector<Endpoint>> parse_endpoints(std::string_view text);

}  // namespace cluster

template <class Tag>
struct std::hash<cluster::Id<Tag>> {
  std::size_t operator()(cluster::Id<Tag> id) const noexcept {
    return std::hash<std::uint64_t>{}(id.value());
  }
};
template <class Tag>
struct std::hash<cluster::Name<Tag>> {
  std::size_t operator()(const cluster::Name<Tag>& name) const noexcept {
    return std::hash<std::string>{}(name.value());
  }
};
template <>
struct std::hash<cluster::Position> {
  std::size_t operator()(cluster::Position at) const noexcept {
    return std::hash<std::uint64_t>{}(at.value());
  }
};
