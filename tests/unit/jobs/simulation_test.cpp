// Tests jobs in a small random simulation. Master and agents are models with late commits, lost
// agents, broken sessions and failovers. The invariants are checked after every entry.
#include <functional>
#include <map>

#include "base/random.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct SimulatedAgent {
  Resources total;
  bool registered = false;
};

class JobSimulation {
 public:
  // With reservations, another role has one of the agents for itself now and then.
  explicit JobSimulation(std::uint64_t seed, bool has_reservations = false)
      : random_(seed), has_reservations_(has_reservations) {
    commit(state_.raise_to_served());
    commit(RegisterFramework{{.id = jobs_framework(), .name = "jobs"}});
    for (int i = 0; i < 4; ++i) {
      const AgentId id("a" + std::to_string(i));
      agents_[id].total = amount(i == 0 ? "cpus:2;mem:1024" : "cpus:4;mem:4096");
      register_agent(id);
    }
    lead();
  }

  void submit(JobSpec job) {
    REQUIRE(problem_of(job).empty());
    wall_ += milliseconds(1);
    commit(SubmitJob{std::move(job), wall_});
  }

  // Runs until `done` is true or the time is over. Returns whether it was done.
  bool run(Duration limit, const std::function<bool()>& done) {
    const Time end = now_ + limit;
    while (!done() && now_ < end) step(end);
    return done();
  }

  void cause_trouble_until(Time end) { trouble_until_ = end; }
  Time now() const { return now_; }
  const ClusterState& state() const { return state_; }

  std::size_t open_tasks() const {
    std::size_t open = 0;
    for (const auto& [key, task] : state_.tasks()) open += is_terminal(task.status.state) ? 0 : 1;
    return open;
  }

  // How often each instance was recorded as finished.
  std::map<InstanceRef, int> successes;
  int failovers = 0;
  int losses = 0;
  int dropped_sessions = 0;
  int launches = 0;
  int reservations = 0;

 private:
  void at(Duration later, std::function<void()> what) {
    events_.emplace(now_ + later, std::move(what));
  }
  Duration between(int low_ms, int high_ms) {
    return milliseconds(
        random_.between(static_cast<std::uint64_t>(low_ms), static_cast<std::uint64_t>(high_ms)));
  }

  void step(Time end) {
    Time next = end;
    if (!events_.empty()) next = std::min(next, events_.begin()->first);
    if (core_) next = std::min(next, core_->deadline());
    next = std::min(next, now_ + milliseconds(50));
    if (next > now_) {
      wall_ += std::chrono::duration_cast<milliseconds>(next - now_);
      now_ = next;
    }
    while (!events_.empty() && events_.begin()->first <= now_) {
      auto what = std::move(events_.begin()->second);
      events_.erase(events_.begin());
      what();
    }
    if (core_) {
      core_->on_time(now_, effects_);
      perform();
    }
    if (now_ < trouble_until_) {
      trouble();
    } else if (reserved_) {
      reserve({});
    }
    place();
  }

  void trouble() {
    if (random_.chance(1, 200)) fail_over();
    if (random_.chance(1, 200)) break_session();
    if (random_.chance(1, 150)) lose_agent();
    if (has_reservations_ && random_.chance(1, 100)) {
      reserve(AgentId("a" + std::to_string(random_.below(agents_.size()))));
    }
  }

  // Reserves this agent instead of the one before; an empty id ends the reservation.
  void reserve(const AgentId& agent) {
    const std::string name = document_of_booking("others");
    const DocumentRecord* known = state_.documents().get(name);
    BookingRecord booking{.name = "others", .role = "others", .count = 1};
    booking.state = agent ? BookingState::active : BookingState::ended;
    if (agent) booking.agents = {agent.value()};
    reserved_ = agent;
    reservations += agent ? 1 : 0;
    commit(SetDocument{.name = name,
                       .value = Bytes(to_json(booking)),
                       .replaces = known == nullptr ? 0 : known->revision,
                       .jobs = {},
                       .at = wall_});
  }

  // Simulates the leader: commits take a while, and commands that were not being chosen yet are
  // lost with it.
  void propose(ClusterCommand command, std::uint64_t way = 0) {
    const auto term = term_;
    const bool survives = random_.chance(1, 2);
    last_commit_ = std::max(last_commit_, now_ + between(1, 30));
    at(last_commit_ - now_, [this, term, survives, way, command = std::move(command)] {
      const auto launch = on_way_.extract(way);
      if (term != term_ && !(survives && term + 1 == term_ && !core_)) return;
      if (commit(command) || !launch || term != term_) return;
      const auto& [agent, resources, account] = launch.mapped();
      allocator_->recover(jobs_framework(), agent, resources, Time::min(), account);
    });
  }

  // Returns false if the state refused the command.
  bool commit(const ClusterCommand& command) {
    position_ = position_.next();
    const auto events = state_.apply(position_, command);
    for (const ClusterEvent& event : events) {
      react(event);
      if (event.kind != ClusterEvent::Kind::task_ended) continue;
      allocator_->recover(jobs_framework(), event.agent, event.resources, Time::min(),
                          event.account);
    }
    check();
    const bool is_done = events.empty() || events.front().kind != ClusterEvent::Kind::refused;
    if (!core_) return is_done;
    core_->on(now_, wall_, events, effects_);
    perform();
    return is_done;
  }

  void react(const ClusterEvent& event) {
    const auto task = state_.tasks().find(event.task);
    if (event.kind == ClusterEvent::Kind::task_launched) {
      ++launches;
      at(between(20, 4000), [this, key = event.task] { end(key, false); });
    } else if (event.kind == ClusterEvent::Kind::task_kill_requested) {
      at(between(1, 500), [this, key = event.task] { end(key, true); });
    } else if (event.kind == ClusterEvent::Kind::task_ended) {
      const JobRef& ref = *task->second.job;
      if (task->second.status.state == TaskState::finished) {
        ++successes[{ref.job, ref.stage, ref.index}];
      }
      at(between(1, 100), [this, key = event.task] { commit(AcknowledgeTask{key}); });
    }
  }

  // Reports the end of a task until the registry has it.
  void end(const TaskKey& key, bool killed) {
    const auto task = state_.tasks().find(key);
    if (task == state_.tasks().end() || is_terminal(task->second.status.state)) return;
    if (!core_) return at(between(100, 200), [this, key, killed] { end(key, killed); });
    const bool failed = now_ < trouble_until_ && random_.chance(1, 6);
    const JobId& job = task->second.job->job;
    const bool is_service = state_.jobs().at(job).spec.kind == JobKind::service;
    if (is_service && !killed && !failed) return;  // A service continues to run.
    TaskStatus status{.task = key.task, .sequence = 3, .at = wall_};
    status.state = killed ? TaskState::killed : failed ? TaskState::failed : TaskState::finished;
    status.exit = TaskExit{failed ? 1 : 0, killed ? 15 : 0};
    commit(EndTask{key, status});
  }

  void register_agent(const AgentId& id) {
    SimulatedAgent& agent = agents_[id];
    agent.registered = true;
    commit(RegisterAgent{{.id = id, .hostname = id.value(), .total = agent.total}});
    add_to_allocator(id);
  }

  void lose_agent() {
    if (!core_) return;
    auto victim = agents_.begin();
    std::advance(victim, static_cast<std::ptrdiff_t>(random_.below(agents_.size())));
    if (!victim->second.registered) return;
    ++losses;
    victim->second.registered = false;
    allocator_->remove_agent(victim->first);
    commit(LoseAgent{victim->first, "silent", wall_});
    at(between(500, 5000), [this, id = victim->first] { register_agent(id); });
  }

  void fail_over() {
    if (!core_) return;
    ++failovers;
    core_.reset();
    connected_ = false;
    effects_ = {};
    ++term_;
    at(between(100, 1500), [this] { lead(); });
  }

  void lead() {
    ++term_;
    on_way_.clear();
    last_commit_ = now_;
    core_.emplace(state_, now_, wall_, Logger());
    allocator_.emplace();
    allocator_->add_framework(jobs_framework(), "*");
    allocator_->suppress(jobs_framework());
    for (const auto& [id, agent] : agents_) {
      if (agent.registered) add_to_allocator(id);
    }
    at(between(5, 50), [this, term = term_] {
      if (term == term_) subscribe();
    });
  }

  void subscribe() {
    connected_ = true;
    tell(TellSubscribed{jobs_framework(), true});
  }

  void break_session() {
    if (!connected_) return;
    ++dropped_sessions;
    connected_ = false;
    tell(TellDisconnected{Error{Errc::unreachable, "broken"}});
    at(between(5, 500), [this, term = term_] {
      if (term == term_) subscribe();
    });
  }

  void tell(const ClientTell& news) {
    if (!core_) return;
    core_->on(now_, wall_, news, effects_);
    perform();
  }

  // Tasks of the state and launches that may still be committed hold their resources.
  void add_to_allocator(const AgentId& id) {
    if (!allocator_) return;
    std::vector<Allocator::Usage> used;
    for (const auto& [key, task] : state_.tasks()) {
      if (task.agent != id || is_terminal(task.status.state)) continue;
      used.push_back({key.framework, task.resources, 1,
                      account_of(state_.find(task.job->job)->spec, task.job->stage)});
    }
    for (const auto& [number, way] : on_way_) {
      if (way.agent == id) used.push_back({jobs_framework(), way.resources, 1, way.account});
    }
    allocator_->add_agent(id, agents_.at(id).total, used);
  }

  void place() {
    if (!core_ || !connected_) return;
    const Market market{.allocator = *allocator_,
                        .facts_of = [](const AgentId&) { return AgentFacts{.can_evict = true}; }};
    core_->place(now_, market, effects_);
    perform();
  }

  void perform() {
    if (performing_) return;
    performing_ = true;
    while (core_ && !(effects_.now.empty() && effects_.launches.empty())) {
      const JobEffects effects = std::exchange(effects_, {});
      for (const JobLaunch& launch : effects.launches) take(launch);
      for (const ClientCall& call : effects.now) {
        const auto* kill = std::get_if<KillCall>(&call);
        if (connected_ && kill) propose(KillTask{{jobs_framework(), kill->task}});
      }
    }
    performing_ = false;
  }

  void take(const JobLaunch& launch) {
    const auto& [agent, task, account, reserved] = launch;
    if (reserved_ && agent == reserved_)
      FAIL("a task starts on an agent that others have reserved");
    if (random_.chance(1, 50)) {
      allocator_->recover(jobs_framework(), agent, task.resources, Time::min(), account);
      // Never called directly, because an answer is a message.
      at(Duration(1), [this, id = task.id] {
        tell(TellUpdate{{.task = id, .state = TaskState::dropped, .reason = "launch_refused"}});
      });
      return;
    }
    on_way_[++ways_] = {agent, task.resources, account};
    propose(LaunchTask{{.key = {jobs_framework(), task.id},
                        .agent = agent,
                        .resources = task.resources,
                        .job = task.job,
                        .launched_at = wall_}},
            ways_);
  }

  void check() {
    std::map<InstanceRef, int> open;
    std::map<AgentId, Resources> used;
    for (const auto& [key, task] : state_.tasks()) {
      if (is_terminal(task.status.state)) continue;
      const JobRef& ref = *task.job;
      if (++open[{ref.job, ref.stage, ref.index}] > 1) FAIL("a piece has two open tasks");
      used[task.agent] += task.resources;
    }
    for (const auto& [agent, sum] : used) {
      if (!agents_.at(agent).total.contains(sum)) FAIL("an agent has more tasks than it can hold");
    }
  }

  Random random_;
  const bool has_reservations_;
  AgentId reserved_;  // Empty: none.
  ClusterState state_;
  std::optional<JobCore> core_;
  JobEffects effects_;
  bool performing_ = false;
  bool connected_ = false;
  std::uint64_t term_ = 1;
  Time now_ = Time{} + seconds(1000);
  WallTime wall_{std::chrono::hours(24 * 365 * 50)};
  Time last_commit_{};
  Time trouble_until_{};
  Position position_;
  std::optional<Allocator> allocator_;
  std::map<AgentId, SimulatedAgent> agents_;
  // Launches that were proposed but not committed.
  struct Way {
    AgentId agent;
    Resources resources;
    Account account;
  };
  std::map<std::uint64_t, Way> on_way_;
  std::uint64_t ways_ = 0;
  std::multimap<Time, std::function<void()>> events_;
};

JobSpec simulated_batch() {
  StageSpec map = stage_of("map", 40, "cpus:0.5;mem:64");
  StageSpec shuffle = stage_of("shuffle", 10, "cpus:2;mem:256");
  StageSpec reduce = stage_of("reduce", 3);
  for (StageSpec* stage : {&map, &shuffle, &reduce}) stage->attempts_max = 1000;
  shuffle.after = {"map"};
  reduce.after = {"map", "shuffle"};
  return job_of("batch", JobKind::batch, {map, shuffle, reduce});
}

}  // namespace

TEST_CASE("jobs come to their end through failovers, losses and failures",
          "[scheduler][jobs][sim]") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    INFO("seed " << seed);
    JobSimulation world(seed);
    world.submit(simulated_batch());
    world.submit(job_of("web", JobKind::service, {stage_of("main", 4, "cpus:0.5")}));
    world.submit(job_of("small", JobKind::batch, {[] {
                          StageSpec stage = stage_of("main", 5);
                          stage.attempts_max = 1000;
                          return stage;
                        }()}));
    world.cause_trouble_until(world.now() + seconds(40));
    const auto state_of = [&](const char* job) {
      return world.state().jobs().at(JobId(job)).state;
    };
    const auto instances = [&] {
      std::size_t launched = 0;
      for (const JobTask& task : world.state().jobs().at(JobId("web")).tasks[0]) {
        launched += task.state == JobTask::State::launched ? 1 : 0;
      }
      return launched;
    };

    REQUIRE(world.run(seconds(600), [&] {
      return state_of("batch") == JobState::succeeded && state_of("small") == JobState::succeeded;
    }));

    std::map<std::string, std::size_t> pieces;
    for (const auto& [piece, times] : world.successes) {
      if (piece.job == JobId("web")) continue;
      CHECK(times == 1);
      ++pieces[piece.job.value()];
    }
    CHECK(pieces == std::map<std::string, std::size_t>{{"batch", 53}, {"small", 5}});
    CHECK(world.run(seconds(120), [&] { return instances() == 4; }));
  }
}

TEST_CASE("no task starts on an agent that another role has reserved, whoever leads",
          "[scheduler][jobs][sim][bookings]") {
  int reservations = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    JobSimulation world(seed, true);
    world.submit(simulated_batch());
    world.cause_trouble_until(world.now() + seconds(40));
    REQUIRE(world.run(seconds(600), [&] {
      return world.state().jobs().at(JobId("batch")).state == JobState::succeeded;
    }));
    reservations += world.reservations;
  }
  CHECK(reservations >= 10);
}

TEST_CASE("the simulated world is as troubled as it is meant to be", "[scheduler][jobs][sim]") {
  int failovers = 0;
  int losses = 0;
  int sessions = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    JobSimulation world(seed);
    world.submit(simulated_batch());
    world.cause_trouble_until(world.now() + seconds(20));
    world.run(seconds(20), [] { return false; });
    failovers += world.failovers;
    losses += world.losses;
    sessions += world.dropped_sessions;
  }
  CHECK(failovers >= 10);
  CHECK(losses >= 10);
  CHECK(sessions >= 10);
}

}  // namespace cluster::jobs
