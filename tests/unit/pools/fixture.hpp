// A simulated cluster with one pool of three machine types.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "sim/pools/world.hpp"
#include "tests/catch.hpp"

namespace cluster::pools {

using Catch::Contains;
using std::chrono::minutes;
using std::chrono::seconds;
using Types = std::multiset<std::string>;

inline JobSpec batch(const std::string& name, std::uint32_t tasks, const std::string& resources) {
  return sim::plain_job(name, JobKind::batch, tasks, resources);
}
inline JobSpec service(const std::string& name, std::uint32_t tasks, const std::string& resources) {
  return sim::plain_job(name, JobKind::service, tasks, resources);
}
inline JobSpec database(std::uint32_t instances) {
  JobSpec job = service("db", instances, "cpus:1");
  job.stages[0].settings.ordered = true;
  job.stages[0].settings.volumes = {
      {.kind = VolumeKind::persistent, .source = "data", .target = "/data"}};
  return job;
}

struct PoolFixture : sim::PoolWorld {
  explicit PoolFixture(std::uint64_t seed = 1) : PoolWorld(seed) { set_pool(pool); }
  ~PoolFixture() { CHECK(violations == std::vector<std::string>()); }

  Types types() const {
    Types all;
    for (const auto& [id, machine] : cloud) all.insert(machine.request.type);
    return all;
  }
  std::string report() const {
    std::string text;
    for (const PoolMachineInfo& one : machines()) {
      text += one.provider_id + " " + one.type + " " + std::string(word_of(one.state)) + " for " +
              one.reason + ": " + one.status + "\n";
    }
    return text;
  }
  PoolStatusRecord status() const {
    const DocumentRecord& document = state().documents().at(pool_document<PoolStatusRecord>("p"));
    return parse_pool_document<PoolStatusRecord>(document.value.view()).value();
  }
  void finish(const std::string& job) {
    for (const TaskRecord& task : tasks_of(job)) simulation().end(task.key, TaskState::finished);
  }
  void scale(const std::string& name, std::uint32_t instances) {
    change_service({.name = name, .action = wire::ServiceAction::scale, .number = instances});
  }
  // From now on, the test fails if the service has fewer instances at any moment.
  void require_instances(const std::string& name, std::size_t least) {
    after_tick = [this, name, least, count = tasks_of(name).size()]() mutable {
      for (const planner::Happening& one : simulation().take_happenings()) {
        if (!one.name.starts_with(name + ".")) continue;
        count = one.kind == planner::Happening::Kind::start ? count + 1 : count - 1;
        REQUIRE(count >= least);
      }
    };
  }

  PoolRecord pool{
      .spec = {.name = "p",
               .provider = "cloud",
               .types = {{.name = "small", .resources = "cpus:2;mem:2000", .price = 1},
                         {.name = "medium", .resources = "cpus:4;mem:4000", .price = 1.9},
                         {.name = "large", .resources = "cpus:8;mem:8000", .price = 3.2}},
               .idle_max = minutes(1),
               .join_timeout = minutes(3)}};
};

}  // namespace cluster::pools
