// Tests agents that roles have reserved: who runs there before and during the time, which agents
// are chosen, and how a leader carries it out.
#include "master/jobs/bookings/bookings.hpp"
#include "master/jobs/bookings/booking_choice.hpp"
#include "master/jobs/bookings/booking_keeper.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

using Catch::Contains;
using std::chrono::hours;
using std::chrono::minutes;
using Agents = std::vector<std::string>;

struct BookingWorld : JobWorld {
  BookingWorld() {
    for (const char* agent : {"a", "b", "c"}) {
      add_agent(agent, "cpus:4");
      set_free(agent, amount("cpus:4"), all_needs());
    }
  }

  BookingRecord booking(const std::string& role, std::uint32_t count, Duration in = hours(1)) {
    const auto from = wall + std::chrono::duration_cast<WallTime::duration>(in);
    return {.name = role, .role = role, .from = from, .until = from + hours(2), .count = count};
  }
  void store(const BookingRecord& record) {
    const std::string name = document_of_booking(record.name);
    const DocumentRecord* known = state.documents().get(name);
    const std::uint64_t revision = known == nullptr ? 0 : known->revision;
    apply(SetDocument{.name = name,
                      .value = Bytes(to_json(record)),
                      .replaces = revision,
                      .jobs = {},
                      .at = wall});
  }
  void submit_in(const std::string& id, const std::string& role, std::uint32_t instances,
                 TaskSettings settings = {}) {
    StageSpec stage = stage_of("main", instances);
    stage.settings = std::move(settings);
    stage.settings.role = role;
    submit(job_of(id, JobKind::batch, {stage}));
  }
  // Places what waits, and commits it. Returns the number of tasks on each agent.
  std::map<std::string, int> start() {
    place();
    std::map<std::string, int> counts;
    for (const JobLaunch& launch : std::exchange(effects.launches, {})) {
      REQUIRE(commit_launch(launch.task, launch.agent.value()));
      ++counts[launch.agent.value()];
    }
    return counts;
  }
  // Carries out bookings until nothing changes. Returns the tasks that have to end.
  std::vector<std::string> keep() {
    std::vector<std::string> ended;
    for (int i = 0; i < 10; ++i) {
      BookingEffects wishes;
      keeper->settle({.now = now, .wall = wall}, wishes);
      for (const auto& one : wishes.departures) ended.push_back(one.task.task.value());
      for (const auto& one : wishes.proposals) {
        keeper->on(apply(one.command));
        keeper->on_result(one.booking);
      }
      if (wishes.proposals.empty()) break;
    }
    return ended;
  }
  BookingRecord stored(const std::string& name) {
    const DocumentRecord* document = state.documents().get(document_of_booking(name));
    REQUIRE(document != nullptr);
    return *parse_booking_record(document->value.view());
  }

  std::optional<BookingKeeper> keeper{std::in_place, state, Logger()};
};

}  // namespace

TEST_CASE("a project's job is not told who has reserved an agent", "[jobs][bookings]") {
  const BookingRecord booking{.role = "training", .state = BookingState::active};
  JobSpec job{.stages = {stage_of("main", 1)}};
  CHECK(why_held({.booking = std::make_shared<const BookingRecord>(booking)}, job) ==
        "it is reserved for training");

  job.stages.front().settings.project = "shop";

  CHECK(why_held({.booking = std::make_shared<const BookingRecord>(booking)}, job) ==
        "it is reserved for another role");
}

TEST_CASE("before a reservation begins, tasks start there that end in time or give way",
          "[jobs][bookings]") {
  BookingWorld world;
  BookingRecord booking = world.booking("training", 3);
  booking.agents = {"a", "b", "c"};
  world.store(booking);
  world.submit_in("long", "", 1);
  world.submit_in("too-long", "", 1, {.time_max = minutes(61)});
  CHECK(world.start().empty());
  CHECK_THAT(world.why(), Contains("has room, but it is reserved for training from 20"));
  world.submit_in("short", "", 1, {.time_max = minutes(30)});
  world.submit_in("soft", "", 1, {.task_class = TaskClass::batch});
  world.submit_in("own", "training/x", 1);
  world.start();
  for (const char* job : {"short", "soft", "own"})
    CHECK(world.state.launched_tasks(JobId(job)) == 1);
  CHECK(world.state.launched_tasks(JobId("long")) == 0);
}

TEST_CASE("during a reservation only the role's tasks start, and they prefer its agents",
          "[jobs][bookings]") {
  BookingWorld world;
  BookingRecord booking = world.booking("training", 1, Duration::zero());
  booking.agents = {"b"};
  booking.state = BookingState::active;
  world.store(booking);
  world.submit_in("own", "training/x", 3);
  CHECK(world.start() == std::map<std::string, int>{{"b", 3}});
  world.submit_in("others", "", 12, {.time_max = minutes(1)});
  CHECK(world.start() == std::map<std::string, int>{{"a", 4}, {"c", 4}});

  booking.state = BookingState::ended;
  world.store(booking);
  CHECK(world.start() == std::map<std::string, int>{{"b", 1}});
}

TEST_CASE("frameworks of other roles get no offers of reserved agents", "[jobs][bookings]") {
  BookingWorld world;
  const FrameworkId own("own");
  const FrameworkId other("other");
  world.allocator->add_framework(own, "training");
  world.allocator->add_framework(other, "ads");
  BookingRecord booking = world.booking("training", 3);
  booking.agents = {"a", "b", "c"};
  world.store(booking);
  world.place();
  CHECK(world.effects.withdrawn.size() == 3);
  CHECK(world.allocator->allocate(world.now).empty());
  booking.state = BookingState::active;
  world.store(booking);
  world.place();
  const std::vector<Grant> grants = world.allocator->allocate(world.now);
  CHECK(grants.size() == 3);
  for (const Grant& grant : grants) CHECK(grant.framework == own);
}

TEST_CASE("the agents are reserved on which the least has to end", "[jobs][bookings]") {
  BookingWorld world;
  const auto chosen = [&](const BookingRecord& booking) {
    const AgentChoice choice = choose_agents(world.state, booking, world.wall);
    return choice.problem.empty() ? choice.agents : Agents{choice.problem};
  };
  const auto run_on = [&](const std::string& agent, const std::string& job, TaskSettings settings) {
    world.submit_in(job, "ads", 1, std::move(settings));
    world.place();
    REQUIRE(world.effects.launches.size() == 1);
    const TaskSpec task = std::exchange(world.effects.launches, {}).front().task;
    REQUIRE(world.commit_launch(task, agent));
  };
  run_on("a", "long", {});
  run_on("b", "short", {.time_max = minutes(10)});
  CHECK(chosen(world.booking("training", 2)) == Agents{"b", "c"});
  CHECK(chosen(world.booking("ads", 1)) == Agents{"a"});  // Its own tasks cost nothing.

  BookingRecord large = world.booking("training", 0);
  large.resources = "cpus:5";
  CHECK(chosen(large) == Agents{"b", "c"});
  large.resources = "gpus:1";
  CHECK_THAT(chosen(large).front(), Contains("1 gpus are wanted, and agents with 0"));
  large.resources = "cpus:4";
  large.attributes = {{"hostname", "a"}};
  CHECK(chosen(large) == Agents{"a"});
  large.attributes = {{"hostnam", "a"}};
  CHECK(chosen(large) == Agents{"no agent has an attribute hostnam; did you mean hostname?"});

  BookingRecord first = world.booking("search", 2);
  first.agents = {"b", "c"};
  world.store(first);
  CHECK_THAT(chosen(world.booking("training", 2)).front(),
             Contains("2 agents are wanted, and 1 can be reserved") &&
                 Contains("2 are reserved for search"));
  CHECK(chosen(world.booking("training", 3, hours(3))).size() == 3);  // It begins at that end.
}

TEST_CASE("a reservation begins, makes room, ends and is forgotten, whoever leads",
          "[jobs][bookings]") {
  BookingWorld world;
  BookingRecord booking = world.booking("training", 2);
  booking.agents = {"a", "b"};
  world.submit_in("night", "ads", 12);
  world.start();
  world.store(booking);
  world.keeper->on({{.kind = ClusterEvent::Kind::document_changed,
                     .document = document_of_booking("training")}});
  CHECK(world.keep().empty());

  world.pass(hours(1));
  CHECK(world.keep().size() == 8);
  CHECK(world.stored("training").state == BookingState::active);
  world.keeper.emplace(world.state, Logger());
  CHECK(world.keep().size() == 8);

  world.keeper->on(
      world.apply(LoseAgent{.agent = AgentId("a"), .reason = "lost", .at = world.wall}));
  world.keep();
  CHECK(world.stored("training").agents == Agents{"b", "c"});
  world.keeper->on(
      world.apply(LoseAgent{.agent = AgentId("b"), .reason = "lost", .at = world.wall}));
  world.keep();
  CHECK(world.stored("training").agents == Agents{"c"});
  CHECK_THAT(world.stored("training").message, Contains("2 are not in service"));

  world.pass(hours(2));
  world.keep();
  CHECK(world.stored("training").state == BookingState::ended);
  world.pass(hours(24));
  world.keep();
  CHECK(world.state.documents().size() == 0);
  CHECK(world.keeper->deadline({.now = world.now, .wall = world.wall}) == time_never);
}

TEST_CASE("two reservations that have chosen the same agent choose again", "[jobs][bookings]") {
  BookingWorld world;
  for (const char* role : {"ads", "training"}) {
    BookingRecord booking = world.booking(role, 1, Duration::zero());
    booking.agents = {"a"};
    world.store(booking);
  }
  world.keeper.emplace(world.state, Logger());
  world.keep();
  CHECK(world.stored("ads").agents == Agents{"a"});
  CHECK(world.stored("training").agents == Agents{"b"});

  // Both agents are lost at once, and there is only one other.
  for (const char* agent : {"a", "b"}) {
    world.keeper->on(
        world.apply(LoseAgent{.agent = AgentId(agent), .reason = "lost", .at = world.wall}));
  }
  world.keep();
  CHECK(world.stored("ads").agents == Agents{"c"});
  CHECK(world.stored("training").agents.empty());
  CHECK_THAT(world.stored("training").message, Contains("1 agent is wanted, and 0"));
}

TEST_CASE("tasks that do not leave are ended again, although the clock was set back",
          "[jobs][bookings]") {
  BookingWorld world;
  world.submit_in("night", "ads", 12);
  world.start();
  BookingRecord booking = world.booking("training", 1, Duration::zero());
  booking.agents = {"a"};
  booking.state = BookingState::active;
  world.store(booking);
  world.keeper.emplace(world.state, Logger());
  CHECK(world.keep().size() == 4);
  CHECK(world.keep().empty());
  world.wall -= minutes(30);
  CHECK(world.keep().size() == 4);
}

TEST_CASE("a later reservation takes no offers from the role that has the agent until then",
          "[jobs][bookings]") {
  BookingWorld world;
  std::vector<BookingRecord> all{world.booking("ads", 1, hours(9)), world.booking("training", 1)};
  for (BookingRecord& booking : all) booking.agents = {"a"};
  all.back().state = BookingState::active;
  Ledger ledger(world.state);
  hold_bookings(all, ledger);
  CHECK(ledger.offered_to() == std::map<AgentId, std::string>{{AgentId("a"), "training"}});
}

TEST_CASE("a role can reserve the agents with the volumes of its own services",
          "[jobs][bookings]") {
  BookingWorld world;
  JobSpec job = job_of("db.1", JobKind::service, {stage_of("main", 1)});
  job.service = "db";
  job.version = 1;
  job.stages.front().settings.role = "training";
  world.submit(std::move(job));
  const ServiceVolumes volumes{.service = "db",
                               .homes = {{.instance = 0, .volume = "data", .agent = "a"}}};
  world.apply(SetDocument{.name = document_of_volumes("db"),
                          .value = Bytes(to_json(volumes)),
                          .replaces = 0,
                          .jobs = {},
                          .at = world.wall});
  const auto count_for = [&](const std::string& role) {
    return choose_agents(world.state, world.booking(role, 3), world.wall).agents.size();
  };
  CHECK(count_for("training") == 3);
  CHECK(count_for("ads") == 2);
}

}  // namespace cluster::jobs
