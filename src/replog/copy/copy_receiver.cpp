#include "replog/copy/copy_receiver.hpp"

#include <algorithm>
#include <utility>

namespace cluster::replog {
namespace {

// Election timeouts without progress after which the next member is asked. They double each time,
// because a job may need long for its first byte at every member.
constexpr int sender_hang_timeouts = 10;

}  // namespace

CopyReceiver::CopyReceiver(CopyContext context)
    : context_(std::move(context)),
      runner_(context_.runner),
      check_alarm_(runner_.host().make_alarm([this] { check(); })) {}

void CopyReceiver::on(NodeId from, const CopyOffered& offered) {
  if (is_stopped_) return runner_.core().on_copy_ended(context_.now());
  id_ = id_ == 0 ? runner_.host().random_seed() : id_ + 1;
  may_have_files_ = true;
  in_ = std::make_unique<Incoming>(Incoming{from, offered.end});
  in_->ticket =
      std::make_unique<TransferBudget::Ticket>(runner_.budgets().receiving, [this] { advance(); });
  runner_.log().info("fetches a copy", "from", from);
  check_alarm_->set(context_.now());
}

CopyReceiver::Incoming* CopyReceiver::hear(NodeId from, std::uint64_t id) {
  if (is_stopped_ || !in_ || in_->from != from || id != id_ || !in_->is_requested) return nullptr;
  in_->is_answered = true;
  in_->heard_at = context_.now();
  return in_->installer->wants_chunks() ? in_.get() : nullptr;
}

void CopyReceiver::on_slow_message(NodeId from) {
  if (in_ && in_->from == from && in_->is_answered) in_->heard_at = context_.now();
}

void CopyReceiver::on(NodeId from, std::uint64_t id, const CopyChunk& chunk) {
  Incoming* in = hear(from, id);
  if (in == nullptr) return;
  count_received(chunk.data.size());
  if (chunk.index < in->next || chunk.index >= in->told.end) return;
  if (!in->early.emplace(chunk.index, chunk).second) return;
  in->ticket->charge(chunk.data.size());
  in->moved_at = in->heard_at;
  while (in->installer->wants_chunks() && in->early.contains(in->next)) {
    in->installer->take(std::move(in->early.extract(in->next++).mapped()));
  }
  if (!in->installer->wants_chunks()) send(CopyFetch{in->next, in->next});
}

void CopyReceiver::on(NodeId from, std::uint64_t id, const CopyStatus& status) {
  Incoming* in = hear(from, id);
  if (in == nullptr) return;
  if (status.work > in->status.work) {
    in->moved_at = in->heard_at;
    in->ticket->note_work();
  }
  in->status = status;
  if (status.sent <= in->next ||
      in->heard_at < std::max(in->repeat_at, in->began_at + runner_.options().heartbeat_interval))
    return;
  in->repeat_at = in->heard_at + runner_.options().heartbeat_interval * 3;
  send(CopyFetch{.next = in->next, .end = in->told.end, .is_repeat = true});
}

void CopyReceiver::on(NodeId from, std::uint64_t id, const CopyAborted& aborted) {
  Incoming* in = hear(from, id);
  if (in == nullptr) return;
  in->stays_with_sender = aborted.why.empty() && context_.directory && in->next > 1;
  in->installer->abort(
      {Errc::failed, aborted.why.empty() ? "it was restarted" : aborted.why.substr(0, 1000)});
}

void CopyReceiver::advance() {
  if (is_stopped_ || !in_ || !in_->ticket->has_place()) return;
  Incoming& in = *in_;
  if (!in.installer) {
    in.installer = std::make_unique<CopyInstaller>(context_, history_, [this] {
      runner_.host().post(lifeline_.guard([this] { advance(); }));
    });
    return in.installer->start();
  }
  if (const Result<void>* result = in.installer->result()) return finish(*result);
  if (!in.installer->wants_chunks() || !in.installer->held_files()) return;
  if (!in.is_requested) {
    in.is_requested = true;
    in.began_at = in.heard_at = in.moved_at = context_.now();
    return request();
  }
  if (in.installer->consumed() == 0 || !in.ticket->may_move()) return;
  // A window arrives at once, so it is small if the rate is.
  const std::size_t rate = runner_.budgets().receiving.rate();
  const std::size_t window =
      rate == 0 ? copy_window_chunks
                : std::clamp<std::size_t>(rate / 8 / context_.chunk_bytes, 1, copy_window_chunks);
  const CopyFetch fetch{in.next, in.installer->consumed() + window};
  if (fetch.end <= in.told.end) return;
  in.told = fetch;
  send(fetch);
}

void CopyReceiver::request() {
  send(CopyRequest{in_->end_min, context_.directory != nullptr, *in_->installer->held_files()});
}

void CopyReceiver::check() {
  if (is_stopped_ || !in_) return;
  Incoming& in = *in_;
  check_alarm_->set(context_.now() + runner_.options().heartbeat_interval * 2);
  const Core& core = runner_.core();
  if (core.is_removed() || (!core.needs_copy(in.end_min) && !core.is_state_lost() &&
                            !(in.installer && in.installer->is_replacing()))) {
    const Error needless{Errc::cancelled, "the copy is not needed any more"};
    if (!in.installer) return finish(needless);
    in.installer->abort(needless);
  }
  if (in.installer && in.own_work != in.installer->work()) {
    in.own_work = in.installer->work();
    in.ticket->note_work();
  }
  if (in.is_answered) {
    send(CopyFetch{.next = in.next, .end = in.told.end, .is_probe = true});
  } else if (in.is_requested && runner_.ports().queued_bytes(in.from) < copy_link_bytes_max * 2) {
    request();
  }
  if (in.is_requested && in.installer->wants_chunks()) check_sender();
  explain();
}

void CopyReceiver::check_sender() {
  Incoming& in = *in_;
  const Time now = context_.now();
  const Time resumed_at = runner_.host().resumed_at();
  if (in.next >= in.told.end) in.moved_at = now;  // The sender waits for this member.
  // Another member may have other files, so their sender gets the time for a restart.
  const Duration invested =
      in.heard_at - in.began_at + context_.timeouts(context_.directory && in.next > 1 ? 14 : 0);
  if (now - std::max(in.heard_at, resumed_at) > context_.silence_max(invested))
    return in.installer->abort({Errc::unreachable, "it does not answer"});
  if (now - std::max(in.moved_at, resumed_at) <=
      context_.timeouts(sender_hang_timeouts << hangs_) +
          context_.silence_max(in.moved_at - in.began_at))
    return;
  hangs_ = std::min(hangs_ + 1, 16);
  in.installer->abort({Errc::timed_out, in.status.is_queued
                                            ? "its host is busy with other transfers"
                                            : "its state delivers nothing"});
}

void CopyReceiver::finish(Result<void> result) {
  const NodeId from = in_->from;
  const bool asks_next = !in_->stays_with_sender;
  if (in_->is_requested) send(CopyAborted{result ? "it is installed" : result.error().context});
  in_.reset();
  runner_.core().on_copy_ended(context_.now());
  if (result) {
    runner_.log().info("fetched a copy", "from", from);
    on_needless();
  } else if (asks_next && result.error().code != Errc::cancelled) {
    on_failure(from, result.error());
  }
  explain();
  runner_.step([](Core&, Effects&) {});  // The core has a new deadline.
}

void CopyReceiver::on_failure(NodeId sender, const Error& why) {
  runner_.log().warning("a copy of the state failed", "from", sender, "why", why.message());
  failure_ = "the last copy, from member " + to_field(sender) + ", failed: " + why.context;
  failures_ = std::min(failures_ + 1, 16);
  const Duration pause = std::min(runner_.options().heartbeat_interval * (1 << failures_),
                                  context_.timeouts(why.code == Errc::disk_full ? 50 : 4));
  runner_.core().on_transfer_failed(sender, context_.now() + pause);
  explain();
}

void CopyReceiver::on_needless() {
  if (in_ && !is_stopped_) return;
  failures_ = hangs_ = 0;
  failure_.clear();
  runner_.set_copy_note("");
  history_.cannot_stage = history_.restore_lacked_room = false;
  if (!std::exchange(may_have_files_, false) || !context_.directory) return;
  context_.applier.threads().background()->post(
      [directory = context_.directory] { directory->remove(directory->incoming()); });
}

void CopyReceiver::explain() {
  if (is_stopped_) return;
  std::string note;
  if (in_ && !in_->ticket->has_place()) {
    note = "its copy waits for this host's other transfers (transfers_max)";
  } else if (in_ && in_->status.is_queued) {
    note = "its copy waits for the other transfers of member " + to_field(in_->from);
  } else if (in_ && !in_->is_requested && context_.directory) {
    note = "it is looking for files that a copy can reuse";
  } else if (in_) {
    note = "it is fetching a copy from member " + to_field(in_->from);
  }
  note += (note.empty() || failure_.empty() ? "" : "; ") + failure_;
  if (note == runner_.copy_note()) return;
  runner_.set_copy_note(std::move(note));
  runner_.step([](Core&, Effects&) {});  // Publishes the health.
}

void CopyReceiver::send(CopyMessage::Body body) {
  runner_.send(in_->from, CopyMessage{id_, std::move(body)});
}

// The installer may be the caller, so it stays.
void CopyReceiver::stop() {
  if (std::exchange(is_stopped_, true) || !in_) return;
  if (in_->installer) in_->installer->stop();
  in_->ticket.reset();
  runner_.core().on_copy_ended(context_.now());
}

}  // namespace cluster::replog
