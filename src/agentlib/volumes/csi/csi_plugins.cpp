#include "agentlib/volumes/csi/csi_plugins.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "agentlib/storage/backoff.hpp"
#include "api/model/volume_identity.hpp"
#include "base/files/worker.hpp"
#include "base/task/external_volumes.hpp"

namespace cluster::agentlib {

CsiPlugins::CsiPlugins(const std::vector<std::string>& sockets, Logger logger)
    : logger_(std::move(logger)) {
  for (const std::string& path : sockets) sockets_.push_back({.path = path});
}

void CsiPlugins::watch(std::function<void()> on_change) {
  if (sockets_.empty()) return;
  watcher_ = start_worker([this, on_change = std::move(on_change)](const std::stop_token& stop) {
    Backoff backoff(std::chrono::seconds(2));
    do {
      for (std::size_t i = 0; i < sockets_.size(); ++i) {
        if (look_at(i, stop)) on_change();
      }
      std::lock_guard lock(mutex_);
      if (why_silent().empty()) return;
    } while (backoff.wait(stop));
  });
}

bool CsiPlugins::look_at(std::size_t index, const std::stop_token& stop) {
  Socket& socket = sockets_[index];  // No other thread changes it.
  if (!socket.driver.empty()) return false;
  const auto plugin = CsiPlugin::open(socket.path, stop);
  if (stop.stop_requested() || (!plugin && plugin.error().context == socket.problem)) return false;
  std::lock_guard lock(mutex_);
  if (plugin) {
    socket.driver = plugin->info().name;
    socket.topology = plugin->info().node.topology;
    logger_.info("found a CSI plug-in", "name", socket.driver, "socket", socket.path);
  } else {
    socket.problem = plugin.error().context;
    logger_.warning("waiting for a CSI plug-in", "socket", socket.path, "why", socket.problem);
  }
  return true;
}

std::string CsiPlugins::why_silent() const {
  const auto silent = std::ranges::find(sockets_, "", &Socket::driver);
  if (silent == sockets_.end()) return {};
  return "the plug-in at " + silent->path + " is not ready: " + silent->problem;
}

std::vector<AgentFeature> CsiPlugins::with_features(std::vector<AgentFeature> all) const {
  if (sockets_.empty()) return all;
  std::erase_if(all, [](const AgentFeature& one) { return one.name.starts_with(need_of_plugins); });
  std::lock_guard lock(mutex_);
  bool has_any = false;
  for (const Socket& socket : sockets_) {
    if (socket.driver.empty()) continue;
    has_any = true;
    all.push_back({.name = need_of_driver(socket.driver)});
    all.push_back({.name = feature_of_csi_handles});
    for (const auto& segment : socket.topology) {
      all.push_back({.name = feature_of_topology(socket.driver, segment)});
    }
  }
  all.push_back({.name = std::string(need_of_plugins), .missing = has_any ? "" : why_silent()});
  std::ranges::sort(all, {}, &AgentFeature::name);
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return all;
}

Result<CsiPlugin> CsiPlugins::open(const std::string& driver,
                                   const std::stop_token& closing) const {
  // The watcher may not have seen a plug-in that has just started, so unknown ones are asked too.
  std::vector<std::string> paths;
  {
    std::lock_guard lock(mutex_);
    const auto known = std::ranges::find(sockets_, driver, &Socket::driver);
    for (const Socket& socket : sockets_) {
      const bool is_meant = known == sockets_.end() ? socket.driver.empty() : &socket == &*known;
      if (is_meant) paths.push_back(socket.path);
    }
  }
  std::string why = "start the agent with --csi-plugin and its socket";
  for (const std::string& path : paths) {
    auto plugin = CsiPlugin::open(path, closing);
    if (plugin && plugin->info().name == driver) return plugin;
    why = plugin ? "the one at " + path + " is " + plugin->info().name : plugin.error().context;
  }
  return Error{Errc::unreachable, "the plug-in " + driver + " is not there: " + why};
}

}  // namespace cluster::agentlib
