// Ends requests to registries that stay silent, and remembers which registries have problems.
//
// Threads: all methods may be called from any thread.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

struct RegistryWait {
  std::string host;  // Empty: the source is a local file, which has no time limit.
  Duration silence_max{};
  // Called every few seconds with a sentence about the silence. It must not call the watch.
  std::function<void(const std::string&)> on_silence{};
};

class RegistryWatch {
 public:
  // Returns the `Result` of `request(stop_token)`, or `unreachable` if it takes too long.
  template <class Request>
  auto run(const RegistryWait& wait, const std::stop_token& cancel, const Request& request) {
    if (wait.host.empty()) return request(cancel);
    std::stop_source stop;
    const std::stop_callback link(cancel, [&stop] { stop.request_stop(); });
    const auto entry = begin(wait, stop);
    auto result = request(stop.get_token());
    if (end(entry)) result = timeout_of(wait);
    return result;
  }

  // Reports a problem of the registry for some minutes. An empty text says that it works.
  void note(const std::string& host, std::string problem);
  std::vector<std::string> problems() const;  // One sentence for each registry.

 private:
  using Clock = std::chrono::steady_clock;
  struct Entry {
    const RegistryWait* wait = nullptr;
    std::stop_source stop;
    Clock::time_point since;
    int notices = 0;
    bool has_expired = false;
  };
  struct Problem {
    std::string text;
    Clock::time_point at;
  };

  std::list<Entry>::iterator begin(const RegistryWait&, const std::stop_source&);
  bool end(std::list<Entry>::iterator);  // Returns true if the time had run out.
  static Error timeout_of(const RegistryWait&);
  void watch(const std::stop_token&);

  mutable std::mutex mutex_;  // Guards everything below.
  std::condition_variable_any changed_;
  std::list<Entry> entries_;
  std::map<std::string, Problem> problems_;
  bool is_idle_ = false;
  std::jthread thread_;  // Started on first use.
};

}  // namespace cluster::agentlib
