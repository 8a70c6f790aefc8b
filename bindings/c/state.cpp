#include "bindings/c/state.hpp"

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

namespace cluster::c {
namespace {

Error detached_error() { return {Errc::closed, "the state was detached from its log"}; }

template <class Interface>
class ForeignState : public Interface {
 public:
  explicit ForeignState(std::shared_ptr<StateFunctions> functions)
      : functions_(std::move(functions)) {}

  Result<Bytes> apply(const Entry& entry) override { return functions_->apply(entry); }
  Result<SnapshotJob> begin_snapshot() override { return functions_->begin_snapshot(); }
  Result<void> restore(SnapshotReader& reader) override { return functions_->restore(reader); }

 protected:
  const std::shared_ptr<StateFunctions> functions_;
};

class ForeignDurableState final : public ForeignState<DurableState> {
 public:
  using ForeignState::ForeignState;

  Result<StateCheckpoint> checkpoint() override { return functions_->checkpoint(); }
  Result<void> commit(const StateCheckpoint& at) override { return functions_->commit(at); }
  Result<void> sync() override { return functions_->sync(); }
};

}  // namespace

std::unique_ptr<ReplicatedState> state_calling(std::shared_ptr<StateFunctions> functions) {
  if (functions->is_durable()) return std::make_unique<ForeignDurableState>(std::move(functions));
  return std::make_unique<ForeignState<ReplicatedState>>(std::move(functions));
}

Result<std::shared_ptr<StateFunctions>> StateFunctions::take(const cluster_state* given) {
  auto table = taken(given, cluster_state CLUSTER_STATE_INIT, "cluster_state");
  if (!table) return std::move(table).error();
  if (!table->apply || !table->begin_snapshot || !table->write_snapshot || !table->restore) {
    return Error{
        Errc::invalid_argument,
        "cluster_state lacks a function; set apply, begin_snapshot, write_snapshot and restore"};
  }
  const bool has_any = table->checkpoint || table->commit || table->sync;
  if (has_any && !(table->checkpoint && table->commit && table->sync)) {
    return Error{Errc::invalid_argument,
                 "cluster_state has only some of checkpoint, commit and sync; set all or none"};
  }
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

Result<Bytes> StateFunctions::apply(const Entry& entry) {
  Bytes result;
  auto applied = call("apply", [&] {
    const cluster_entry row{entry.position.value(), slice(entry.data.view())};
    cluster_slice out{};
    const std::int32_t code = table_.apply(table_.context, &row, &out);
    if (code == CLUSTER_OK && out.size > 0) result = Bytes(view(out));
    return code;
  });
  if (!applied) return std::move(applied).error();
  return result;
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
  if (to->is_detached) to->status = detached_error();
  if (to->status && !view(data).empty()) to->status = to->writer.write(view(data));
  return to->status ? CLUSTER_OK : refuse(to->status.error());
}

int32_t cluster_state_read(cluster_state_reader* from, void* to, size_t capacity, size_t* count) {
  if (from == nullptr || to == nullptr || capacity == 0 || count == nullptr) {
    return refuse(Errc::invalid_argument, "give a reader, room for at least one byte, and `count`");
  }
  *count = 0;
  if (from->is_detached) from->status = detached_error();
  if (!from->status) return refuse(from->status.error());
  constexpr std::size_t part_bytes_max = 1 << 20;  // Bounds the intermediate copy.
  auto part = from->reader.read(std::min(capacity, part_bytes_max));
  if (!part) {
    from->status = part.error();
    return refuse(part.error());
  }
  *count = part->view().copy(static_cast<char*>(to), capacity);
  return CLUSTER_OK;
}
