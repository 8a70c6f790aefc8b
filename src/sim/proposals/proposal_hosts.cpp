#include "sim/proposals/proposal_hosts.hpp"

#include <algorithm>
#include <chrono>

#include "base/bytes/byte_codec.hpp"

namespace cluster::sim {

template <class Base>
class ProposalHosts::State : public Base {
 public:
  State(ProposalHosts& hosts, LogMember& member)
      : hosts_(hosts), member_(member), replica_(hosts.replicas_[member.directory]) {}

  Result<Bytes> apply(const Entry& entry) override {
    if (hosts_.injects_failure(member_)) return Error{Errc::failed, "the simulated state failed"};
    if (entry.data.view().starts_with("command ") &&
        (entry.time != WallTime{}) != hosts_.plan_.has_times) {
      hosts_.history_.violated("the time at " + to_field(entry.position) + " ignores entry_times");
    }
    return hosts_.history_.apply(replica_.count++, entry);
  }

  Result<Bytes> answer_query(ByteView request) override {
    if (hosts_.plan_.is_durable && replica_.count != replica_.disk.back().count) {
      hosts_.history_.violated("a query saw an open transaction");
    }
    return Bytes(std::to_string(replica_.count) + std::string(request));
  }

  Result<SnapshotJob> begin_snapshot() override {
    const StateCheckpoint& stored = replica_.disk.back().checkpoint;
    ByteWriter out;
    out.number(replica_.count);
    out.number(stored.applied_end.value());
    out.text(stored.log_state.view());
    out.number(replica_.disk.back().sessions.size());
    for (const auto& [key, value] : replica_.disk.back().sessions) {
      out.text(key);
      out.text(value.view());
    }
    return SnapshotJob(
        [bytes = out.take()](SnapshotWriter& writer) { return writer.write(bytes); });
  }

  Result<void> restore(SnapshotReader& reader) override {
    std::string bytes;
    for (;;) {
      auto part = reader.read(256);
      if (!part) return std::move(part).error();
      if (part->empty()) break;
      bytes += part->view();
    }
    ByteReader in(bytes);
    Transaction restored{in.number(), {Position(in.number()), Bytes(in.text())}};
    for (std::size_t left = in.count(); left > 0; --left) {
      const ByteView key = in.text();
      restored.sessions.emplace(key, Bytes(in.text()));
    }
    CLUSTER_CHECK(in.is_sound() && in.at_end(), "a state gets the snapshot that a state wrote");
    replica_.count = restored.count;
    const bool is_durable = hosts_.plan_.is_durable;
    if (is_durable) replica_.disk = {restored};
    hosts_.cluster_->coverage().count(is_durable ? "a state on disk was restored"
                                                 : "a state was restored");
    return {};
  }

 protected:
  ProposalHosts& hosts_;
  LogMember& member_;
  Replica& replica_;
};

class ProposalHosts::DiskState final : public State<DurableState>, private SessionStore {
 public:
  using State::State;

  Result<StateCheckpoint> checkpoint() override { return replica_.disk.back().checkpoint; }
  Result<void> commit(const StateCheckpoint& reached) override {
    if (hosts_.injects_failure(member_)) return Error{Errc::failed, "the simulated state failed"};
    hosts_.history_.on_checkpoint(replica_.count, reached);
    replica_.disk.push_back({replica_.count, reached, replica_.disk.back().sessions});
    auto& sessions = replica_.disk.back().sessions;
    for (const SessionRecord& record : std::exchange(uncommitted_, {})) {
      sessions.erase(std::string(record.key.view()));
      if (!record.value.empty()) sessions.emplace(record.key.view(), record.value);
    }
    return {};
  }
  Result<void> sync() override {
    replica_.disk = {replica_.disk.back()};
    return {};
  }
  SessionStore* as_session_store() override {
    return hosts_.plan_.has_session_store ? this : nullptr;
  }

 private:
  Result<void> put_session(ByteView key, ByteView value) override {
    uncommitted_.push_back({Bytes(key), Bytes(value)});
    return {};
  }
  Result<std::vector<SessionRecord>> load_sessions() override {
    std::vector<SessionRecord> all;
    for (const auto& [key, value] : replica_.disk.back().sessions)
      all.push_back({Bytes(ByteView(key)), value});
    if (!all.empty()) hosts_.cluster_->coverage().count("sessions were loaded from a store");
    return std::vector(all.rbegin(), all.rend());
  }

  std::vector<SessionRecord> uncommitted_;
};

ReplicatedState* ProposalHosts::make_state(LogMember& member) {
  Replica& replica = replicas_[member.directory];
  const std::size_t kept = 1 + cluster_->random().below(replica.disk.size());
  if (kept < replica.disk.size()) cluster_->coverage().count("a state lost unsynced transactions");
  replica.disk.resize(kept);
  replica.count = replica.disk.back().count;
  if (plan_.is_durable) {
    replica.state = std::make_unique<DiskState>(*this, member);
  } else {
    replica.state = std::make_unique<State<ReplicatedState>>(*this, member);
  }
  return replica.state.get();
}

void ProposalHosts::configure(LogMember& member, LogOptions& log) {
  if (!plan_.has_slow_states) return;
  check_store(member);
  log.apply_on = replicas_[member.directory].thread = std::make_shared<StateThread>(*member.host);
  log.state_stall_timeout = std::chrono::milliseconds(400);
  member.disk.bytes_max = log.store_bytes_max = 64 << 10;
}

void ProposalHosts::hinder_state(LogMember& member, Time end) {
  if (member.is_down) return;
  World& world = cluster_->world();
  const std::shared_ptr<StateThread> thread = replicas_.at(member.directory).thread;
  const bool hangs = world.random().chance(1, 2);
  cluster_->coverage().count(hangs ? "a state hung" : "a state was slow");
  thread->set_delay(hangs ? StateThread::forever : std::chrono::milliseconds(150));
  const Duration lasts =
      between(world.random(), std::chrono::milliseconds(100), std::chrono::seconds(6));
  world.at(std::min(end, world.now() + lasts), [this, &member, thread] {
    check_store(member);
    const bool is_current = !member.is_down && replicas_.at(member.directory).thread == thread;
    const bool applies = is_current && !member.driver->core().acceptor().is_witness();
    if (applies && thread->waited() > std::chrono::seconds(1) &&
        member.driver->status().health->is_ready) {
      history_.violated(name_of(member) + " is ready although its state hangs");
    }
    thread->set_delay(Duration::zero());
  });
}

void ProposalHosts::check_store(const LogMember& member) {
  if (member.disk.has_overflowed)
    history_.violated(name_of(member) + " stopped at store_bytes_max");
}

void ProposalHosts::started(LogMember& member) {
  Replica& replica = replicas_.at(member.directory);
  Position reached = std::max(replica.disk.front().checkpoint.applied_end, Position(1));
  for (const auto& snapshot : member.snapshots.stored)
    reached = std::max(reached, snapshot.about.end);
  if (reached < member.disk.kept_from && !member.driver->core().acceptor().is_witness()) {
    history_.violated(name_of(member) + " dropped entries that its synced state does not cover");
  }
  replica.service = std::make_unique<replog::ClientService>(*member.host, member.listener,
                                                            replog::SharedPlace{}, *member.driver);
}

void ProposalHosts::leave(LogMember& member) { replicas_.at(member.directory).service.reset(); }

// States fail only early in a run, so that their members are restarted before the faults end.
bool ProposalHosts::injects_failure(LogMember& member) {
  World& world = cluster_->world();
  const bool is_early = world.now() < Time(std::chrono::seconds(4));
  if (!plan_.has_failing_states || !is_early || !world.random().chance(1, 300)) return false;
  cluster_->coverage().count("a state failed");
  world.after(std::chrono::milliseconds(700), [this, &member] {
    cluster_->crash(member);
    cluster_->start(member);
  });
  return true;
}

}  // namespace cluster::sim
