// The parts of a log's functions that those of hosts and clients share.
#pragma once

#include <functional>

#include "bindings/c/handles.hpp"
#include "bindings/c/options.hpp"

namespace cluster::c {

// Converts the options, adds their state, and makes a handle for the log that `open` returns.
std::int32_t open_log(const cluster_runtime&, const cluster_log_options*, LogOwner,
                      cluster_log** out, const std::function<Result<Log>(LogOptions)>& open);

inline std::int32_t answer_entries(const std::shared_ptr<Queue>& queue, std::uint64_t tag,
                                   Op<std::vector<Entry>> op) {
  return answer(queue, tag, CLUSTER_EVENT_ENTRIES, std::move(op),
                [tag](std::vector<Entry> entries) {
                  return entries_event(tag, CLUSTER_EVENT_ENTRIES, std::move(entries));
                });
}

inline std::int32_t answer_range(const std::shared_ptr<Queue>& queue, std::uint64_t tag,
                                 Op<LogRange> op) {
  return answer(queue, tag, CLUSTER_EVENT_RANGE, std::move(op), [tag](const LogRange& range) {
    return event_of(tag, CLUSTER_EVENT_RANGE, range.first.value(), range.end.value());
  });
}

inline std::int32_t answer_bytes(const std::shared_ptr<Queue>& queue, std::uint64_t tag,
                                 Op<Bytes> op) {
  return answer(queue, tag, CLUSTER_EVENT_DONE, std::move(op), [tag](Bytes bytes) {
    Pending pending = event_of(tag, CLUSTER_EVENT_DONE);
    set_bytes(pending, std::move(bytes));
    return pending;
  });
}

}  // namespace cluster::c
