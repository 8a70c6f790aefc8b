// The projects, services and jobs of a cluster with a realistic shape.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "bench/service/cluster.hpp"
#include "bench/shape/fleet.hpp"

namespace bench {

// The instances of each project's services. The first ones have volumes, and each fifth a route.
// tools/bench.d/kubernetes_objects.py gives its peer the same.
constexpr std::array<std::uint32_t, 20> service_sizes{3, 3, 1,  1,  2,  2,  2,  3,  3,  5,
                                                      5, 5, 10, 10, 10, 15, 20, 30, 50, 120};
constexpr std::size_t stateful_services = 2;
constexpr std::uint32_t agents_per_project = 10;
constexpr std::uint32_t waiting_jobs_per_project = 100;

class Workload {
 public:
  // Creates the projects, each with a quota and, with TLS, a member.
  Workload(ServedCluster&, std::uint32_t projects);

  // Returns the number of instances, once all are healthy. The stateless ones are named "app".
  std::int64_t deploy_services(Fleet&);
  // Fills all GPUs with jobs, and queues more.
  void queue_jobs(Fleet&);

  // The member of a project, which `number` selects, makes these changes. Any thread may call.
  static constexpr std::uint32_t small_service_size = 5;
  void deploy_small(const std::string& stem, std::size_t number);
  void remove(const std::string& stem, std::size_t number);
  void submit_small(const std::string& stem, std::size_t number);

  const std::string& viewer_token() const { return viewer_token_; }

 private:
  void change_as_member(std::size_t number, wire::AdminBody);
  std::string project_for(std::size_t number) const;

  ServedCluster& cluster_;
  const std::uint32_t projects_;
  std::vector<std::string> tokens_;
  std::string viewer_token_;
};

}  // namespace bench
