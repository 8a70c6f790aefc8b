#include "replog/copy/copy_installer.hpp"

#include <algorithm>
#include <utility>

#include "replog/storage/space_guard.hpp"

namespace cluster::replog {

CopyInstaller::CopyInstaller(const CopyContext& context, CopyHistory& history,
                             std::function<void()> on_change)
    : context_(context),
      runner_(context.runner),
      threads_(context.applier.threads()),
      history_(history),
      on_change_(std::move(on_change)),
      pipe_(std::make_shared<ChunkPipe>(
          SIZE_MAX,
          [&host = runner_.host(), wake = lifeline_.guard(on_change_)] { host.post(wake); })) {}

void CopyInstaller::start() {
  context_.applier.when_idle(awaited([this] {
    // The state is new, or a broken restore has left it in an unknown condition.
    if (context_.applier.applied_end() == Position(1)) return survey();
    threads_.call(
        [directory = context_.directory, log = runner_.log()](StateCalls& state) {
          if (!directory) return state.estimate_bytes();
          auto linked = directory->clear(directory->held());
          if (linked) linked = state.link_files(directory->held());
          if (!linked && !state.is_closed())
            log.warning("a copy cannot reuse this member's files", "why", linked.error().message());
          return state.estimate_bytes();
        },
        awaited([this](std::uint64_t bytes) {
          own_bytes_ = bytes;
          survey();
        }));
  }));
}

void CopyInstaller::survey() {
  if (!context_.directory) {
    held_files_.emplace();
    return;
  }
  threads_.run_waiting(
      [directory = context_.directory, pipe = pipe_](StateCalls&) {
        return directory->survey([&] { return pipe->note_work(); });
      },
      awaited([this](const Bytes& held) { held_files_ = held; }));
}

std::uint64_t CopyInstaller::consumed() const {
  return is_restore_deferred_ ? consumed_ : consumed_ - pipe_->size();
}

void CopyInstaller::take(CopyChunk chunk) {
  if (chunk.index == 0) return on_head(chunk);
  has_all_ = chunk.data.empty();
  if (way_ != Way::direct) return write(std::move(chunk));
  about_.size += chunk.data.size();
  if (pipe_->push(std::move(chunk))) consumed_ += 1;
  if (has_all_ && std::exchange(is_restore_deferred_, false)) restore_directly();
}

void CopyInstaller::on_head(const CopyChunk& chunk) {
  if (auto sound = verify_chunk(chunk, written_->checksum); !sound) return end(sound);
  const auto head = decode_copy_head(chunk.data.view());
  if (!head) return end(head.error());
  about_ = {.end = head->place.end,
            .term = head->place.term,
            .configuration = head->place.configuration,
            .id = runner_.host().random_seed() | 1};
  if (context_.applier.transient() != nullptr && context_.applier.applied_end() >= about_.end &&
      !runner_.core().is_state_lost()) {
    has_all_ = true;
    return replace([this] { end(Error{Errc::failed, "the state was replaced meanwhile"}); });
  }
  if (head->has_files) return begin_files(*head);
  threads_.run_in_background(
      [directory = context_.directory](StateCalls&) {
        if (directory) directory->remove(directory->held());
        if (directory) directory->remove(directory->incoming());
        return true;
      },
      awaited([this, bytes = head->estimated_bytes](bool) { begin_stream(bytes); }));
}

void CopyInstaller::begin_files(const CopyHead& head) {
  if (!context_.directory) return end(Error{Errc::protocol, "it sent files instead of a stream"});
  way_ = Way::files;
  threads_.run_in_background([directory = context_.directory, files = head.files](
                                 StateCalls&) { return directory->arrange(files); },
                             awaited([this](const Result<TransferDirectory::Plan>& plan) {
                               if (!plan) return end(plan.error());
                               about_.size = plan->reused + plan->missing;
                               const std::uint64_t spare = context_.directory->spare();
                               const auto go_on = [this, planned = *plan, spare](bool has_room) {
                                 if (!has_room) return end(no_room_error(planned.missing, spare));
                                 history_.reused_bytes += planned.reused;
                                 consumed_ = 1;
                               };
                               if (plan->missing <= spare) return go_on(true);
                               const std::uint64_t freed = std::max(
                                   plan->outdated, own_bytes_ - std::min(own_bytes_, plan->reused));
                               plan->missing - spare <= freed ? discard(go_on) : go_on(false);
                             }));
}

void CopyInstaller::begin_stream(std::uint64_t estimated_bytes) {
  if (outcome_) return;
  const DiskSpace disk = context_.shelf->files().space();
  const std::uint64_t spare = disk.spare(runner_.options().free_bytes_min);
  TransientSnapshots* transient = context_.applier.transient();
  // Staging protects the old state, and spares `restore` a reader that fails halfway.
  const bool needs_no_staging =
      estimated_bytes != 0 && context_.applier.applied_end() == Position(1);
  const bool fits_twice = estimated_bytes <= spare / 2 && !history_.cannot_stage;
  if (transient == nullptr || (fits_twice && !needs_no_staging)) {
    if (transient != nullptr) transient->reserve(about_.id);
    consumed_ = 1;
    return;
  }
  // The state may lie on another disk, where only an attempt can show a lack of room. That is not
  // worth a usable state.
  const bool may_lack_room = estimated_bytes > spare && own_bytes_ <= disk.size - disk.free;
  const bool is_usable =
      context_.applier.applied_end() != Position(1) && !runner_.core().is_state_lost();
  const bool is_in_the_way = may_lack_room && estimated_bytes - spare <= own_bytes_;
  if (may_lack_room && !is_in_the_way && is_usable)
    return end(no_room_error(estimated_bytes - own_bytes_, spare));
  way_ = Way::direct;
  if (estimated_bytes > spare) {
    runner_.log().warning("a copy may not fit above free_bytes_min", "bytes", estimated_bytes,
                          "spare", spare);
  }
  const auto go_on = [this](bool) {
    if (outcome_) return;
    consumed_ = 1;
    is_restore_deferred_ = !threads_.background()->can_wait();
    if (!is_restore_deferred_) restore_directly();
  };
  is_in_the_way || history_.restore_lacked_room ? discard(go_on) : go_on(false);
}

void CopyInstaller::write(CopyChunk next) {
  const bool is_durable = context_.applier.transient() != nullptr;
  auto store = [to = written_, shelf = context_.shelf,
                directory = way_ == Way::files ? context_.directory : nullptr, about = about_,
                is_durable,
                free_min = runner_.options().free_bytes_min](ByteView data) -> Result<void> {
    if (directory) return directory->receive(data);
    if (!to->sink) {
      auto created = shelf->create(about, 0);
      if (!created) return std::move(created).error();
      to->sink = *std::move(created);
    }
    // The restored state needs as much room again.
    to->bytes += data.size();
    const std::uint64_t spare = shelf->files().space().spare(free_min);
    if (is_durable && to->bytes + data.size() > spare)
      return no_room_error(to->bytes + data.size(), spare);
    return to->sink->write(data);
  };
  threads_.run_in_background(
      [to = written_, chunk = std::move(next), store](StateCalls&) {
        if (to->status) to->status = verify_chunk(chunk, to->checksum);
        if (to->status) to->status = store(chunk.data.view());
        return to->status;
      },
      awaited([this, is_last = has_all_](const Result<void>& stored) {
        if (!stored && way_ == Way::staged && stored.error().code == Errc::disk_full)
          history_.cannot_stage = true;
        if (!stored) return end(stored);
        consumed_ += 1;
        if (is_last && !outcome_) way_ == Way::files ? finish_files() : finish_staged();
      }));
}

void CopyInstaller::finish_files() {
  threads_.run_in_background(
      [directory = context_.directory, pipe = pipe_](StateCalls&) {
        return directory->finish([&] { return pipe->note_work(); });
      },
      awaited([this](const Result<void>& whole) { whole ? adopt() : end(whole); }));
}

void CopyInstaller::finish_staged() {
  threads_.run_in_background(
      [to = written_, shelf = context_.shelf, now = context_.now()](StateCalls&) {
        auto made = std::exchange(to->sink, nullptr)->finish();
        if (made) shelf->clear_up(now);
        return made;
      },
      awaited([this](const Result<SnapshotOffered>& made) {
        if (!made) return end(made.error());
        if (auto* transient = context_.applier.transient()) transient->add(*made, false);
        // Cleaning up would wait behind the restore, during which the log must learn entries.
        outcome_.emplace();
        is_cleaning_ = is_over_ = true;
        runner_.step([&](Core& core, Effects& effects) {
          core.on_installed(context_.now(), *made, true, effects);
        });
      }));
}

void CopyInstaller::abort(const Error& why) {
  if (has_all_) return;
  pipe_->close(why);
  if (std::exchange(is_restore_deferred_, false)) restore_directly();
  end(why);
}

void CopyInstaller::end(Result<void> outcome) {
  if (!outcome_) outcome_ = std::move(outcome);
  pipe_->close({Errc::closed, "the copy has ended"});
  settle();
}

void CopyInstaller::settle() {
  if (outcome_ && pending_ == 0 && !std::exchange(is_cleaning_, true)) {
    if (auto* transient = context_.applier.transient()) transient->drop(about_.id);
    threads_.run_in_background(
        [to = written_, directory = context_.directory,
         is_done = outcome_->has_value()](StateCalls&) {
          to->sink.reset();
          if (directory) directory->remove(directory->held());
          if (directory && is_done) directory->remove(directory->incoming());
          return true;
        },
        [this](bool) {
          is_over_ = true;
          on_change_();
        });
  }
  on_change_();
}

void CopyInstaller::stop() {
  pipe_->close({Errc::closed, "the log was closed"});
  if (std::exchange(is_cleaning_, true)) return;
  threads_.background()->post([to = written_, directory = context_.directory] {
    to->sink.reset();
    if (directory) directory->remove(directory->held());
  });
}

}  // namespace cluster::replog
