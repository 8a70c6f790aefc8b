// Watchers of a simulated registry. At the end, each of them must have been told every change of
// its prefix, in order.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "sim/keys/key_hosts.hpp"

namespace cluster::sim {

struct KeyPlan {
  std::size_t users = 5;
  std::size_t watchers = 3;
  std::size_t holders = 3;
  std::size_t keys = 3;
  Duration think_max = std::chrono::milliseconds(40);
  // Holders may act late, so that only the fencing token protects the resource.
  bool has_pauses = false;
};

class KeyWatchers {
 public:
  KeyWatchers(LogCluster& cluster, KeyHosts& hosts, Random& random, const KeyPlan& plan)
      : cluster_(cluster), hosts_(hosts), random_(random), plan_(plan), watchers_(plan.watchers) {}

  void start();
  bool are_up_to_date() const;
  // Returns what a watcher was told wrongly, or an empty text.
  std::string check() const;

 private:
  struct Watcher {
    std::optional<Registry::Watch> watch;
    std::uint64_t incarnation = 0;
    std::size_t member = 0;
    std::string prefix;  // The prefix that it watches.
    // The first revision whose changes it must be told; none until the watch has started.
    Revision first;
    Revision upto;
    std::vector<std::pair<Revision, Revision>> gaps;  // Reported as forgotten: [from, to).
    std::vector<KeyTruth::Change> told;
  };

  void start_watch(std::size_t watcher);
  void soon(std::function<void()> what);
  void go_on(std::size_t watcher);
  void on_batch(std::size_t watcher, const Result<WatchBatch>&);

  LogCluster& cluster_;
  KeyHosts& hosts_;
  Random& random_;  // Shared with the other users.
  KeyPlan plan_;
  std::string violation_;
  std::vector<Watcher> watchers_;
};

}  // namespace cluster::sim
