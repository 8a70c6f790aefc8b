// Lets an idempotency key cover a whole call (ADR 0063). A call takes one of these ways:
//
//   its result is the changed object     `commit_with_row`
//   it resolves names before its change  `recall`, and then `commit` or `commit_with_result`
//   it has several steps                 `once`, and `pin_objects` before the first step
//
// Without a key, none of them sends an additional request.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/wire/receipt_messages.hpp"
#include "base/bytes/sha256.hpp"
#include "client/call.hpp"
#include "client/receipt_notes.hpp"

namespace cluster::calls {

struct CallKey {
  // Returns the key for another receipt of this call.
  CallKey step(const std::string& name) const {
    return {key.empty() ? key : key + '\n' + name, call};
  }

  std::string key{};       // Empty: the user has given none.
  std::uint64_t call = 0;  // See `wire::ReceiptWish`.
};

// `words` are the method and its arguments. Later versions must keep them, and they have no secret.
template <class... Parts>
CallKey call_key(std::string key, Parts&&... words) {
  std::string text;
  (text.append(fmt::format("{}", std::forward<Parts>(words))).push_back('\0'), ...);
  return {std::move(key), short_sha256(text)};
}

// Yields the key's receipt, or an empty one if there is none. Fails if another call has used it.
Op<wire::Receipt> recall(Call, CallKey);
// Sends a change. If the leader keeps no receipt of it, the result has only the response.
Op<wire::Receipt> commit(Call, wire::AdminBody request, ChangeOptions, wire::ReceiptWish);
Op<wire::Receipt> commit_with_row(Call, wire::AdminBody request, ChangeOptions);
// Stores the note, unless the key has one.
Op<wire::Receipt> keep_note(Call, CallKey, Bytes note);
// Like `recall`, but also fails if the key belongs to a change that has no note.
Op<wire::Receipt> recall_note(Call, CallKey);
// Yields the objects of the call's first attempt that has found any. They have no line breaks.
Op<std::vector<std::string>> pin_objects(Call, CallKey, std::vector<std::string> found);

// Returns what the call must yield after `recall`; none if it has yet to run.
template <class T>
std::optional<Result<T>> earlier_result(const Result<wire::Receipt>& receipt) {
  if (!receipt) return Result<T>(receipt.error());
  if (!receipt->is_same_call) return std::nullopt;
  T value;
  if (auto read = read_note(receipt->note, value); !read) return Result<T>(read.error());
  return Result<T>(std::move(value));
}

// Sends a change whose result is known beforehand.
template <class T>
Op<T> commit_with_result(Call call, wire::AdminBody request, ChangeOptions options, CallKey key,
                         T result) {
  const wire::ReceiptWish wish{.call = key.call,
                               .note = key.key.empty() ? Bytes() : note_of(result)};
  const auto receipt = co_await commit(call, request, options, wish);
  if (receipt && key.key.empty()) co_return result;
  co_return earlier_result<T>(receipt).value_or(std::move(result));
}

// Yields the first result that was kept for this key.
template <class T>
Op<T> keep_result(Call call, CallKey key, T result) {
  if (key.key.empty()) co_return result;
  const auto kept = co_await keep_note(call, key, note_of(result));
  if (kept) co_return earlier_result<T>(kept).value_or(std::move(result));
  co_return Error{
      kept.error().code,
      "the change is done, but its idempotency key may not be recorded: " + kept.error().context,
      Outcome::maybe};
}

// Runs `body` unless it has succeeded with this key before.
template <class T>
Op<T> once(Call call, CallKey key, std::function<Op<T>(const Call&)> body) {
  const auto first = co_await recall_note(call, key);
  if (auto earlier = earlier_result<T>(first)) co_return *std::move(earlier);
  auto result = co_await body(call);
  if (!result) co_return result;
  co_return co_await keep_result<T>(call, key, *std::move(result));
}

}  // namespace cluster::calls
