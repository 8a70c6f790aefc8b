// The steps of a `CopyInstaller` that delete or replace the state. The log moves only afterwards,
// so the state reaches the log's first entry unless it is known to be lost.
#include <algorithm>
#include <utility>

#include "replog/copy/copy_installer.hpp"
#include "replog/storage/space_guard.hpp"

namespace cluster::replog {

// Calls `how` if the state is still outdated once it is idle. It may have applied entries
// meanwhile.
void CopyInstaller::replace(std::function<void()> how) {
  context_.applier.when_idle(awaited([this, go_on = std::move(how)] {
    if (outcome_) return;
    if (!runner_.core().needs_copy(about_.end))
      return end(Error{Errc::cancelled, "the copy is not needed any more"});
    if (context_.applier.applied_end() < about_.end || runner_.core().is_state_lost())
      return go_on();
    threads_.call(
        [place = context_.applier.place()](StateCalls& state) { return state.sync(place); },
        awaited([this](const Result<void>& synced) {
          synced ? move_log() : runner_.fail(synced.error());
        }));
  }));
}

// The sender has synced a newer state, so the newest state of a log is never discarded.
void CopyInstaller::discard(const std::function<void(bool)>& next) {
  replace([this, next] {
    context_.applier.begin_replacing(about_.end);
    threads_.call_in_background(
        [](StateCalls& state) { return state.discard(); },
        awaited([this, next](const Result<void>& discarded) {
          if (!discarded && discarded.error().code != Errc::unsupported)
            return runner_.fail(discarded.error());
          if (discarded)
            runner_.log().warning("discarded its outdated state to make room for a copy");
          is_replacing_ = discarded.has_value();
          context_.applier.give_up_replacing(is_replacing_);
          next(is_replacing_);
        }));
  });
}

void CopyInstaller::adopt() {
  replace([this] {
    is_replacing_ = true;
    context_.applier.begin_replacing(about_.end);
    threads_.call_in_background([about = about_, path = context_.directory->incoming()](
                                    StateCalls& state) { return state.adopt_files(about, path); },
                                awaited([this](const Result<void>& adopted) {
                                  adopted ? on_replaced() : runner_.fail(adopted.error());
                                }));
  });
}

void CopyInstaller::restore_directly() {
  struct Restored {
    Result<void> stream, state;
    bool is_touched = false;
  };
  auto work = [about = about_, pipe = pipe_, to = written_, shelf = context_.shelf,
               free_min = runner_.options().free_bytes_min](StateCalls& state) {
    std::uint64_t free_max = 0;
    ChunkReader reader(*pipe, [&](const CopyChunk& chunk) -> Result<void> {
      // A disk that is short, but does not get shorter, is not the state's.
      const DiskSpace disk = shelf->files().space();
      free_max = std::max(free_max, disk.free);
      const std::uint64_t spare = disk.spare(free_min);
      if (spare < chunk.data.size() && free_max - disk.free > chunk.data.size())
        return no_room_error(chunk.data.size(), spare);
      return verify_chunk(chunk, to->checksum);
    });
    const auto head = read_snapshot_head(reader);
    if (!head) return Restored{head.error(), {}};
    // Whatever `restore` makes of a broken stream or a crash, nobody will use it.
    if (auto marked = shelf->files().mark_state_incomplete(true); !marked)
      return Restored{marked, {}, true};
    const auto restored = state.restore_copy(about, *head, reader);
    return Restored{reader.status(), restored, true};
  };
  replace([this, work] {
    is_replacing_ = true;
    context_.applier.begin_replacing(about_.end);
    threads_.call_waiting(work, awaited([this](const Restored& restored) {
                            if (restored.stream && restored.state) return on_replaced();
                            const Error& why =
                                restored.stream ? restored.state.error() : restored.stream.error();
                            if (restored.stream && why.code != Errc::disk_full)
                              return runner_.fail(why);
                            if (why.code == Errc::disk_full) history_.restore_lacked_room = true;
                            context_.applier.give_up_replacing(restored.is_touched);
                            end(why);
                          }));
  });
}

void CopyInstaller::on_replaced() {
  context_.applier.end_replacing(about_);
  move_log();
}

void CopyInstaller::move_log() {
  runner_.step(
      [&](Core& core, Effects& effects) { core.on_copied(context_.now(), about_, effects); });
  end({});
}

}  // namespace cluster::replog
