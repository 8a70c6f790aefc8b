// Posts events to the URLs that clients have subscribed at "/v2/eventSubscriptions".
//
// Each URL gets one event at a time, in order. Its further events wait, up to a limit. If a URL
// cannot be reached, its waiting events are dropped and it gets none for a while, so that it delays
// nobody.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "adapters/marathon/stored_settings.hpp"
#include "master/control/http.hpp"
#include "master/state/access_control.hpp"
#include "runtime/host.hpp"

namespace cluster::marathon {

// Returns the stored callbacks without those whose token or user is revoked or has expired, or
// whose user may not subscribe any more.
std::vector<Callback> active_callbacks(const ClusterState&, WallTime now);

// Node thread only.
class EventCallbacks {
 public:
  // `http` may be empty; then nothing is sent.
  EventCallbacks(runtime::Host&, services::HttpClient http);

  // Replaces the URLs. Those that stay keep their waiting events, and get new rights.
  using RightsOf = std::function<registry::CallerRights(const Callback&)>;
  void set(const std::vector<Callback>&, const RightsOf&, bool enforces_host = false);
  bool empty() const { return targets_.empty(); }
  std::set<std::string> projects() const;

  // Sends an event to those of the project whose rights pass `may_see`. `text` is JSON.
  void send(const std::string& text,
            const std::function<bool(const registry::CallerRights&)>& may_see,
            const std::string& project = {});

 private:
  struct Target {
    registry::CallerRights rights;
    std::string project{};
    std::deque<std::string> waiting{};
    std::size_t waiting_bytes = 0;
    bool is_remote_only = false;  // Its subscriber may not use what only this machine reaches.
    bool is_busy = false;
    Time resting_until{};
    Duration rest{};  // After the last failure; 0: the last event arrived.
  };

  void send_next(const std::string& url, Target&);
  void on_answer(const std::string& url, const Result<services::HttpAnswer>&);

  runtime::Host& host_;
  const Logger logger_;
  const services::HttpClient http_;
  std::map<std::string, Target> targets_;  // By URL.
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::marathon
