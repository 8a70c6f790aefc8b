// `Result<T>` is returned by every call that can fail. It holds a value, or an `Error` that says
// what went wrong and whether the action may still have taken effect.
//
//   Result<Position> at = log.append(bytes).get();
//   if (!at) return std::move(at).error();
//
// The member names are those of std::expected, so that `Result` can become an alias of it. The
// library itself never throws; `value()` on an error throws `cluster::Exception` for programs that
// prefer exceptions.
#pragma once

#include <cstdint>
#include <exception>
#include <map>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

namespace cluster {

// All error codes. The numbers are sent over the network and used by the C ABI: never renumber.
enum class Errc : std::uint16_t {
  ok = 0,
  invalid_argument = 1,  // The request is invalid; the context says why.
  not_found = 2,         // The named object does not exist.
  already_exists = 3,    // The named object exists, with other contents.
  fenced = 4,            // A newer writer or owner has taken over: stop acting as one.
  no_leader = 5,         // There was no leader in time, or the leader was lost before it responded.
  timed_out = 6,         // The deadline passed.
  closed = 7,            // The object was closed or destroyed.
  overloaded = 8,        // A limit of queued work is reached; try again later.
  too_large = 9,         // Larger than a stated limit.
  truncated = 10,        // The requested positions are no longer kept.
  corrupt = 11,          // Data from a disk or a peer is invalid.
  storage = 12,          // The disk failed; this replica has stopped and must be restarted by hand.
  unreachable = 13,      // The peer cannot be reached.
  protocol = 14,         // The peer does not speak our protocol.
  wrong_cluster = 15,    // The peer or the directory belongs to another cluster.
  unsupported = 16,      // This build or machine does not offer it.
  permission = 17,       // The operating system or a rule refused it.
  address_in_use = 18,   // Another process listens there.
  would_deadlock = 19,   // A blocking wait on the thread that must complete it.
  insufficient = 20,     // Not enough resources.
  failed = 21,           // The action was executed and ended in failure.
  cancelled = 22,        // The caller cancelled it.
  disk_full = 23,        // Like `storage`: no space is left, or a limit is reached.
  read_only = 24,        // Like `storage`: the file system is read-only.
  conflict = 25,         // The object does not have the expected revision; read it again.
  result_lost = 26,      // The proposal was applied, but its result is no longer kept.
};
inline constexpr Errc errc_last = Errc::result_lost;

// True for errors that stop a replica until an operator has repaired its disk.
constexpr bool is_of_disk(Errc code) {
  return code == Errc::storage || code == Errc::corrupt || code == Errc::disk_full ||
         code == Errc::read_only;
}

std::string_view to_string(Errc);

// Says whether the failed action can have taken effect. After `maybe` the caller must decide
// whether to retry.
enum class Outcome : std::uint8_t { not_applied = 0, maybe = 1 };

// Tells a program why something has failed or waits. docs/reference/reasons.md lists the names and
// their values. They are stable, unlike sentences; later versions add more.
struct TypedReason {
  std::string name{};  // Such as "no_agent_fits". Empty: there is none.
  std::map<std::string, std::string> values{};

  bool empty() const { return name.empty(); }
  std::string value(const std::string& key) const;  // Empty if there is no such value.

  friend bool operator==(const TypedReason&, const TypedReason&) = default;
};

struct Error {
  Errc code = Errc::failed;
  std::string context;  // A sentence for a person: what was wrong, where, and what would be right.
  Outcome outcome = Outcome::not_applied;
  TypedReason reason{};  // Empty: the code says all that a program can know.

  // "<code>: <context>", followed by "(may have been applied)" for `Outcome::maybe`.
  std::string message() const;

  // The reason only restates the sentence, so it is not compared.
  friend bool operator==(const Error& a, const Error& b) {
    return a.code == b.code && a.context == b.context && a.outcome == b.outcome;
  }
};

class Exception : public std::exception {
 public:
  explicit Exception(Error error);
  const Error& error() const { return error_; }
  const char* what() const noexcept override { return message_.c_str(); }

 private:
  Error error_;
  std::string message_;
};

namespace cluster_detail {

[[noreturn]] void throw_error(const Error&);

// An error in a `Result`. Errors are rare, so their code is not repeated in each function.
struct HeldError : Error {
  HeldError() noexcept;
  explicit HeldError(Error&&) noexcept;
  HeldError(const HeldError&);
  HeldError(HeldError&&) noexcept;
  ~HeldError();
};

}  // namespace cluster_detail

// When a `std::optional<Result<T>>` is moved, gcc does not see which member of the union is set.
#pragma GCC diagnostic push
#if !defined(__clang__)
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif

template <class T>
class [[nodiscard]] Result {
  using Stored = std::conditional_t<std::is_void_v<T>, std::monostate, T>;
  using HeldError = cluster_detail::HeldError;

 public:
  using value_type = T;

  Result() requires std::is_void_v<T> : value_(), has_value_(true) {}
  Result(Stored value) requires(!std::is_void_v<T>) : value_(std::move(value)), has_value_(true) {}
  Result(Error error) : error_(std::move(error)), has_value_(false) {}
  Result(Errc code, std::string context, Outcome outcome = Outcome::not_applied)
      : error_(Error{code, std::move(context), outcome}), has_value_(false) {}

  Result(const Result& other) requires std::is_copy_constructible_v<Stored>
      : has_value_(other.has_value_) {
    if (has_value_) {
      ::new (place_of_value()) Stored(other.value_);
    } else {
      ::new (&error_) HeldError(other.error_);
    }
  }
  Result(Result&& other) noexcept(std::is_nothrow_move_constructible_v<Stored>) { take(other); }
  Result& operator=(const Result& other) requires std::is_copy_constructible_v<Stored> {
    return *this = Result(other);
  }
  Result& operator=(Result&& other) noexcept(std::is_nothrow_move_constructible_v<Stored>) {
    if (this == &other) return *this;
    Result taken(std::move(other));  // The value of this may own `other`.
    clear();
    take_or_fail(taken);
    return *this;
  }
  ~Result() { clear(); }

  bool has_value() const { return has_value_; }
  explicit operator bool() const { return has_value_; }

  // Returns the value; on an error throws `Exception`.
  Stored& value() & { return checked(), value_; }
  const Stored& value() const& { return checked(), value_; }
  Stored value() && { return checked(), std::move(value_); }

  // Return the value; the caller has checked that there is one.
  Stored& operator*() & { return *operator->(); }
  const Stored& operator*() const& { return *operator->(); }
  Stored&& operator*() && { return std::move(*operator->()); }
  Stored* operator->() { return has_value_ ? std::addressof(value_) : nullptr; }
  const Stored* operator->() const { return has_value_ ? std::addressof(value_) : nullptr; }

  // Return the error; the caller has checked that there is one.
  const Error& error() const& { return *(has_value_ ? nullptr : &error_); }
  Error&& error() && { return std::move(*(has_value_ ? nullptr : &error_)); }

 private:
  void checked() const {
    if (!has_value_) cluster_detail::throw_error(error_);
  }
  void* place_of_value() { return const_cast<std::remove_cv_t<Stored>*>(std::addressof(value_)); }
  void clear() {
    if (has_value_) {
      value_.~Stored();
    } else {
      error_.~HeldError();
    }
  }
  void take(Result& other) {
    if (other.has_value_) {
      ::new (place_of_value()) Stored(std::move(other.value_));
    } else {
      ::new (&error_) HeldError(std::move(other.error_));
    }
    has_value_ = other.has_value_;
  }
  // If the move of the value throws, an error remains, so that this can still be destroyed.
  void take_or_fail(Result& other) {
    if constexpr (std::is_nothrow_move_constructible_v<Stored>) {
      take(other);
    } else {
      struct Undo {
        Result* result;
        ~Undo() {
          if (result) ::new (&result->error_) HeldError();
        }
      } undo{this};
      has_value_ = false;
      take(other);
      undo.result = nullptr;
    }
  }

  // A `std::variant` would do, but costs the compiler several times as much for each T.
  union {
    Stored value_;
    HeldError error_;
  };
  bool has_value_;
};

#pragma GCC diagnostic pop

}  // namespace cluster
