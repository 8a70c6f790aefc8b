// Services of a simulated cluster, and the operators who change them: they deploy good and bad
// versions, scale, pause, promote and roll back.
//
// Four things are checked. An instance is only stopped while enough others run, except that some
// may have been lost shortly before, when the leader could not know it. Each new record of a
// service is right (service_rules.hpp). Versions that write to the same persistent volumes never
// run together. At the end, all deployments are over, and exactly the wanted instances run, spread
// as their rules ask if they need not stay with their volumes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "master/service_rules/changes.hpp"
#include "sim/coverage.hpp"
#include "sim/tasks/service_workload.hpp"

namespace cluster::sim {

class ServiceUsers final : public ServiceWorkload {
 public:
  // `has_volumes`: some versions have persistent ones.
  ServiceUsers(World&, TaskCluster&, Coverage&, bool has_volumes);

  // Answers the leading master's requests: to approval URLs, and for the load that scales services.
  Result<services::HttpAnswer> answer(const services::HttpRequest&);
  TaskPlan plan(const TaskKey&, const Bytes& spec) override;
  void on_entry(Position, const std::vector<ClusterEvent>&, const ClusterState&) override;

  void stop() override {
    is_stopped_ = true;
  }  // From now on, operators only bring things to an end.
  void remove() override { is_removing_ = true; }
  std::string check() override;
  std::size_t operations() const override { return proposals_; }

 private:
  struct Service {
    std::optional<ServiceRecord> record;
    std::uint32_t least = 0;  // The minimum of ready instances.
    std::uint32_t least_before = 0;
    Time changed{};  // When the minimum changed.
    std::vector<Time> losses;
    std::map<JobId, std::vector<bool>> wanted;
  };

  void act();
  void act_on(const ClusterState&, const std::string& name, WallTime now);
  void deploy(const ClusterState&, const std::string& name, bool is_good, WallTime now);
  void change(const ClusterState&, const std::string& name, wire::ServiceAction,
              std::uint32_t number, WallTime now);
  void save(const ClusterState&, const std::string& name, Result<services::ChangedService>,
            WallTime now);
  ServiceSettings settings();
  void on_record(const ClusterState&, const ServiceRecord* before, const ServiceRecord&);
  void on_lost(const ClusterState&, const AgentId&);
  void on_launch(const ClusterState&, const JobRecord&);
  bool had_started(const JobTask&);
  void on_stop(const ClusterState&, const JobRecord&);
  // True if instances of the current version can run for ever.
  bool has_good_version(const ClusterState&, const ServiceRecord&) const;
  std::string check(const ClusterState&, const std::string& name);

  World& world_;
  TaskCluster& cluster_;
  Coverage& coverage_;
  // How the instances of each version behave, by job: plain versions run until they are stopped.
  std::map<JobId, TaskPlan> behaviour_;
  const bool has_volumes_;
  std::map<std::string, Service> services_;
  Position newest_;
  Time led_at_{};  // When an entry was last applied while somebody led.
  std::map<TaskKey, Time> started_at_, ended_at_;  // The processes of tasks.
  std::set<TaskKey> lost_;  // Each is a loss once: when its kill is requested, or at its end.
  bool is_stopped_ = false;
  bool is_removing_ = false;
  std::size_t proposals_ = 0;
  int load_ = 0;
};

}  // namespace cluster::sim
