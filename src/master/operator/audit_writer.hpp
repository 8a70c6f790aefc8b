// Records in the audit trail what is no change of the cluster's state: refused requests, changes of
// the members, and backups.
#pragma once

#include <map>
#include <string>

#include "cluster/log.hpp"
#include "master/operator/request.hpp"
#include "master/state/cluster_state.hpp"
#include "runtime/host.hpp"

namespace cluster::operators {

// Used only on the node thread. Works on every master, whether it leads or not.
class AuditWriter {
 public:
  AuditWriter(runtime::Host& host, Log& log, const ClusterState& state, const RequestTable& table)
      : host_(host), log_(log), state_(state), table_(table) {}

  // Records a refused request, unless its user had many just now: whoever is refused must not be
  // able to fill the log. `what` replaces the description of the request's body.
  void refused(const Request&, const std::string& why, const std::string& what = {});
  // Records something that was done, or why it failed.
  void done(const Request&, const std::string& failure, const std::string& what = {});

 private:
  void write(const Request&, std::string refused, const std::string& what = {});

  runtime::Host& host_;
  Log& log_;
  const ClusterState& state_;
  const RequestTable& table_;
  // Each refusal moves its user's time ahead, and is recorded unless that is far in the future.
  std::map<std::string, Time> busy_until_;
};

}  // namespace cluster::operators
