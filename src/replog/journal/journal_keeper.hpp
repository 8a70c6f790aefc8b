// Prepares files for future segments, durable under their names, and recycles those that are no
// longer needed.
//
// A ready file has been written once, so a sync writes only data. Each of its sectors is zero or
// has the stamp of an older segment, which distinguishes a torn write from damage. So a file with
// stamps only loses its header. Other files are zeroed ahead of need in small pieces: by the
// keeper's own thread, or through `prepare_on`, or, without either, inside `committed` in
// proportion to the committed bytes. If the log fills segments faster than that, writing everything
// twice would halve the disk's rate. The file system then clears the next few segments instead, and
// a sync into them costs a little more.
//
// Each step is durable before the next begins, so that nothing is lost:
//
//   an old segment becomes a spare:    renamed away, directory synced; only then written to
//   a spare becomes a ready segment:   zeroed, file synced; renamed to its number, directory synced
//
// Threads: any.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <thread>

#include "cluster/op.hpp"
#include "replog/journal/journal_files.hpp"
#include "replog/journal/journal_format.hpp"
#include "replog/journal/journal_names.hpp"
#include "replog/journal/spare_policy.hpp"
#include "runtime/gate.hpp"

namespace cluster::replog::journal {

struct KeeperOptions {
  std::uint64_t segment_bytes = 0;
  std::uint64_t bytes_max = 0;
  bool has_thread = true;
  std::function<void(Callback)> prepare_on;  // Runs the steps instead of the keeper's own thread.
  std::uint64_t reserved_bytes = 0;          // Spares are added until all files have this size.
  // The own thread deletes surplus spares when no segment was needed for this long.
  Duration idle_after = std::chrono::seconds(5);
};

class Keeper {
 public:
  // Describes the content of the folder: segments in use and ready ones up to `last`, with a total
  // size of `bytes`. The ready ones begin at `first_ready`.
  Keeper(Folder&, KeeperOptions, std::uint64_t first_ready, std::uint64_t last, std::uint64_t bytes,
         std::vector<std::string> spares);
  ~Keeper();

  // Returns the file of the next segment, with at least `bytes`. Waits only if none is
  // ready. If there is no room for a whole segment, the file is smaller.
  Result<std::shared_ptr<File>> take(std::uint64_t sequence, std::uint64_t bytes);
  // `is_reusable`: see `Segment`.
  void give_back(std::uint64_t sequence, std::uint64_t bytes, bool is_reusable = false);
  // Reports a commit of this many bytes. `is_filling`: the present segment is full enough to
  // prepare the next one.
  void committed(std::uint64_t bytes, bool is_filling);
  void advise_room(std::uint64_t bytes) { disk_room_ = bytes; }  // See `Store`.

  std::uint64_t bytes() const;

 private:
  struct Making {
    std::string name;
    std::shared_ptr<File> file;
    std::uint64_t bytes = 0;
    std::uint64_t zeroed = 0;
    bool is_reusable = false;
  };
  struct Old {
    std::uint64_t sequence;
    std::uint64_t bytes;
    bool is_reusable;
  };

  void run();
  void prepare();
  void prepare_there();
  bool has_work() const;  // Requires `mutex_`.
  Result<void> step();    // Requires `work_mutex_`.
  Result<void> retire(Old);
  std::size_t spares_kept() const;  // Requires `mutex_`.
  void delete_surplus_spares();
  void fill_reserve();
  std::string new_spare_name();  // Requires both mutexes.
  Result<void> begin_making();
  Result<void> make_something(std::uint64_t bytes);
  Result<void> zero_some(Making&);
  Result<void> zero_header(Making&);
  Result<void> clear(Making&);
  Result<void> give_up(Error);
  bool is_outrun(const Making&) const;
  Result<void> finish_making();
  Result<void> zero(File&, std::uint64_t from, std::uint64_t to);

  Folder& folder_;
  const KeeperOptions options_;
  BlockBuffer zeros_;
  std::atomic<std::uint64_t> disk_room_ = UINT64_MAX;

  std::mutex work_mutex_;           // Held during a step; locked before `mutex_`.
  std::optional<Making> making_;    // Guarded by `work_mutex_`.
  std::uint64_t last_;              // Guarded by `work_mutex_`.
  std::uint64_t spares_named_ = 0;  // Guarded by `work_mutex_`.
  std::uint64_t next_bytes_;        // Size of the next file to make. Guarded by `work_mutex_`.
  // Segments to clear instead of zeroing. Guarded by `work_mutex_`.
  std::uint64_t clears_left_ = 0;
  bool can_clear_ = true;  // Guarded by `work_mutex_`.

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  // The thread pauses on this one, so that a commit does not pay for waking it in vain.
  std::condition_variable stop_;
  std::deque<std::uint64_t> ready_;  // Guarded by `mutex_`, like all below.
  std::vector<std::string> spares_;
  std::set<std::string> reusable_;  // Names of spares.
  SparePolicy spare_policy_;
  std::deque<Old> old_;
  std::uint64_t bytes_ = 0;
  std::uint64_t owed_ = 0;     // Bytes of preparation that recent commits have made due.
  std::uint64_t written_ = 0;  // Bytes committed since the present file was begun.
  bool is_wanted_ = false;
  bool has_failed_ = false;
  bool is_stopping_ = false;
  bool is_posted_ = false;  // A call of `prepare_there` is pending.
  std::shared_ptr<runtime::Gate> gate_ = std::make_shared<runtime::Gate>();
  std::thread thread_;
};

}  // namespace cluster::replog::journal
