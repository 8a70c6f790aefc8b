// Helpers for codecs that use Cap'n Proto: they build a message into Bytes, and read one from
// untrusted bytes. Problems found by a reader are collected in a `Decoding`. Problems found by
// Cap'n Proto itself are thrown as kj::Exception, which `decode_as` catches.
#pragma once

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/exception.h>

#include <cstring>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "runtime/framing/known_values.hpp"

namespace cluster::wire {

// Holds the first problem of a message that is being read. Readers continue after a failure with
// harmless values, and the whole message is refused at the end.
class Decoding {
 public:
  // Values of earlier messages that this message should share; null: none.
  KnownValues* known = nullptr;

  void fail(std::string problem) {
    if (problem_.empty()) problem_ = std::move(problem);
  }
  const std::string& problem() const { return problem_; }

 private:
  std::string problem_;
};

inline constexpr unsigned usual_words_max = 256;  // Most messages are not larger.

// Does the work of `encode_as` for all types.
Bytes encode_message(void (*fill)(void* context, capnp::MessageBuilder&), void* context,
                     unsigned words_expected, std::vector<std::uint64_t>* room);

// Calls `fill(Root::Builder)`, and calls it again if the message is larger than `words_expected`.
// The bytes are a flat, unpacked message in one segment, because pointers between segments would
// take an extra word each.
//
// A caller with many large messages passes the same `room` for all, at first an empty one.
// Otherwise glibc may return the memory to the kernel after each message.
template <class Root, class Fill>
Bytes encode_as(Fill fill, unsigned words_expected = usual_words_max,
                std::vector<std::uint64_t>* room = nullptr) {
  const auto call = [](void* context, capnp::MessageBuilder& message) {
    (*static_cast<Fill*>(context))(message.initRoot<Root>());
  };
  return encode_message(call, &fill, words_expected, room);
}

// If `bytes` begin with a whole message of one segment, returns its size. Otherwise returns theirs.
std::size_t size_of_flat_message(ByteView bytes);

// Calls `read(Root::Reader, Decoding&)`. Fails with `code` if the bytes are not whole words, end
// early, have bytes after their end, contain a bad pointer, refer to the same bytes again and
// again, or if `read` fails. `what` begins the error's context: "registry command".
template <class Root, class Read>
auto decode_as(ByteView bytes, Errc code, std::string_view what, Read read)
    -> Result<decltype(read(std::declval<typename Root::Reader>(), std::declval<Decoding&>()))> {
  auto refuse = [&](std::string_view problem) {
    return Error{code, std::string(what) + ": " + std::string(problem)};
  };
  if (bytes.empty() || bytes.size() % sizeof(capnp::word) != 0) {
    return refuse("its size of " + std::to_string(bytes.size()) + " bytes is not one of a message");
  }
  std::size_t size = bytes.size() / sizeof(capnp::word);
  kj::Array<capnp::word> aligned;  // Slices of frames may be unaligned.
  const auto* begin = reinterpret_cast<const capnp::word*>(bytes.data());
  if (reinterpret_cast<std::uintptr_t>(bytes.data()) % alignof(capnp::word) != 0) {
    aligned = kj::heapArray<capnp::word>(size);
    std::memcpy(aligned.begin(), bytes.data(), bytes.size());
    begin = aligned.begin();
  }
  try {
    capnp::ReaderOptions options;
    options.traversalLimitInWords = 8 * size + 64;  // Readers visit each pointer only a few times.
    capnp::FlatArrayMessageReader message(kj::arrayPtr(begin, size), options);
    if (message.getEnd() != begin + size) return refuse("bytes follow its end");
    Decoding decoding;
    auto value = read(message.getRoot<Root>(), decoding);
    if (!decoding.problem().empty()) return refuse(decoding.problem());
    return value;
  } catch (const kj::Exception& e) {
    return refuse(std::string_view(e.getDescription().cStr(), e.getDescription().size()));
  }
}

inline capnp::Text::Reader to_text(const std::string& text) { return {text.data(), text.size()}; }
inline capnp::Data::Reader to_data(ByteView bytes) {
  return {reinterpret_cast<const capnp::byte*>(bytes.data()), bytes.size()};
}
inline std::string from_text(capnp::Text::Reader text) { return {text.begin(), text.size()}; }
inline Bytes from_data(capnp::Data::Reader data) {
  return Bytes(ByteView(reinterpret_cast<const char*>(data.begin()), data.size()));
}

using TextList = capnp::List<capnp::Text>;
inline void write_texts(TextList::Builder out, const std::vector<std::string>& texts) {
  for (unsigned i = 0; i < out.size(); ++i) out.set(i, to_text(texts[i]));
}
inline std::vector<std::string> read_texts(TextList::Reader in) {
  std::vector<std::string> texts;
  texts.reserve(in.size());
  for (auto text : in) texts.push_back(from_text(text));
  return texts;
}

// Reads an id of [A-Za-z0-9._-]; `what` names it in the error.
template <class T>
T read_id(Decoding& decoding, capnp::Text::Reader text, std::string_view what) {
  const std::string_view id(text.begin(), text.size());
  T* place = decoding.known ? decoding.known->place_of<T>(id) : nullptr;
  if (place && !id.empty() && place->value() == id) return *place;
  if (!rules::is_id_of(what, id)) {
    decoding.fail(rules::problem_of_id("the id of the " + std::string(what), id));
    return {};
  }
  T made{std::string(id)};
  if (place) *place = made;
  return made;
}

// The same, but the id may be empty.
template <class T>
T read_optional_id(Decoding& decoding, capnp::Text::Reader text, std::string_view what) {
  return text.size() == 0 ? T() : read_id<T>(decoding, text, what);
}

// The same, but returns a copy of `known` if the ids are equal, so that they share memory.
template <class T>
T read_shared_id(Decoding& decoding, capnp::Text::Reader text, std::string_view what,
                 const T& known) {
  const bool is_known = std::string_view(text.begin(), text.size()) == known.value();
  return is_known ? known : read_optional_id<T>(decoding, text, what);
}

// Reads an enum whose numbers are the same on both sides, up to `last`. Newer peers may send
// others.
template <class T, class Wire>
T read_enum(Decoding& decoding, Wire value, T last, std::string_view what) {
  auto number = static_cast<std::uint16_t>(value);
  if (number <= static_cast<std::uint16_t>(last)) return static_cast<T>(number);
  decoding.fail("its " + std::string(what) + " has the unknown value " + std::to_string(number));
  return {};
}

template <class List>
unsigned list_size(const List& list) {
  CLUSTER_CHECK(list.size() <= std::numeric_limits<unsigned>::max(), "a list fits into a message");
  return static_cast<unsigned>(list.size());
}

// Times far from any real one are limited to these values, so that sums with them never overflow.
inline constexpr Duration duration_max = std::chrono::hours(24 * 365 * 30);

inline std::int64_t to_wire(Duration duration) { return duration.count(); }
inline std::int64_t to_wire(WallTime time) { return time.time_since_epoch().count(); }

inline Duration read_duration(Decoding& decoding, std::int64_t microseconds,
                              std::string_view what) {
  if (microseconds < 0) decoding.fail("its " + std::string(what) + " is negative");
  return std::min(Duration(microseconds), duration_max);
}

inline WallTime read_wall_time(Decoding& decoding, std::int64_t milliseconds) {
  constexpr std::int64_t latest = 100'000'000'000'000;  // This is in the year 5138.
  if (milliseconds < 0 || milliseconds > latest) {
    decoding.fail("a time of day is outside of 1970 to 5138");
    return {};
  }
  return WallTime(std::chrono::milliseconds(milliseconds));
}

}  // namespace cluster::wire
