// Starts the daemons of a local cluster and waits until the cluster works.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client.hpp"
#include "cluster/log.hpp"
#include "cluster/result.hpp"
#include "local_cluster.hpp"

namespace cluster::app {

// Changes that the leader does not find in its log.
struct LeaderNews {
  std::vector<Peer> moved;  // Masters whose address has changed.
  bool is_copied = false;   // Agents that are not in `cluster.json` belong to the original cluster.
};

class ClusterStarter {
 public:
  ClusterStarter(LocalCluster&, Duration timeout);

  // Starts the daemons that do not run. Waits until a master leads and every agent is registered,
  // and reports the progress on standard output. An error names the daemon that failed and its
  // reason, if it gave one.
  Result<void> bring_up(const LeaderNews&);

  // Returns the daemons that run an earlier version than this program, the masters first.
  // Fails if they are too old to be restarted one at a time.
  Result<std::vector<LocalDaemon*>> outdated_daemons() const;
  // Starts a running daemon again with this program, and waits as above. Its tasks continue.
  Result<void> restart(LocalDaemon&);

  std::string elapsed() const;

 private:
  struct Started {
    const LocalDaemon* daemon = nullptr;
    std::uintmax_t log_begins = 0;  // Older content of the log file comes from earlier processes.
    bool is_new = false;            // An agent has found no checkpoint in its directory.
  };

  Result<std::unique_ptr<CliClient>> open_client() const;
  Result<std::vector<MasterInfo>> ask_masters(CliClient&) const;
  Result<void> start();
  Result<void> wait_for_leader(CliClient&);
  NodeId first_master() const;
  bool wants_first_to_lead(NodeId leader);
  Result<void> tell_leader(CliClient&, const LeaderNews&);
  Result<void> ask_until_done(const std::function<Result<void>()>& ask, const std::string& what);
  Result<void> give_up_other_agents(CliClient&);
  bool is_gone(const std::vector<AgentInfo>&, const LocalDaemon& agent) const;
  Result<void> wait_for_agents(CliClient&);
  Result<void> pause(const std::string& what_is_missing);
  Error describe_end(const Started&) const;
  std::string reasons_of_masters() const;

  LocalCluster& cluster_;
  std::chrono::steady_clock::time_point started_at_;
  std::chrono::steady_clock::time_point until_;
  std::vector<Started> started_;
  int transfers_ = 0;  // How often the first master was asked to lead.
};

// Prints one line on standard output and flushes it.
void say(const std::string& line);

}  // namespace cluster::app
