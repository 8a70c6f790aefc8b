#include "replog/copy/copy_sender.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace cluster::replog {
namespace {

constexpr std::size_t sender_pipe_chunks = 8;
constexpr std::uint64_t earlier_copies_max = 1u << 20;  // Tells an old request from a restart.
// Election timeouts for which a receiver may take nothing: if another member waits, and at all.
constexpr int contended_stall_timeouts = 50;
constexpr int receiver_stall_timeouts = 1000;
// A log is busy for this long after a write. Then a rest follows each chunk, as a multiple of the
// time that it took.
constexpr Duration busy_after_write = std::chrono::milliseconds(20);
constexpr int chunk_rest_factor = 3;
constexpr Duration chunk_rest_max = std::chrono::milliseconds(4);

struct CopyView {
  Result<void> synced{};
  Result<void> taken{};
  std::uint64_t estimated_bytes = 0;
};

}  // namespace

CopySender::CopySender(CopyContext context)
    : context_(std::move(context)),
      runner_(context_.runner),
      pacer_(runner_.options().catch_up_bytes_per_second),
      send_alarm_(runner_.host().make_alarm([this] { advance(); })),
      check_alarm_(runner_.host().make_alarm([this] { check(); })) {}

void CopySender::on(NodeId from, std::uint64_t id, const CopyRequest& request) {
  const auto known = served_.find(from);
  if (known != served_.end() && known->second.id - id < earlier_copies_max)
    return on(from, id, CopyFetch{.is_probe = true});
  const Time now = context_.now();
  std::string why = refusal(from, request);
  if (why.empty() && out_) {
    const bool is_stuck =
        now - out_->heard_at > context_.timeouts(10) ||
        (!out_->open.empty() && now - out_->moved_at > context_.timeouts(contended_stall_timeouts));
    if (out_->to == from || is_stuck) abort("member " + to_field(from) + " asked for a newer copy");
    if (out_) why = "it is sending a copy to member " + to_field(out_->to);
  }
  if (!why.empty()) return runner_.send(from, CopyMessage{id, CopyAborted{why}});
  served_[from] = {id};
  out_ = std::make_unique<Outgoing>(Outgoing{from, id, request, now, now, now});
  send_status();
  check();
}

std::string CopySender::refusal(NodeId to, const CopyRequest& request) const {
  const Core& core = runner_.core();
  const Applier& applier = context_.applier;
  if (!core.configuration().has(to) && to < core.configuration().ids_end())
    return "member " + to_field(to) + " was removed";
  if (is_stopped_ || applier.transient() == nullptr) return "it has no state on disk";
  if (core.is_state_lost() || core.is_fetching_snapshot() || applier.restoring_end())
    return "its own state is being replaced";
  if (applier.applied_end() < request.end_min)
    return "its state reaches only to position " + to_field(applier.applied_end());
  return "";
}

void CopySender::on(NodeId from, std::uint64_t id, const CopyFetch& fetch) {
  const auto known = served_.find(from);
  if (known == served_.end() || known->second.id != id)
    return runner_.send(from, CopyMessage{id, CopyAborted{}});
  const Served& served = known->second;
  if (!served.failure.empty())
    return runner_.send(from, CopyMessage{id, CopyAborted{served.failure}});
  // The receiver goes on probing while it installs the copy.
  if (served.end) context_.applier.transient()->on_catch_up(from, served.end);
  if (!is_present(from, id)) return;
  Outgoing& out = *out_;
  out.heard_at = context_.now();
  for (; out.acknowledged < fetch.next && !out.open.empty(); out.open.pop_front()) {
    if (out.open.front().data.empty()) {
      runner_.log().info("sent a copy", "to", from, "end", served.end);
      return release();
    }
    out.acknowledged += 1;
    out.moved_at = out.heard_at;
  }
  if (out.sent < out.acknowledged || (fetch.is_repeat && fetch.next == out.acknowledged))
    out.sent = out.acknowledged;
  out.credit = std::max(out.credit,
                        std::min<std::uint64_t>(fetch.end, out.acknowledged + copy_window_chunks));
  if (fetch.is_probe) send_status();
  advance();
}

void CopySender::on(NodeId from, std::uint64_t id, const CopyAborted& aborted) {
  if (!is_present(from, id)) return;
  runner_.log().info("a copy is not wanted any more", "by", from, "why", aborted.why);
  served_[from].failure = aborted.why;
  context_.applier.transient()->forget_catch_up(from);  // Nobody needs the entries after this copy.
  release();
}

void CopySender::send_status() {
  const Outgoing& out = *out_;
  // The status overtakes the chunks that wait for the link, which would then seem lost.
  const bool may_overtake = runner_.ports().queued_bytes(out.to) >= runtime::large_message_min &&
                            context_.now() - out.moved_at < context_.timeouts(4);
  runner_.send(
      out.to, CopyMessage{out.id, CopyStatus{.sent = may_overtake ? 0 : out.sent,
                                             .work = out.seen_work + out.paced,
                                             .is_queued = out.ticket && !out.ticket->has_place()}});
}

void CopySender::advance() {
  if (!out_) return;
  Outgoing& out = *out_;
  if (!out.pipe) return begin();
  const Time now = context_.now();
  for (;; out.sent += 1) {
    if (out.sent == out.acknowledged + out.open.size()) {
      auto made = out.pipe->try_pop();
      if (!made) return;
      if (out.open.empty()) out.moved_at = now;
      out.open.push_back(*std::move(made));
    }
    if (out.sent >= out.credit) return;
    if (now < resting_until_) return send_alarm_->set(resting_until_);
    if (!out.ticket->may_move() || now < pacer_.paid_at()) {
      out.paced += 1;
      if (now < pacer_.paid_at()) send_alarm_->set(pacer_.paid_at());
      return;
    }
    if (runner_.ports().queued_bytes(out.to) >= copy_link_bytes_max)
      return send_alarm_->set(now + std::chrono::milliseconds(1));
    const CopyChunk& chunk = out.open[out.sent - out.acknowledged];
    out.ticket->charge(chunk.data.size());
    pacer_.charge(now, chunk.data.size());
    runner_.send(out.to, CopyMessage{out.id, chunk});
    give_way(now);
  }
}

// Without rests, each message of a write waits behind several chunks, and so does the journal,
// which a fast disk's node thread writes when it has nothing else to do.
void CopySender::give_way(Time began_at) {
  const Position chosen_end = runner_.core().chosen_end();
  if (std::exchange(seen_chosen_end_, chosen_end) != chosen_end)
    busy_until_ = began_at + busy_after_write;
  if (began_at >= busy_until_) return;
  resting_until_ = time_never;
  // This runs after the transport has passed the chunk to its socket.
  runner_.host().post(lifeline_.guard([this, began_at] {
    const Time now = context_.now();
    resting_until_ = now + std::min((now - began_at) * chunk_rest_factor, chunk_rest_max);
    advance();
  }));
}

void CopySender::begin() {
  if (has_job_) return;
  if (!out_->ticket)
    out_->ticket =
        std::make_unique<TransferBudget::Ticket>(runner_.budgets().sending, [this] { advance(); });
  if (!out_->ticket->has_place() || !context_.applier.borrow_job()) return;
  has_job_ = true;
  const bool can_wait = context_.applier.threads().background()->can_wait();
  out_->pipe = std::make_shared<ChunkPipe>(
      can_wait ? sender_pipe_chunks : SIZE_MAX,
      [&host = runner_.host(), wake = lifeline_.guard([this] { advance(); })] { host.post(wake); });
  context_.applier.when_idle([this, pipe = out_->pipe] { take_view(pipe); });
}

// The sync lets the receiver give up its own state: no crash takes this one away.
void CopySender::take_view(const std::shared_ptr<ChunkPipe>& pipe) {
  if (!out_ || out_->pipe != pipe) return end_job(pipe, {});
  const CopyHead head{.place = context_.applier.place(),
                      .has_files = context_.directory && out_->request.accepts_files};
  served_[out_->to].end = head.place.end;
  context_.applier.transient()->reserve(out_->id, head.place.end);
  runner_.log().info("sends a copy", "to", out_->to, "end", head.place.end);
  context_.applier.threads().call(
      [head, directory = context_.directory](StateCalls& state) {
        CopyView view{.synced = state.sync(head.place)};
        if (!view.synced) return view;
        view.estimated_bytes = state.estimate_bytes();
        if (state.is_closed()) return view;
        view.taken =
            head.has_files ? directory->clear(directory->outgoing()) : state.begin_snapshot();
        if (view.taken && head.has_files) view.taken = state.link_files(directory->outgoing());
        return view;
      },
      [this, pipe, head, held = out_->request.held](const CopyView& view) {
        if (!view.synced) return runner_.fail(view.synced.error());
        if (!view.taken && !head.has_files) return end_job(pipe, view.taken);
        if (!view.taken) pipe->close(view.taken.error());
        if (out_ && out_->pipe == pipe) out_->free_at_start = space().free;
        run_job(pipe, {head.place, view.estimated_bytes, head.has_files}, held);
      });
}

// It also runs for a copy that was given up, to release the view.
void CopySender::run_job(const std::shared_ptr<ChunkPipe>& pipe, CopyHead about, Bytes held_files) {
  context_.applier.threads().run_waiting(
      [pipe, head = std::move(about), held = std::move(held_files), directory = context_.directory,
       chunk_bytes = context_.chunk_bytes](StateCalls& state) {
        ChunkWriter writer(*pipe, chunk_bytes);
        auto written =
            head.has_files ? writer.note_work() : writer.write_chunk(encode_copy_head(head));
        if (head.has_files) {
          if (written) written = directory->send(head, held.view(), writer);
          directory->remove(directory->outgoing());
        } else {
          written = state.write_copy(writer);  // Fails at once if the pipe is closed.
        }
        return written ? writer.write_chunk({}) : written;
      },
      [this, pipe](const Result<void>& written) { end_job(pipe, written); });
}

void CopySender::end_job(const std::shared_ptr<ChunkPipe>& pipe, const Result<void>& written) {
  has_job_ = false;
  context_.applier.return_job();
  if (!written && out_ && out_->pipe == pipe) abort(written.error().context);
  send_alarm_->set(context_.now());
}

void CopySender::check() {
  if (!out_) return;
  Outgoing& out = *out_;
  const Time now = context_.now();
  check_alarm_->set(now + runner_.options().heartbeat_interval);
  if (const std::string why = refusal(out.to, out.request); !why.empty()) return abort(why);
  if (now - std::max(out.heard_at, runner_.host().resumed_at()) >
      context_.silence_max(out.heard_at - out.began_at))
    return abort("the receiver was silent");
  if (!out.open.empty() && now - out.moved_at > context_.timeouts(receiver_stall_timeouts))
    return abort("the receiver took nothing");
  // A view keeps the state from freeing space. But a disk that was short before must not prevent
  // the move to a larger one.
  const DiskSpace disk = space();
  if (disk.spare(runner_.options().free_bytes_min) == 0 && disk.free < out.free_at_start / 4 * 3)
    return abort("its disk ran short while it kept the copy's data");
  if (out.pipe && out.seen_work != out.pipe->work()) {
    out.seen_work = out.pipe->work();
    out.ticket->note_work();
  }
  advance();
}

DiskSpace CopySender::space() const {
  return context_.directory ? context_.directory->space() : context_.shelf->files().space();
}

void CopySender::abort(const std::string& why) {
  if (!out_) return;
  runner_.log().warning("gives up sending a copy", "to", out_->to, "why", why);
  served_[out_->to].failure = why.empty() ? "its state failed" : why;
  runner_.send(out_->to, CopyMessage{out_->id, CopyAborted{served_[out_->to].failure}});
  release();
}

void CopySender::release() {
  if (out_->pipe) out_->pipe->close({Errc::closed, "the copy was given up"});
  context_.applier.transient()->drop(out_->id);
  out_.reset();
}

void CopySender::stop() {
  is_stopped_ = true;
  if (out_) release();
  if (!has_job_ || !context_.directory) return;
  context_.applier.threads().background()->post(
      [directory = context_.directory] { directory->remove(directory->outgoing()); });
}

}  // namespace cluster::replog
