#include "replog/state/state_calls.hpp"

#include <string>
#include <utility>

#include "replog/protocol/only_data.hpp"
#include "replog/state/guarded_call.hpp"

namespace cluster::replog {
namespace {

Error was_closed() { return {Errc::closed, "the log was closed"}; }

Error needs_replicated_state(const std::string& what) {
  return {Errc::unsupported,
          what + " is for a ReplicatedState: set LogOptions::state instead of state_machine"};
}

// A state that has closed the log in one call gets no other.
class SessionStoreWhileOpen final : public SessionStore {
 public:
  SessionStoreWhileOpen(SessionStore& store, const StateCalls& calls)
      : store_(store), calls_(calls) {}

  Result<void> put_session(ByteView key, ByteView value) override {
    if (calls_.is_closed()) return was_closed();
    return store_.put_session(key, value);
  }
  Result<std::vector<SessionRecord>> load_sessions() override {
    if (calls_.is_closed()) return was_closed();
    return store_.load_sessions();
  }

 private:
  SessionStore& store_;
  const StateCalls& calls_;
};

}  // namespace

StateCalls::StateCalls(const LogOptions& options, StateOwner owner, SessionLimits limits,
                       std::shared_ptr<SnapshotShelf> shelf)
    : machine_(options.state_machine),
      state_(options.state),
      durable_(durable_state(options)),
      owner_(owner),
      limits_(limits),
      shelf_(std::move(shelf)),
      sessions_(limits) {}

Result<std::vector<ProposalOutcome>> StateCalls::apply(const std::vector<EntryGroup>& batch,
                                                       const StatePlace& place, bool reports) {
  note_call("apply");
  if (machine_ != nullptr) {
    auto applied = guarded_call([&] { return apply_to_machine(batch); });
    if (applied) return std::vector<ProposalOutcome>();
    return state_error("apply the entries from " + to_field(batch.front().first), applied.error());
  }
  OutcomeBatch outcomes(reports ? distance(batch.front().first, batch.back().end()) : 0);
  for (const EntryGroup& group : batch) {
    Position at;
    auto applied =
        guarded_call([&] { return apply_to_state(group, at, reports ? &outcomes : nullptr); });
    if (!applied) return state_error("apply entry " + to_field(at), applied.error());
    if (is_closed()) return was_closed();
  }
  count_sessions();
  if (auto committed = commit(place); !committed) return std::move(committed).error();
  return std::move(outcomes).finish();
}

Result<void> StateCalls::apply_to_machine(const std::vector<EntryGroup>& batch) {
  std::uint64_t cost = 0;
  std::vector<Entry> shown;
  shown.reserve(distance(batch.front().first, batch.back().end()));
  for (const EntryGroup& group : batch) {
    for (Position at = group.first; at < group.end(); at = at.next()) {
      const ValueView& value = group.view(at);
      if (!is_for_state(value)) continue;
      if (value.kind == Kind::proposal)
        return needs_replicated_state("the proposal at " + to_field(at));
      cost += value.cost();
      auto data = appended_data(group.entry(at).value);
      if (!data) return std::move(data).error();
      shown.push_back({at, *std::move(data)});
    }
  }
  opaque_entries_ = shown.size();
  machine_->apply(shown);
  note_applied(cost);
  opaque_entries_ = 0;
  return {};
}

// After an error, `at` is the entry that has caused it.
Result<void> StateCalls::apply_to_state(const EntryGroup& group, Position& at,
                                        OutcomeBatch* outcomes) {
  std::optional<SessionEntry> head = group.values.session_head();
  const auto apply_proposal = [&](const ValueView& value) {
    Entry entry{at, group.values.share(value.data)};
    if (!head) return sessions_.apply(entry, *state_);
    head->command = value.data;
    auto outcome = sessions_.apply(std::move(entry), *head, *state_);
    head->sequence += 1;
    return outcome;
  };
  for (at = group.first; at < group.end() && !is_closed(); at = at.next()) {
    const ValueView& value = group.view(at);
    if (!is_for_state(value)) continue;
    if (value.kind == Kind::proposal) {
      auto outcome = apply_proposal(value);
      if (!outcome) return std::move(outcome).error();
      if (outcomes != nullptr) outcomes->add(*std::move(outcome));
    } else {
      auto data = appended_data(group.entry(at).value);
      if (!data) return std::move(data).error();
      auto result = state_->apply(Entry{at, *std::move(data), sessions_.time()});
      if (!result) return std::move(result).error();
    }
    note_applied(value.cost());
  }
  return {};
}

Result<void> StateCalls::commit(const StatePlace& place) {
  if (durable_ == nullptr || committed_.applied_end == place.end) return {};
  note_call("put_session");
  auto saved = guarded_call([&] { return save_sessions(); });
  if (!saved) return state_error("store its sessions", saved.error());
  if (is_closed()) return was_closed();
  committed_ = encode_checkpoint({owner_, place, *std::move(saved)});
  note_call("commit");
  auto done = guarded_call([&] { return durable_->commit(committed_); });
  if (!done) return state_error("commit at position " + to_field(place.end), done.error());
  return {};
}

Result<void> StateCalls::sync(const StatePlace& place) {
  if (durable_ == nullptr) return {};
  if (auto committed = commit(place); !committed) return committed;
  if (is_closed()) return was_closed();
  note_call("sync");
  auto synced = guarded_call([&] { return durable_->sync(); });
  if (!synced) return state_error("sync", synced.error());
  if (is_closed()) return was_closed();
  note_call("estimate_state_bytes");
  const auto size =
      guarded_call([&] { return Result<std::uint64_t>(durable_->estimate_state_bytes()); });
  synced_state_bytes_ = size ? *size : 0;
  return {};
}

Result<void> StateCalls::begin_snapshot() {
  note_call("begin_snapshot");
  auto job = guarded_call(
      [&] { return machine_ != nullptr ? machine_->begin_snapshot() : state_->begin_snapshot(); });
  if (!job) return std::move(job).error();
  if (is_closed()) return was_closed();
  if (!*job) return Error{Errc::invalid_argument, "begin_snapshot returned an empty job"};
  job_ = *std::move(job);
  if (durable_ != nullptr) {
    head_ = {SnapshotHead::Content::checkpoint, committed_.log_state};
    return {};
  }
  // Until the first proposal, members that still have a `StateMachine` can use the snapshot.
  head_.body = sessions_.encode();
  head_.content =
      head_.body.empty() ? SnapshotHead::Content::none : SnapshotHead::Content::sessions;
  return {};
}

Result<SnapshotOffered> StateCalls::write_snapshot(const SnapshotOffered& about, Time now) {
  SnapshotJob job = std::exchange(job_, nullptr);
  if (is_cancelled_) return was_closed();
  const SnapshotHead head = std::exchange(head_, {});
  auto made = write_state_snapshot({*shelf_, is_cancelled_}, about, head, std::move(job));
  if (made) shelf_->clear_up(now);
  return made;
}

Result<void> StateCalls::restore(const SnapshotOffered& snapshot) {
  note_call("restore");
  auto use = [&](const SnapshotHead& head, SnapshotReader& reader) -> Result<void> {
    if (state_ != nullptr) return restore_state(snapshot.end, head, reader);
    if (head.content != SnapshotHead::Content::none) return needs_replicated_state("it");
    return machine_->restore(reader);
  };
  auto restored =
      read_state_snapshot({*shelf_, is_cancelled_, state_ != nullptr}, snapshot.id, use);
  if (!restored) {
    return state_error("restore the snapshot to " + to_field(snapshot.end), restored.error());
  }
  return complete_restore(snapshot);
}

Result<void> StateCalls::complete_restore(const SnapshotOffered& snapshot) {
  if (is_closed()) return was_closed();
  // The snapshot may be another log's backup, or have no checkpoint, so the state gets a new one.
  committed_ = {};
  auto synced = sync({snapshot.end, snapshot.term, snapshot.configuration});
  return synced && durable_ != nullptr ? shelf_->files().mark_state_incomplete(false) : synced;
}

Result<void> StateCalls::restore_state(Position end, const SnapshotHead& head,
                                       SnapshotReader& reader) {
  const bool has_checkpoint = head.content == SnapshotHead::Content::checkpoint;
  const StateCheckpoint expected{end, head.body};
  Bytes sessions = head.body;
  if (has_checkpoint) {
    auto checkpoint = decode_checkpoint(expected);
    if (!checkpoint) return std::move(checkpoint).error();
    sessions = checkpoint->sessions;
  }
  if (auto can = SessionTable::check_readable(sessions.view(), session_store()); !can) return can;
  if (auto restored = state_->restore(reader); !restored) return restored;
  if (is_closed()) return {};
  if (durable_ == nullptr) return load_sessions(sessions.view());
  note_call("checkpoint");
  auto found = durable_->checkpoint();
  if (!found) return std::move(found).error();
  if (!has_checkpoint || *found == expected) return load_sessions(sessions.view());
  return Error{Errc::corrupt, "afterwards it has another checkpoint, of position " +
                                  to_field(found->applied_end) +
                                  "; a snapshot must hold the data and the checkpoint as they were "
                                  "when begin_snapshot was called"};
}

Result<void> StateCalls::export_snapshot(const StateExport& wanted, const StatePlace& place) {
  if (is_cancelled_) return was_closed();
  auto used = wanted.use(place, [this](SnapshotWriter& out) { return write_copy(out); });
  job_ = nullptr;
  return used;
}

bool StateCalls::is_snapshot_sound(std::uint64_t id) const {
  auto file = shelf_->files().open(id);
  while (file && !is_cancelled_) {
    const auto part = (*file)->read(1u << 20);
    if (!part || part->empty()) return part.has_value();
  }
  return false;
}

Result<Callback> StateCalls::read_snapshot(std::uint64_t id,
                                           const runtime::BackgroundRestore::Job& job) {
  Result<Callback> install = was_closed();
  auto use = [&](const SnapshotHead& head, SnapshotReader& reader) -> Result<void> {
    if (head.content != SnapshotHead::Content::none) return needs_replicated_state("the snapshot");
    install = job(reader);
    return install ? Result<void>{} : install.error();
  };
  auto read = read_state_snapshot({*shelf_, is_cancelled_}, id, use);
  if (!read) return std::move(read).error();
  return install;
}

Result<void> StateCalls::load_sessions(ByteView bytes) {
  if (is_closed()) return was_closed();
  note_call("load_sessions");
  auto table = guarded_call([&] { return SessionTable::decode(bytes, limits_, session_store()); });
  if (!table) return std::move(table).error();
  use_sessions(*std::move(table));
  return {};
}

void StateCalls::use_sessions(SessionTable table) {
  sessions_ = std::move(table);
  sessions_.set_limits(limits_);
  count_sessions();
}

Result<Bytes> StateCalls::save_sessions() {
  if (SessionStore* store = session_store()) {
    SessionStoreWhileOpen guarded(*store, *this);
    return sessions_.save(guarded);
  }
  Bytes whole = sessions_.encode();
  inline_session_bytes_.store(whole.size(), std::memory_order_relaxed);
  return whole;
}

SessionStore* StateCalls::session_store() const {
  return durable_ != nullptr ? durable_->as_session_store() : nullptr;
}

QueryAnswer StateCalls::answer(ByteView request) {
  note_call("answer_query");
  auto data = guarded_call([&] { return state_->answer_query(request); });
  answers_.fetch_add(1, std::memory_order_relaxed);
  if (!data) {
    Error why = std::move(data).error();
    if (why.code == Errc::ok || why.code > errc_last) why.code = Errc::failed;
    return {.error = std::move(why)};
  }
  if (data->size() <= entry_size_limit) return {.data = *std::move(data)};
  return {.error =
              Error{Errc::too_large, "an answer of " + std::to_string(data->size()) +
                                         " bytes is over the limit of 16 MiB; query it in parts"}};
}

void StateCalls::count_sessions() {
  key_count_.store(sessions_.keys(), std::memory_order_relaxed);
  session_count_.store(sessions_.sessions(), std::memory_order_relaxed);
  result_bytes_.store(sessions_.result_bytes(), std::memory_order_relaxed);
}

}  // namespace cluster::replog
