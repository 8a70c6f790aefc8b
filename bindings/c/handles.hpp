// Defines the handles of cluster/c.h, and the functions that all of its calls share.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstring>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "bindings/c/queue.hpp"
#include "cluster/c.h"
#include "cluster/credentials.hpp"
#include "cluster/log.hpp"
#include "cluster/recipes.hpp"
#include "cluster/registry.hpp"
#include "cluster/resources.hpp"
#include "cluster/runtime.hpp"

namespace cluster::testing {
class Node;
}

namespace cluster::c {

class DialEvents;
class EnrollmentStops;
class Followers;
class Machine;
class StateFunctions;

// Stores the error for this thread's cluster_error_text and returns its code.
std::int32_t refuse(Error);
const std::string& error_text();
const std::string& error_reason();  // As JSON; empty if there is none.
std::int32_t refuse(Errc code, std::string context);

inline ByteView view(cluster_slice slice) {
  return {static_cast<const char*>(slice.data), slice.data == nullptr ? 0 : slice.size};
}
inline std::string text(const char* given) { return given == nullptr ? "" : given; }
inline cluster_slice slice(ByteView bytes) { return {bytes.data(), bytes.size()}; }

// Copies a struct that the caller filled. Its size may differ from this version's: missing fields
// get their values from `defaults`, and fields that this version does not know must be 0.
template <class T>
Result<T> taken(const T* given, const T& defaults, const char* name) {
  if (given == nullptr) return defaults;
  std::size_t size = 0;
  std::memcpy(&size, given, sizeof size);
  if (size < sizeof size || size > 65536) {
    return Error{Errc::invalid_argument, std::string(name) + ".size is " + std::to_string(size) +
                                             "; set the struct up with its _INIT"};
  }
  T known = defaults;
  std::memcpy(&known, given, std::min(size, sizeof(T)));
  const auto* bytes = reinterpret_cast<const unsigned char*>(given);
  for (std::size_t i = sizeof(T); i < size; ++i) {
    if (bytes[i] == 0) continue;
    return Error{Errc::unsupported, std::string(name) + " has a field that this version of the " +
                                        "library (ABI " + std::to_string(CLUSTER_ABI_VERSION) +
                                        ") does not know: install a newer one"};
  }
  return known;
}

inline Errc taken_error(std::int32_t code) {
  const bool is_known = code > 0 && code <= static_cast<std::int32_t>(errc_last);
  return is_known ? static_cast<Errc>(code) : Errc::failed;
}
Result<KeyCallOptions> taken_call(const cluster_call*);
// `name` is the field's name for errors. NULL gives no resources.
Result<Resources> taken_resources(const char* given, const char* name);
Result<Duration> taken_duration(std::int64_t milliseconds, const std::string& name);
Result<std::vector<Endpoint>> taken_endpoints(const char* given, const char* name);
Result<std::map<std::string, std::string>> taken_pairs(const cluster_pair*, std::size_t count,
                                                       const char* name);
// Copies the text as cluster_log_metrics does.
std::size_t give_text(const std::string& text, char* to, std::size_t capacity);
// Allocates a copy, which the host frees with cluster_text_free.
std::int32_t give_new_text(const std::string& content, char** out);

Pending failure(std::uint64_t tag, const Error&, std::int32_t kind = CLUSTER_EVENT_DONE);
Pending event_of(std::uint64_t tag, std::int32_t kind, std::uint64_t a = 0, std::uint64_t b = 0);
// Sets the event's items, which are copies or views into `kept`.
template <class Kept, class Item>
void set_items(Pending& pending, std::shared_ptr<Kept> kept, const std::vector<Item>& items) {
  pending.event.items = items.data();
  pending.event.item_count = items.size();
  pending.event.item_size = sizeof(Item);
  pending.items = std::move(kept);
}
// Sets the event's only item, which may point into `kept`.
template <class Kept, class Item>
void set_item(Pending& pending, std::shared_ptr<Kept> kept, const Item& item) {
  pending.event.items = &item;
  pending.event.item_count = 1;
  pending.event.item_size = sizeof(Item);
  pending.items = std::move(kept);
}
void set_text(Pending&, std::string text);
void set_bytes(Pending&, Bytes);
Pending entries_event(std::uint64_t tag, std::int32_t kind, std::vector<Entry> entries);
Pending leadership_event(std::uint64_t tag, const Leadership&);
cluster_key_value row_of(const KeyValue&);

inline std::uint64_t number(Position at) { return at.value(); }
inline std::uint64_t number(Revision at) { return at.value(); }
inline std::uint64_t number(const DeleteResult& done) { return done.deleted; }

// Ends a call with one event: the one that `make` makes of the result's value, or a failure.
template <class T, class Make>
std::int32_t answer(const std::shared_ptr<Queue>& queue, std::uint64_t tag, std::int32_t kind,
                    Op<T> op, Make make) {
  op.then([queue, tag, kind, make](Result<T> result) mutable {
    queue->push(result ? make(*std::move(result)) : failure(tag, result.error(), kind));
  });
  return CLUSTER_OK;
}
template <class T>
std::int32_t answer_number(const std::shared_ptr<Queue>& queue, std::uint64_t tag, Op<T> op) {
  return answer(queue, tag, CLUSTER_EVENT_DONE, std::move(op),
                [tag](const T& value) { return event_of(tag, CLUSTER_EVENT_DONE, number(value)); });
}
inline std::int32_t answer_done(const std::shared_ptr<Queue>& queue, std::uint64_t tag,
                                Op<void> op) {
  op.then([queue, tag](const Result<void>& done) {
    queue->push(done ? event_of(tag, CLUSTER_EVENT_DONE) : failure(tag, done.error()));
  });
  return CLUSTER_OK;
}

// Returns 0 if the handle is usable. Otherwise it stores the reason for cluster_error_text and
// returns its code.
template <class Handle>
std::int32_t refusal_of(const Handle* handle) {
  if (handle == nullptr) return refuse(Errc::invalid_argument, "a handle is NULL");
  if (!handle->queue->is_forked()) return CLUSTER_OK;
  return refuse(Errc::unsupported,
                "this process is a fork of the one that opened this: it has none of its threads; "
                "open your own here");
}
// The registry of a process that is not a member has no log.
std::int32_t refusal_of(const cluster_log*);
template <class Handle>
bool is_usable(const Handle* handle) {
  return refusal_of(handle) == CLUSTER_OK;
}

}  // namespace cluster::c

struct cluster_queue {
  std::shared_ptr<cluster::c::Queue> queue;
};

struct cluster_runtime {
  std::shared_ptr<cluster::c::Queue> queue;
  std::unique_ptr<cluster::LogSink> log_sink{};
  std::optional<cluster::Runtime> own;  // None: the runtime belongs to a simulated machine.
  cluster::Runtime* runtime = nullptr;
  cluster::testing::Node* node = nullptr;  // The simulated machine.
  bool is_managed = false;                 // Its certificates come from the cluster's own CA.
  std::optional<cluster::Credentials> credentials{};
  std::shared_ptr<cluster::Connections> connections{};  // Null: it opens its own ports.
  std::shared_ptr<cluster::c::DialEvents> dials{};
  std::shared_ptr<cluster::c::EnrollmentStops> enrollments{};  // Null unless it is managed.
};

struct cluster_log {
  std::shared_ptr<cluster::c::Queue> queue;
  std::shared_ptr<cluster::c::Followers> followers;  // Null: a state gets the entries.
  std::shared_ptr<std::atomic<bool>> is_closing = std::make_shared<std::atomic<bool>>(false);
  std::unique_ptr<cluster::c::Machine> machine;
  std::shared_ptr<cluster::c::StateFunctions> functions;
  std::unique_ptr<cluster::ReplicatedState> state;  // Calls `functions`.
  std::optional<cluster::Log> own;                  // None: the log belongs to a registry.
  cluster::Log* log = nullptr;                      // Null: the registry's process is not a member.

  ~cluster_log();
};

struct cluster_writer {
  std::shared_ptr<cluster::c::Queue> queue;
  cluster::Log::Writer writer;
};

struct cluster_registry {
  std::shared_ptr<cluster::c::Queue> queue;
  // Calls that wait for a lock or an election, by tag.
  struct Turns {
    std::mutex mutex;
    std::multimap<std::uint64_t, std::stop_source> stops;
  };
  std::shared_ptr<Turns> turns = std::make_shared<Turns>();
  std::optional<cluster::Registry> own;  // None: the registry belongs to a node.
  cluster::Registry* registry = nullptr;
  cluster_log log;
};

namespace cluster::c {
// Also sets the registry's log, if there is one.
void set_registry(cluster_registry&, std::shared_ptr<Queue>, Registry&);
}  // namespace cluster::c

struct cluster_lock {
  std::shared_ptr<cluster::c::Queue> queue;
  std::variant<cluster::Lock, cluster::Election> held;
};
