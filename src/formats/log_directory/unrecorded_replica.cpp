#include "formats/log_directory/unrecorded_replica.hpp"

#include <utility>

#include "replog/recovery/new_cluster.hpp"
#include "replog/storage/directory.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t trace_read_bytes = 8u << 20;

// The kept entries show these facts.
struct Traces {
  bool of_witness = false;
  bool of_data = false;        // It has data, or a role that keeps data.
  bool of_truncation = false;  // `Log::truncate` was called, which a log with a state refuses.

  void note(const LogEntry& entry, const Identity& identity) {
    const Value& value = entry.value;
    if (is_data(value.kind)) (value.is_payload_omitted ? of_witness : of_data) = true;
    if (value.kind == Kind::truncate) of_truncation = true;
    if (value.kind != Kind::config) return;
    const auto members = decode_configuration(value.data.view(), entry.position);
    const Member* self = members ? members->find(identity.member) : nullptr;
    if (self == nullptr || self->incarnation != identity.incarnation) return;
    (self->role == MemberRole::witness ? of_witness : of_data) = true;
  }
};

Result<Traces> traces_in(const Store& store, const Recovered& recovered) {
  Traces traces;
  for (Position at = recovered.kept_from;;) {
    auto read = store.read(at, no_end, trace_read_bytes);
    if (!read) return std::move(read).error();
    for (const LogEntry& entry : read->entries) traces.note(entry, store.identity());
    if (read->entries.empty() && !read->damaged) return traces;
    at = (read->damaged ? read->damaged : read->entries.back().position).next();
  }
}

}  // namespace

Result<ReplicaRecord> record_at_open(const std::string& directory, const Store& store,
                                     const Recovered& recovered, bool has_state) {
  ReplicaRecord record = recovered.configuration.record();
  if (record.exists()) return record;
  auto has_data = check_not_witness(directory, store, recovered, has_state);
  if (!has_data && has_data.error().code != Errc::invalid_argument) return has_data.error();
  record.was_witness = !has_data;
  return record;
}

Result<void> check_unrecorded_replica(const std::string& directory, const Store& store,
                                      const Recovered& recovered, bool has_state) {
  const Identity& identity = store.identity();
  const Error of_witness = witness_error(directory);
  const Member* self = recovered.configuration.find(identity.member);
  if (self != nullptr && self->incarnation == identity.incarnation) {
    return self->role == MemberRole::witness ? of_witness : Result<void>{};
  }
  // A removed witness is in no configuration, but its entries show what it was.
  auto traces = traces_in(store, recovered);
  if (!traces) return std::move(traces).error();
  if (traces->of_witness) return of_witness;
  const bool has_all_entries = recovered.kept_from == Position(1) || traces->of_truncation;
  if (traces->of_data || has_all_entries || has_state) return {};
  // A witness may begin at a position after its joining.
  auto snapshots = list_snapshots(directory + "/snapshots");
  if (!snapshots) return std::move(snapshots).error();
  if (!snapshots->empty()) return {};
  return Error{Errc::invalid_argument,
               directory +
                   " is a removed member's without any data, like a witness's; use another "
                   "member"};
}

Result<StateHome> infer_state_home(const std::string& directory, const Store& store,
                                   const Recovered& recovered) {
  if (always_has_state(store.identity().content)) return StateHome::snapshots;
  // Only a log that is opened with a state makes this folder.
  if (!has_directory(directory + "/snapshots")) return StateHome::none;
  auto traces = traces_in(store, recovered);
  if (!traces) return std::move(traces).error();
  if (traces->of_truncation) return StateHome::none;
  const auto snapshot = newest_snapshot(directory, recovered.kept_from);
  return snapshot && *snapshot ? StateHome::snapshots : StateHome::elsewhere;
}

}  // namespace cluster::replog
