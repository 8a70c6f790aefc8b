#include "bindings/c/handles.hpp"
#include "cluster/client/json.hpp"
#include "cluster/types.hpp"

namespace cluster::c {
namespace {

thread_local std::string last_error;
thread_local std::string last_reason;

Error in_field(const char* name, Error error) {
  error.context = std::string(name) + ": " + error.context;
  return error;
}

}  // namespace

std::int32_t refuse(Error error) {
  last_reason = error.reason.empty() ? "" : record_to_json(error.reason);
  last_error = std::move(error.context);
  return static_cast<std::int32_t>(error.code);
}

std::int32_t refuse(Errc code, std::string context) {
  return refuse(Error{code, std::move(context)});
}

const std::string& error_text() { return last_error; }
const std::string& error_reason() { return last_reason; }

Result<KeyCallOptions> taken_call(const cluster_call* given) {
  auto call = taken(given, cluster_call CLUSTER_CALL_INIT, "cluster_call");
  if (!call) return std::move(call).error();
  if (call->timeout_ms < 0) {
    return Error{Errc::invalid_argument, "cluster_call.timeout_ms is " +
                                             std::to_string(call->timeout_ms) +
                                             "; give a time, or 0 for the default"};
  }
  KeyCallOptions options;
  options.space = std::string(view(call->space));
  options.is_local = call->is_local != 0;
  options.call.timeout = std::chrono::milliseconds(call->timeout_ms);
  return options;
}

Result<Duration> taken_duration(std::int64_t milliseconds, const std::string& name) {
  constexpr std::int64_t century = std::int64_t{100} * 365 * 24 * 3600 * 1000;
  if (milliseconds < 0) {
    return Error{Errc::invalid_argument, name + " is " + std::to_string(milliseconds) +
                                             "; give a time, or 0 for the default"};
  }
  return Duration(std::chrono::milliseconds(std::min(milliseconds, century)));
}

Result<Resources> taken_resources(const char* given, const char* name) {
  if (given == nullptr) return Resources();
  auto resources = Resources::parse(given);
  if (!resources) return in_field(name, resources.error());
  return resources;
}

Result<std::vector<Endpoint>> taken_endpoints(const char* given, const char* name) {
  if (given == nullptr) return std::vector<Endpoint>();
  auto endpoints = parse_endpoints(given);
  if (!endpoints) return in_field(name, endpoints.error());
  return endpoints;
}

Result<std::map<std::string, std::string>> taken_pairs(const cluster_pair* given, std::size_t count,
                                                       const char* name) {
  std::map<std::string, std::string> pairs;
  for (std::size_t i = 0; i < count; ++i) {
    if (given == nullptr || given[i].name == nullptr || given[i].value == nullptr) {
      return Error{Errc::invalid_argument, std::string(name) + " has a name or a value that is " +
                                               "NULL, or is NULL itself and counts " +
                                               std::to_string(count)};
    }
    pairs[given[i].name] = given[i].value;
  }
  return pairs;
}

std::size_t give_text(const std::string& text, char* to, std::size_t capacity) {
  if (to == nullptr || capacity == 0) return text.size();
  to[text.copy(to, capacity - 1)] = '\0';
  return text.size();
}

std::int32_t give_new_text(const std::string& content, char** out) {
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  *out = new char[content.size() + 1];
  give_text(content, *out, content.size() + 1);
  return CLUSTER_OK;
}

Pending event_of(std::uint64_t tag, std::int32_t kind, std::uint64_t a, std::uint64_t b) {
  Pending pending;
  pending.event.tag = tag;
  pending.event.kind = kind;
  pending.event.a = a;
  pending.event.b = b;
  return pending;
}

void set_text(Pending& pending, std::string text) {
  auto kept = std::make_shared<std::string>(std::move(text));
  pending.event.items = kept->c_str();
  pending.event.item_count = kept->size();
  pending.event.item_size = 1;
  pending.items = kept;
}

void set_bytes(Pending& pending, Bytes bytes) {
  auto kept = std::make_shared<Bytes>(std::move(bytes));
  pending.event.items = kept->data();
  pending.event.item_count = kept->size();
  pending.event.item_size = 1;
  pending.items = std::move(kept);
}

Pending failure(std::uint64_t tag, const Error& error, std::int32_t kind) {
  Pending pending = event_of(tag, kind);
  pending.event.error = static_cast<std::int32_t>(error.code);
  pending.event.outcome = static_cast<std::int32_t>(error.outcome);
  // `cluster_event_reason` finds the reason behind the text.
  set_text(pending,
           error.context + '\0' + (error.reason.empty() ? "" : record_to_json(error.reason)));
  pending.event.item_count = error.context.size();
  return pending;
}

Pending entries_event(std::uint64_t tag, std::int32_t kind, std::vector<Entry> entries) {
  struct Kept {
    std::vector<Entry> entries;
    std::vector<cluster_entry> rows;
  };
  auto kept = std::make_shared<Kept>();
  kept->entries = std::move(entries);
  kept->rows.reserve(kept->entries.size());
  Pending pending = event_of(tag, kind);
  for (const Entry& entry : kept->entries) {
    kept->rows.push_back({entry.position.value(), slice(entry.data.view())});
    pending.bytes += entry.data.size() + sizeof(cluster_entry);
  }
  set_items(pending, kept, kept->rows);
  return pending;
}

Pending leadership_event(std::uint64_t tag, const Leadership& leadership) {
  Pending pending =
      event_of(tag, CLUSTER_EVENT_LEADERSHIP, leadership.term, leadership.leader.value());
  if (leadership.is_self) pending.event.flags = CLUSTER_FLAG_SELF;
  return pending;
}

cluster_key_value row_of(const KeyValue& key) {
  return {slice(key.key), slice(key.value.view()), key.created.value(), key.modified.value(),
          key.version,    key.lease.value()};
}

}  // namespace cluster::c
