// Follows a range of keys: reports its content at one revision, and then each change.
//
// News are delivered where the runtime delivers, one at a time, and contain complete revisions. If
// changes are no longer kept, the whole range is reported again. The follower waits while errors
// are temporary, such as a cluster without a leader. If it was started with `hurries`, it reports
// such an error instead, until its first news.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "cluster/registry.hpp"
#include "registry/recipes/deadline.hpp"

namespace cluster::registry {

class Follower : public std::enable_shared_from_this<Follower> {
 public:
  struct News {
    bool is_whole = false;  // Replaces everything that was reported before.
    std::vector<KeyEvent> events;
    Revision upto;
  };
  // After an error nothing more is reported.
  using OnNews = std::function<void(Result<News>)>;

  Follower(Registry&, KeyRange, std::string space, OnNews);

  void begin(bool hurries = false) {
    hurries_ = hurries;
    read(range_, Revision());
  }
  void end();  // May be called from any thread. News on their way may still be delivered.

 private:
  void read(const KeyRange& range, Revision at);
  void on_read(const KeyRange& range, Result<RangeResult> found);
  void read_again_later();
  void watch(Revision from);
  void next();
  void on_batch(Result<WatchBatch> batch);
  bool is_over() const;

  const std::shared_ptr<Registry> registry_;
  runtime::Host& host_;
  const KeyRange range_;
  const std::string space_;
  const OnNews on_news_;
  bool hurries_ = false;
  News coming_;
  std::optional<Deadline> pause_;
  mutable std::mutex mutex_;
  bool is_over_ = false;  // Guarded by `mutex_`, like `watch_`.
  std::optional<Registry::Watch> watch_;
};

}  // namespace cluster::registry
