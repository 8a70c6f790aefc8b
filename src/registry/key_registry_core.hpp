// The implementation of a member's `Registry`: the state machine under its log, the open calls, and
// the leader's periodic work.
//
// The log applies entries where the runtime delivers, calls come from any thread, and an alarm on
// the node thread provides the time. One mutex guards the shared data; no callback runs while it is
// held.
//
// Commands that arrive before the node thread handles them become one log entry. Large ones enter
// the log only as fast as it commits them, and renewals of leases pass those that wait.
//
// How calls end. A command ends when its entry is applied here, or by an error of the log.
// Otherwise `look_after_calls` ends it: if a snapshot from another member skipped its entry, if
// this replica stopped, or if it timed out between being chosen and being applied. A read ends with
// the barrier that it shares with all reads that were waiting when the previous barrier ended, or
// by the same periodic check. A watch's `next` ends with events, progress, the end of the watch, or
// the end of the registry.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <shared_mutex>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "cluster/registry.hpp"
#include "cluster/state_machine.hpp"
#include "registry/client/backend.hpp"
#include "registry/client/kept_leases.hpp"
#include "registry/digests/digest_note.hpp"
#include "registry/key_log.hpp"
#include "registry/keys/keys_state.hpp"
#include "registry/keys/lease_timer.hpp"
#include "registry/keys/watch_hub.hpp"
#include "registry/long_reads.hpp"
#include "registry/registry_access.hpp"
#include "registry/service/bulk_gate.hpp"
#include "runtime/host.hpp"

namespace cluster {

namespace registry {

// Returns all leases, ordered by id.
std::vector<LeaseInfo> leases_of(const KeysState&);

// A read that waits for the state. `look` is called at most once, with the mutex held. Afterwards
// `answer` or `fail` is called without it.
class Reader : public PoolAllocated {
 public:
  virtual ~Reader() = default;
  virtual void look(const KeysState&) = 0;
  virtual void answer() = 0;
  virtual void fail(Error) = 0;
};

template <class T, class Read>
class ReaderOf final : public Reader {
 public:
  ReaderOf(Promise<T> promise, Read read) : promise_(std::move(promise)), read_(std::move(read)) {}
  void look(const KeysState& state) override { result_ = read_(state); }
  void answer() override { promise_.complete(*std::move(result_)); }
  void fail(Error error) override { promise_.complete(std::move(error)); }

 private:
  Promise<T> promise_;
  Read read_;
  std::optional<Result<T>> result_;
};

}  // namespace registry

namespace registry {
class DigestWatch;
class KeyListener;
}  // namespace registry

struct Registry::Core final : StateMachine, registry::Backend, std::enable_shared_from_this<Core> {
  // `its_delivery` is where the log delivers; if null, it is where the host does.
  Core(runtime::Host& its_host, RegistryOptions its_options,
       std::shared_ptr<Executor> its_delivery = nullptr);
  ~Core() override;

  // Called by the log where the runtime delivers.
  void apply(const std::vector<Entry>& entries) override;
  Result<SnapshotJob> begin_snapshot() override;
  Result<void> restore(SnapshotReader&) override;
  // Replaces the state with that of a snapshot.
  void become(registry::KeysState);
  // Calls `look(const KeysState&)` with this member's current state.
  template <class Look>
  auto look(Look look) const {
    std::lock_guard lock(mutex);
    return look(state);
  }
  // Position of the last command; 0 if there was none.
  Position applied() const {
    return look([](const registry::KeysState& now) { return now.applied(); });
  }

  // Starts on an own log, or on another owner's log. That log must outlive `stop`, and the caller
  // must report leadership and health.
  void start(Log its_log);
  void start_on(registry::KeyLog& its_log);
  void on_leadership(const Leadership&);
  void on_health(const Health&);
  void stop() override;

  // Proposes a command. With a session it is retried until its timeout.
  void submit(registry::KeyCommand command, const CallOptions& call,
              std::unique_ptr<registry::Waiter> waiter,
              const std::shared_ptr<registry::SessionBook>& session = nullptr) override;
  // Calls `read(const KeysState&)`, after a barrier unless the read is local.
  template <class T, class Read>
  Op<T> ask_state(const KeyCallOptions& options, Read read);
  void submit(std::unique_ptr<registry::Reader>, const CallOptions& call);
  Op<std::optional<KeyValue>> get(std::string key, const KeyCallOptions&) override;
  Op<RangeResult> range(KeyRange, RangeOptions, const KeyCallOptions&) override;
  Op<TransactionResult> read(Transaction, const KeyCallOptions&) override;

  runtime::HostHold& hold() override { return host_hold; }
  runtime::Host& runtime_host() const override { return host; }
  Log* member_log() override { return own_log ? &*own_log : nullptr; }
  Revision revision() const override;
  Revision compacted() const override;
  std::optional<LeaseInfo> lease(LeaseId) const override;
  std::vector<NamespaceInfo> namespaces() const override;
  Op<std::vector<NamespaceInfo>> list_namespaces(const CallOptions&) override;
  Op<std::vector<LeaseInfo>> list_leases(const CallOptions&) override;

  LeaseId draw_lease() override {
    std::lock_guard lock(mutex);
    return LeaseId(random_.next() | 1);
  }
  void keep(LeaseId, Duration ttl, Time sent_at) override;
  void keep_no_longer(LeaseId) override;
  Time sure_until(LeaseId) const override;
  Op<LeaseLoss> lease_loss(LeaseId) override;
  void on_renewed(const std::vector<LeaseId>&, Time sent_at);

  // Watches.
  Result<std::unique_ptr<registry::OpenWatch>> open_watch(const KeyRange&, const WatchOptions&,
                                                          const KeyCallOptions&) override;
  Result<registry::WatchId> watch(const std::string& space, const KeyRange& range,
                                  const WatchOptions& what) {
    std::lock_guard lock(mutex);
    if (stopped) return *stopped;
    auto id = hub_.watch(state, space, range, what);
    if (hub_.is_reading()) read_history_soon();
    arm();
    return id;
  }
  // `deliver_on` runs the continuation; if null, it runs where the host delivers.
  Op<WatchBatch> next(registry::WatchId, const std::shared_ptr<std::optional<WatchEnd>>&,
                      const std::shared_ptr<Executor>& deliver_on = nullptr);
  void cancel(registry::WatchId);
  // Ends the watch. Returns the remaining events and the revision up to which everything has been
  // delivered.
  WatchBatch finish(registry::WatchId);

  runtime::Host& host;
  runtime::HostHold host_hold{.memory = host.hold().memory};
  const std::shared_ptr<Executor> log_delivery;
  const std::shared_ptr<registry::LongReads> long_reads;
  Logger logger;
  RegistryOptions options;
  std::optional<Log> own_log;  // Set before the first call and reset after the last.
  std::unique_ptr<registry::KeyLog> own_key_log;
  std::unique_ptr<registry::DigestWatch> digests;  // Used on the node thread; only with an own log.
  std::unique_ptr<registry::KeyListener>
      listener;  // Used on the node thread; only with an own log.

  mutable std::mutex mutex;
  registry::KeysState state;     // Guarded by `mutex`, like all members below.
  std::optional<Error> stopped;  // Set once it was closed, or met an entry that it cannot read.

 private:
  friend class Registry;
  // A command of a session, which may be proposed again.
  struct Stamped {
    std::shared_ptr<registry::SessionBook> session;
    registry::KeyCommand command;
    Time retry_at = time_never;

    void settle() { session->open.erase(command.stamp.sequence); }
  };
  struct Pending {
    std::unique_ptr<registry::Waiter> waiter;
    Time deadline;
    std::stop_token cancel;
    Position at;                       // 0 until it is known.
    std::unique_ptr<Stamped> stamped;  // Commands of sessions only.
  };
  // Commands that will be sent as one log entry, and their numbers.
  struct Gathered {
    registry::KeyCommandGroup commands;
    std::uint64_t first;
    std::uint64_t end;
    Time deadline;
    CallOptions call;
  };
  struct OpenRead {
    std::unique_ptr<registry::Reader> reader;
    Time deadline;
    std::stop_token cancel;
  };
  // A log entry to propose, with the commands [first, end).
  struct Proposal {
    std::uint64_t first;
    std::uint64_t end;
    Bytes entry;
    CallOptions call;
    std::optional<registry::BulkGate::Pass> pass{};  // A large entry has one.
  };
  struct Taker {
    Promise<WatchBatch> promise;
    std::shared_ptr<std::optional<WatchEnd>> end;
  };
  using Answers =
      std::vector<std::pair<std::unique_ptr<registry::Waiter>, Result<registry::KeyAnswer>>>;
  using Batches = std::vector<std::pair<Promise<WatchBatch>, Result<WatchBatch>>>;
  // Results that are delivered after the mutex is released.
  struct News {
    Answers answers;
    Answers decided;
    Batches batches;
    std::vector<std::unique_ptr<registry::Reader>> read;
    std::vector<std::pair<std::unique_ptr<registry::Reader>, Error>> unread;
    registry::KeptLeases::Losses losses;
    void tell();
  };

  static Result<WatchBatch> to_batch(registry::WatchHub::RequestTable, std::optional<WatchEnd>&);
  void apply_entry(const Entry&, Time now, News&);
  void on_digest_note(Position at, const registry::DigestNote&);
  void open_listeners();
  // Requires the mutex. The result says whether the caller must send the gathered commands,
  // schedule that, or do nothing.
  enum class Sending { is_coming, soon, now };
  Sending gather(const registry::KeyCommand&, const CallOptions&, Pending&);
  void send_soon();
  void send_gathered(std::uint64_t at_least_to = 0);  // A command's number.
  void append(Proposal);
  std::optional<Proposal> take_gathered();  // Requires the mutex.
  void on_appended(std::uint64_t first, std::uint64_t end, const Result<Position>& at);
  void on_large_entry(const registry::BulkGate::Pass&, bool is_committed);
  void drop_late_groups(Time now, News&);
  void note_appended(std::uint64_t number, const Result<Position>& at, News&);
  std::unique_ptr<registry::Waiter> settle(std::uint64_t number);
  Duration patience_of(const CallOptions&) const;
  void begin_barrier();
  void on_barrier(const Result<Position>&);
  // Ends all open calls with `why`; nothing is applied any more.
  void end_all(const Error& why, News&);
  // Ends calls that have timed out and that nothing else ends. Returns the commands to retry.
  std::vector<Proposal> look_after_calls(Time now, News&);
  void look_at(Time deadline) { next_look_ = std::min(next_look_, deadline); }
  void look_by(Time deadline);  // Also sets the alarm.
  void pump_watches(News&);
  void read_history_soon();
  // Proposes commands without waiting for responses.
  void propose(std::vector<registry::KeyCommandBody>);
  void wake();
  Time next_wake() const;
  void arm();
  std::vector<registry::KeyCommandBody> due(Time now);
  void renew(std::vector<LeaseId>, Time now);
  void lose_ended_leases(const registry::KeyCommandBody&, News&);
  void note_age(Time now, std::vector<registry::KeyCommandBody>&);

  const std::uint64_t process_;
  std::uint64_t requests_ = 0;
  Random random_;
  std::unordered_map<std::uint64_t, Pending, std::hash<std::uint64_t>, std::equal_to<>,
                     cluster_detail::BlockAllocator<std::pair<const std::uint64_t, Pending>>>
      pending_;
  std::deque<Gathered> gathered_;
  registry::BulkGate gate_;
  bool is_held_up_ = false;      // The first of `gathered_` that is no renewal waits for the gate.
  std::size_t large_bytes_ = 0;  // The large groups in `gathered_` have these.
  // True while a thread passes gathered commands to the log; only one does at a time.
  bool is_sending_ = false;
  std::vector<OpenRead> reads_;          // Reads that wait for the next barrier.
  std::vector<OpenRead> barrier_reads_;  // Reads that wait for the current barrier.
  bool has_barrier_ = false;
  Time next_look_ = time_never;  // When to check the open calls.
  registry::LeaseTimer timer_;
  registry::WatchHub hub_;
  std::map<registry::WatchId, Taker> takers_;
  bool is_reading_history_ = false;
  registry::KeptLeases kept_;
  bool is_leading_ = false;
  bool has_leader_ = false;
  std::uint64_t term_ = 0;
  // The newest revision at certain times since this member began to lead.
  std::deque<std::pair<Time, Revision>> ages_;
  Time next_progress_{};
  Time armed_ = time_never;
  std::unique_ptr<runtime::Alarm> alarm_;  // Used on the node thread.

  // Held shared while the log is called, and exclusively when it is removed. Never acquired while
  // `mutex` is held.
  std::shared_mutex log_mutex_;
  registry::KeyLog* log_ = nullptr;
};

template <class T, class Read>
Op<T> Registry::Core::ask_state(const KeyCallOptions& options_of_call, Read read) {
  if (host.is_forked()) return Op<T>::ready(runtime::forked_error());
  if (options_of_call.is_local) {
    std::lock_guard lock(mutex);
    if (stopped) return Op<T>::ready(*stopped);
    return Op<T>::ready(read(state));
  }
  Promise<T> promise(host.delivery());
  Op<T> op = promise.op();
  submit(std::make_unique<registry::ReaderOf<T, Read>>(std::move(promise), std::move(read)),
         options_of_call.call);
  return op;
}

}  // namespace cluster
