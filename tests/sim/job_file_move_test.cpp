// Agents leave one after another under random faults, while targets are full, die or leave too.
// Each output and failure log must always be on the agent that its job names.
#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "api/model/evacuation.hpp"
#include "api/model/job_file_move.hpp"
#include "api/wire/job_file_messages.hpp"
#include "sim/combined/scene.hpp"
#include "sim/tasks/history.hpp"
#include "tests/catch.hpp"

namespace cluster::sim {
namespace {

using namespace std::chrono_literals;

struct LeavingAgents {
  explicit LeavingAgents(std::uint64_t seed) : world(seed) {
    cluster.start_all();
    history.run_for(4s);
    for (const char* name : {"a", "b", "c"}) {
      JobSpec job = job_of_user(name, JobKind::batch, 8, "1");
      job.stages[0].settings.outputs = {"out"};
      REQUIRE(cluster.propose(SubmitJob{job, WallTime(1s)}));
    }
    history.run_for(3s);
  }
  ~LeavingAgents() {
    cluster.crash_all();
    world.end();
  }

  TaskClusterOptions options() {
    TaskClusterOptions chosen;
    chosen.agents = 5;
    chosen.resources = Resources::parse("cpus:3;mem:1000").value();
    chosen.features = {{"outputs"}, {feature_job_files}};
    chosen.plan = [this](const TaskKey&, const Bytes&, std::uint32_t) {
      TaskPlan plan;
      plan.runs = 500ms;
      plan.exit.code = world.random().chance(1, 4) ? 1 : 0;
      return plan;
    };
    chosen.surround = [this](SimMaster& master, master::Surroundings& outside) {
      outside.ask_agent = [this, &host = *master.host](const admin::Envelope& sent, auto done) {
        const auto response = fetch(sent.agent->id, sent.body.get<wire::FetchJobFiles>());
        world.after(between(world.random(), 1ms, 1500ms),
                    [&host, done, response] { host.post([done, response] { done(response); }); });
      };
    };
    chosen.on_entry = [this](Position at, const auto& events, const ClusterState& state) {
      if (at <= newest) return;
      newest = at;
      for (const ClusterEvent& event : events) {
        if (event.kind == ClusterEvent::Kind::task_ended)
          disks[event.agent].insert(event.task.task);
      }
      check(state);
    };
    return chosen;
  }

  Result<wire::AdminBody> fetch(const AgentId& target, const wire::FetchJobFiles& request) {
    const auto sometimes = [&] { return has_faults && world.random().chance(1, 8); };
    if (readers[request.from] != target.value()) return Error{Errc::permission, "it is no target"};
    if (sometimes()) return wire::AdminBody(wire::FetchedJobFiles());
    wire::FetchedJobFiles fetched{.is_done = true};
    for (const wire::TaskWithFiles& one : request.tasks) {
      if (target == full || one.task == unreadable || sometimes()) break;
      if (disks[AgentId(request.from)].contains(TaskId(one.task))) disks[target].emplace(one.task);
      ++fetched.tasks;
    }
    if (sometimes()) return Error{Errc::unreachable, "the response was lost"};
    return wire::AdminBody(fetched);
  }

  // The disk of a drained agent is erased as soon as no job names it.
  void check(const ClusterState& state) {
    held.clear();
    for (const auto& [id, job] : state.jobs()) {
      for (const FailedAttempt& failure : job.failures) held[failure.agent].insert(failure.task);
      for (const JobTask& task : job.tasks[0]) {
        if (task.output->agent) held[task.output->agent].insert(task.task);
      }
    }
    for (const auto& [agent, tasks] : held) {
      if (erased.contains(agent) || !std::ranges::includes(disks[agent], tasks))
        cluster.checker().violated(agent.value() + " lacks files that a job expects there");
    }
    for (const auto& [id, agent] : state.agents()) {
      if (agent.service == AgentRecord::Service::drained && !held.contains(id)) erased.insert(id);
    }
    readers.clear();
    for (const auto& move : documents::job_file_moves.all(state)) readers[move.key()] = move->to;
  }

  AgentId id_of(std::size_t agent) { return cluster.agents()[agent].disk.identity.agent; }
  void drain(std::size_t agent) {
    cluster.propose(LabelAgent{id_of(agent), {.labels = {{evacuation_label, "true"}}}});
    cluster.propose(SetService{id_of(agent), AgentRecord::Service::draining, WallTime(1s)});
  }

  std::map<AgentId, std::set<TaskId>> disks, held;
  std::set<AgentId> erased;
  std::map<std::string, std::string> readers;  // By source.
  AgentId full;
  std::string unreadable;
  bool has_faults = false;
  Position newest;
  Coverage coverage;
  World world;
  Network network{world};
  TaskCluster cluster{world, network, options()};
  TaskFaults faults{world,
                    network,
                    cluster,
                    nullptr,
                    {},
                    coverage,
                    {.master_crash = 5s, .agent_crash = 4s, .cut = 10s, .depose = 5s}};
  ClusterHistory history{world, network, cluster, faults};
};

TEST_CASE("the files of jobs outlive their agents under faults", "[sim][drains]") {
  const int seed = GENERATE(range(1, 9));
  CAPTURE(seed);
  LeavingAgents run(static_cast<std::uint64_t>(seed));
  run.has_faults = true;
  run.faults.begin();
  for (std::size_t agent = 0; agent < 4; ++agent) {
    run.drain(agent);
    run.history.run_for(between(run.world.random(), 100ms, 3s));
  }
  run.faults.end();
  run.has_faults = false;

  for (int round = 0; round < 60 && (run.erased.size() < 4 || !run.readers.empty()); ++round) {
    for (std::size_t agent = 0; agent < 4; ++agent) run.drain(agent);
    run.history.run_for(2s);
  }

  REQUIRE(run.cluster.checker().violation().value_or("") == "");
  CHECK(run.erased.size() == 4);
  CHECK(run.held.size() == 1);
  CHECK(run.readers.empty());
}

TEST_CASE("a copy does not count if its target was drained meanwhile", "[sim][drains]") {
  LeavingAgents run(1);
  run.drain(4);
  run.history.run_for(10s);
  REQUIRE(run.erased.contains(run.id_of(4)));
  const TaskId task = *run.held.at(run.id_of(0)).begin();

  REQUIRE(run.cluster.propose(MoveJobFiles{run.id_of(0), run.id_of(4), {task}}));
  run.history.run_for(1s);

  CHECK(run.held[run.id_of(0)].contains(task));
}

TEST_CASE("a full target and an unreadable file delay no other files", "[sim][drains]") {
  LeavingAgents run(1);
  run.full = run.id_of(GENERATE(3u, 4u));
  run.unreadable = run.held.at(run.id_of(0)).begin()->value();

  for (std::size_t agent = 0; agent < 3; ++agent) run.drain(agent);
  const auto has_settled = [&] {
    return run.erased.size() == 2 && run.held[run.id_of(0)].size() == 1;
  };
  for (int round = 0; round < 200 && !has_settled(); ++round) run.history.run_for(3s);

  REQUIRE(run.cluster.checker().violation().value_or("") == "");
  CHECK(run.erased.size() == 2);
  CHECK(run.held.at(run.id_of(0)) == std::set{TaskId(run.unreadable)});
}

}  // namespace
}  // namespace cluster::sim
