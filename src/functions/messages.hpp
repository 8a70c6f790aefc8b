// What copies tell each other about functions. docs/PROTOCOL.md describes the dialogue.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "cluster/value_codec.hpp"

namespace cluster::functions {

using LinkId = Id<struct LinkTag>;
// Its owner numbers a call, and its result has the same number.
using CallNumber = std::uint64_t;

inline constexpr std::size_t inline_arguments_size_max = 128 << 20;
inline constexpr std::size_t message_size_max = 2 * inline_arguments_size_max;

struct Failure {
  static Failure of(const Error&);
  Error error() const;

  std::uint16_t code = 0;
  bool may_have_run = false;
  std::string context{};
  CLUSTER_FIELDS(code, may_have_run, context)
};

// A small result, or the reason why there is none.
struct Ending {
  static Ending of(const Result<Bytes>&);
  Result<Bytes> result() const;

  std::optional<Failure> failure{};
  Bytes data{};
  CLUSTER_FIELDS(failure, data)
};

// A large value. Its owner knows who holds it.
struct ValueRef {
  std::uint64_t copy = 0;  // The owner's, which is new at each start.
  std::string owner{};
  CallNumber number = 0;
  std::uint64_t size = 0;
  CLUSTER_FIELDS(copy, owner, number, size)
};

// Where processes of the same machine can open a value.
struct ValuePlace {
  std::int32_t process = 0;
  std::int32_t descriptor = 0;
  std::string name{};
  CLUSTER_FIELDS(process, descriptor, name)
};

struct Input {
  Bytes data{};
  std::optional<ValueRef> ref{};
  bool is_lazy = false;
  std::optional<std::uint64_t> items{};
  CLUSTER_FIELDS(data, ref, is_lazy, items)
};

// Calls of one rank never wait for each other, so each limit that applies to a rank alone is free
// of deadlocks. A nested call is one deeper than its parent. A call for which others may wait from
// anywhere begins a family of its own: a keyed call, a recomputation, or an actor's methods.
struct Rank {
  std::uint64_t family = 0;
  std::uint32_t depth = 0;
  CLUSTER_FIELDS(family, depth)

  friend bool operator==(const Rank&, const Rank&) = default;
  // Deeper calls come first, and then older families, but family 0 last.
  friend std::strong_ordering operator<=>(const Rank& a, const Rank& b) {
    return a.depth != b.depth ? b.depth <=> a.depth : a.family - 1 <=> b.family - 1;
  }
};

// Everything that is needed to make a call, also a second time.
struct Recipe {
  std::string name{};
  std::uint64_t function = 0;
  std::uint32_t version = 0;
  std::uint32_t attempts_max = 1;
  std::uint32_t slots = 1;
  std::string needs{};
  Duration time_limit{};
  std::vector<Input> inputs{};
  CLUSTER_FIELDS(name, function, version, attempts_max, slots, needs, time_limit, inputs)
};
struct RecipeRef : std::shared_ptr<const Recipe> {};

// Both ends send it first, and again when it changes.
struct Offer {
  std::uint64_t copy = 0;
  std::uint32_t version = 0;
  std::uint32_t slots = 0;
  std::string resources{};
  std::vector<std::uint64_t> functions{};  // Sorted.
  bool is_leaving = false;
  CLUSTER_FIELDS(copy, version, slots, resources, functions, is_leaving)
};

// From the owner of calls.

struct Run {
  CallNumber number = 0;
  Rank rank{};
  bool keeps_result = false;  // Even if it is small.
  std::uint64_t subject = 0;  // See `FutureState`.
  RecipeRef recipe{};
  std::optional<std::uint32_t> checksum{};  // The result must be that of an earlier run.
  CLUSTER_FIELDS(number, rank, keeps_result, subject, recipe, checksum)
};
struct Cancel {
  CallNumber number = 0;
  bool if_unstarted = false;  // It is answered with `Returned` or `Started`.
  CLUSTER_FIELDS(number, if_unstarted)
};
struct Reclaim {
  std::vector<CallNumber> numbers{};
  CLUSTER_FIELDS(numbers)
};

// To the owner of calls.

struct Load {
  std::uint32_t idle = 0;
  bool has_backlog = false;
  CLUSTER_FIELDS(idle, has_backlog)
};
struct Returned {  // These calls have not started.
  std::vector<CallNumber> numbers{};
  bool answers_reclaim = false;
  CLUSTER_FIELDS(numbers, answers_reclaim)
};
struct Started {
  CallNumber number = 0;
  CLUSTER_FIELDS(number)
};
// Says whose failure it is. The call is tried again unless it is the function's.
enum class Blame : std::uint8_t { function, process, copy };
struct Done {
  CallNumber number = 0;
  Ending ending{};
  std::optional<std::uint64_t> kept_size{};  // The sender holds the result.
  std::uint32_t checksum = 0;                // It is set if that result may be computed again.
  Blame blame = Blame::function;
  Duration took{};
  CLUSTER_FIELDS(number, ending, kept_size, checksum, blame, took)
};
struct Progress {
  CallNumber number = 0;
  double fraction = 0;
  CLUSTER_FIELDS(number, fraction)
};

// Between the owner of a value and its holders.

struct Locate {
  std::uint64_t copy = 0;
  CallNumber number = 0;
  std::string failed{};     // The holder that was named last.
  bool is_missing = false;  // It has said that it lacks the value.
  CLUSTER_FIELDS(copy, number, failed, is_missing)
};
struct Located {
  std::uint64_t copy = 0;
  CallNumber number = 0;
  std::string holder{};
  std::uint64_t size = 0;
  std::optional<Failure> failure{};
  CLUSTER_FIELDS(copy, number, holder, size, failure)
};
struct Holds {
  CallNumber number = 0;
  CLUSTER_FIELDS(number)
};
struct Free {
  CallNumber number = 0;
  CLUSTER_FIELDS(number)
};

// Between the caller of a keyed call and the owner of the key.

struct Keyed {
  CallNumber number = 0;
  std::string key{};
  bool cancels = false;
  RecipeRef recipe{};
  CLUSTER_FIELDS(number, key, cancels, recipe)
};
struct KeyedNews {
  CallNumber number = 0;
  bool is_stored = false;  // Without this and an ending, the sender does not own the key.
  std::optional<Ending> ending{};
  CLUSTER_FIELDS(number, is_stored, ending)
};

// The order is a part of the protocol.
using Message = std::variant<Offer, Run, Cancel, Reclaim, Load, Returned, Done, Progress, Locate,
                             Located, Holds, Free, Keyed, KeyedNews, Started>;

void append_message(ValueWriter&, const Message&);
// Removes the complete messages from the front of `bytes`. Returns false if one is invalid.
bool take_messages(ByteView& bytes, std::vector<Message>&);

// The body of a call to an actor.
struct Batch {
  struct Entry {
    std::uint64_t method = 0;
    std::vector<Input> inputs{};
    CLUSTER_FIELDS(method, inputs)
  };
  std::string type{};
  std::uint64_t copy = 0;
  std::uint64_t number = 0;
  std::vector<Entry> calls{};
  std::uint64_t token = 0;  // That of the last response.
  CLUSTER_FIELDS(type, copy, number, calls, token)
};
struct BatchResponse {
  // An unsaved actor has its state only under this token.
  std::uint64_t token = 0;
  std::vector<Ending> endings{};  // Those of the first calls.
  CLUSTER_FIELDS(token, endings)
};

}  // namespace cluster::functions

template <>
struct cluster::Codec<cluster::functions::RecipeRef> {
  static void write(ValueWriter& out, const functions::RecipeRef& recipe) { out.write(*recipe); }
  static void read(ValueReader& in, functions::RecipeRef& recipe) {
    recipe = {std::make_shared<const functions::Recipe>(in.read<functions::Recipe>())};
  }
};
