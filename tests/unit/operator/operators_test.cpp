// Tests how operators take agents out of service and set the weights and quotas of roles, and who
// is recorded.
#include "api/lists/amounts.hpp"
#include "tests/unit/operator/request_table.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {
namespace {

using Service = AgentRecord::Service;
using Catch::Contains;
using Change = wire::ChangeAgentRequest;

class Operated : public ToolWorld {
 public:
  // Makes a change and returns its error, or none.
  std::optional<Error> change(const std::string& agent, decltype(Change::to) to) {
    ask(Change{.agent = AgentId(agent), .to = std::move(to)});
    apply_requests();
    return outcome();
  }
  Service service(const char* agent) const { return state.find(AgentId(agent))->service; }
  // Lets time pass. Only the sessions in `living` respond.
  void pass(Duration time, std::vector<SessionId> living) {
    for (Duration gone{}; gone < time; gone += 1s) {
      advance(1s);
      for (SessionId one : living) {
        if (!heard<wire::AgentPing>(one).empty()) agent_says(one, wire::AgentPong{});
        if (!heard<wire::SchedulerPing>(one).empty()) scheduler_says(one, wire::SchedulerPong{});
      }
      apply_all();
    }
  }
};

}  // namespace

TEST_CASE("an agent that drains is offered no more, its tasks are killed, and it serves again",
          "[operator]") {
  Operated world;
  auto [agent, framework] = world.running();
  REQUIRE(world.offers(framework).size() == 1);

  CHECK_FALSE(world.change("a", Service::draining));
  CHECK(world.heard<wire::Rescind>(framework).size() == 1);
  CHECK(world.heard<wire::KillAgentTask>(agent).size() == 1);
  CHECK(world.offers(framework).empty());
  CHECK(world.change("a", Service::deactivated).value().code == Errc::failed);
  world.update(agent, TaskState::killed, 3);
  world.apply_all();
  CHECK(world.service("a") == Service::drained);
  const auto updates = world.heard<wire::Update>(framework);
  REQUIRE(updates.size() == 1);
  CHECK(updates[0].status.reason == "agent_draining");
  CHECK(world.offers(framework).empty());
  // The state persists under another leader, and when the agent registers again.
  world.lead_again();
  const SessionId again = world.framework();
  world.agent("a");
  CHECK(world.offers(again).empty());

  CHECK_FALSE(world.change("a", Service::active));
  CHECK(world.offers(again).size() == 1);
}

TEST_CASE("a change that is so already is no second one", "[operator]") {
  Operated world;
  world.agent("a");
  CHECK_FALSE(world.change("a", Service::deactivated));
  world.ask(Change{.agent = AgentId("a"), .to = Service::deactivated});
  CHECK(world.proposed.empty());
  CHECK_FALSE(world.outcome());
  CHECK(world.change("b", Service::deactivated)->code == Errc::not_found);
}

TEST_CASE("a launch that meets a drain on its way is dropped", "[operator]") {
  Operated world;
  world.agent("a");
  const SessionId framework = world.framework();
  const OfferId offer = world.offers(framework).at(0).id;
  world.ask(Change{.agent = AgentId("a"), .to = Service::draining});
  world.accept(framework, offer, {task_spec("t")});
  world.apply_all();
  const auto updates = world.heard<wire::Update>(framework);
  REQUIRE(updates.size() == 1);
  CHECK(updates[0].status.state == TaskState::dropped);
  CHECK(world.service("a") == Service::drained);
}

TEST_CASE("an agent can be declared gone unless it is connected, and is refused when it returns",
          "[operator]") {
  Operated world;
  auto [agent, framework] = world.running();
  CHECK(world.change("a", Change::GoneWithVolumes{})->code == Errc::failed);
  world.hang_up(agent);
  CHECK_FALSE(world.change("a", Change::Gone{}));
  CHECK(world.heard<wire::Update>(framework).at(0).status.reason == "agent_gone");
  const SessionId back = world.agent("a");
  const auto refused = world.heard<wire::AgentRefused>(back);
  REQUIRE(refused.size() == 1);
  CHECK(refused[0].error.code == Errc::closed);
}

TEST_CASE("an agent is drained when its maintenance begins, and serves again at its end",
          "[operator]") {
  Operated world;
  const SessionId agent = world.agent("a");
  const WallTime now = world.at.wall;
  CHECK_FALSE(world.change("a", Change::Window({now + 10s, now + 20s})));
  world.pass(8s, {agent});
  CHECK(world.service("a") == Service::active);
  world.pass(4s, {agent});
  CHECK(world.service("a") == Service::drained);
  world.pass(10s, {agent});
  CHECK(world.service("a") == Service::active);
  CHECK(world.state.agents_in_maintenance().empty());
  CHECK(world.state.audit().size() == 4);
  CHECK(world.state.audit()[1].who == "the maintenance schedule");
  CHECK(world.state.audit()[1].what == "drain agent a");
}

TEST_CASE("an agent that is unreachable for too long is gone, where that was asked for",
          "[operator]") {
  Operated world;
  world.options.agent_gone_after = 1min;
  world.lead_again();
  const SessionId agent = world.agent("a");
  const SessionId other = world.agent("b");
  world.hang_up(agent);
  world.pass(30s, {other});
  CHECK(world.state.find(AgentId("a"))->state == AgentRecord::State::unreachable);
  world.pass(1min, {other});
  CHECK(world.state.find(AgentId("a"))->state == AgentRecord::State::gone);
  CHECK(world.state.find(AgentId("b"))->state == AgentRecord::State::registered);
}

TEST_CASE("how long a framework has been away outlasts the leader that saw it go", "[operator]") {
  Operated world;
  const SessionId framework = world.framework("f", 2min);
  world.hang_up(framework);
  world.pass(10s, {});
  CHECK(world.state.find(FrameworkId("f"))->state == FrameworkRecord::State::active);
  const WallTime went = world.at.wall - 10s;
  world.pass(50s, {});
  const FrameworkRecord& record = *world.state.find(FrameworkId("f"));
  CHECK(record.state == FrameworkRecord::State::disconnected);
  CHECK(record.since == went);
  SECTION("it is removed in time") {
    world.lead_again();
    world.pass(80s, {});  // Masters notice an absence after some seconds.
    CHECK(record.state == FrameworkRecord::State::removed);
  }
  SECTION("it comes back") {
    world.framework("f", 2min);
    CHECK(record.state == FrameworkRecord::State::active);
  }
}

TEST_CASE("a framework that comes back while its absence is being committed is active",
          "[operator]") {
  Operated world;
  const SessionId framework = world.framework("f", 10min);
  world.hang_up(framework);
  world.advance(16s);
  REQUIRE(world.proposals<DisconnectFramework>().size() == 1);
  const SessionId back = world.open(Lane::scheduler);
  world.scheduler_says(
      back,
      wire::Subscribe{.framework = FrameworkId("f"), .name = "test", .failover_timeout = 10min});
  CHECK(world.heard<wire::Subscribed>(back).size() == 1);
  world.apply_all();
  CHECK(world.state.find(FrameworkId("f"))->state == FrameworkRecord::State::active);
}

TEST_CASE("a role of twice the weight gets twice as much, also under the next leader",
          "[operator]") {
  Operated world;
  world.ask(wire::SetWeightRequest{"eng", Scalar::whole(2)});
  world.apply_requests();
  CHECK_FALSE(world.outcome());
  world.ask(wire::SetWeightRequest{"eng", Scalar()});
  world.apply_requests();
  CHECK(world.outcome()->code == Errc::invalid_argument);
  world.ask(wire::SetWeightRequest{"a//b", Scalar::whole(1)});
  CHECK(world.outcome()->code == Errc::invalid_argument);
  const bool is_next_leader = GENERATE(false, true);
  if (is_next_leader) world.lead_again();

  std::map<std::string, SessionId> of_role;
  for (const char* role : {"eng", "ops"}) {
    of_role[role] = world.open(Lane::scheduler);
    world.scheduler_says(of_role[role], wire::Subscribe{.framework = FrameworkId(role),
                                                        .name = "test",
                                                        .role = role,
                                                        .failover_timeout = 1min});
  }
  world.apply_all();
  // Offers contain whole agents, which register one by one.
  std::map<std::string, std::size_t> offered;
  for (int i = 0; i < 12; ++i) {
    world.agent("a" + std::to_string(i));
    for (const auto& [role, session] : of_role) offered[role] += world.offers(session).size();
  }
  CHECK(offered["eng"] == 8);
  CHECK(offered["ops"] == 4);

  world.ask(wire::GetRoles{});
  const auto rows = world.response<wire::RoleRows>().rows;
  REQUIRE(rows.size() == 2);
  CHECK(rows[0].record.weight == Scalar::whole(2));
  CHECK(rows[1].frameworks == 1);
}

TEST_CASE("a guarantee is refused with the numbers if it cannot be kept", "[operator][quota]") {
  Operated world;
  world.agent("a", "cpus:4;mem:1000");
  world.agent("b", "cpus:6;mem:1000");
  const auto cpus = [](std::int64_t amount) { return Amounts{{"cpus", Scalar::whole(amount)}}; };
  const auto problem_with = [&](wire::SetQuotaRequest request) {
    world.ask(std::move(request));
    world.apply_requests();
    const auto error = world.outcome();
    return error ? error->context : "";
  };
  CHECK(problem_with({.role = "eng", .guarantee = cpus(8), .limit = cpus(9)}) == "");
  CHECK_THAT(problem_with({.role = "ops", .guarantee = cpus(3)}),
             Contains("guaranteed cpus:11") && Contains("agents have cpus:10"));
  CHECK(problem_with({.role = "ops", .guarantee = cpus(3), .is_forced = true}) == "");
  CHECK_THAT(problem_with({.role = "eng", .guarantee = cpus(7), .limit = cpus(6)}),
             Contains("guaranteed cpus:7, and limited to cpus:6"));

  // Guarantees of roles are parts of the guarantee of the role around them.
  CHECK(problem_with({.role = "eng/a", .guarantee = cpus(5)}) == "");
  CHECK_THAT(problem_with({.role = "eng/b", .guarantee = cpus(4), .is_forced = true}),
             Contains("within eng would be guaranteed cpus:9") && Contains("itself only cpus:8"));
  CHECK(problem_with({.role = "eng/b", .guarantee = cpus(3)}) == "");
  CHECK_THAT(problem_with({.role = "eng", .guarantee = cpus(7)}),
             Contains("within eng are guaranteed cpus:8") && Contains("would be only cpus:7"));
  CHECK_THAT(problem_with({.role = "eng"}), Contains("lower those first"));

  // One of the two can be changed alone, and less is never too much.
  CHECK(problem_with({.role = "ops", .guarantee = cpus(2), .keeps_limit = true}) == "");
  CHECK(problem_with({.role = "eng", .limit = {{"gpus", Scalar()}}, .keeps_guarantee = true}) ==
        "");
  CHECK(world.state.roles().at("eng").guarantee == cpus(8));
  CHECK(world.state.roles().at("eng").limit == Amounts{{"gpus", Scalar()}});
  CHECK(problem_with({.role = "ops"}) == "");
  CHECK_FALSE(world.state.roles().contains("ops"));
  CHECK_THAT(problem_with({.role = "*", .limit = cpus(1)}), Contains("has no quota"));
  CHECK_THAT(problem_with({.role = "a//b", .limit = cpus(1)}), Contains("an empty part"));
}

TEST_CASE("a job that is more important than its role allows is refused", "[operator][quota]") {
  Operated world;
  const auto problem_with = [&](wire::AdminBody request) {
    world.ask(std::move(request));
    world.apply_requests();
    const auto error = world.outcome();
    return error ? error->context : "";
  };
  wire::SetQuotaRequest limit{.role = "ads",
                              .keeps_guarantee = true,
                              .keeps_limit = true,
                              .importance = {.task_class = TaskClass::batch},
                              .sets_class = true};
  CHECK(problem_with(limit) == "");
  limit.importance = {.has_priority = true, .priority = 100};
  limit.sets_class = false;
  limit.sets_priority = true;
  CHECK(problem_with(limit) == "");  // The class stays.

  JobSpec job = table_job("j");
  TaskSettings& settings = job.stages[0].settings;
  settings.role = "ads/web";
  settings.task_class = TaskClass::production;
  CHECK(problem_with(wire::SubmitJobRequest{job}) ==
        "the highest class for role ads is \"batch\", and the job has \"production\"; write "
        "class = \"batch\"");
  settings.task_class = TaskClass::batch;
  settings.priority = 101;
  CHECK(problem_with(wire::SubmitJobRequest{job}) ==
        "the highest priority for role ads is 100, and the job has 101");
  settings.priority = 100;
  CHECK(problem_with(wire::SubmitJobRequest{job}) == "");
  job.id = JobId("k");
  settings.role = "ops";
  settings.task_class = TaskClass::production;
  CHECK(problem_with(wire::SubmitJobRequest{job}) == "");
  // A request with amounts only, as from Mesos' tools, changes nothing else.
  CHECK(problem_with(wire::SetQuotaRequest{.role = "ads", .guarantee = {}, .limit = {}}) == "");
  CHECK(world.state.roles().at("ads").importance.priority == 100);
  limit.importance = {.priority = 7};  // Means nothing without `has_priority`.
  limit.sets_class = true;
  CHECK(problem_with(limit) == "");
  CHECK(world.state.roles().get("ads") == nullptr);
}

TEST_CASE("the audit trail says who killed a task", "[operator]") {
  Operated world;
  auto [agent, framework] = world.running();
  world.ask(wire::KillTaskRequest{.task = TaskId("t")});
  world.apply_requests();
  CHECK_FALSE(world.outcome());
  CHECK(world.heard<wire::KillAgentTask>(agent).size() == 1);
  // Requests of the framework itself are not in the audit log.
  world.scheduler_says(framework, wire::Kill{TaskId("t")});
  world.apply_all();
  world.ask(wire::GetAudit{});
  const auto rows = world.response<wire::AuditRows>().rows;
  REQUIRE(rows.size() == 1);
  CHECK(rows[0].who == "cluster:client:alice");
  CHECK(rows[0].what == "kill task f/t");
}

TEST_CASE("a task's record has the steps that its agent told of", "[operator]") {
  Operated world;
  auto [agent, framework] = world.running();
  std::uint64_t sequence = 0;
  for (TaskState state :
       {TaskState::starting, TaskState::running, TaskState::running, TaskState::finished}) {
    world.update(agent, state, ++sequence);
  }
  world.apply_all();
  std::vector<TaskState> steps;
  for (const auto& step :
       world.state.find(TaskKey{FrameworkId("f"), TaskId("t")})->details->steps) {
    steps.push_back(step.state);
  }
  CHECK(steps == std::vector{TaskState::starting, TaskState::running, TaskState::finished});
}

}  // namespace cluster::operators::test
