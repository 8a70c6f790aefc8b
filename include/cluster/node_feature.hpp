// The optional features of a node. cluster::node_core has the log, the registry, the allocator, the
// job scheduler and an agent that runs processes. A program adds each further feature by name:
//
//   Node::open_with(runtime, options, {NodeFeature::services(), NodeFeature::schedules()});
//   target_link_libraries(mine PRIVATE cluster::node_services cluster::node_schedules)
//
// A feature brings those that it needs, and its calls of `Client`. Members with different features
// can share a cluster: see docs/library/features.md.
#pragma once

#include <vector>

namespace cluster {

struct NodeComposition;

class NodeFeature {
 public:
  static NodeFeature services();   // Deployments, scaling and plans.
  static NodeFeature schedules();  // Cron jobs.
  static NodeFeature images();     // Container images.
  static NodeFeature backups();    // Scheduled backups of the masters.
  static NodeFeature volumes();    // Persistent volumes with their moves, snapshots and backups.
  static NodeFeature network();    // Service discovery, the task network and the ingress.
  static NodeFeature ca();         // The cluster's own certificate authority.
  static NodeFeature pools();      // Node pools.
  static NodeFeature teams();      // Projects and teams.
  static NodeFeature migration();  // Moves projects between clusters.

  static std::vector<NodeFeature> all();  // Needs cluster::node.

 private:
  friend struct NodeComposition;
  explicit NodeFeature(void (*add)(NodeComposition&)) : add_(add) {}

  void (*add_)(NodeComposition&);
};

}  // namespace cluster
