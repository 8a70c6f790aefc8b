#include "bindings/c/state.hpp"

#include <algorithm>

using namespace cluster;
using namespace cluster::c;

// Both streams keep their error, so that it counts even if the host ignores it.
struct cluster_state_writer {
  SnapshotWriter& writer;
  const std::atomic<bool>& is_detached;
  Result<void> status{};
};

struct cluster_state_reader {
  SnapshotReader& reader;
  const std::atomic<bool>& is_detached;
  Result<void> status{};
};

struct cluster_session_list {
  std::vector<SessionRecord> records;
};

namespace cluster::c {
namespace {

constexpr std::size_t stream_part_bytes_max = 1 << 20;  // Bounds the intermediate copies.

Error detached_error() { return {Errc::closed, "the state was detached from its log"}; }

Result<void> check_state_table(const cluster_state& table) {
  if (!(table.apply || table.apply_timed) || !table.begin_snapshot || !table.write_snapshot ||
      !table.restore) {
    return Error{
        Errc::invalid_argument,
        "cluster_state lacks a function; set apply, begin_snapshot, write_snapshot and restore"};
  }
  const auto incomplete = [](const std::string& names) {
    return Error{Errc::invalid_argument,
                 "cluster_state has only some of " + names + "; set all or none"};
  };
  if (!table.checkpoint != !table.commit || !table.checkpoint != !table.sync) {
    return incomplete("checkpoint, commit and sync");
  }
  if (!table.link_files != !table.adopt_files ||
      !table.link_files != text(table.transfer_directory).empty()) {
    return incomplete("transfer_directory, link_files and adopt_files");
  }
  if (!table.put_session != !table.load_sessions) {
    return incomplete("put_session and load_sessions");
  }
  if (!table.checkpoint && (table.link_files || table.put_session || table.estimate_state_bytes ||
                            table.discard_outdated_state)) {
    return Error{Errc::invalid_argument,
                 "only a durable state can have files, sessions, estimate_state_bytes or "
                 "discard_outdated_state; give it checkpoint, commit and sync"};
  }
  return {};
}

template <class Interface>
class ForeignState : public Interface {
 public:
  explicit ForeignState(std::shared_ptr<StateFunctions> functions)
      : functions_(std::move(functions)) {}

  Result<Bytes> apply(const Entry& entry) override { return functions_->apply(entry); }
  Result<SnapshotJob> begin_snapshot() override { return functions_->begin_snapshot(); }
  Result<void> restore(SnapshotReader& reader) override { return functions_->restore(reader); }
  Result<Bytes> answer_query(ByteView request) override {
    return functions_->answer_query(request);
  }

 protected:
  const std::shared_ptr<StateFunctions> functions_;
};

class ForeignDurableState final : public ForeignState<DurableState>,
                                  public StateFiles,
                                  public SessionStore {
 public:
  using ForeignState::ForeignState;

  Result<StateCheckpoint> checkpoint() override { return functions_->checkpoint(); }
  Result<void> commit(const StateCheckpoint& at) override { return functions_->commit(at); }
  Result<void> sync() override { return functions_->sync(); }
  std::uint64_t estimate_state_bytes() override { return functions_->estimate_state_bytes(); }
  Result<void> discard_outdated_state() override { return functions_->discard_outdated_state(); }

  StateFiles* as_state_files() override { return functions_->has_files() ? this : nullptr; }
  std::string transfer_directory() override { return functions_->transfer_directory(); }
  Result<void> link_files(const std::string& directory) override {
    return functions_->link_files(directory);
  }
  Result<void> adopt_files(const std::string& directory) override {
    return functions_->adopt_files(directory);
  }

  SessionStore* as_session_store() override { return functions_->has_sessions() ? this : nullptr; }
  Result<void> put_session(ByteView key, ByteView value) override {
    return functions_->put_session(key, value);
  }
  Result<std::vector<SessionRecord>> load_sessions() override {
    return functions_->load_sessions();
  }
};

}  // namespace

std::unique_ptr<ReplicatedState> state_calling(std::shared_ptr<StateFunctions> functions) {
  if (functions->is_durable()) return std::make_unique<ForeignDurableState>(std::move(functions));
  return std::make_unique<ForeignState<ReplicatedState>>(std::move(functions));
}

Result<std::shared_ptr<StateFunctions>> StateFunctions::take(const cluster_state* given) {
  auto table = taken(given, cluster_state CLUSTER_STATE_INIT, "cluster_state");
  if (!table) return std::move(table).error();
  if (auto checked = check_state_table(*table); !checked) return std::move(checked).error();
  return std::make_shared<StateFunctions>(*table);
}

template <class Function>
Result<void> StateFunctions::call(const char* name, Function function) {
  std::shared_lock lock(running_);
  if (is_detached_) return detached_error();
  if (!error_text().empty()) refuse(Errc::ok, "");  // An older text must not explain a new error.
  const std::int32_t code = function();
  if (code == CLUSTER_OK) return {};
  return Error{taken_error(code), error_text().empty()
                                      ? std::string(name) + " returned " + std::to_string(code)
                                      : error_text()};
}

template <class Function>
Result<Bytes> StateFunctions::call_for_bytes(const char* name, Function function) {
  Bytes result;
  auto called = call(name, [&] {
    cluster_slice out{};
    const std::int32_t code = function(&out);
    if (code == CLUSTER_OK && out.size > 0) result = Bytes(view(out));
    return code;
  });
  if (!called) return std::move(called).error();
  return result;
}

Result<Bytes> StateFunctions::apply(const Entry& entry) {
  const cluster_entry row{entry.position.value(), slice(entry.data.view())};
  return call_for_bytes("apply", [&](cluster_slice* out) {
    if (!table_.apply_timed) return table_.apply(table_.context, &row, out);
    return table_.apply_timed(table_.context, &row, entry.time.time_since_epoch().count(), out);
  });
}

Result<SnapshotJob> StateFunctions::begin_snapshot() {
  View at;
  auto begun = call("begin_snapshot", [&] {
    void* made = nullptr;
    const std::int32_t code = table_.begin_snapshot(table_.context, &made);
    std::lock_guard lock(views_mutex_);
    if (code == CLUSTER_OK) at = views_.insert(views_.end(), made);
    return code;
  });
  if (!begun) return std::move(begun).error();
  // The last copy of the job releases the view, even if the job never runs.
  std::shared_ptr<void> hold(nullptr,
                             [self = shared_from_this(), at](void*) { self->release(at); });
  return SnapshotJob([this, at, hold](SnapshotWriter& writer) { return write(at, writer); });
}

Result<void> StateFunctions::write(View at, SnapshotWriter& writer) {
  cluster_state_writer to{writer, is_detached_};
  auto written =
      call("write_snapshot", [&] { return table_.write_snapshot(table_.context, *at, &to); });
  return to.status ? written : to.status;
}

void StateFunctions::release(View at) {
  std::shared_lock running(running_);
  if (is_detached_) return;
  if (table_.release_snapshot) table_.release_snapshot(table_.context, *at);
  std::lock_guard lock(views_mutex_);
  views_.erase(at);
}

Result<void> StateFunctions::restore(SnapshotReader& reader) {
  cluster_state_reader from{reader, is_detached_};
  auto restored = call("restore", [&] { return table_.restore(table_.context, &from); });
  return from.status ? restored : from.status;
}

Result<StateCheckpoint> StateFunctions::checkpoint() {
  StateCheckpoint stored;
  auto found = call("checkpoint", [&] {
    cluster_checkpoint out{};
    const std::int32_t code = table_.checkpoint(table_.context, &out);
    if (code == CLUSTER_OK) stored = {Position(out.applied_end), Bytes(view(out.log_state))};
    return code;
  });
  if (!found) return std::move(found).error();
  return stored;
}

Result<void> StateFunctions::commit(const StateCheckpoint& at) {
  const cluster_checkpoint row{at.applied_end.value(), slice(at.log_state.view())};
  return call("commit", [&] { return table_.commit(table_.context, &row); });
}

Result<void> StateFunctions::sync() {
  return call("sync", [&] { return table_.sync(table_.context); });
}

Result<Bytes> StateFunctions::answer_query(ByteView request) {
  if (!table_.answer_query) {
    return Error{Errc::unsupported,
                 "this log's state does not implement answer_query; in Python and Go, make it a "
                 "QueryableState"};
  }
  return call_for_bytes("answer_query", [&](cluster_slice* out) {
    return table_.answer_query(table_.context, slice(request), out);
  });
}

std::uint64_t StateFunctions::estimate_state_bytes() {
  if (!table_.estimate_state_bytes) return 0;
  std::uint64_t bytes = 0;
  auto estimated = call("estimate_state_bytes",
                        [&] { return table_.estimate_state_bytes(table_.context, &bytes); });
  return estimated ? bytes : 0;
}

Result<void> StateFunctions::discard_outdated_state() {
  if (!table_.discard_outdated_state) {
    return Error{Errc::unsupported,
                 "this log's state does not implement discard_outdated_state; in Python and Go, "
                 "make it a DiscardableState"};
  }
  return call("discard_outdated_state",
              [&] { return table_.discard_outdated_state(table_.context); });
}

Result<void> StateFunctions::link_files(const std::string& directory) {
  return call("link_files", [&] { return table_.link_files(table_.context, directory.c_str()); });
}

Result<void> StateFunctions::adopt_files(const std::string& directory) {
  return call("adopt_files", [&] { return table_.adopt_files(table_.context, directory.c_str()); });
}

Result<void> StateFunctions::put_session(ByteView key, ByteView value) {
  return call("put_session",
              [&] { return table_.put_session(table_.context, slice(key), slice(value)); });
}

Result<std::vector<SessionRecord>> StateFunctions::load_sessions() {
  cluster_session_list list;
  auto loaded = call("load_sessions", [&] { return table_.load_sessions(table_.context, &list); });
  if (!loaded) return std::move(loaded).error();
  return std::move(list.records);
}

void StateFunctions::detach() {
  is_detached_ = true;
  std::lock_guard lock(running_);
  for (void* one : std::exchange(views_, {})) {
    if (table_.release_snapshot) table_.release_snapshot(table_.context, one);
  }
}

}  // namespace cluster::c

void cluster_log_detach_state(cluster_log* log) {
  if (is_usable(log) && log->functions) log->functions->detach();
}

int32_t cluster_state_fail(const char* why) { return refuse(Errc::failed, text(why)); }

int32_t cluster_state_write(cluster_state_writer* to, cluster_slice data) {
  if (to == nullptr) return refuse(Errc::invalid_argument, "the snapshot's writer is NULL");
  const ByteView bytes = view(data);
  for (std::size_t at = 0; to->status && !to->is_detached && at < bytes.size();
       at += stream_part_bytes_max) {
    to->status = to->writer.write(bytes.substr(at, stream_part_bytes_max));
  }
  if (to->is_detached) to->status = detached_error();
  return to->status ? CLUSTER_OK : refuse(to->status.error());
}

int32_t cluster_state_read(cluster_state_reader* from, void* to, size_t capacity, size_t* count) {
  if (from == nullptr || to == nullptr || capacity == 0 || count == nullptr) {
    return refuse(Errc::invalid_argument, "give a reader, room for at least one byte, and `count`");
  }
  *count = 0;
  if (from->is_detached) from->status = detached_error();
  if (!from->status) return refuse(from->status.error());
  auto part = from->reader.read(std::min(capacity, stream_part_bytes_max));
  if (!part) {
    from->status = part.error();
    return refuse(part.error());
  }
  *count = part->view().copy(static_cast<char*>(to), capacity);
  return CLUSTER_OK;
}

int32_t cluster_session_list_add(cluster_session_list* list, cluster_slice key,
                                 cluster_slice value) {
  if (list == nullptr) return refuse(Errc::invalid_argument, "the list of sessions is NULL");
  list->records.push_back({Bytes(view(key)), Bytes(view(value))});
  return CLUSTER_OK;
}
