#include "replog/driver.hpp"

#include <algorithm>
#include <utility>

#include "base/metrics/metrics.hpp"
#include "replog/founding.hpp"
#include "replog/hosting/member_options.hpp"
#include "replog/own_ports.hpp"
#include "replog/shared_logs.hpp"
#include "replog/storage/founding_note.hpp"

namespace cluster::replog {
namespace {

LogOptions with_self(LogOptions options, NodeId self) {
  options.self = self;
  return options;
}

// Entries that are under way when flow control sets in must still fit into the store.
DriverLimits within_store(DriverLimits limits, const LogOptions& options) {
  if (!has_state(options)) return limits;
  const std::size_t part = options.store_bytes_max / flights_per_store;
  limits.pipeline.flight_bytes_max = std::min(limits.pipeline.flight_bytes_max, part);
  limits.answer_bytes_max = std::min(limits.answer_bytes_max, part);
  limits.window_bytes = std::min(limits.window_bytes, part);
  limits.unsynced_bytes_max = std::min(limits.unsynced_bytes_max, 2 * part);
  return limits;
}

CoreOptions core_options(const LogOptions& options, const Identity& identity,
                         const DriverLimits& limits, const SharedLogs* shared, WallTime now) {
  const bool is_hosted = shared != nullptr;
  CoreOptions core;
  core.self = identity.member;
  core.incarnation = identity.incarnation;
  core.profile = profile_from(options);
  core.founding = founding_of(options);
  core.founding.id = identity.is_successor ? FoundingId::of_successor(identity.incarnation)
                                           : FoundingId::at(now, identity.incarnation);
  if (is_hosted && !identity.is_successor) core.founding.connect_delay = shared->connect_delay();
  core.election_timeout = options.election_timeout;
  core.heartbeat_interval = options.heartbeat_interval;
  core.window_bytes = limits.window_bytes;
  core.answer_bytes_max = limits.answer_bytes_max;
  core.pipeline = limits.pipeline;
  core.backlog_bytes_max = std::min(core.backlog_bytes_max, options.store_bytes_max / 16);
  core.lease_reads = options.lease_reads;
  core.clock_drift_permille_max = options.clock_drift_permille_max;
  core.has_state_machine = has_state(options);
  core.has_durable_state = durable_state(options) != nullptr;
  core.snapshot_chunk_bytes = limits.snapshot_chunk_bytes;
  core.may_rest = is_hosted;
  core.is_hosted = is_hosted;
  core.is_successor = identity.is_successor;
  core.rest_probe = limits.rest_probe;
  core.catch_up_bytes_per_second = options.catch_up_bytes_per_second;
  return core;
}

ScrubberOptions scrubber_options(runtime::Host& host, const LogOptions& options,
                                 ScrubberOptions scrubber, bool is_shared) {
  scrubber.bytes_per_second = options.scrub_bytes_per_second;
  // Spread the start, so that the logs of a host do not all scrub at once.
  if (is_shared) {
    auto spread = static_cast<std::uint64_t>(std::max(scrubber.rest.count(), Duration::rep(1)));
    scrubber.first_after += Duration(host.random_seed() % spread);
  }
  return scrubber;
}

}  // namespace

Driver::Driver(runtime::Host& host, runtime::ListenerId listener, std::shared_ptr<Store> store,
               Recovered recovered, LogOptions options,
               std::function<void(const LogStatus&)> publish, DriverLimits limits,
               DriverSnapshots snapshots, SharedPlace place)
    : options_(with_self(std::move(options), store->identity().member)),
      limits_(within_store(limits, options_)),
      store_(std::move(store)),
      runner_(host, options_, store_->identity(), place.log,
              core_options(options_, store_->identity(), limits_, place.logs, host.wall_now()),
              std::move(recovered), *this, std::move(publish)),
      alarm_(host.make_alarm([this] { on_wake(); })),
      appends_(runner_),
      next_catch_up_((host.random_seed() << 32) + 1),
      catch_ups_(runner_.calls(),
                 [this](std::uint64_t tag, Errc why) {
                   runner_.core().forget_catch_up(tag);
                   return runner_.given_up(why, Outcome::not_applied);
                 }),
      commands_(runner_, next_catch_up_),
      writers_(runner_),
      reader_(runner_, store_, limits_.answer_bytes_max),
      snapshots_(runner_, reader_, limits_.snapshot_chunk_bytes),
      disk_(runner_, limits_.unsynced_bytes_max),
      health_(runner_, flow_),
      entry_observers_(runner_, reader_),
      leadership_observers_(host),
      health_observers_(host) {
  const Configuration& configuration = core().configuration();
  std::vector<Peer> members =
      configuration.is_empty() ? peers_before_forming(options_) : peers_of(configuration);
  HostedReplica& user = *this;
  if (place.logs != nullptr) {
    runner_.share_budgets(place.logs->budgets());
    ports_ = place.logs->open(place.log, std::move(members), user);
  } else {
    ports_ = std::make_unique<OwnPorts>(
        host, store_,
        OwnPortsOptions{listener, std::move(members), limits_.group_bytes_max, options_.addresses},
        user, runner_.log());
  }
  runner_.connect(*ports_);
  scrubber_ = std::make_unique<Scrubber>(
      runner_, store_,
      scrubber_options(host, options_, limits_.scrubber, static_cast<bool>(place.log)));
  snapshots_.start(std::move(snapshots), *store_, limits_.sessions, [this] { update_health(); });
  if (options_.state != nullptr) {
    snapshots_.applier()->observe_proposals(
        [this] { return proposals_.awaits_outcomes(); },
        [this](std::span<const ProposalOutcome> outcomes) { proposals_.on_outcomes(outcomes); },
        [this] { proposals_.on_restored(); });
  }
  has_noted_founding_ = place.logs != nullptr || host.disks() != nullptr;
  note_founding(configuration);
  check_state_ahead();
  on_step_end();
}

Driver::~Driver() = default;

// A state on disk is often ahead of the journal, whose end of the chosen entries is only a hint.
// But one that is ahead of the leader is left from another log, and would skip this log's entries.
void Driver::check_state_ahead() {
  if (applier() == nullptr || applier()->applied_end() <= core().chosen_end()) return;
  Promise<LogRange> reached;
  reached.op().then(lifeline_.guard([this](Result<LogRange> range) {
    if (range) snapshots_.applier()->check_resumed_within(range->end);
  }));
  start_catch_up(std::move(reached), {});
}

// --- Calls.

void Driver::read_after_repair(Position from, Position to, std::size_t bytes_max,
                               Promise<std::vector<Entry>> promise, const CallOptions& options) {
  reader_.read_after_repair(from, to, bytes_max, std::move(promise), options);
  on_step_end();
}

void Driver::catch_up(Promise<LogRange> promise, const CallOptions& options) {
  start_catch_up(std::move(promise), runner_.terms_of(options));
}

void Driver::start_catch_up(Promise<LogRange> promise, const runtime::CallTerms& terms) {
  disk_.check();
  if (auto refusal = runner_.refusal()) return promise.complete(*std::move(refusal));
  if (terms.cancel.stop_requested()) {
    return promise.complete(runtime::cancelled_error(Outcome::not_applied));
  }
  std::uint64_t tag = next_catch_up_++;
  catch_ups_.add(tag, std::move(promise), terms);
  runner_.step(
      [&](Core& core, Effects& effects) { core.on_catch_up(runner_.host().now(), tag, effects); });
}

void Driver::read_barrier(Promise<Position> promise, const CallOptions& options) {
  if (auto refusal = snapshots_.refusal()) return promise.complete(*std::move(refusal));
  const runtime::CallTerms terms = runner_.terms_of(options);
  if (auto refusal = health_.barrier_refusal(terms.deadline)) {
    return promise.complete(*std::move(refusal));
  }
  Promise<LogRange> reached;
  reached.op().then(
      lifeline_.guard([this, terms, promise = std::move(promise)](Result<LogRange> range) mutable {
        if (!range) return promise.complete(std::move(range).error());
        snapshots_.wait(range->end, std::move(promise), terms);
      }));
  start_catch_up(std::move(reached), terms);
}

void Driver::follow(Position from, std::function<void(const std::vector<Entry>&)> observer,
                    OnTruncation on_truncation) {
  if (has_state(options_)) {
    return runner_.log().error("a log with a state machine is followed by it alone");
  }
  entry_observers_.add(from, std::move(observer), on_truncation);
}

void Driver::next_entries(const EntryCursor& cursor, Promise<std::vector<Entry>> promise,
                          const CallOptions& options) {
  entry_observers_.next(cursor, std::move(promise), options);
  on_step_end();
}

void Driver::watch_leadership(std::function<void(const Leadership&)> observer) {
  leadership_observers_.add(std::move(observer), status().leadership);
}

void Driver::watch_health(std::function<void(const Health&)> observer) {
  health_observers_.add(std::move(observer), health_.health());
}

void Driver::take_snapshot(Promise<Position> promise, const CallOptions& options) {
  snapshots_.take(std::move(promise), options);
  on_step_end();
}

void Driver::export_state(StateExport wanted, Promise<Position> promise,
                          const runtime::CallTerms& terms) {
  snapshots_.applier()->export_state(std::move(wanted), std::move(promise), terms);
  on_step_end();
}

void Driver::compact(bool is_urgent) {
  if (applier() == nullptr) return;
  snapshots_.applier()->compact(is_urgent ? Compaction::urgent : Compaction::tight);
}

void Driver::start_writer(Promise<std::uint64_t> promise, const CallOptions& options) {
  writers_.add(std::move(promise), options);
  on_step_end();
}

void Driver::truncate(Position to, Promise<Position> promise, const CallOptions& options) {
  commands_.truncate(to, std::move(promise), options);
}

void Driver::change_members(std::vector<MemberEdit> edits, Promise<Members> promise,
                            const CallOptions& options) {
  commands_.change_members(std::move(edits), std::move(promise), options);
}

void Driver::add_member(AddMember newcomer, Promise<JoinToken> promise,
                        const CallOptions& options) {
  if (newcomer.host) return moves_.add(std::move(newcomer), std::move(promise), options);
  commands_.add_member(std::move(newcomer), std::move(promise), options);
}

void Driver::replace_member(NodeId from, NodeId to, Promise<Members> promise,
                            const CallOptions& options) {
  moves_.replace(from, to, std::move(promise), options);
}

void Driver::transfer_leadership(NodeId to, Promise<Leadership> promise,
                                 const CallOptions& options) {
  commands_.transfer_leadership(to, std::move(promise), options);
}

void Driver::set_priority(std::uint32_t priority) {
  runner_.step([&](Core& core, Effects& effects) {
    core.on_priority(runner_.host().now(), priority, effects);
  });
}

// --- Inputs from the network, the disk and the clock.

void Driver::on_envelope(runtime::SessionId session, Envelope envelope) {
  if (has_failed()) return;
  const Sender from = sender_of(envelope, identity().incarnation);
  ports_->answer_on(session, from.id);
  proposals_.on_envelope(envelope);
  disk_.check();
  if (!disk_.admits(envelope.message) || !flow_.admit(envelope.message)) return;
  runner_.step([&](Core& core, Effects& effects) {
    core.on(runner_.host().now(), from, envelope.message, effects);
  });
  if (core().is_too_late()) on_role_change();
}

void Driver::on_lost(NodeId member) {
  const bool lacks_state = !health_.has_state(applier());
  runner_.step([&](Core& core, Effects& effects) {
    core.on_lost(runner_.host().now(), member, effects, lacks_state);
  });
}

void Driver::on_reached(NodeId member) {
  runner_.step([&](Core& core, Effects& effects) {
    core.on_reached(runner_.host().now(), member, effects);
  });
}

void Driver::on_slow_message(NodeId member) {
  if (core().is_resting()) return;
  snapshots_.on_slow_message(member);
  runner_.step([&](Core& core, Effects& effects) {
    core.on_slow_message(runner_.host().now(), member, effects);
  });
}

void Driver::perform(Action action) {
  disk_.check();  // An action is due, so a sync has finished.
  act(std::move(action));
  runner_.deliver_to_self();
}

void Driver::on_wake() {
  const Time now = runner_.host().now();
  runner_.outbox().on_time(now);
  appends_.expire(now);
  runner_.calls().expire(now);
  snapshots_.drop_damage();
  disk_.check();
  runner_.step([&](Core& core, Effects& effects) {
    if (core.deadline() <= now) core.on_time(now, effects);
  });
}

void Driver::on_step_end() {
  if (has_failed()) return alarm_->set(time_never);
  proposals_.on_step_end();
  note_upgrade();
  alarm_->set(std::min({core().deadline(), disk_.deadline(), appends_.deadline(),
                        runner_.calls().deadline(), runner_.outbox().deadline()}));
  update_health();
}

void Driver::note_upgrade() {
  if (is_upgraded_) return;
  const std::vector<NodeId>& members = core().configuration().ids();
  is_upgraded_ = !members.empty() &&
                 std::ranges::all_of(members, [&](NodeId id) { return core().knows_runs(id); });
  if (is_upgraded_) store_->allow_newest_format();
}

void Driver::update_health() {
  flow_.observe(snapshots_.applier());
  runner_.core().set_state_behind(health_.is_state_behind(applier()));
  if (!health_.update(applier())) return;
  const Health& health = health_.health();
  runner_.core().set_ready(health.is_ready);
  if (health.is_ready || core().is_removed()) snapshots_.on_copy_needless();
  runner_.update_status(
      [&](LogStatus& status) { status.health = std::make_shared<const Health>(health); });
  health_observers_.on_change(health);
}

// --- Actions of the core.

void Driver::act(Action&& action) {
  std::visit([this](auto&& one) { on(std::move(one)); }, std::move(action));
}

void Driver::on(Send&& send) {
  if (const auto* fetch = std::get_if<SnapshotFetch>(&send.message))
    return snapshots_.fetch(send.to, *fetch);
  runner_.send(send.to, std::move(send.message));
}

void Driver::on(SendStored&& send) {
  const NodeId to = send.to;
  snapshots_.on_catch_up(to, send.first);
  auto message = reader_.complete(std::move(send));
  if (!message) return fail(message.error());
  if (*message) runner_.send(to, **std::move(message));
}

void Driver::on(Chosen&& chosen) {
  runner_.update_status([&](LogStatus& status) { status.range.end = chosen.end; });
  commands_.on_chosen(core().chosen_end());
  entry_observers_.advance();
  snapshots_.on_chosen(chosen.end);
  if (snapshots_.applier() != nullptr && reader_.refusal()) forget_as_witness();
}

void Driver::on(LogBegins&& begins) {
  runner_.update_status([&](LogStatus& status) {
    status.range = {begins.first, std::max(status.range.end, begins.first)};
  });
  // Reads must not wait for a damaged entry that is not kept any more.
  runner_.host().post(lifeline_.guard([this] { continue_reading(); }));
}

void Driver::on(ForgetBefore&& forget) {
  auto term = reader_.term_before(forget.first);
  if (!term) return fail(term.error());
  forget_before_ = *term ? Position{} : std::max(forget_before_, forget.first);
  if (!*term) return;
  runner_.step_in_action(
      [&](Core& core, Effects& effects) { core.on_base(forget.first, **term, effects); });
}

// Limits the number of entries that a witness keeps, since it has no snapshots. The entries record
// which values were chosen; only members about to lead ask for that, and those are never far
// behind.
void Driver::forget_as_witness() {
  auto kept = [this] { return distance(core().kept_from(), core().chosen_end()); };
  if (kept() < 2 * limits_.witness_entries) return;
  runner_.host().post(lifeline_.guard([this, kept] {
    if (has_failed() || kept() <= limits_.witness_entries) return;
    on(ForgetBefore{core().kept_from().plus(kept() - limits_.witness_entries)});
  }));
}

void Driver::on(Repaired&& repaired) {
  runner_.step([&](Core& core, Effects& effects) {
    core.on_repaired(runner_.host().now(), repaired.range, effects);
  });
  if (!has_failed() && forget_before_) on(ForgetBefore{forget_before_});
  continue_reading();
}

void Driver::continue_reading() {
  if (has_failed()) return;
  reader_.retry();
  entry_observers_.advance();
  snapshots_.on_chosen(core().chosen_end());
}

void Driver::on(Release&& release) { runner_.core().release(release.end); }

void Driver::on(Appended&& appended) { appends_.on(appended); }

void Driver::on(AppendFailed&& failed) { appends_.fail(failed.tag, failed.error); }

void Driver::on(CaughtUp&& reached) {
  auto promise = catch_ups_.take([&](std::uint64_t tag) { return tag == reached.tag; });
  if (promise) promise->complete(status().range);
}

void Driver::on(CommandEnded&& ended) { commands_.on_ended(std::move(ended.answer)); }

void Driver::on(LeadershipChanged&& changed) {
  runner_.update_status([&](LogStatus& status) { status.leadership = changed.leadership; });
  leadership_observers_.on_change(changed.leadership);
  writers_.on_leadership(changed.leadership);
  proposals_.on_role_change();
  commands_.on_leadership(status().leadership);
}

void Driver::on(MembersChanged&& changed) {
  ports_->set_members(peers_of(changed.configuration));
  snapshots_.on_members(changed.configuration);
  note_founding(changed.configuration);
  on_role_change();
}

// A program's directory gets a neighbour only when a second log becomes possible.
void Driver::note_founding(const Configuration& members) {
  if (has_noted_founding_ || members.is_empty()) return;
  const bool is_due = options_.founding_note_directory.empty()
                          ? options_.members.size() == 1 && members.all().size() > 1
                          : !options_.members.empty() || core().record().is_founder();
  if (!is_due) return;
  has_noted_founding_ = true;
  const FoundingNote note{options_.directory, options_.founding_note_directory, identity().cluster,
                          identity().member};
  const bool has_real_directory = !note.directory.empty() && runner_.host().disks() == nullptr;
  runner_.host().post_background([note, has_real_directory, log = runner_.log()] {
    if (!has_real_directory) return;
    if (const auto written = note.write(); !written) {
      log.warning("cannot note its founding; start it without the founders' list", "why",
                  written.error().context);
    }
  });
}

void Driver::on_role_change() {
  proposals_.on_role_change();
  if (!core().is_removed() && !core().is_too_late()) return;
  const Error removal = core().removal();
  catch_ups_.settle([&](std::uint64_t tag) {
    runner_.core().forget_catch_up(tag);
    return std::optional<Result<LogRange>>(removal);
  });
  writers_.fail(removal);
  entry_observers_.fail(removal);
}

void Driver::on(WriteSnapshot&& piece) { snapshots_.write(std::move(piece)); }
void Driver::on(SendSnapshot&& wanted) { snapshots_.send(std::move(wanted)); }
void Driver::on(RestoreState&& restore) { snapshots_.restore(restore); }
void Driver::on(MakeSnapshot&& wanted) { snapshots_.make(wanted); }
void Driver::on(ScrubRange&& chosen) { scrubber_->check(chosen.range); }
void Driver::on(SumRange&& request) { scrubber_->answer(request.to, request.range); }
void Driver::on(RangeCompared&& compared) { scrubber_->on(compared.from, compared.told); }

// The clients of registries and masters try another member only after an error of the disk.
void Driver::fail(const Error& why) {
  const bool has_own_state = has_state(options_) && options_.content == LogContent::own;
  stop_as(has_own_state ? Errc::failed : Errc::storage, why);
}

// Stops this replica for good, and tells the other members. `code` replaces one that is not of the
// disk. Open writes end with `Outcome::maybe`, because the others may still carry them out.
void Driver::stop_as(Errc code, const Error& why) {
  if (has_failed()) return;
  runner_.log().error("replica stopped", "why", why.message());
  // Messages that promise nothing may be sent although the disk failed.
  Effects effects;
  runner_.core().on_disk_failure(runner_.host().now(), effects);
  for (Action& action : effects.now) {
    if (auto* send = std::get_if<Send>(&action)) on(std::move(*send));
  }
  Error failure = why;
  if (!is_of_disk(failure.code)) failure.code = code;
  Error refusal = failure;
  refusal.outcome = Outcome::not_applied;
  failure.outcome = Outcome::maybe;
  runner_.update_status([&](LogStatus& status) {
    status.failure = refusal;
    status.leadership = Leadership{};
  });
  proposals_.fail(failure);
  appends_.fail(failure);
  catch_ups_.fail(refusal);
  commands_.fail(failure);
  reader_.fail(refusal);
  writers_.fail(failure);
  entry_observers_.fail(failure);
  snapshots_.fail(refusal);
  scrubber_->stop();
  leadership_observers_.on_change(status().leadership);
  update_health();
  alarm_->set(time_never);
}

Metrics Driver::metrics() const {
  Metrics metrics = core().metrics();
  for (Metric& metric : ports_->metrics()) metrics.push_back(std::move(metric));
  metrics.insert(
      metrics.end(),
      {
          counter("cluster_log_dropped_total",
                  "Messages not taken since too much waited for the disk.", disk_.dropped()),
          counter("cluster_log_garbage_total", "Messages that made no sense.", ports_->garbage()),
          gauge("cluster_log_open_appends", "Appends of this member's callers under way.",
                appends_.count()),
          gauge("cluster_log_open_bytes", "Bytes of those.", appends_.bytes()),
          gauge("cluster_log_failed", "1 when this replica has stopped for good.",
                has_failed() ? 1 : 0),
          gauge("cluster_log_ready", "1 while it can be used: see Log::health().",
                health_.health().is_ready ? 1 : 0),
      });
  for (Metric& metric : scrubber_->metrics()) metrics.push_back(std::move(metric));
  const Applier* applier = snapshots_.applier();
  if (applier == nullptr) return metrics;
  flow_.list_metrics(metrics);
  metrics.push_back(gauge("cluster_log_applied_end", "The state machine has what is before it.",
                          applier->applied_end().value()));
  metrics.push_back(
      counter("cluster_log_snapshots_total", "Snapshots taken.", applier->snapshots()));
  metrics.push_back(
      counter("cluster_log_restores_total", "Times the state was restored.", applier->restores()));
  snapshots_.list_copies(metrics);
  const StateCalls& state = applier->threads().calls();
  metrics.push_back(gauge("cluster_log_sessions", "Sessions of proposers.", state.sessions()));
  metrics.push_back(gauge("cluster_log_proposal_keys", "Keys of propose_once.", state.keys()));
  metrics.push_back(gauge("cluster_log_session_bytes", "Results that are kept for retries.",
                          state.result_bytes()));
  return metrics;
}

}  // namespace cluster::replog
