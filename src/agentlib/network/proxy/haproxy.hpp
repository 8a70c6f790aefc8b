// Runs HAProxy for an agent or an entrance. It goes on without that process, and the next one for
// the directory finds it again.
//
// Blocks for up to some seconds, so call it on a background thread.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/result.hpp"

namespace cluster::proxy {

class Haproxy {
 public:
  // Its files and sockets are in `directory`, which must exist.
  explicit Haproxy(std::string directory) : directory_(std::move(directory)) {}

  bool is_running() const;
  // Starts it, or lets it take this configuration, whose description must be `id`. Connections that
  // are open go on. After a failure the last configuration stays valid.
  Result<void> configure(const std::string& configuration, const std::string& id);
  // Carries out commands, one on each line.
  Result<void> command(std::string_view commands);
  // Returns where the last valid configuration listens: "127.64.0.1:5432".
  std::set<std::string> places() const;
  // Returns the counters of its sections, as a table with commas.
  Result<std::string> statistics() const;
  // Ends it with its connections.
  void stop();

 private:
  Result<void> start();
  long failed_reloads() const;  // Since the last that succeeded; -1: it does not run.
  Result<std::string> ask(const char* socket, std::string text) const;

  const std::string directory_;
};

}  // namespace cluster::proxy
