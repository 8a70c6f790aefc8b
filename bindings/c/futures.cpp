// Submits calls, and keeps their futures under the numbers that the host knows.
#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "bindings/c/functions.hpp"
#include "bindings/c/handles.hpp"

using namespace cluster;
using namespace cluster::c;

namespace {

constexpr std::uint64_t own_numbers_first = std::uint64_t{1} << 63;

ByteView view_of(const char* given) { return given == nullptr ? "" : given; }

ForeignFuture future_of(cluster_functions& of, std::uint64_t number) {
  const std::lock_guard lock(of.mutex);
  const auto found = of.futures.find(number);
  return found == of.futures.end() ? ForeignFuture() : found->second.future;
}

std::int32_t refuse_unknown(std::uint64_t future) {
  return refuse(Errc::invalid_argument,
                "there is no future " + std::to_string(future) + ", or it has been released");
}

std::int32_t refusal_of_new(cluster_functions* of, const void* items, std::size_t count,
                            const std::uint64_t* number) {
  if (auto code = refusal_of(of)) return code;
  if (number == nullptr || (items == nullptr && count > 0))
    return refuse(Errc::invalid_argument, "`future` or the array is NULL");
  if (*number >= own_numbers_first || (*number != 0 && future_of(*of, *number).state()))
    return refuse(Errc::invalid_argument, "`*future` must be 0, or an unused tag below 2^63");
  const auto why = of->foreign.refusal();
  return why ? refuse(*why) : CLUSTER_OK;
}

void hold(cluster_functions& of, std::uint64_t& number, ForeignFuture future) {
  const std::lock_guard lock(of.mutex);
  if (number == 0) number = own_numbers_first + of.numbers++;
  of.futures.emplace(number, cluster_functions::Held{std::move(future)});
}

Result<ForeignCall> call_of(const cluster_submission& given) {
  const auto timeout = taken_duration(given.timeout_ms, "timeout_ms");
  const auto time_limit = taken_duration(given.time_limit_ms, "time_limit_ms");
  auto needs = given.needs == nullptr ? Resources() : taken_resources(given.needs, "needs");
  if (!timeout || !time_limit) return (timeout ? time_limit : timeout).error();
  if (!needs) return std::move(needs).error();
  ForeignCall call{view_of(given.function),
                   view_of(given.types),
                   view_of(given.label),
                   {},
                   {.key = std::string(view(given.key)),
                    .timeout = *timeout,
                    .time_limit = *time_limit,
                    .slots = std::max(given.slots, 1U),
                    .needs = *std::move(needs)}};
  if (call.function.empty()) return Error{Errc::invalid_argument, "the call names no function"};
  if (given.attempts_max != 0) call.options.attempts_max = given.attempts_max;
  if (given.actor.data != nullptr) call.actor = view(given.actor);
  return call;
}

Pending end_event(std::uint64_t tag, const Result<ForeignFuture::End>& end) {
  if (!end) return failure(tag, end.error());
  Pending pending = event_of(tag, CLUSTER_EVENT_DONE, end->large_size);
  if (end->large_size != 0) pending.event.flags = CLUSTER_FLAG_MORE;
  set_bytes(pending, end->small);
  return pending;
}

}  // namespace

int32_t cluster_functions_submit(cluster_functions* of, const cluster_submission* given,
                                 const cluster_argument* items, size_t count, uint64_t* number) {
  if (auto code = refusal_of_new(of, items, count, number)) return code;
  const auto known = taken(given, cluster_submission CLUSTER_SUBMISSION_INIT, "cluster_submission");
  const auto call = known ? call_of(*known) : known.error();
  if (!call) return refuse(call.error());
  const FunctionCaller* from = &of->foreign.functions();
  if (known->parent != nullptr) from = &known->parent->call;
  if (known->never_waits != 0 && !ForeignFunctions::has_room(*from))
    return refuse(Errc::overloaded, "there are too many unfinished calls");
  ForeignArguments arguments;
  arguments.reserve(count);
  std::vector<ByteView> parts;
  for (std::size_t i = 0; i < count; ++i) {
    if (items[i].future != 0) {
      arguments.push_back({.future = future_of(*of, items[i].future).state(), .is_future = true});
      if (!arguments.back().future) return refuse_unknown(items[i].future);
      continue;
    }
    parts.push_back(view(items[i].value));
    if (i + 1 < count && items[i + 1].is_sequel != 0 && items[i + 1].future == 0) continue;
    auto value = of->foreign.join(parts);
    if (!value) return refuse(value.error());
    arguments.push_back({.value = *std::move(value)});
    parts.clear();
  }
  const ForeignFuture future = of->foreign.submit(*from, *call, std::move(arguments));
  const std::uint64_t tag = *number;
  hold(*of, *number, future);
  if (tag == 0) return CLUSTER_OK;
  future.on_end([queue = of->queue, tag](const auto& end) { queue->push(end_event(tag, end)); });
  return CLUSTER_OK;
}

int32_t cluster_functions_put(cluster_functions* of, const cluster_slice* given, size_t count,
                              uint64_t* number) {
  if (auto code = refusal_of_new(of, given, count, number)) return code;
  std::vector<ByteView> parts;
  for (const cluster_slice part : std::span(given, count)) parts.push_back(view(part));
  auto value = of->foreign.join(parts);
  if (!value) return refuse(value.error());
  hold(*of, *number, of->foreign.put(*std::move(value)));
  return CLUSTER_OK;
}

int32_t cluster_functions_get(cluster_functions* of, uint64_t number, int64_t timeout_ms,
                              cluster_value* out) {
  if (auto code = refusal_of(of)) return code;
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  *out = {.bytes = {}, .descriptor = -1, .is_pending = 1};
  const ForeignFuture future = future_of(*of, number);
  if (!future.state()) return refuse_unknown(number);
  const auto time = taken_duration(std::max<std::int64_t>(timeout_ms, 0), "timeout_ms");
  if (!time) return refuse(time.error());
  const auto got = future.wait(timeout_ms < 0 ? std::nullopt : std::optional(*time));
  if (!got) return CLUSTER_OK;
  if (!*got) return refuse(got->error());
  const std::lock_guard lock(of->mutex);
  const auto held = of->futures.find(number);
  if (held == of->futures.end()) return refuse_unknown(number);
  ForeignValue& loaded = held->second.loaded;
  if (!loaded.large) loaded = **got;
  *out = {slice(loaded.view()), loaded.descriptor(), 0};
  return CLUSTER_OK;
}

int32_t cluster_functions_check_wait(cluster_functions* of, uint64_t number, cluster_run* run) {
  if (auto code = refusal_of(of)) return code;
  if (auto code = refusal_of(run)) return code;
  const auto why = future_of(*of, number).deadlock_of(run->call);
  return why ? refuse(*why) : CLUSTER_OK;
}

int32_t cluster_functions_watch(cluster_functions* of, uint64_t number, uint64_t tag) {
  if (auto code = refusal_of(of)) return code;
  const ForeignFuture future = future_of(*of, number);
  if (!future.state()) return refuse_unknown(number);
  future.on_progress([queue = of->queue, tag, number](double fraction) {
    const double millionths = fraction > 0 ? std::min(fraction, 1e12) * 1e6 + 0.5 : 0;
    queue->push(
        event_of(tag, CLUSTER_EVENT_PROGRESS, number, static_cast<std::uint64_t>(millionths)));
  });
  return CLUSTER_OK;
}

void cluster_functions_cancel(cluster_functions* of, uint64_t number) {
  if (is_usable(of)) future_of(*of, number).cancel();
}

int32_t cluster_functions_withdraw(cluster_functions* of, uint64_t number) {
  return is_usable(of) && future_of(*of, number).withdraw() ? 1 : 0;
}

int32_t cluster_functions_is_sent(cluster_functions* of, uint64_t number) {
  return is_usable(of) && future_of(*of, number).is_sent() ? 1 : 0;
}

void cluster_functions_release(cluster_functions* of, const uint64_t* numbers, size_t count) {
  if (!is_usable(of) || numbers == nullptr) return;
  std::vector<decltype(of->futures)::node_type> held;  // Values are freed without the lock.
  held.reserve(count);
  const std::lock_guard lock(of->mutex);
  for (const std::uint64_t number : std::span(numbers, count))
    held.push_back(of->futures.extract(number));
}
