#include "replog/journal/journal_keeper.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.hpp"

namespace cluster::replog::journal {
namespace {

constexpr std::size_t ready_wanted = 2;
constexpr std::size_t piece_bytes = 256 << 10;
// The smallest file, as a fraction of a segment, when the disk is nearly full.
constexpr std::uint64_t smallest_part = 16;
// Pause between pieces while a ready segment is left, so that syncs find the disk idle.
constexpr auto pause = std::chrono::milliseconds(2);
// Number of segments to clear before zeroing is tried again.
constexpr std::uint64_t clears_in_row = 8;
constexpr auto retry_pause = std::chrono::seconds(1);

}  // namespace

Keeper::Keeper(Folder& folder, KeeperOptions options, std::uint64_t first_ready, std::uint64_t last,
               std::uint64_t bytes, std::vector<std::string> spares)
    : folder_(folder),
      options_(options),
      zeros_(piece_bytes / block_bytes),
      last_(last),
      next_bytes_(options.segment_bytes),
      spares_(std::move(spares)),
      bytes_(bytes) {
  for (std::uint64_t at = first_ready; at <= last; ++at) ready_.push_back(at);
  // XFS clears a range by releasing its blocks first, and another writer could take them.
  can_clear_ = options_.reserved_bytes == 0;
  fill_reserve();
  bool has_thread = options_.has_thread && !options_.prepare_on;
  if (has_thread) thread_ = std::thread([this] { run(); });
}

Keeper::~Keeper() {
  {
    std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  wake_.notify_all();
  stop_.notify_all();
  if (thread_.joinable()) thread_.join();
  gate_->close();
}

// Starts the next step: wakes the thread, or posts the step to `prepare_on`.
void Keeper::prepare() {
  if (!options_.prepare_on) return wake_.notify_all();
  {
    std::lock_guard lock(mutex_);
    if (is_posted_) return;
    is_posted_ = true;
  }
  options_.prepare_on([gate = gate_, this] { gate->enter([this] { prepare_there(); }); });
}

void Keeper::prepare_there() {
  bool is_done = false;
  {
    std::lock_guard work(work_mutex_);
    is_done = step().has_value();
  }
  bool is_urgent = false;
  {
    std::lock_guard lock(mutex_);
    is_posted_ = false;
    is_urgent = has_work() && ready_.empty();
  }
  if (is_done && is_urgent) prepare();
}

std::uint64_t Keeper::bytes() const {
  std::lock_guard lock(mutex_);
  return bytes_;
}

bool Keeper::has_work() const {
  return !old_.empty() || (is_wanted_ && ready_.size() < ready_wanted);
}

void Keeper::run() {
  std::unique_lock lock(mutex_);
  for (;;) {
    if (!wake_.wait_for(lock, options_.idle_after, [this] { return is_stopping_ || has_work(); })) {
      spare_policy_.on_idle();
      lock.unlock();
      delete_surplus_spares();
      lock.lock();
      continue;
    }
    if (is_stopping_) return;
    bool is_urgent = ready_.empty();
    lock.unlock();
    bool is_done = false;
    {
      std::lock_guard work(work_mutex_);
      is_done = step().has_value();
    }
    lock.lock();
    if (is_done && is_urgent) continue;
    stop_.wait_for(lock, is_done ? pause : std::chrono::milliseconds(retry_pause),
                   [this] { return is_stopping_; });
  }
}

void Keeper::give_back(std::uint64_t sequence, std::uint64_t bytes, bool is_reusable) {
  {
    std::lock_guard lock(mutex_);
    old_.push_back({sequence, bytes, is_reusable});
  }
  prepare();
}

void Keeper::committed(std::uint64_t bytes, bool is_filling) {
  bool has_piece_to_do = false;
  {
    std::lock_guard lock(mutex_);
    is_wanted_ = is_wanted_ || is_filling;
    written_ += bytes;
    if (!has_work()) return;
    owed_ += 2 * bytes;
    has_piece_to_do = owed_ >= std::min<std::uint64_t>(piece_bytes, options_.segment_bytes);
    if (has_piece_to_do) owed_ = 0;
  }
  if (options_.prepare_on) {
    if (has_piece_to_do) prepare();
  } else if (options_.has_thread) {
    wake_.notify_all();
  } else if (has_piece_to_do) {
    std::lock_guard work(work_mutex_);
    // Do steps until a piece of zeros is written. An error is reported when the segment is needed.
    bool is_costly = false;
    while (!is_costly && step() && making_) {
      is_costly = making_->zeroed > 0 && making_->zeroed < making_->bytes;
    }
  }
}

Result<std::shared_ptr<File>> Keeper::take(std::uint64_t sequence, std::uint64_t bytes) {
  std::unique_lock work(work_mutex_, std::defer_lock);
  for (;;) {
    {
      std::lock_guard lock(mutex_);
      if (!ready_.empty()) {
        CLUSTER_CHECK(ready_.front() == sequence, "segments are taken in order", sequence);
        ready_.pop_front();
        break;
      }
      is_wanted_ = true;
    }
    if (!work.owns_lock()) work.lock();
    {
      std::lock_guard lock(mutex_);
      if (!ready_.empty()) continue;
    }
    if (last_ > 0) clears_left_ = clears_in_row;
    if (auto made = make_something(bytes); !made) return std::move(made).error();
  }
  auto file = folder_.open(segment_name(sequence));
  if (!file || (*file)->size() >= bytes) return file;
  std::uint64_t had = (*file)->size();
  {
    std::lock_guard lock(mutex_);
    if (bytes_ + bytes - had > options_.bytes_max) {
      return Error{Errc::disk_full, "a group of " + std::to_string(bytes) +
                                        " bytes does not fit into the store's limit"};
    }
    bytes_ += bytes - had;
  }
  auto grown = (*file)->reserve(bytes);
  if (grown) grown = zero(**file, had, bytes);
  if (grown) grown = (*file)->sync();
  if (!grown) return std::move(grown).error();
  return file;
}

// Does one step towards the segment that the caller waits for. A disk without room for a whole
// segment may have room for a smaller one, so smaller sizes are tried: no group is refused that
// could be written.
Result<void> Keeper::make_something(std::uint64_t bytes) {
  const std::uint64_t least =
      std::max(bytes, options_.segment_bytes / smallest_part / block_bytes * block_bytes);
  for (;;) {
    const bool is_beginning = !making_;
    auto done = step();
    const std::uint64_t smaller = next_bytes_ / 2 / block_bytes * block_bytes;
    const bool has_failed_to_begin = !done && is_beginning && smaller >= least;
    next_bytes_ = has_failed_to_begin ? smaller : options_.segment_bytes;
    if (!has_failed_to_begin) return done;
  }
}

Result<void> Keeper::step() {
  std::optional<Old> old;
  {
    std::lock_guard lock(mutex_);
    if (!old_.empty()) {
      old = old_.front();
      old_.pop_front();
    }
  }
  if (old) return retire(*old);
  if (!making_) return begin_making();
  if (making_->zeroed == making_->bytes) return finish_making();
  if (making_->is_reusable) return zero_header(*making_);
  if (can_clear_ && is_outrun(*making_)) return clear(*making_);
  return zero_some(*making_);
}

// Returns whether the log filled a whole segment while this one was being zeroed.
bool Keeper::is_outrun(const Making& making) const {
  if (clears_left_ > 0) return true;
  std::lock_guard lock(mutex_);
  return written_ >= making.bytes;
}

Result<void> Keeper::retire(Old old) {
  bool is_kept = false;
  {
    std::lock_guard lock(mutex_);
    is_kept = spares_.size() < spares_kept() && old.bytes == options_.segment_bytes;
  }
  const std::string name = segment_name(old.sequence);
  const std::string spare = std::string(spare_beginning) + name;
  auto done = is_kept ? folder_.rename(name, spare) : folder_.remove(name);
  if (done) done = folder_.sync();
  if (!done) return done;
  std::lock_guard lock(mutex_);
  if (is_kept) {
    spares_.push_back(spare);
    if (old.is_reusable) reusable_.insert(spare);
  } else {
    bytes_ -= old.bytes;
    // Without the own thread, nothing would notice that the log has become idle.
    if (options_.has_thread && !options_.prepare_on) spare_policy_.on_deleted();
  }
  return {};
}

std::size_t Keeper::spares_kept() const {
  const std::uint64_t size = options_.segment_bytes;
  const std::uint64_t room =
      std::min(disk_room_.load(), options_.bytes_max - std::min(options_.bytes_max, bytes_));
  return std::max<std::size_t>(spare_policy_.spares_kept(room / size),
                               (options_.reserved_bytes + size - 1) / size);
}

// A failure only postpones this. No sync is needed, because a spare may return after a crash.
void Keeper::delete_surplus_spares() {
  std::lock_guard work(work_mutex_);
  std::unique_lock lock(mutex_);
  while (spares_.size() > spares_kept()) {
    const std::string name = spares_.back();
    lock.unlock();
    auto file = folder_.open(name);
    if (!file) return;
    const std::uint64_t size = std::exchange(*file, nullptr)->size();
    if (!folder_.remove(name)) return;
    lock.lock();
    spares_.pop_back();
    reusable_.erase(name);
    bytes_ -= size;
  }
}

// A log also runs without its reserve, so a failure only postpones this until the next segment.
void Keeper::fill_reserve() {
  const std::uint64_t size = options_.segment_bytes;
  std::unique_lock lock(mutex_);
  while (bytes_ < options_.reserved_bytes && bytes_ + size <= options_.bytes_max) {
    const std::string name = new_spare_name();
    lock.unlock();
    const auto file = folder_.create(name);
    if (!file || !(*file)->reserve(size) || (*file)->size() != size) {
      return static_cast<void>(folder_.remove(name));
    }
    lock.lock();
    spares_.push_back(name);
    bytes_ += size;
  }
}

std::string Keeper::new_spare_name() {
  for (;;) {
    std::string name = std::string(spare_beginning) + "new-" + std::to_string(++spares_named_);
    if (std::ranges::count(spares_, name) == 0) return name;
  }
}

Result<void> Keeper::begin_making() {
  CLUSTER_CHECK(!making_, "one segment is prepared at a time");
  Making making{.name = {}, .file = {}, .bytes = next_bytes_};
  bool is_new = false;
  {
    std::lock_guard lock(mutex_);
    if (!spares_.empty()) {
      making.name = spares_.back();
      making.is_reusable = reusable_.erase(making.name) != 0;
      spares_.pop_back();
    } else if (bytes_ + making.bytes > options_.bytes_max) {
      return Error{Errc::disk_full,
                   "the log in " + folder_.path(".") + " has reached its limit of " +
                       std::to_string(options_.bytes_max) +
                       " bytes (LogOptions::store_bytes_max): take a snapshot or truncate, so that "
                       "old entries can go, or start this member with a higher limit"};
    } else {
      making.name = new_spare_name();
      bytes_ += making.bytes;
      is_new = true;
      spare_policy_.on_created();
    }
  }
  auto file = is_new ? folder_.create(making.name) : folder_.open(making.name);
  if (file && !is_new) {  // A process may have left the file half prepared or with another size.
    std::uint64_t had = (*file)->size();
    making.bytes = std::max(making.bytes, had / block_bytes * block_bytes);
    std::lock_guard lock(mutex_);
    bytes_ += making.bytes - had;
  }
  auto reserved = file ? Result<void>() : Result<void>(file.error());
  // On a full disk, XFS refuses to allocate even the blocks that a file already has.
  if (file && (*file)->size() < making.bytes) reserved = (*file)->reserve(making.bytes);
  if (!reserved) {
    // Release the space: do not fill a full disk further.
    static_cast<void>(folder_.remove(making.name));
    std::lock_guard lock(mutex_);
    if (file || is_new) bytes_ -= making.bytes;
    return reserved;
  }
  making.file = *std::move(file);
  making_ = std::move(making);
  std::lock_guard lock(mutex_);
  written_ = 0;
  return {};
}

Result<void> Keeper::zero(File& file, std::uint64_t from, std::uint64_t to) {
  while (from < to) {
    std::size_t size = std::min<std::uint64_t>(to - from, zeros_.bytes());
    if (auto written = file.write(from, zeros_.view(0, size)); !written) return written;
    from += size;
  }
  return {};
}

Result<void> Keeper::zero_some(Making& making) {
  std::uint64_t end = std::min<std::uint64_t>(making.zeroed + piece_bytes, making.bytes);
  auto zeroed = zero(*making.file, making.zeroed, end);
  if (zeroed) {
    making.zeroed = end;
    return {};
  }
  return give_up(zeroed.error());
}

Result<void> Keeper::zero_header(Making& making) {
  if (auto zeroed = zero(*making.file, 0, block_bytes); !zeroed) return give_up(zeroed.error());
  making.zeroed = making.bytes;
  return {};
}

Result<void> Keeper::clear(Making& making) {
  auto cleared = making.file->clear(making.bytes);
  if (cleared) {
    making.zeroed = making.bytes;
    clears_left_ = clears_left_ > 0 ? clears_left_ - 1 : clears_in_row;
    return {};
  }
  if (cleared.error().code != Errc::unsupported) return give_up(cleared.error());
  can_clear_ = false;
  return {};
}

// Deletes the file that is being made, to release its space.
Result<void> Keeper::give_up(Error why) {
  const Making making = *std::move(making_);
  making_.reset();
  static_cast<void>(folder_.remove(making.name));
  std::lock_guard lock(mutex_);
  bytes_ -= making.bytes;
  return why;
}

Result<void> Keeper::finish_making() {
  CLUSTER_CHECK(making_ && making_->zeroed == making_->bytes, "a ready segment is prepared whole");
  Making making = *std::move(making_);
  making_.reset();
  auto done = making.file->sync();
  if (done) done = folder_.rename(making.name, segment_name(last_ + 1));
  if (done) done = folder_.sync();
  if (!done) return done;
  last_ += 1;
  fill_reserve();
  std::lock_guard lock(mutex_);
  CLUSTER_CHECK(ready_.empty() || ready_.back() + 1 == last_, "ready segments have no gap", last_);
  ready_.push_back(last_);
  return {};
}

}  // namespace cluster::replog::journal
