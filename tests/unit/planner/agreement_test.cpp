// `plan` and `why` agree with what the job scheduler then does.
#include "base/random.hpp"
#include "master/controllers/services/plans/plan.hpp"
#include "master/planner/stage_check.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::planner {
namespace {

// Short tasks come and go, and now and then a large one, for which the scheduler holds agents.
class BusyCluster : public jobs::JobWorld {
 public:
  explicit BusyCluster(std::uint64_t seed) : random_(seed) {
    apply(RaiseFormat{.format = registry::format_newest()});
    for (const char* name : {"a", "b", "c", "d"}) join(name);
    if (random_.chance(1, 3)) apply(SetService{AgentId("c"), AgentRecord::Service::deactivated});
    if (random_.chance(1, 2)) book("d");
  }

  void step() {
    pass(std::chrono::seconds(random_.between(1, 4)));
    while (!ends_.empty() && ends_.begin()->first <= now)
      finish(ends_.extract(ends_.begin()).mapped());
    settle();
    const bool is_large = random_.chance(1, 10);
    for (std::uint64_t left = is_large ? 1 : random_.below(4); left > 0; --left) {
      StageSpec stage = jobs::stage_of("main", 1, is_large ? "cpus:4" : "cpus:1");
      if (is_large && random_.chance(1, 3)) stage.settings.task_class = TaskClass::batch;
      if (is_large && random_.chance(2, 3)) stage.settings.role = "large";
      if (random_.chance(1, 2)) stage.settings.time_max = std::chrono::seconds(60);
      if (is_large || core->pending(now).total < 2) submit(job_with(stage));
    }
    settle();
  }

  JobSpec random_job() {
    StageSpec stage = jobs::stage_of("main", 1, "cpus:" + std::to_string(random_.between(1, 4)));
    TaskSettings& settings = stage.settings;
    if (random_.chance(1, 4)) settings.role = "training";
    if (random_.chance(1, 4)) settings.time_max = std::chrono::seconds(random_.between(1, 300));
    if (random_.chance(1, 4)) settings.placement = {{.attribute = "rack", .value = "1"}};
    return job_with(stage);
  }

  // Returns the agents of the tasks that start.
  std::map<JobId, AgentId> settle() {
    std::map<JobId, AgentId> started;
    do {
      place();
      for (const jobs::JobLaunch& one : std::exchange(effects.launches, {})) {
        REQUIRE(commit_launch(one.task, one.agent.value()));
        ends_.emplace(now + std::chrono::seconds(random_.between(5, 25)), one.task.id.value());
        started[one.task.job->job] = one.agent;
      }
      core->on_time(now, effects);
    } while (core->wants_places());
    return started;
  }

  master::LiveView live() const {
    master::LiveView view{.at = wall, .held = core->ledger().copy()};
    for (const auto& [id, its] : facts) {
      view.agents.push_back(id);
      view.features[id] = its.features;
    }
    return view;
  }

  // Returns the agent on which the plan starts the job; none if it waits.
  AgentId planned_agent(const JobSpec& job, const master::LiveView& known) {
    const auto answer = plan(state.view(), known, {.deploy = wire::DeployRequest{.job = job}},
                             registry::CallerRights::everything());
    REQUIRE(answer);
    const auto own = std::ranges::find(answer->steps, job.id.value(), &wire::PlannedStep::job);
    REQUIRE(own != answer->steps.end());
    return AgentId(own->to);
  }

  std::map<AgentId, Obstacle> obstacles_of(const JobId& job) {
    const ClusterView view = state.view();
    const master::LiveView known = live();
    std::map<AgentId, Obstacle> all;
    for (const Finding& one : StageCheck(view, known, *view.jobs.get(job), 0).examine())
      all[one.agent->id] = one.obstacle;
    return all;
  }

 private:
  void join(const std::string& name) {
    const Resources total = jobs::amount("cpus:" + std::to_string(random_.between(2, 6)));
    apply(RegisterAgent{{.id = AgentId(name),
                         .hostname = name,
                         .total = total,
                         .attributes = {{"rack", std::to_string(random_.below(2))}}}});
    set_free(name, total, random_.chance(1, 5) ? std::vector<std::string>() : all_needs());
  }
  void book(const std::string& agent) {
    const WallTime from = wall + std::chrono::seconds(random_.below(400));
    const BookingRecord booking{.name = "training",
                                .role = "training",
                                .from = from,
                                .until = from + std::chrono::hours(2),
                                .count = 1,
                                .agents = {agent}};
    apply(documents::bookings.write(booking.name, booking, 0, wall));
  }
  JobSpec job_with(const StageSpec& stage) {
    return jobs::job_of("job" + std::to_string(++jobs_), JobKind::batch, {stage});
  }

  Random random_;
  std::multimap<Time, std::string> ends_;
  int jobs_ = 0;
};

}  // namespace

TEST_CASE("plan and why agree with what the scheduler then does", "[planner][property]") {
  std::map<Obstacle, int> seen;
  int decided_by_holds = 0;
  std::vector<std::uint64_t> seeds{126, 212, 364};  // In these, a time limit only just suffices.
  for (std::uint64_t seed = 1; seed <= 30; ++seed) seeds.push_back(seed);
  for (const std::uint64_t seed : seeds) {
    BusyCluster cluster(seed);
    for (int step = 0; step < 40; ++step) {
      CAPTURE(seed, step);
      cluster.step();
      const JobSpec job = cluster.random_job();
      master::LiveView live = cluster.live();
      const AgentId planned = cluster.planned_agent(job, live);
      if (!std::exchange(live.held, nullptr)->rows.empty())
        decided_by_holds += cluster.planned_agent(job, live) == planned ? 0 : 1;
      cluster.submit(job);
      const auto before = cluster.obstacles_of(job.id);

      const AgentId agent = cluster.settle()[job.id];

      REQUIRE(planned.value() == agent.value());
      if (agent) {
        // The scheduler decides only in its turn whether the job's share lets it pass a hold.
        REQUIRE((before.at(agent) == Obstacle::none || before.at(agent) == Obstacle::held));
        continue;
      }
      for (const auto& [id, obstacle] : cluster.obstacles_of(job.id)) {
        CAPTURE(id.value());
        REQUIRE(obstacle != Obstacle::none);
        ++seen[obstacle];
      }
      cluster.apply(StopJob{.job = job.id});
    }
  }
  CHECK(decided_by_holds > 10);
  using enum Obstacle;
  for (const Obstacle obstacle : {out_of_service, size, feature, rule, room, held})
    CHECK(seen[obstacle] > 10);
}

}  // namespace cluster::planner
