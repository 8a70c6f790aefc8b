// The CSI plug-ins of an agent, by their names. Somebody else starts them, also after the agent.
//
// Threads: all methods may be called from any thread.
#pragma once

#include <functional>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "agentlib/volumes/csi/csi_plugin.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/logger.hpp"

namespace cluster::agentlib {

class CsiPlugins {
 public:
  CsiPlugins(const std::vector<std::string>& sockets, Logger logger);

  // Asks each socket until its plug-in has answered. Calls `on_change` on a thread of its own.
  void watch(std::function<void()> on_change);
  // Returns those of `all` that do not concern plug-ins, and what is known of these now.
  std::vector<AgentFeature> with_features(std::vector<AgentFeature> all) const;
  // Asks the plug-in anew, because it may have been replaced. Blocks. A plug-in that does not
  // answer, for whatever reason, is `unreachable`.
  Result<CsiPlugin> open(const std::string& driver, const std::stop_token& closing) const;

 private:
  struct Socket {
    std::string path;
    std::string driver{};  // Empty: its plug-in has not answered yet.
    std::string problem = "it was not asked yet";
    TextMap topology{};
  };

  bool look_at(std::size_t socket, const std::stop_token& stop);  // True if there is news.
  std::string why_silent() const;  // Needs the lock. Empty: all plug-ins have answered.

  Logger logger_;
  mutable std::mutex mutex_;  // Guards the contents of the sockets; their number is fixed.
  std::vector<Socket> sockets_;
  std::jthread watcher_;  // The last member, because it uses the others.
};

}  // namespace cluster::agentlib
