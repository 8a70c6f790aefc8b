// Hosts the log's core: connects it with the network, the disk, the state machine and the callers.
// Lives on the node thread; src/replog/log.cpp is its interface for every other thread.
//
// The parts in src/replog/driver/ do the work, and each owns its data. This class passes calls,
// messages and the core's actions to them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "cluster/log.hpp"
#include "replog/driver/command_calls.hpp"
#include "replog/driver/core_runner.hpp"
#include "replog/driver/disk_monitor.hpp"
#include "replog/driver/flow_control.hpp"
#include "replog/driver/log_reader.hpp"
#include "replog/driver/member_moves.hpp"
#include "replog/driver/observers.hpp"
#include "replog/driver/open_appends.hpp"
#include "replog/driver/proposals.hpp"
#include "replog/driver/replica_health.hpp"
#include "replog/driver/snapshots.hpp"
#include "replog/driver/writer_queue.hpp"
#include "replog/scrubber.hpp"
#include "replog/sessions/query_answer.hpp"

namespace cluster::replog {

// Sizes that only a simulation has reason to change: small ones exercise every path that large logs
// take.
struct DriverLimits {
  std::size_t window_bytes = 4u << 20;
  std::size_t answer_bytes_max = 1u << 20;
  std::size_t snapshot_chunk_bytes = 512u << 10;
  // Entries that a witness keeps, since it has no snapshots that would allow truncation.
  std::uint64_t witness_entries = 1u << 16;
  PipelineLimits pipeline;
  // While more than this waits for the disk, entries from other members are dropped (they send them
  // again), and a leader proposes nothing.
  std::size_t unsynced_bytes_max = 64u << 20;
  // Limit of one group; a single submission may be larger.
  std::size_t group_bytes_max = 8u << 20;
  ScrubberOptions scrubber;                       // The rate comes from LogOptions.
  Duration rest_probe = std::chrono::minutes(5);  // See `Core::probe`.
  SessionLimits sessions;
  std::size_t unapplied_bytes_max = 64u << 20;  // See `FlowControl`.
};

class ClientRouter;
class SharedLogs;

// Place of a log that shares its host with others.
struct SharedPlace {
  SharedLogs* logs = nullptr;  // Null: the log is alone. Must outlive the driver.
  LogId log;
  ClientRouter* clients = nullptr;
};

class Driver final : private HostedReplica, private ActionHandler {
 public:
  // Calls `publish` with each new status. The listener is only used by a log that is alone.
  Driver(runtime::Host&, runtime::ListenerId, std::shared_ptr<Store>, Recovered, LogOptions,
         std::function<void(const LogStatus&)> publish, DriverLimits limits = {},
         DriverSnapshots snapshots = {}, SharedPlace place = {});
  ~Driver() override;
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;

  // The calls of `Log` and its writers.
  void append(std::vector<AppendCall> calls) { appends_.append(std::move(calls)); }
  Proposals& proposals() { return proposals_; }
  void read_after_repair(Position from, Position to, std::size_t bytes_max,
                         Promise<std::vector<Entry>>, const CallOptions& = {});
  void catch_up(Promise<LogRange>, const CallOptions& = {});
  void read_barrier(Promise<Position>, const CallOptions& = {});
  void query(Bytes request, Promise<Bytes>, const CallOptions& = {});
  void answer_query(Bytes request, Promise<QueryAnswer>, const CallOptions& = {});  // For clients.
  void follow(Position from, std::function<void(const std::vector<Entry>&)> observer,
              OnTruncation = OnTruncation::end);
  void next_entries(const EntryCursor&, Promise<std::vector<Entry>>, const CallOptions&);
  void close_entries(const EntryCursor& cursor) { entry_observers_.close(cursor); }
  void watch_leadership(std::function<void(const Leadership&)> observer);
  void watch_health(std::function<void(const Health&)> observer);
  void take_snapshot(Promise<Position>, const CallOptions& = {});
  // Completes with the new writer's term.
  void start_writer(Promise<std::uint64_t>, const CallOptions& = {});
  void truncate(Position to, Promise<Position>, const CallOptions& = {});
  void change_members(std::vector<MemberEdit>, Promise<Members>, const CallOptions& = {});
  void add_member(AddMember, Promise<JoinToken>, const CallOptions& = {});
  void replace_member(NodeId from, NodeId to, Promise<Members>, const CallOptions& = {});
  void set_priority(std::uint32_t);
  void pin_term(std::uint64_t term) { runner_.core().pin_term(term); }
  void transfer_leadership(NodeId to, Promise<Leadership>, const CallOptions& = {});

  // Reads at once. Fails with `overloaded` if an entry is damaged here and not repaired yet.
  Result<std::vector<Entry>> read(Position from, Position to, std::size_t bytes_max) {
    return reader_.read(from, to, bytes_max);
  }
  // Includes the log's own entries and proposals. Returns none if the first is damaged or
  // truncated.
  Result<std::vector<LogEntry>> read_chosen(Position from, Position to, std::size_t bytes_max) {
    if (from < core().kept_from()) return std::vector<LogEntry>{};
    return reader_.entries(from, to, bytes_max);
  }
  void export_state(StateExport, Promise<Position>, const runtime::CallTerms&);  // Needs a state.
  // Reads a part of a snapshot that is kept, which then stays for a while. Calls `done` on the node
  // thread.
  void read_snapshot(std::uint64_t id, std::uint64_t offset, std::size_t bytes_max,
                     std::function<void(Result<Bytes>)> done) {
    snapshots_.read(id, offset, bytes_max, std::move(done));
  }
  // Saves the state now and truncates the log up to it. Entries that a member needs after the
  // snapshot that it fetches are kept, unless `is_urgent`. Does nothing without a state.
  void compact(bool is_urgent = false);
  // Stops this replica for good, as if its disk had failed. For the users of a replica that find
  // its data wrong.
  void stop(const Error& why) { stop_as(Errc::storage, why); }

  const LogStatus& status() const { return runner_.status(); }
  const LogStatus& snapshot() const { return status(); }
  const Core& core() const { return runner_.core(); }
  Members members() const { return core().members(runner_.host().now()); }
  const Identity& identity() const { return runner_.identity(); }
  const Applier* applier() const { return snapshots_.applier(); }  // Null without a state machine.
  // True if the background thread may be reading the store.
  bool uses_background() const { return scrubber_->is_reading(); }
  bool has_failed() const { return runner_.has_failed(); }
  bool is_connected(NodeId peer) const {
    return ports_->is_connected(peer) && !ports_->outdated().contains(peer);
  }
  Metrics metrics() const;

 private:
  // Inputs from the network and the disk.
  void on_envelope(runtime::SessionId, Envelope) override;
  void on_lost(NodeId) override;
  void on_reached(NodeId) override;
  void on_slow_message(NodeId) override;
  void perform(Action) override;
  void on_disk_failed(const Error& why) override { stop(why); }
  void on_wake();

  // Calls of a `LogHost` (driver/hosted_replica.cpp).
  bool leads() const override;
  bool is_ready_to_lead() const override;
  bool can_yield_to(NodeId) const override;
  void yield_to(NodeId) override;
  bool ask_for_members(NodeId) override;
  bool compacts() const override;
  bool release_space(bool is_urgent) override;
  void on_space_freed() override { disk_.check(); }

  // Actions of the core.
  void act(Action&&) override;
  void on_step_end() override;
  void fail(const Error&) override;
  void on(Send&&);
  void on(SendStored&&);
  void on(Chosen&&);
  void on(LogBegins&&);
  void on(ForgetBefore&&);
  void on(Appended&&);
  void on(AppendFailed&&);
  void on(CaughtUp&&);
  void on(CommandEnded&&);
  void on(LeadershipChanged&&);
  void on(MembersChanged&&);
  void on(Release&&);
  void on(Repaired&&);
  void on(WriteSnapshot&&);
  void on(SendSnapshot&&);
  void on(RestoreState&&);
  void on(MakeSnapshot&&);
  void on(HandleCopy&& copy) { snapshots_.handle(copy); }
  void on(ScrubRange&&);
  void on(SumRange&&);
  void on(RangeCompared&&);

  void start_catch_up(Promise<LogRange>, const runtime::CallTerms&);
  void stop_as(Errc, const Error& why);
  void on_role_change();
  void note_founding(const Configuration&);
  void check_state_ahead();
  void continue_reading();
  void note_upgrade();
  void update_health();
  void forget_as_witness();

  const LogOptions options_;
  const DriverLimits limits_;
  std::shared_ptr<Store> store_;
  CoreRunner runner_;
  std::unique_ptr<runtime::Alarm> alarm_;
  OpenAppends appends_;
  Proposals proposals_{runner_, appends_};
  std::size_t query_bytes_ = 0;  // The open queries take this much memory.
  // Tags of catch-ups and commands begin at random, so that an old response never completes a new
  // request.
  std::uint64_t next_catch_up_;
  runtime::CallList<LogRange, std::uint64_t> catch_ups_;  // By tag.
  CommandCalls commands_;
  MemberMoves moves_{*this, runner_, commands_};
  WriterQueue writers_;
  LogReader reader_;
  Position forget_before_;  // A truncation up to here waits for a repair.
  bool has_noted_founding_ = false;
  Snapshots snapshots_;
  DiskMonitor disk_;
  FlowControl flow_{runner_, disk_, limits_.unapplied_bytes_max};
  ReplicaHealth health_;
  EntryObservers entry_observers_;
  ValueObservers<Leadership> leadership_observers_;
  ValueObservers<Health> health_observers_;
  std::unique_ptr<Scrubber> scrubber_;
  bool is_upgraded_ = false;  // All members have had the newest version.
  runtime::Lifeline lifeline_;
  std::unique_ptr<Ports> ports_;
};

}  // namespace cluster::replog
