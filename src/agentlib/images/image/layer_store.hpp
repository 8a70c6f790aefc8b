// The unpacked layers of images on this machine, by their digest. Layers are complete or absent,
// also after a crash, and are removed only while no task uses them.
//
// Threads: all methods may be called from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::agentlib {

class LayerStore {
 public:
  using Clock = std::chrono::system_clock;  // Ages must survive the agent's process.
  using Hold = std::shared_ptr<const void>;

  // Sets aside what an earlier process left incomplete. `clean` removes it.
  explicit LayerStore(std::string directory);

  // Returns where the files of a layer are or will be.
  std::string path_of(const std::string& digest) const;
  // Returns where an earlier version has unpacked it, in a form that lacks some details.
  std::string earlier_path_of(const std::string& digest) const;
  // Returns null if the layer is missing. Otherwise it stays as long as a copy of the result.
  Hold hold(const std::string& digest);
  // The same for a layer that `path_of` or `earlier_path_of` returned.
  Hold hold_path(const std::string& path);

  // Adds a layer: `fill` writes its files to a directory and returns their size.
  Result<Hold> add(const std::string& digest,
                   const std::function<Result<std::uint64_t>(const std::string& directory)>& fill);

  struct Limits {
    std::uint64_t bytes_max = 0;
    Clock::duration age_max{};         // Since a task last used it.
    std::function<bool()> has_room{};  // While false, layers are removed whatever their age.
  };
  // Removes layers beyond the limits that nobody holds, those first that were not used for longest.
  // Returns how many it has removed.
  std::size_t clean(Clock::time_point now, const Limits& limits);

 private:
  struct Holds {
    std::mutex mutex;
    std::map<std::string, int> counts;  // By the name of the layer's directory.
  };

  void remove_abandoned() const;
  Hold hold_name(const std::string& name);
  std::string make_partial(const std::string& name);

  const std::string directory_;
  const std::shared_ptr<Holds> holds_ = std::make_shared<Holds>();  // May outlive the store.
  std::atomic<std::uint64_t> partials_ = 0;
};

}  // namespace cluster::agentlib
