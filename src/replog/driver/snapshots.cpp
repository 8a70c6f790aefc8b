#include "replog/driver/snapshots.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/metrics/metrics.hpp"
#include "replog/copy/copy_receiver.hpp"
#include "replog/copy/copy_sender.hpp"
#include "replog/copy/snapshot_pacer.hpp"

namespace cluster::replog {

struct Snapshots::Copies {
  explicit Copies(const CopyContext& context)
      : sender(context),
        receiver(context),
        pieces(context.runner.budgets().sending),
        requests(context.runner.budgets().receiving) {}

  CopySender sender;
  CopyReceiver receiver;
  SnapshotPacer pieces;
  SnapshotPacer requests;  // Has one transfer, under no member's id, whoever its sender is.
};

Snapshots::Snapshots(CoreRunner& runner, LogReader& reader, std::size_t chunk_bytes)
    : runner_(runner), reader_(reader), chunk_bytes_(chunk_bytes) {}

Snapshots::~Snapshots() = default;

void Snapshots::start(DriverSnapshots snapshots, const Store& store, SessionLimits limits,
                      std::function<void()> on_progress) {
  if (!has_state(runner_.options())) return;
  auto shelf = std::make_shared<SnapshotShelf>(
      std::move(snapshots.files),
      SnapshotRoom{runner_.options().free_bytes_min, durable_state(runner_.options()) == nullptr});
  applier_ =
      std::make_unique<Applier>(runner_, reader_, store, shelf, limits, std::move(on_progress));
  transfer_ =
      std::make_unique<SnapshotTransfer>(runner_.host(), shelf, applier_->threads().background());
  copies_ = std::make_unique<Copies>(
      CopyContext{runner_, *applier_, shelf, snapshots.transfer, chunk_bytes_});
  Core& core = runner_.core();
  if (snapshots.checkpoint) applier_->resume(*snapshots.checkpoint, std::move(snapshots.sessions));
  on_members(core.configuration());
  if (transient() != nullptr && !reader_.refusal()) {
    const Position applied_end = applier_->applied_end();
    // A member may still be fetching a snapshot that was made here.
    for (const auto& one : snapshots.sound) transient()->add(one, one.end <= applied_end);
    transient()->remove_other_files();
    if (snapshots.sound.empty() && shelf->files().is_state_incomplete())
      core.on_state_lost(runner_.host().now());
  }
  if (snapshots.sound.empty() && applier_->applied_end() < core.kept_from() && !reader_.refusal()) {
    runner_.log().warning("the state is older than the log; asks for a snapshot", "applied",
                          applier_->applied_end(), "first", core.kept_from());
    core.on_state_lost(runner_.host().now());
  }
  if (snapshots.sound.empty()) return applier_->advance(core.chosen_end());
  const SnapshotOffered& newest = snapshots.sound.front();
  // Either the snapshot was fetched and the process crashed before the log recorded it, or the
  // log's stored end of chosen entries, which is a hint, lags behind.
  if (newest.end > core.chosen_end()) {
    return runner_.step([&](Core& to, Effects& effects) {
      to.on_installed(runner_.host().now(), newest, true, effects);
    });
  }
  if (!snapshots.checkpoint || newest.end > applier_->applied_end()) applier_->restore(newest);
  applier_->advance(core.chosen_end());
  runner_.step([&](Core& to, Effects& effects) { to.on_snapshot(newest, effects); });
}

void Snapshots::on_members(const Configuration& members) {
  if (!applier_) return;
  applier_->know_members(members);
  // A witness has no data, so it applies nothing and takes no snapshots.
  if (auto refused = reader_.refusal()) fail(*refused);
}

void Snapshots::on_chosen(Position end) {
  if (applier_) applier_->advance(end);
}

void Snapshots::on_catch_up(NodeId member, Position from) {
  if (transient() != nullptr) transient()->on_catch_up(member, from);
}

void Snapshots::drop_damage() {
  if (transient() == nullptr) return;
  const Core& core = runner_.core();
  if (!core.damage().first_before(std::min(applier_->applied_end(), core.chosen_end()))) {
    drop_damage_at_ = time_never;
    return;
  }
  const Time now = runner_.host().now();
  drop_damage_at_ = std::min(drop_damage_at_, now + runner_.options().election_timeout);
  if (now < drop_damage_at_) return;
  drop_damage_at_ = time_never;
  applier_->compact(Compaction::urgent);
}

void Snapshots::fail(const Error& why) {
  if (!applier_) return;
  applier_->stop(why);
  copies_->sender.abort(why.context);
  copies_->sender.stop();
  copies_->receiver.stop();
}

void Snapshots::handle(const HandleCopy& copy) {
  if (!copies_) return;
  const auto pass = [&](auto& end, const auto& body) {
    if constexpr (requires { end.on(copy.from, copy.message.id, body); })
      end.on(copy.from, copy.message.id, body);
  };
  std::visit([&](const auto& body) { pass(copies_->sender, body); }, copy.message.body);
  std::visit([&](const auto& body) { pass(copies_->receiver, body); }, copy.message.body);
  if (const auto* offered = std::get_if<CopyOffered>(&copy.message.body)) {
    copies_->sender.abort("its own state is being replaced");
    transfer_->abandon();
    copies_->receiver.on(copy.from, *offered);
  }
}

void Snapshots::on_slow_message(NodeId from) {
  if (copies_) copies_->receiver.on_slow_message(from);
}

void Snapshots::on_copy_needless() {
  if (!copies_) return;
  copies_->receiver.on_needless();
  if (!runner_.core().is_fetching_snapshot()) transfer_->abandon();
}

void Snapshots::list_copies(Metrics& metrics) const {
  const CopyHistory& history = copies_->receiver.history();
  metrics.push_back(counter("cluster_log_copy_received_bytes_total",
                            "Bytes of copies and snapshots that other members sent.",
                            history.received_bytes));
  metrics.push_back(counter("cluster_log_copy_reused_bytes_total",
                            "Bytes of copies that were here already.", history.reused_bytes));
}

void Snapshots::fetch(NodeId from, const SnapshotFetch& request) {
  if (request.id == 0 || !copies_) return runner_.send(from, request);
  fetched_from_ = from;
  const bool is_sent = copies_->requests.pass(
      {}, request.id, [this, from, request] { runner_.send(from, request); });
  if (!is_sent) runner_.core().excuse_sender(runner_.host().now());
}

void Snapshots::write(WriteSnapshot&& piece) {
  SnapshotOffered offered = piece.offered;
  copies_->receiver.count_received(piece.data.size());
  copies_->requests.charge({}, piece.data.size());
  if (transient() != nullptr && piece.offset == 0) {
    transient()->drop(std::exchange(fetched_id_, offered.id));
    transient()->reserve(offered.id);
  }
  transfer_->write(std::move(piece), [this, offered](bool is_last, Result<void> written) {
    if (transient() != nullptr && is_last && written) {
      fetched_id_ = 0;
      transient()->add(offered, false);
    }
    if (is_last || !written) copies_->requests.end({});
    if (!written) {
      runner_.log().warning("could not keep a snapshot", "why", written.error().message());
      copies_->receiver.on_failure(fetched_from_, written.error());
    }
    runner_.step([&](Core& core, Effects& effects) {
      const Time now = runner_.host().now();
      if (is_last || !written) {
        core.on_installed(now, offered, written.has_value(), effects);
      } else {
        core.on_snapshot_written(now, offered.id, effects);
      }
    });
  });
}

void Snapshots::send(SendSnapshot&& wanted) {
  // Without a state machine there are no snapshots. An empty piece tells the peer so.
  if (!transfer_) return runner_.send(wanted.to, SnapshotChunk{wanted.id, wanted.offset, {}});
  copies_->pieces.pass(wanted.to, wanted.id, [this, wanted] { send_piece(wanted); });
}

void Snapshots::send_piece(const SendSnapshot& wanted) {
  SnapshotChunk chunk{.id = wanted.id, .offset = wanted.offset, .data = {}};
  if (transient() != nullptr) transient()->on_read(wanted.id);
  transfer_->read(wanted, [this, to = wanted.to, chunk](Result<Bytes> bytes) mutable {
    if (runner_.has_failed()) return;
    if (bytes) chunk.data = *std::move(bytes);
    copies_->pieces.charge(to, chunk.data.size());
    const auto& newest = runner_.core().snapshot();
    if (chunk.data.size() < chunk_bytes_ || (newest && newest->size == chunk.offset + chunk_bytes_))
      copies_->pieces.end(to);
    bool is_damaged = !bytes && bytes.error().code != Errc::not_found;
    // The member's next request then causes another snapshot.
    if (!bytes) runner_.core().forget_snapshot(chunk.id);
    if (is_damaged) {
      runner_.log().warning("cannot send a snapshot; makes another", "why",
                            bytes.error().message());
      applier_->take_snapshot(Promise<Position>(), {});
    }
    runner_.send(to, std::move(chunk));
  });
}

void Snapshots::restore(const RestoreState& action) {
  // A snapshot that replaces a damaged entry may be older than the state.
  if (!applier_) return;
  const Position reached = std::max(applier_->applied_end(), applier_->restoring_end());
  if (reached < action.snapshot.end) applier_->restore(action.snapshot, true);
}

void Snapshots::make(const MakeSnapshot& wanted) {
  if (applier_->applied_end() >= wanted.end) applier_->take_snapshot_for_member();
}

std::optional<Error> Snapshots::refusal() const {
  if (runner_.has_failed()) return runner_.status().failure;
  if (applier_) return std::nullopt;
  return Error{Errc::unsupported, "this log has no state machine (LogOptions::state_machine)"};
}

void Snapshots::take(Promise<Position> promise, const CallOptions& options) {
  if (auto refused = refusal()) return promise.complete(*std::move(refused));
  if (options.cancel.stop_requested()) {
    return promise.complete(runtime::cancelled_error(Outcome::not_applied));
  }
  applier_->take_snapshot(std::move(promise), runner_.terms_of(options));
}

void Snapshots::wait(Position end, Promise<Position> promise, const runtime::CallTerms& terms) {
  applier_->wait(end, std::move(promise), terms);
}

void Snapshots::read(std::uint64_t id, std::uint64_t offset, std::size_t bytes_max,
                     std::function<void(Result<Bytes>)> done) {
  if (auto refused = refusal()) return done(*std::move(refused));
  if (transient() != nullptr) transient()->on_read(id);
  // A member that asks twice is answered once. Each of these requests gets an id of its own, so
  // that each is answered.
  const NodeId nobody(member_id_max + ++reads_);
  transfer_->read({.to = nobody, .id = id, .offset = offset, .bytes_max = bytes_max},
                  std::move(done));
}

}  // namespace cluster::replog
