// Tests permissions at the leading master: who may be a framework or an agent, and what agents are
// told about others.
#include "api/model/caller.hpp"
#include "api/model/project.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/bytes/sha256.hpp"
#include "base/task/framework_names.hpp"
#include "master/state/access_control.hpp"
#include "master/state/host_policy.hpp"
#include "tests/unit/master/world.hpp"

namespace cluster::master::test {
namespace {

using Catch::Contains;

constexpr const char* own_token = "own-1";

SessionPeer shows(std::vector<std::string> names, bool is_master = false) {
  return {.has_certificate = true, .caller = caller_of(names, is_master, "10.0.0.1:7")};
}

// A cluster with permissions: root is its administrator, and alice a developer of the role "web".
class RightsWorld : public World {
 public:
  RightsWorld() {
    options.own_token = own_token;
    lead();
    grant("root", {"admin"});
    grant("alice", {"developer"}, "web");
  }

  void grant(std::string principal, std::vector<std::string> rights, std::string role = "",
             std::vector<std::string> users = {}) {
    apply(SetGrant{{.principal = std::move(principal),
                    .role = std::move(role),
                    .rights = std::move(rights),
                    .users = std::move(users)}});
    REQUIRE(result_of(last_events));
  }

  void enforce_host_right() {
    apply(SetDocument{registry::host_policy_document, Bytes("{}"), 0, {}, {}});
    apply_all();
  }

  std::string add_token(const std::string& id, std::string principal, WallTime expires_at) {
    Sha256 sum;
    sum.add("secret");
    apply(AddToken{{.id = id,
                    .principal = std::move(principal),
                    .hash = sum.bytes(),
                    .expires_at = expires_at}});
    REQUIRE(result_of(last_events));
    return registry::make_token(id, "secret");
  }

  SessionId subscribe(SessionPeer peer, std::string role = "web", std::string token = "",
                      std::string id = "f") {
    const SessionId session = open(Lane::scheduler, std::move(peer));
    scheduler_says(session, wire::Subscribe{.framework = FrameworkId(std::move(id)),
                                            .name = "test",
                                            .role = std::move(role),
                                            .failover_timeout = 1min,
                                            .token = std::move(token)});
    apply_all();
    return session;
  }
  bool is_subscribed(SessionId session) { return heard<wire::Subscribed>(session).size() == 1; }

  // Returns why the session was ended; "" if it was not.
  std::string refusal(SessionId session) {
    const auto errors = heard<wire::SchedulerError>(session);
    if (errors.empty()) return "";
    CHECK(errors[0].fatal);
    CHECK(errors[0].error.code == Errc::permission);
    CHECK_FALSE(is_open(session));
    return errors[0].error.context;
  }

  SessionId register_agent(SessionPeer peer, std::string id = "a") {
    const SessionId session = open(Lane::agent, std::move(peer));
    auto request = description(std::move(id), "cpus:4;mem:1000");
    request.features = {
        {.name = "user"},           {.name = "secrets"},    {.name = "secrets.file"},
        {.name = "containers"},     {.name = "files_from"}, {.name = "confined"},
        {.name = "network.bridge"}, {.name = "seccomp"},    {.name = "executor"},
        {.name = "is_executor"},
    };
    agent_says(session, request);
    apply_all();
    return session;
  }
};

const SessionPeer alice_peer = shows({"cluster:client:alice"});
const SessionPeer master_peer = shows({"cluster:member:1"}, true);

}  // namespace

TEST_CASE("a framework needs the right for its role", "[master][access]") {
  struct Case {
    const char* certificate;
    const char* role;
    const char* refusal;  // Empty: it is subscribed.
  };
  const auto [certificate, role, expected] = GENERATE(values<Case>({
      {"cluster:client:alice", "web", ""},
      {"cluster:client:alice", "web/front", ""},
      {"cluster:client:alice", "batch", "alice lacks the right \"framework\" for role batch"},
      {"cluster:client:root", "batch", ""},
      {"cluster:client:bob", "web", "bob lacks the right \"framework\""},
      {"cluster:agent:web-1", "web", "agent:web-1 lacks the right \"framework\""},
      {"10.0.0.1", "web", "without a login, nobody has the right \"framework\""},
  }));
  INFO(certificate << " in role " << role);
  RightsWorld world;
  const SessionId session = world.subscribe(shows({certificate}), role);

  CHECK(world.is_subscribed(session) == (*expected == '\0'));
  CHECK_THAT(world.refusal(session), Contains(expected));
}

TEST_CASE("a refused framework is in the audit trail, once however often it tries",
          "[master][access]") {
  RightsWorld world;
  for (int i = 0; i < 3; ++i) world.subscribe(shows({"cluster:client:bob"}));

  REQUIRE(world.state.audit().size() == 1);
  const AuditRecord& row = world.state.audit().front();
  CHECK(row.who == "bob");
  CHECK(row.what == "subscribe framework test");
  CHECK(row.from == "10.0.0.1:7");
  CHECK_THAT(row.refused, Contains("lacks the right"));
  CHECK(world.core->counters().permission_refused == 3);
}

TEST_CASE("a token says who a framework is, whatever certificate it shows", "[master][access]") {
  RightsWorld world;
  const WallTime soon = world.at.wall + 10s;
  const std::string token = world.add_token("t1", "alice", soon);
  const SessionId session = world.subscribe(shows({"cluster:client:bob"}), "web", token);
  REQUIRE(world.is_subscribed(session));

  SECTION("until it expires") {
    for (int i = 0; i < 9; ++i) {
      world.advance(1s);
      world.scheduler_says(session, wire::SchedulerPong{});
    }
    CHECK(world.is_open(session));
    world.advance(2s);
    CHECK_THAT(world.refusal(session), Contains("the token t1 has expired"));
  }
  SECTION("until it is removed") {
    world.apply(RemoveToken{"t1"});
    CHECK_THAT(world.refusal(session), Contains("the token is not known"));
  }
  SECTION("a wrong one is refused, although the certificate would do") {
    const SessionId other = world.subscribe(alice_peer, "web", "cluster_t1_wrong", "g");
    CHECK_THAT(world.refusal(other), Contains("the token is not known"));
  }
}

TEST_CASE("a framework whose right is taken away loses its session, and keeps its tasks",
          "[master][access]") {
  RightsWorld world;
  world.register_agent(master_peer);
  const SessionId session = world.subscribe(alice_peer);
  world.accept(session, world.offers(session).at(0).id, {task_spec("t")});
  world.apply_all();

  world.apply(RemoveGrant{"alice role=web"});

  CHECK_THAT(world.refusal(session), Contains("alice lacks the right \"framework\""));
  world.apply_all();
  CHECK(world.state.find(TaskKey{FrameworkId("f"), TaskId("t")}) != nullptr);
  world.grant("alice", {"framework"}, "web");
  CHECK(world.is_subscribed(world.subscribe(alice_peer)));
}

TEST_CASE("nobody takes over a framework of another role, or that of the masters",
          "[master][access]") {
  RightsWorld world;
  world.grant("bob", {"framework"}, "batch");
  REQUIRE(world.is_subscribed(world.subscribe(alice_peer)));
  CHECK_THAT(world.refusal(world.subscribe(shows({"cluster:client:bob"}), "batch")),
             Contains("for role web"));

  const SessionPeer root = shows({"cluster:client:root"});
  CHECK_THAT(world.refusal(world.subscribe(root, "*", "", "jobs")),
             Contains("belongs to the masters"));
  CHECK(world.is_subscribed(world.subscribe(master_peer, "*", "", "jobs")));
  CHECK(world.is_subscribed(world.subscribe({}, "*", own_token, "jobs")));
}

TEST_CASE("the tasks of a project's framework use only that project's volumes",
          "[master][access]") {
  RightsWorld world;
  world.apply(documents::projects.write("blog", {.name = "blog", .role = "web"}, 0));
  const SessionId session = world.subscribe(alice_peer, "*", "", framework_id_in("blog"));
  world.register_agent(master_peer, "earlier");
  CHECK(world.offers(session).empty());
  auto agent = world.description("a", "cpus:4;mem:1000");
  agent.features = {{.name = "project"}, {.name = need_of_framework_projects}, {.name = "volumes"}};
  world.agent_says(world.open(Lane::agent, master_peer), agent);
  world.apply_all();
  std::vector<TaskSpec> tasks;
  for (const char* name : {"data", "default~data", "shop~data"}) {
    tasks.push_back(task_spec("t" + std::to_string(tasks.size())));
    tasks.back().settings.volumes = {
        {.kind = VolumeKind::persistent, .source = name, .target = "/data"}};
  }

  world.accept(session, world.offers(session).at(0).id, tasks);

  const auto launches = world.proposals<LaunchTask>();
  REQUIRE(launches.size() == 1);
  const auto launched = wire::decode_task_spec(launches[0].task.spec.view());
  CHECK(launched->settings.volumes.at(0).source == "blog~data");
  CHECK(launched->job_role == "web");
}

TEST_CASE("a framework cannot put a task into another project", "[master][access]") {
  RightsWorld world;
  world.register_agent(master_peer);
  const SessionId session = world.subscribe(alice_peer);
  TaskSpec task = task_spec("t");
  task.settings.project = "shop";
  task.job_role = "web";

  world.accept(session, world.offers(session).at(0).id, {task});

  CHECK_THAT(world.heard<wire::Update>(session).at(0).status.message,
             Contains("in its own project"));
}

TEST_CASE("tasks as a named user, and tasks with secrets, need a right of their own",
          "[master][access]") {
  RightsWorld world;
  world.grant("alice", {"developer", "run-as"}, "web", {"www"});
  world.register_agent(master_peer);
  const SessionId session = world.subscribe(alice_peer);
  const OfferId offer = world.offers(session).at(0).id;
  TaskSpec task = task_spec("t");
  std::string expected;
  SECTION("an allowed user") { task.settings.user = "www"; }
  SECTION("another user") {
    task.settings.user = "root";
    expected = "alice lacks the right \"run-as\"";
  }
  SECTION("another user of a container") {
    task.settings.containers = {{.name = "side", .command = {"x"}, .user = "root"}};
    expected = "alice lacks the right \"run-as\"";
  }
  world.accept(session, offer, {task});

  const auto updates = world.heard<wire::Update>(session);
  CHECK(world.proposals<LaunchTask>().size() == (expected.empty() ? 1 : 0));
  REQUIRE(updates.size() == (expected.empty() ? 0 : 1));
  if (updates.empty()) return;
  CHECK(updates[0].status.state == TaskState::error);
  CHECK(updates[0].status.reason == "permission");
  CHECK_THAT(updates[0].status.message, Contains(expected));
}

TEST_CASE("the tasks of a framework without the right host are confined", "[master][access]") {
  RightsWorld world;
  world.enforce_host_right();
  const bool has_right = GENERATE(false, true);
  if (has_right) world.grant("alice", {"developer", "host"}, "web");
  world.register_agent(master_peer);
  const SessionId session = world.subscribe(alice_peer);
  TaskSpec privileged = task_spec("u");
  privileged.settings.seccomp = "none";

  world.accept(session, world.offers(session).at(0).id, {task_spec("t"), privileged});

  const auto launches = world.proposals<LaunchTask>();
  REQUIRE(launches.size() == (has_right ? 2 : 1));
  const TaskSettings settings = wire::decode_task_spec(launches[0].task.spec.view())->settings;
  CHECK(settings.confined == !has_right);
  CHECK(settings.network.mode == (has_right ? NetworkMode::host : NetworkMode::bridge));
  if (!has_right)
    CHECK_THAT(world.heard<wire::Update>(session).at(0).status.message,
               Contains("(seccomp = none)"));
}

TEST_CASE("only the right host leads into an unconfined executor", "[master][access]") {
  RightsWorld world;
  world.grant("alice", {"developer"});
  const SessionId agent = world.register_agent(master_peer);
  const SessionId session = world.subscribe(alice_peer);
  TaskSpec executor = task_spec("e"), task = task_spec("t");
  executor.settings.is_executor = true;
  const bool is_confined = executor.settings.confined = GENERATE(false, true);
  task.settings.executor = "e";
  world.accept(session, world.offers(session).at(0).id, {executor, task});
  world.apply_all();
  world.enforce_host_right();
  const auto may_enter = [&](const char* framework, const char* id) {
    world.agent_says(agent, wire::AccessQuery{.id = 5,
                                              .right = Right::exec,
                                              .caller = alice_peer.caller,
                                              .framework = FrameworkId(framework),
                                              .task = TaskId(id)});
    return world.heard<wire::AccessVerdict>(agent).back().refusal.empty();
  };

  CHECK(may_enter("f", "t") == is_confined);
  CHECK_FALSE(may_enter("", ""));  // Mesos' agent API asks for all tasks at once.
  task.id = TaskId("next");
  world.accept(session, world.offers(session).at(0).id, {task});
  CHECK(world.proposals<LaunchTask>().size() == (is_confined ? 1 : 0));
}

TEST_CASE("no grant names the right host before format 11", "[master][access]") {
  World world(10);
  world.apply(SetGrant{{.principal = "root", .rights = {"admin"}}});

  world.apply(SetGrant{{.principal = "bob", .rights = {"host"}}});

  CHECK_FALSE(world.state.grants().contains("bob"));
}

TEST_CASE("with permissions only certificates of agents and masters register agents",
          "[master][access]") {
  struct Case {
    SessionPeer peer;
    const char* id;
    const char* refusal;
  };
  const char* created = "agent-0123456789abcdef";
  const auto [peer, id, expected] = GENERATE_COPY(values<Case>({
      {shows({"cluster:agent:web-1"}), "a", ""},
      {shows({"cluster:agent:agent-0123456789abcdef"}), created, ""},
      {shows({"cluster:agent:agent-0123456789abcdef"}), "a", "belongs to agent agent-01234"},
      {master_peer, "a", ""},
      {alice_peer, "a", "not that of an agent"},
      {SessionPeer{}, "a", ""},  // Without TLS nobody has a certificate.
  }));
  RightsWorld world;
  const SessionId session = world.register_agent(peer, id);

  const auto refused = world.heard<wire::AgentRefused>(session);
  CHECK(world.is_open(session) == refused.empty());
  REQUIRE(refused.size() == (*expected == '\0' ? 0 : 1));
  if (refused.empty()) return;
  CHECK(refused[0].error.code == Errc::permission);
  CHECK_THAT(refused[0].error.context, Contains(expected));
}

TEST_CASE("the first grant ends the sessions that would not be accepted any more",
          "[master][access]") {
  World world;
  world.apply(SetDocument{registry::earlier_owners_document, Bytes("{}"), 0, {}, {}});
  const SessionId agent = world.open(Lane::agent, alice_peer);
  world.agent_says(agent, world.description("a", "cpus:4;mem:1000"));
  const SessionId framework = world.open(Lane::scheduler, alice_peer);
  world.scheduler_says(framework, wire::Subscribe{.name = "test", .failover_timeout = 1min});
  world.apply_all();
  REQUIRE(world.heard<wire::AgentRegistered>(agent).size() == 1);
  REQUIRE(world.heard<wire::Subscribed>(framework).size() == 1);

  world.apply(SetGrant{{.principal = "root", .rights = {"admin"}}});

  CHECK_FALSE(world.is_open(agent));
  CHECK_FALSE(world.is_open(framework));
}

TEST_CASE("an agent is told what others may do with its tasks", "[master][access]") {
  RightsWorld world;
  const SessionId agent = world.register_agent(shows({"cluster:agent:web-1"}));
  const SessionId framework = world.subscribe(alice_peer);
  world.accept(framework, world.offers(framework).at(0).id, {task_spec("t")});
  world.apply_all();
  const auto ask = [&](Caller caller, Right right, std::string of, std::string task) {
    world.agent_says(agent, wire::AccessQuery{.id = 5,
                                              .right = right,
                                              .caller = std::move(caller),
                                              .framework = FrameworkId(std::move(of)),
                                              .task = TaskId(std::move(task))});
    const auto verdicts = world.heard<wire::AccessVerdict>(agent);
    REQUIRE(verdicts.size() == 1);
    CHECK(verdicts[0].id == 5);
    CHECK(verdicts[0].is_enforced);
    return verdicts[0].refusal;
  };
  CHECK(ask({.name = "alice"}, Right::output, "f", "t").empty());
  CHECK_THAT(ask({.name = "bob"}, Right::exec, "f", "t"), Contains("bob lacks the right \"exec\""));
  CHECK_THAT(ask({.name = "alice"}, Right::agents, "", ""), Contains("lacks the right \"agents\""));
  CHECK(ask({.name = "root"}, Right::agents, "", "").empty());
  CHECK(ask({.token = own_token}, Right::exec, "f", "t").empty());
  // An agent cannot say that somebody is trusted.
  CHECK_FALSE(ask({.name = "bob", .is_trusted = true}, Right::exec, "f", "t").empty());
}

TEST_CASE("a delegation token is valid only at the agent that it was sent to", "[master][access]") {
  RightsWorld world;
  world.options.delegations->emplace("token@a", Caller{.name = "root"});
  for (const std::string id : {"a", "b"}) {
    const SessionId agent = world.register_agent(shows({"cluster:agent:web-1"}), id);
    world.agent_says(
        agent, wire::AccessQuery{.id = 5, .right = Right::agents, .caller = {.token = "token"}});
    CHECK(world.heard<wire::AccessVerdict>(agent).at(0).refusal.empty() == (id == "a"));
  }
}

TEST_CASE("the agent of a task may copy what earlier stages have left for it, and nothing else",
          "[master][access]") {
  struct Case {
    const char* certificate;
    const char* task;    // The one whose files it wants.
    const char* reader;  // The one that is to get them.
    bool is_allowed;
  };
  const auto [certificate, task, reader, is_allowed] = GENERATE(values<Case>({
      {"cluster:agent:agent-0123456789abcdef", "maker", "reader", true},
      {"cluster:agent:web-1", "maker", "reader", true},
      {"cluster:agent:agent-ffffffffffffffff", "maker", "reader", false},  // Another agent's.
      {"cluster:client:bob", "maker", "reader", false},
      {"cluster:agent:web-1", "other", "reader", false},
      {"cluster:agent:web-1", "maker", "ended", false},
      {"cluster:agent:web-1", "maker", "", false},
  }));
  INFO(certificate << " wants the files of " << task << " for " << reader);
  RightsWorld world;
  const SessionId agent = world.register_agent(master_peer, "agent-0123456789abcdef");
  const SessionId framework = world.subscribe(alice_peer);
  TaskSpec spec = task_spec("reader");
  spec.settings.files_from = {{.task = "maker", .agent = "10.0.0.7:5051", .path = "inputs"}};
  world.accept(framework, world.offers(framework).at(0).id, {spec});
  world.apply_all();

  world.agent_says(agent, wire::AccessQuery{.id = 5,
                                            .right = Right::output,
                                            .caller = caller_of({certificate}, false, "10.0.0.1:7"),
                                            .framework = FrameworkId("f"),
                                            .task = TaskId(task),
                                            .reader = TaskId(reader)});

  const auto verdicts = world.heard<wire::AccessVerdict>(agent);
  REQUIRE(verdicts.size() == 1);
  CHECK(verdicts[0].refusal.empty() == is_allowed);
}

TEST_CASE("commands in tasks appear in the audit trail, with and without permissions",
          "[master][access]") {
  World world;
  world.apply(SetDocument{registry::earlier_owners_document, Bytes("{}"), 0, {}, {}});
  const SessionId agent = world.agent("a");
  const auto run = [&](const char* name) {
    world.agent_says(agent, wire::AccessQuery{.id = 5,
                                              .right = Right::exec,
                                              .caller = {.name = name, .from = "10.0.0.7"},
                                              .framework = FrameworkId("f"),
                                              .task = TaskId("t")});
    world.apply_all();
  };
  const auto rows = [&] {
    std::vector<std::string> all;
    for (const AuditRecord& row : world.state.audit()) {
      if (row.refused.empty()) all.push_back(row.who + ": " + row.what);
    }
    return all;
  };
  const std::string by_bob = "bob: exec on task t of framework f";
  run("bob");
  run("bob");  // The same command goes on.
  CHECK(rows() == std::vector{by_bob});
  world.at.now += 2min;
  run("bob");
  CHECK(rows() == std::vector{by_bob, by_bob});

  world.apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
  run("bob");
  run("root");
  CHECK(rows() == std::vector{by_bob, by_bob, std::string("root: exec on task t of framework f")});
}

TEST_CASE("each change that an agent reports is audited without permissions too",
          "[master][audit]") {
  World world;
  const SessionId agent = world.agent("a");
  const wire::AccessQuery report{
      .id = 5, .caller = {.from = "10.0.0.7"}, .change = "remove volume v"};

  world.agent_says(agent, report);
  world.agent_says(agent, report);
  world.apply_all();

  REQUIRE(world.state.audit().size() == 2);
  CHECK(world.state.audit()[1].who == "10.0.0.7");
  CHECK(world.state.audit()[1].what == "remove volume v on agent a");
}

TEST_CASE("an agent's report is confirmed only when it is in the audit trail", "[master][audit]") {
  World world;
  const SessionId agent = world.agent("a");

  world.agent_says(agent, wire::AccessQuery{.id = 5, .change = "remove volume v"});
  CHECK(world.heard<wire::AccessVerdict>(agent).empty());
  world.apply_all();

  CHECK(world.heard<wire::AccessVerdict>(agent) == std::vector<wire::AccessVerdict>{{.id = 5}});
}

TEST_CASE("an agent that has asked is told when permissions begin and end", "[master][access]") {
  World world;
  const SessionId agent = world.agent("a");
  world.agent_says(agent, wire::AccessQuery{});
  CHECK(world.heard<wire::AccessVerdict>(agent) == std::vector<wire::AccessVerdict>{{}});

  world.apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
  CHECK(world.heard<wire::AccessVerdict>(agent) ==
        std::vector<wire::AccessVerdict>{{.is_enforced = true}});
  world.apply(SetGrant{{.principal = "alice", .rights = {"view"}}});
  CHECK(world.heard<wire::AccessVerdict>(agent).empty());
  world.apply(RemoveGrant{"alice"});
  world.apply(RemoveGrant{"root"});
  CHECK(world.heard<wire::AccessVerdict>(agent) == std::vector<wire::AccessVerdict>{{}});
}

}  // namespace cluster::master::test
