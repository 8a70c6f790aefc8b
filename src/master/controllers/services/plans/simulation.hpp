// Runs the job scheduler and the engine of services on a copy of the cluster's state, to find out
// what they would do. Pure.
//
// Time passes as fast as something happens. Each task starts at once, becomes ready and runs on;
// a task that is killed ends at once.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/allocator.hpp"
#include "master/controllers/services/core.hpp"
#include "master/jobs/core.hpp"
#include "master/live_view.hpp"
#include "master/reserved_use.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::planner {

// Something that happened to a task of a job, or that a task or a deployment waits for.
struct Happening {
  enum class Kind : std::uint8_t { start, stop, wait };
  Kind kind = Kind::start;
  std::optional<JobRef> job{};  // None: the task of another framework, or a deployment.
  std::string name{};           // The task's or the service's name.
  AgentId agent{};
  std::string why{};
};

class Simulation {
 public:
  Simulation(const ClusterView&, const master::LiveView&, WallTime now);
  Simulation(ClusterState, const master::LiveView&, WallTime now);
  Simulation(const Simulation&) = delete;
  Simulation& operator=(const Simulation&) = delete;

  const ClusterState& state() const { return state_; }
  WallTime now() const { return wall_; }

  // Returns why the state refuses the command; empty if it is applied.
  std::string apply(const ClusterCommand&);
  // Runs until nothing changes any more. Deployments that wait for somebody are continued.
  void run();
  // Lets this much time pass. Without services, only the job scheduler acts.
  void run_for(Duration, bool with_services);

  // Holds the agents that the leader holds for waiting tasks. Call it before anything runs.
  void inherit(const jobs::HeldRooms& held) { jobs_->inherit(held); }
  // Registers a new agent.
  void add_agent(const AgentRecord&, Shared<std::vector<AgentFeature>>);
  // Nothing is free on a hidden agent, but the state does not change.
  void set_hidden(const AgentId&, bool is_hidden);
  // `why` is for people.
  void end(const TaskKey&, TaskState, std::string reason = {}, std::string why = {});
  const Allocator& allocator() const { return allocator_; }
  const jobs::JobCore& scheduler() const { return *jobs_; }

  std::vector<Happening> take_happenings() { return std::exchange(happenings_, {}); }

 private:
  struct Machine {
    bool is_usable = false;  // The leader gives it tasks.
    Shared<std::vector<AgentFeature>> features{};
  };

  bool act(bool with_services = true);  // Returns true if something has changed.
  bool run_services();
  bool place_jobs();
  bool perform();
  void launch(const jobs::JobLaunch&);
  void advance(Duration);
  void end_killed();
  void update_allocator(const ClusterEvent&);
  void update_agent(const AgentRecord&);
  void update_reserved(const AgentId&);
  void note_waiting();
  bool continue_deployments();
  bool is_busy() const;

  ClusterState state_;
  Position position_;
  std::set<std::string> affected_;  // Jobs that were submitted, or of which a task has ended.
  Time now_ = Time(std::chrono::hours(1));
  WallTime wall_;
  std::map<AgentId, Machine> machines_;
  Allocator allocator_;
  master::ReservedUse reserved_{allocator_};
  bool is_round_due_ = true;  // Resources have become free.
  std::optional<jobs::JobCore> jobs_;
  master::KeyQueue service_keys_;
  std::optional<services::ServiceCore> services_;
  jobs::JobEffects effects_;
  std::vector<TaskKey> killed_;  // These tasks end next.
  std::vector<Happening> happenings_;
};

}  // namespace cluster::planner
