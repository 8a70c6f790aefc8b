// Tests who may send which request.
#include "master/operator/access.hpp"

#include <set>

#include "api/model/caller.hpp"
#include "api/model/group_names.hpp"
#include "master/operator/complete/demand.hpp"
#include "master/operator/queries/task_query.hpp"
#include "master/operator/queries/visible_counts.hpp"
#include "master/state/access_control.hpp"
#include "tests/unit/operator/request_table.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {
namespace {

Caller caller_named(const std::string& principal) {
  if (principal == "nobody") return {};
  if (principal == "master") return caller_of({"cluster:member:1"}, true, "10.0.0.1");
  if (principal == "agent") return caller_of({"cluster:agent:a1", "10.0.0.2"}, false, "10.0.0.2");
  return caller_of({"cluster:client:" + principal}, false, "10.0.0.3");
}

// Task t of framework f runs, and then the grants of the table are made.
class Granted : public ToolWorld {
 public:
  Granted() {
    running();
    for (const GrantRecord& grant : table_grants()) apply(SetGrant{grant});
  }
  // Sends a request of this principal as the service does. Returns the refusal, or "".
  std::string send(const std::string& principal, wire::AdminBody body, bool is_plain = false) {
    Request request{.body = std::move(body),
                    .who = "cluster:client:" + principal,
                    .caller = caller_named(principal),
                    .is_plain = is_plain};
    const registry::AccessControl access(state);
    const auto admitted = admit(request, access.identify(request.caller, at.wall), state);
    if (!admitted) {
      CHECK(admitted.error().code == Errc::permission);
      return admitted.error().context;
    }
    master::Effects effects;
    requests->on(
        at, *core, std::move(request),
        [this](wire::AdminBody response) { responses.push_back(std::move(response)); }, effects);
    perform(effects);
    answer_queries();
    apply_requests();
    return "";
  }
};

}  // namespace

TEST_CASE("the certificate says who a caller is", "[operator][access]") {
  CHECK(caller_of({"cluster:client:alice"}, false, "x") == Caller{.name = "alice", .from = "x"});
  CHECK(caller_of({"10.0.0.2", "cluster:agent:a1"}, false, "").name == "agent:a1");
  CHECK(caller_of({"cluster:member:1"}, true, "").is_trusted);
  CHECK_FALSE(caller_of({"cluster:member:1"}, false, "").is_trusted);
  // Nobody is called like a group, an agent or a pattern of ours.
  for (const char* name : {"cluster:client:group:admins", "cluster:client:", "cluster:client:a:b",
                           "client:alice", "alice", ""}) {
    CAPTURE(name);
    CHECK(caller_of({name}, false, "").name.empty());
  }
}

TEST_CASE("each request needs its right, whoever sends it", "[operator][access]") {
  ToolWorld world;
  world.apply(SetDocument{registry::earlier_owners_document, Bytes("{}"), 0, {}, {}});
  const auto may_send = [&](const std::string& principal, const wire::AdminBody& body) {
    Request request{.body = body, .caller = caller_named(principal)};
    const registry::AccessControl access(world.state);
    return admit(request, access.identify(request.caller, world.at.wall), world.state).has_value();
  };
  std::set<std::size_t> kinds;
  for (const TableRow& row : request_table()) {
    kinds.insert(row.request.index());
    for (const std::string& principal : table_principals()) {
      if (principal != "agent") CHECK(may_send(principal, row.request));
    }
  }
  // An agent is no owner.
  CHECK_FALSE(may_send("agent", wire::BeginBackup{}));
  CHECK_FALSE(may_send("agent", wire::SubmitJobRequest{table_job("back-1")}));
  // A new request needs a row.
  CHECK(kinds.size() + wire::AdminAnswers::names.size() == wire::AdminBodies::size);

  for (const GrantRecord& grant : table_grants()) world.apply(SetGrant{grant});
  for (const TableRow& row : request_table()) {
    for (const std::string& principal : table_principals()) {
      CAPTURE(row.name, principal);
      const bool is_allowed = (" " + row.allowed).find(" " + principal + " ") != std::string::npos;
      CHECK(may_send(principal, row.request) == is_allowed);
    }
  }
}

TEST_CASE("a job can only come after jobs that the caller may see", "[operator][access]") {
  Granted world;
  world.apply(SubmitJob{.job = table_job("front-1")});
  world.apply(SubmitJob{.job = table_job("back-1")});
  JobSpec job = table_job("front-2");
  job.settings.after_jobs = {"back-1:ended"};
  CHECK_THAT(world.send("front", wire::SubmitJobRequest{.job = job}),
             Catch::Contains("lacks the right \"view\""));
  job.settings.after_jobs = {"front-1:ended"};
  CHECK(world.send("front", wire::SubmitJobRequest{.job = job}).empty());
}

TEST_CASE("lists have only what the caller may see", "[operator][access]") {
  Granted world;
  world.apply(SubmitJob{.job = table_job("front-1")});
  world.apply(SubmitJob{.job = table_job("back-1")});
  const auto count = [&](const char* principal, const wire::AdminBody& list) {
    REQUIRE(world.send(principal, list).empty());
    const wire::AdminBody response = std::exchange(world.responses, {}).at(0);
    if (const auto* jobs = response.get_if<wire::JobRows>()) return jobs->jobs.size();
    if (const auto* tasks = response.get_if<wire::TaskRows>()) return tasks->rows.size();
    if (const auto* all = response.get_if<wire::AccessRows>()) return all->grants.size();
    if (const auto* agents = response.get_if<wire::AgentRows>()) return agents->rows.size();
    return response.get<wire::FrameworkRows>().rows.size();
  };
  CHECK(count("viewer", wire::GetJobs{}) == 2);
  CHECK(count("front", wire::GetJobs{}) == 1);
  CHECK(count("web", wire::GetJobs{}) == 0);
  CHECK(count("viewer", wire::GetTasks{}) == 1);
  CHECK(count("front", wire::GetTasks{}) == 0);
  CHECK(count("front", wire::GetFrameworks{}) == 0);
  CHECK(count("front", wire::GetAgents{}) == 1);
  CHECK(count("admin", wire::GetAccess{}) == table_grants().size());
  CHECK(count("front", wire::GetAccess{}) == 1);
  CHECK(count("nobody", wire::GetAccess{}) == 0);
}

TEST_CASE("a grant for a role concerns its jobs, services and schedules", "[operator][access]") {
  Granted world;
  const auto may = [&](const char* principal, const wire::AdminBody& body) {
    Request request{.body = body, .caller = caller_named(principal)};
    const registry::AccessControl access(world.state);
    return admit(request, access.identify(request.caller, world.at.wall), world.state).has_value();
  };
  const auto with_role = [](JobSpec job, const char* role) {
    job.stages.front().settings.role = role;
    return job;
  };
  CHECK(may("web", wire::SubmitJobRequest{with_role(table_job("a"), "web/front")}));
  CHECK_FALSE(may("web", wire::SubmitJobRequest{with_role(table_job("a"), "ops")}));
  CHECK_FALSE(may("web", wire::SubmitJobRequest{table_job("a")}));

  world.apply(SubmitJob{.job = with_role(table_job("a"), "web/front")});
  world.apply(SubmitJob{.job = with_role(table_job("b"), "ops")});
  CHECK(may("web", wire::GetJob{.job = JobId("a")}));
  CHECK(may("web", wire::StopJobRequest{JobId("a")}));
  CHECK_FALSE(may("web", wire::StopJobRequest{JobId("b")}));
  REQUIRE(world.send("web", wire::GetJobs{}).empty());
  const auto jobs = world.response<wire::JobRows>().jobs;
  REQUIRE(jobs.size() == 1);
  CHECK(jobs[0].spec.stages[0].settings.role == "web/front");

  // A service has the role of the version that serves. Nobody takes it over by naming another one.
  JobSpec version = with_role(table_service("shop"), "ops");
  version.id = JobId("shop.1");
  ServiceRecord service{.name = "shop", .current = 1, .versions = {{.number = 1, .job = "shop.1"}}};
  world.apply(SetDocument{
      .name = document_of_service("shop"), .value = Bytes(to_json(service)), .jobs = {version}});
  const wire::DeployRequest deploy{.job = with_role(table_service("shop"), "web")};
  const wire::ChangeServiceRequest scale{.name = "shop", .number = 2};
  CHECK_FALSE(may("web", deploy));
  CHECK_FALSE(may("web", scale));
  CHECK(may("dev", deploy));
  // Not even with a job of the same name.
  world.apply(SubmitJob{.job = with_role(table_job("shop"), "web")});
  CHECK_FALSE(may("web", scale));
  CHECK(may("web", wire::DeployRequest{.job = with_role(table_service("other"), "web")}));

  // An earlier version may have had another role.
  JobSpec next = with_role(table_service("shop"), "web");
  next.id = JobId("shop.2");
  service.current = 2;
  service.versions.push_back({.number = 2, .job = "shop.2"});
  world.apply(
      SetDocument{.name = document_of_service("shop"),
                  .value = Bytes(to_json(service)),
                  .replaces = world.state.documents().get(document_of_service("shop"))->revision,
                  .jobs = {next}});
  CHECK(may("web", scale));
  CHECK_FALSE(may(
      "web", wire::ChangeServiceRequest{.name = "shop", .action = wire::ServiceAction::rollback}));
}

TEST_CASE("whoever may change the quotas of a role divides what it has, but gets no more",
          "[operator][access]") {
  Granted world;
  world.apply(SetGrant{{.principal = "lead", .role = "web", .rights = {"agents"}}});
  const auto may_set = [&](const char* role) {
    Request request{.body = wire::SetQuotaRequest{.role = role}, .caller = caller_named("lead")};
    const registry::AccessControl access(world.state);
    return admit(request, access.identify(request.caller, world.at.wall), world.state).has_value();
  };
  CHECK(may_set("web/front"));
  CHECK(may_set("web/front/cache"));
  CHECK_FALSE(may_set("web"));
  CHECK_FALSE(may_set("ops"));
  CHECK_FALSE(may_set("ops/web"));
}

TEST_CASE("a volume is changed by those who may do so for its role, whatever they name",
          "[operator][access]") {
  Granted world;
  world.agent("b", "cpus:1;disk:10");
  const auto start = [&](const char* id, OperationRecord::Kind kind, Holders of) {
    OperationRecord one{.id = OperationId(id), .agent = AgentId("b"), .kind = kind};
    one.reservation = {of, *Resources::parse("disk:5")};
    one.volume = {.id = VolumeId(id), .holders = of, .disk = Scalar::whole(5)};
    world.apply(StartOperation{one});
  };
  for (const char* role : {"web", "ops"}) {
    start("reserve", OperationRecord::Kind::reserve, {{.role = role}});
    start(role, OperationRecord::Kind::create_volume, {{.role = role}});
  }
  REQUIRE(world.state.find(AgentId("b"))->volumes.size() == 2);
  world.apply(SetGrant{{.principal = "lead", .role = "web", .rights = {"agents"}}});
  using Kind = OperationRecord::Kind;
  for (const Kind kind : {Kind::destroy_volume, Kind::grow_volume, Kind::shrink_volume}) {
    const auto may_change = [&](const char* volume) {
      const wire::ChangeReservationRequest change{
          .agent = AgentId("b"),
          .kind = kind,
          .reservation = {},
          .volume = {.id = VolumeId(volume), .holders = {{.role = "web"}}, .disk = {}}};
      Request request{.body = change, .caller = caller_named("lead")};
      const registry::AccessControl access(world.state);
      return admit(request, access.identify(request.caller, world.at.wall), world.state)
          .has_value();
    };
    CHECK(may_change("web"));
    CHECK_FALSE(may_change("ops"));
  }
}

TEST_CASE("a task is killed only by those who may kill it, named with its framework or not",
          "[operator][access]") {
  Granted world;
  const wire::KillTaskRequest kill{.task = TaskId("t")};
  const bool is_named = GENERATE(false, true);
  wire::KillTaskRequest named = kill;
  if (is_named) named.framework = FrameworkId("f");
  CHECK(world.send("viewer", named).find("lacks the right \"kill\"") != std::string::npos);
  const std::string refusal = world.send("front", named);
  if (refusal.empty()) {
    CHECK(world.outcome()->code == Errc::not_found);
  } else {
    CHECK(refusal.find("job f") != std::string::npos);
  }
  CHECK_FALSE(world.state.find(TaskKey{FrameworkId("f"), TaskId("t")})->kill_requested);
  CHECK(world.send("dev", named).empty());
  CHECK_FALSE(world.outcome());
  CHECK(world.state.find(TaskKey{FrameworkId("f"), TaskId("t")})->kill_requested);
}

TEST_CASE("what somebody may not see is answered as if it did not exist", "[operator][access]") {
  Granted world;  // Its framework f, with the task t, has the role "*".
  world.apply(SubmitJob{.job = table_job("back-1")});
  const auto answer = [&](const wire::AdminBody& body) {
    const std::string refusal = world.send("front", body);
    if (!refusal.empty()) return refusal;
    return world.outcome().value_or(Error{Errc::failed, "it was done"}).context;
  };
  // Gives the missing object the name of the hidden one.
  const auto renamed = [](std::string text) {
    const std::string name = "missing";
    for (std::size_t at = 0; (at = text.find(name, at)) != std::string::npos; ++at) {
      text.replace(at, name.size(), "f");
    }
    return text;
  };
  const FrameworkId hidden("f"), missing("missing");
  const TaskId task("t");
  CHECK(answer(wire::KillTaskRequest{hidden, task}) ==
        renamed(answer(wire::KillTaskRequest{missing, task})));
  CHECK(answer(wire::RemoveFrameworkRequest{hidden}) ==
        renamed(answer(wire::RemoveFrameworkRequest{missing})));
  CHECK(answer(wire::GetTask{{hidden, task}}) == renamed(answer(wire::GetTask{{missing, task}})));
  CHECK(world.state.find(hidden)->state != FrameworkRecord::State::removed);

  for (Right right : {Right::view, Right::output}) {
    const auto found = task_for(world.state, {.name = "front"}, right, {hidden, task});
    const auto not_found = task_for(world.state, {.name = "front"}, right, {missing, task});
    REQUIRE_FALSE(found);
    CHECK(found.error().code == Errc::not_found);
    CHECK(found.error().context == renamed(not_found.error().context));
  }
  CHECK(task_for(world.state, {.name = "viewer"}, Right::output, {hidden, task}).error().code ==
        Errc::permission);
  CHECK(task_for(world.state, {.name = "dev"}, Right::output, {hidden, task}));
}

TEST_CASE("the status of a master counts only what the caller may see", "[operator][access]") {
  Granted world;
  world.apply(SubmitJob{.job = table_job("back-1")});
  world.apply(SubmitJob{.job = table_job("front-1")});
  const auto counts = [&](const char* principal) {
    return count_visible(world.state,
                         registry::AccessControl(world.state).rights_of({.name = principal}));
  };
  CHECK(counts("viewer") == VisibleCounts{.agents = 1, .frameworks = 1, .tasks = 1, .jobs = 2});
  CHECK(counts("front") == VisibleCounts{.agents = 1, .frameworks = 0, .tasks = 0, .jobs = 1});
  CHECK(counts("stranger") == VisibleCounts{});
  world.apply(SetGrant{{.principal = "of-f", .job = "f", .rights = {"viewer"}}});
  CHECK(counts("of-f") == VisibleCounts{.agents = 1, .frameworks = 1, .tasks = 1, .jobs = 0});
}

TEST_CASE("demand has only the tasks that the caller may see", "[operator][access]") {
  Granted world;
  const auto waits = [](const char* job) {
    return wire::TaskRow{.key = {jobs_framework(), TaskId(job)},
                         .resources = resources("cpus:99"),
                         .job = JobRef{.job = JobId(job)},
                         .why = "it is large"};
  };
  const View view{.state = world.state.view(),
                  .live = world.core->view(world.at),
                  .waiting = {waits("front-1"), waits("back-1"), waits("back-2")}};
  const auto count = [&](const char* principal) {
    const auto rights = registry::AccessControl(world.state).rights_of({.name = principal});
    const Demand demand = demand_of(view, rights, world.at.wall);
    REQUIRE(demand.waiting.size() == 1);
    return demand.waiting[0].count;
  };
  CHECK(count("viewer") == 3);
  CHECK(count("front") == 1);
}

TEST_CASE("a group of a login provider may have spaces in its name", "[operator][access]") {
  ToolWorld world;
  world.apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
  master::Effects effects;
  world.requests->on(
      world.at, *world.core,
      {.body =
           wire::SetGrantRequest{
               {.principal = "group:Web Team", .role = "web", .rights = {"viewer"}}},
       .caller = {.name = "root"}},
      [&](wire::AdminBody response) { world.responses.push_back(response); }, effects);
  world.perform(effects);
  world.apply_requests();
  CHECK_FALSE(world.outcome());
  const registry::AccessControl access(world.state);
  CHECK(access.allows({.name = "x", .groups = {stored_group("Web Team")}}, Right::view,
                      {.role = "web"}));
  CHECK_FALSE(access.allows({.name = "x", .groups = {"Web"}}, Right::view, {.role = "web"}));
}

TEST_CASE("the first grant keeps whoever makes it an admin, and needs TLS", "[operator][access]") {
  ToolWorld world;
  const auto first = [&](std::string principal, Caller caller, bool is_plain = false) {
    master::Effects effects;
    world.requests->on(
        world.at, *world.core,
        {.body = wire::SetGrantRequest{{.principal = std::move(principal), .rights = {"admin"}}},
         .who = "somebody",
         .caller = std::move(caller),
         .is_plain = is_plain},
        [&](wire::AdminBody response) { world.responses.push_back(std::move(response)); }, effects);
    world.perform(effects);
    world.apply_requests();
    return world.outcome();
  };
  CHECK(first("alice", {.name = "alice"}, true)->context.find("plain text") != std::string::npos);
  CHECK_FALSE(first("bob", {.name = "alice", .from = "10.0.0.9"}));
  CHECK(world.state.grants().contains("bob"));
  const AuditRecord& row = world.state.audit()[0];
  CHECK(row.what == "grant admin to alice");
  CHECK(row.from == "10.0.0.9");
  CHECK(world.state.grants().at("alice").set_by == "somebody");
}

TEST_CASE("a token works at once, names its holder in the audit trail, and is shown once",
          "[operator][access]") {
  ToolWorld world;
  world.apply(SetDocument{registry::earlier_owners_document, Bytes("{}"), 0, {}, {}});
  std::uint64_t last = 0;
  world.requests.emplace(world.state, world.limits, nullptr, [&last] { return ++last; });
  world.ask(wire::MakeTokenRequest{.principal = "ci", .lifetime = 1h});
  world.apply_requests();
  const auto made = world.response<wire::TokenAnswer>();
  CHECK(made.id == "0000000000000001");
  CHECK(made.token.size() > 64 + made.id.size());

  Request request{.body = wire::StopJobRequest{JobId("j")}, .caller = {.token = made.token}};
  const registry::AccessControl access(world.state);
  CHECK(admit(request, access.identify(request.caller, world.at.wall), world.state));
  CHECK(request.who == "ci (token 0000000000000001)");
  CHECK(request.caller.name == "ci");
  CHECK_FALSE(access.identify({.token = made.token}, world.at.wall + 1h));

  world.ask(wire::GetAccess{});
  const auto rows = world.response<wire::AccessRows>();
  REQUIRE(rows.tokens.size() == 1);
  CHECK(rows.tokens[0].hash == std::array<std::uint8_t, 32>{});
  world.ask(wire::MakeTokenRequest{.principal = "ci"});
  CHECK(world.outcome()->code == Errc::invalid_argument);
  world.ask(wire::RemoveTokenRequest{made.id});
  world.apply_requests();
  CHECK_FALSE(world.outcome());
  CHECK_FALSE(access.identify({.token = made.token}, world.at.wall));
}

}  // namespace cluster::operators::test
