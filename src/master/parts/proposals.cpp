#include "master/parts/proposals.hpp"

#include <algorithm>
#include <utility>

namespace cluster::master {
namespace {

// Maximum size of the commands that are being appended. It is well below the log's queue limit,
// which also counts some bytes for each entry, and far above the size of a group commit.
constexpr std::size_t appending_max = 8u << 20;
// The entries of a commit are applied without a pause, and a task takes long for its few bytes.
constexpr std::size_t appending_tasks_max = 2048;

}  // namespace

void Proposals::add(Bytes command, Done done) {
  if (!done) return add_batch(std::move(command), 0, {});
  add_batch(
      std::move(command), 0,
      [done = std::move(done)](const Result<void>& result, const RefusedTasks&) { done(result); });
}

void Proposals::add_batch(Bytes command, std::size_t tasks, BatchDone done) {
  const std::size_t size = std::max(command.size(), tasks * (appending_max / appending_tasks_max));
  waiting_.push_back({std::move(command), size, std::move(done)});
}

// Appends only as much as the log accepts, because a refusal would end the term.
void Proposals::flush() {
  std::vector<Bytes> entries;
  std::size_t size = 0;
  while (!waiting_.empty() && appending_ < appending_max) {
    Waiting& next = waiting_.front();
    size += next.size;
    appending_ += next.size;
    awaited_ += next.done ? 1 : 0;
    entries.push_back(std::move(next.command));
    unplaced_.push_back(std::move(next.done));
    waiting_.pop_front();
  }
  if (entries.empty()) return;
  append_(std::move(entries),
          [this, size](const std::vector<Position>& at) { on_appended(at, size); });
}

// Appends complete in order, so the entries between these belong to others.
void Proposals::on_appended(const std::vector<Position>& positions, std::size_t size) {
  appending_ -= size;
  for (Position at : positions) {
    BatchDone done = std::move(unplaced_.front());
    unplaced_.pop_front();
    if (!done) continue;
    --awaited_;
    if (const auto result = results_.extract(at)) {
      done(result.mapped().result, result.mapped().refused);
    } else {
      placed_.emplace_hint(placed_.end(), at, std::move(done));
    }
  }
  results_.erase(results_.begin(),
                 awaited_ == 0 ? results_.end() : results_.upper_bound(positions.back()));
  flush();
}

void Proposals::on_applied(Position at, const Result<void>& result, RefusedTasks refused) {
  // After the state was restored from a snapshot, some entries are never applied one by one.
  while (!placed_.empty() && placed_.begin()->first < at) {
    const auto skipped = placed_.extract(placed_.begin());
    skipped.mapped()(
        Error{Errc::failed, "the state was restored before the result was known", Outcome::maybe},
        {});
  }
  if (const auto done = placed_.extract(at)) {
    done.mapped()(result, refused);
  } else if (awaited_ > 0) {
    results_.emplace_hint(results_.end(), at, Applied{result, std::move(refused)});
  }
}

void Proposals::end(const Error& why) {
  std::deque<BatchDone> all;
  for (auto& [at, done] : std::exchange(placed_, {})) all.push_back(std::move(done));
  for (BatchDone& done : std::exchange(unplaced_, {})) {
    if (done) all.push_back(std::move(done));
  }
  for (Waiting& one : std::exchange(waiting_, {})) {
    if (one.done) all.push_back(std::move(one.done));
  }
  results_.clear();
  appending_ = awaited_ = 0;
  for (const BatchDone& done : all) done(why, {});
}

}  // namespace cluster::master
