// The attach requests of this master that still copy output.
//
// Docker passes a container's output to attached clients before it reports the exit, and Compose
// stops reading at the event `die`. Here the output and the exit come by different paths, so the
// report waits for the output.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <utility>

namespace cluster::docker {

class AttachedStreams {
  using Runs = std::multiset<std::pair<std::string, std::uint32_t>>;

 public:
  // Exists while the output of one run of a container is copied.
  class Stream {
   public:
    Stream(AttachedStreams&, const std::string& container, std::uint32_t run);
    Stream(const Stream&) = delete;
    Stream& operator=(const Stream&) = delete;
    ~Stream();

   private:
    AttachedStreams& all_;
    Runs::iterator entry_;
  };

  bool has_any(const std::string& container) const;
  // Waits for the streams of the runs up to `run`, but at most 10 s: a client may have stopped
  // reading, or the agent may be gone.
  void await_end(const std::string& container, std::uint32_t run, const std::stop_token&);

 private:
  bool has_any_up_to(const std::string& container, std::uint32_t run) const;

  mutable std::mutex mutex_;
  std::condition_variable_any ended_;
  Runs runs_;
};

}  // namespace cluster::docker
