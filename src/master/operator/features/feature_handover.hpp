// A leader that lacks optional features passes the leadership to a voter that lacks fewer. While
// there is none, it leads on, so that the keys and jobs stay available. Node thread only.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "api/model/feature_set.hpp"
#include "cluster/log.hpp"
#include "master/driver.hpp"
#include "master/operator/peer_watch.hpp"
#include "master/state/cluster_state.hpp"
#include "runtime/host.hpp"

namespace cluster::operators {

class FeatureHandover {
 public:
  FeatureHandover(runtime::Host&, Log&, master::MasterDriver&, const ClusterState&, PeerWatch&,
                  const FeatureSet& missing);

  const std::vector<std::string>& missing() const { return missing_; }
  std::vector<std::string> needed() const;  // Stored objects use these of the missing features.
  // True if another member is about to lead, so that requests should wait for it.
  bool is_expected() const;

 private:
  // Returns the best voter that is up, or none. A confirmed one is known to keep up in this term.
  NodeId successor(bool is_confirmed) const;
  void look();
  void hand_over(NodeId to);

  runtime::Host& host_;
  Log& log_;
  master::MasterDriver& master_;
  const ClusterState& state_;
  PeerWatch& peers_;
  const std::vector<std::string> missing_;
  std::vector<std::string> logged_;  // The needed features of the last warning in this term.
  Time leading_since_{};
  Time retry_at_ = Time::min();
  bool is_transferring_ = false;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::operators
