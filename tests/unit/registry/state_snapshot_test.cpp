// Tests snapshots of the cluster's state: they are restored completely or refused.
#include <cstdlib>
#include <fstream>
#include <sstream>

#include "base/random.hpp"
#include "base/task/task_settings_json.hpp"
#include "master/state/command_codec.hpp"
#include "master/state/digest.hpp"
#include "master/state/state_part.hpp"
#include "tests/catch.hpp"
#include "tests/snapshot_text.hpp"
#include "tests/unit/registry/commands.hpp"

using namespace cluster;
using namespace cluster::test;
using Catch::Contains;

namespace {

std::string snapshot_of(ClusterState& state) {
  SnapshotText text;
  REQUIRE(state.begin_snapshot()(text));
  return text.bytes;
}

ClusterState state_of_snapshot(std::string bytes, RegistryLimits limits = {}) {
  SnapshotText text(std::move(bytes));
  auto state = ClusterState::restore(text, limits);
  if (!state) FAIL(state.error().message());
  return *std::move(state);
}

Error refusal_of(std::string bytes) {
  SnapshotText text(std::move(bytes));
  auto state = ClusterState::restore(text);
  REQUIRE_FALSE(state.has_value());
  return state.error();
}

void run(ClusterState& state, std::uint64_t seed, int steps) {
  Random random(seed);
  for (int i = 0; i < steps; ++i) {
    auto command = make_command(state, [&](std::uint64_t end) { return random.below(end); });
    state.apply(state.applied().next(), command);
  }
}

std::string read_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

const std::string stored = std::string(CLUSTER_TEST_FOLDER) + "/stored/";

const BeginTerm next_term{.term = 65537, .leader = NodeId(1), .cluster = ClusterUid(0xc0ffee)};

// Returns the commands from which the files of format 4 were made. Together with those of format 8
// they are all commands, with all fields set.
std::vector<ClusterCommand> commands_of_format_4() {
  AgentRecord agent = agent_record("agent-1", wall(1000));
  agent.hostname = "host-1.example";
  agent.endpoint = {"10.0.0.9", 7002};
  agent.total = *Resources::parse("cpus:4;mem:2048;ports:[31000-31005];racks:{a,b}");
  agent.isolation = "cgroup v1 (cpu, memory)";
  FrameworkRecord framework = framework_record("jobs");
  framework.role = "batch";
  framework.failover_timeout = std::chrono::seconds(90);
  StageSpec map = stage("map", 2, 2);
  map.command = {.argv = {"echo", "x"}, .environment = {{"A", "b"}}};
  StageSpec reduce = stage("reduce", 1);
  reduce.after = {"map"};
  reduce.command = {.shell = "cat *"};
  reduce.kill_grace = std::chrono::seconds(7);
  LaunchTask piece = launch(key("jobs", "t1"), "agent-1",
                            JobRef{.job = JobId("job-1"), .stage = 0, .index = 0, .attempt = 1});
  piece.task.name = "map";
  piece.task.resources = *Resources::parse("cpus:0.5;mem:64");
  EndTask failed = end_of(key("jobs", "t2"), TaskState::failed);
  failed.status.reason = "exited";
  failed.status.message = "with code 7";
  std::vector<ClusterCommand> commands = {
      next_term,
      RegisterAgent{agent},
      RegisterAgent{agent_record("agent-2")},
      RegisterFramework{framework},
      RegisterFramework{framework_record("other")},
      SubmitJob{.job = job_spec("job-1", {map, reduce}), .at = wall(2000)},
      SubmitJob{.job = job_spec("web", {stage("s", 1)}, JobKind::service), .at = wall(2001)},
      piece,
      launch(key("jobs", "t2"), "agent-1", JobRef{.job = JobId("job-1"), .index = 1, .attempt = 1}),
      launch(key("other", "t1"), "agent-2"),
      launch(key("jobs", "t3"), "agent-2"),
      KillTask{key("jobs", "t1")},
      failed,
      end_of(key("jobs", "t3"), TaskState::finished),
      AcknowledgeTask{key("jobs", "t3")},
      RemoveFramework{FrameworkId("other"), wall(3000)},
      LoseAgent{.agent = AgentId("agent-2"), .reason = "silent", .at = wall(4000)},
      StopJob{.job = JobId("web"), .reason = "told to", .at = wall(5000)}};
  const auto add = [&](ClusterCommand command) { commands.push_back(std::move(command)); };
  const auto asked = [&](std::string what, ClusterCommand command) {
    add(audited("cluster:client:alice", std::move(what), wall(9000), std::move(command)));
  };
  const auto operation = [&](const char* id, OperationRecord::Kind kind, Holders of) {
    OperationRecord one{.id = OperationId(id),
                        .framework = FrameworkId("db"),
                        .agent = AgentId("agent-3"),
                        .kind = kind,
                        .since = wall(8000)};
    one.reservation = {of, disk(100)};
    one.volume = {.id = VolumeId(id), .holders = of, .disk = Scalar::whole(30), .is_shared = true};
    return StartOperation{one};
  };
  add(next_term);
  agent = agent_record("agent-3", wall(7000));
  agent.total = *Resources::parse("cpus:4;mem:2048;disk:1000");
  agent.reservations = {{holders("ops", true), *Resources::parse("cpus:1")}};
  add(RegisterAgent{agent});
  add(RegisterFramework{framework_record("db")});
  add(operation("o1", OperationRecord::Kind::reserve, holders("eng")));
  add(operation("o2", OperationRecord::Kind::create_volume, holders("eng")));
  add(EndOperation{.operation = OperationId("o2"), .message = "made", .at = wall(8001)});
  add(AcknowledgeOperation{OperationId("o2")});
  add(operation("o3", OperationRecord::Kind::create_volume, holders("eng")));
  LaunchTask task = launch(key("db", "t1"), "agent-3");
  task.task.resources = disk(50);
  task.task.details =
      TaskDetails{.reserved = {{holders("eng"), disk(20)}}, .volumes = {VolumeId("o2")}};
  add(task);
  add(launch(key("db", "t2"), "agent-1"));
  EndTask end = end_of(key("db", "t2"), TaskState::finished);
  end.steps = {{TaskState::running, wall(8500)}, {TaskState::finished, wall(8600)}};
  add(end);
  asked("drain agent agent-3",
        SetService{AgentId("agent-3"), AgentRecord::Service::draining, wall(9000)});
  asked("schedule maintenance of agent agent-1",
        ScheduleMaintenance{AgentId("agent-1"), MaintenanceWindow{wall(20'000), wall(30'000)}});
  asked("declare agent agent-2 gone", DeclareGone{AgentId("agent-2"), "it burnt", wall(9000)});
  asked("weight 2.5 for role eng", SetWeight{"eng", Scalar::thousandths(2500)});
  add(SetQuota{.role = "eng",
               .guarantee = {{"cpus", Scalar::whole(2)}},
               .limit = {{"cpus", Scalar::whole(4)}, {"gpus", Scalar()}}});
  add(DisconnectFramework{FrameworkId("db"), wall(9500)});
  add(RaiseFormat{.format = 4, .by = "0.1.0"});
  return commands;
}

// Returns those of format 8, which follow a state of format 4.
std::vector<ClusterCommand> commands_of_format_8() {
  std::vector<ClusterCommand> commands = commands_of_format_4();
  commands.push_back(RaiseFormat{.format = 8, .by = "a later version"});
  // A job that has lost a task.
  commands.push_back(SubmitJob{.job = job_spec("job-5", {stage("s", 1)}), .at = wall(9600)});
  commands.push_back(
      launch(key("jobs", "t5"), "agent-1", JobRef{.job = JobId("job-5"), .attempt = 1}));
  commands.push_back(end_of(key("jobs", "t5"), TaskState::lost));
  commands.push_back(next_term);
  // A job with settings, among them one of a newer version.
  StageSpec web = stage("web", 2);
  web.settings = *read_foreign_settings(
      R"({"checks":[{"kind":"http","port":80}],"gpu":{"memory":"8GiB"},"image":"nginx:1",)"
      R"("network":{"mode":"bridge","ports":[{"name":"http","port":80}]},"user":"33"})");
  commands.push_back(
      SubmitJob{.job = job_spec("job-6", {web}, JobKind::service), .at = wall(9700)});
  commands.push_back(next_term);
  // Descriptions of agents and frameworks, the data of a status, secrets, and permissions.
  AgentRecord agent = agent_record("agent-7", wall(9800));
  agent.total = *Resources::parse("cpus:4;mem:2048");
  agent.attributes = {{"rack", "a7"}, {"zone", ""}};
  commands.push_back(RegisterAgent{agent});
  FrameworkRecord framework = framework_record("spark");
  framework.info = Bytes(ByteView("\0\1info", 6));
  commands.push_back(RegisterFramework{framework});
  commands.push_back(launch(key("spark", "t7"), "agent-7"));
  EndTask end = end_of(key("spark", "t7"), TaskState::finished);
  end.status.data = Bytes("result");
  commands.push_back(end);
  const SecretRecord secret{.name = "web/db-password",
                            .value = {.key = "3f9a2c1d", .data = Bytes("sealed")},
                            .size = 9,
                            .set_at = wall(9900),
                            .set_by = "cluster:client:alice"};
  commands.push_back(
      audited("cluster:client:alice", "set secret web/db-password", wall(9900), SetSecret{secret}));
  SecretRecord removed = secret;
  removed.name = "token";
  commands.push_back(SetSecret{removed});
  commands.push_back(RemoveSecret{"token"});
  const GrantRecord admin{.principal = "alice",
                          .rights = {"admin"},
                          .set_at = wall(9910),
                          .set_by = "cluster:client:alice"};
  commands.push_back(audited("cluster:client:alice", "grant admin to alice", wall(9910),
                             SetGrant{admin}, "10.0.0.9"));
  commands.push_back(SetGrant{{.principal = "group:web-team",
                               .role = "web",
                               .job = "front-*",
                               .rights = {"developer", "run-as"},
                               .users = {"www-data"},
                               .set_at = wall(9911),
                               .set_by = "alice (token 1f)"}});
  commands.push_back(SetGrant{{.principal = "*", .rights = {"viewer"}}});
  commands.push_back(RemoveGrant{"*"});
  TokenRecord token{.id = "1f0c9a3b",
                    .principal = "ci",
                    .groups = {"web-team"},
                    .description = "builds",
                    .made_at = wall(9912),
                    .expires_at = wall(99'120),
                    .made_by = "cluster:client:alice"};
  token.hash[0] = 7;
  token.hash[31] = 255;
  commands.push_back(AddToken{token});
  token.id = "2e";
  commands.push_back(AddToken{token});
  commands.push_back(RemoveToken{"2e"});
  commands.push_back(RecordRefusal{.row = {.at = wall(9913),
                                           .who = "cluster:client:bob",
                                           .what = "kill task spark/t7",
                                           .from = "10.0.0.8",
                                           .refused = "bob lacks the right \"kill\""}});
  commands.push_back(next_term);
  // Services, and a task that goes on while its agent is unreachable.
  JobSpec version = job_spec("shop.1", {stage("main", 2)}, JobKind::service);
  version.service = "shop";
  version.version = 1;
  version.stages.front().settings.placement = {
      {.attribute = "rack", .rule = PlacementOperator::spread}};
  SetDocument document{.name = "service/shop",
                       .value = Bytes(R"({"name":"shop"})"),
                       .replaces = 0,
                       .jobs = {version},
                       .at = wall(9920)};
  commands.push_back(audited("cluster:client:alice", "deploy shop", wall(9920), document));
  commands.push_back(SetInstances{.job = version.id,
                                  .ranges = {{.first = 0, .count = 3, .is_wanted = true},
                                             {.first = 1, .count = 1, .is_wanted = false}},
                                  .at = wall(9921)});
  document.name = "service/old";
  document.jobs.clear();
  commands.push_back(document);
  commands.push_back(RemoveDocument{.name = "service/old", .replaces = commands.size()});
  LaunchTask patient = launch(key("spark", "t8"), "agent-7");
  patient.task.details = TaskDetails{.unreachable_max = std::chrono::hours(1)};
  commands.push_back(patient);
  commands.push_back(LoseAgent{.agent = AgentId("agent-7"), .reason = "silent", .at = wall(9930)});
  return commands;
}

ClusterState state_of(const std::vector<ClusterCommand>& commands) {
  ClusterState state;
  for (const ClusterCommand& command : commands) {
    for (const ClusterEvent& event : state.apply(state.applied().next(), command)) {
      INFO(event.message);
      const auto* raise = std::get_if<RaiseFormat>(&command);  // Refused if it is the first format.
      CHECK((event.kind != ClusterEvent::Kind::refused || (raise && raise->format == 4)));
    }
  }
  return state;
}

// Returns those of format 9, which follow a state of format 8.
std::vector<ClusterCommand> commands_of_format_9() {
  std::vector<ClusterCommand> commands = commands_of_format_8();
  const auto add = [&](ClusterCommand command) { commands.push_back(std::move(command)); };
  const auto run = [&](const char* task, const char* job, std::uint32_t stage, std::uint32_t index,
                       TaskState end, const char* result = "") {
    add(launch(key("spark", task), "agent-9",
               JobRef{.job = JobId(job), .stage = stage, .index = index, .attempt = 1}));
    EndTask ended = end_of(key("spark", task), end);
    ended.status.data = Bytes(result);
    add(ended);
  };
  add(RaiseFormat{.format = 9, .by = "a still later version"});
  add(RegisterAgent{agent_record("agent-9", wall(9990))});
  // A graph with a result, outputs, a condition and a failure.
  StageSpec check = stage("check", 1);
  check.settings.outputs = {"report.txt"};
  StageSpec load = stage("load", 2);
  load.after = {"check"};
  load.settings.run_if = {{"check", "yes"}};
  load.settings.keep_going = true;
  StageSpec tell = stage("tell", 1);
  tell.after = {"load"};
  tell.settings.when = StageCondition::failed;
  JobSpec graph = job_spec("graph", {check, load, tell});
  graph.settings.job_time_max = std::chrono::hours(2);
  graph.settings.on_failure = "https://example.org/failed";
  add(SubmitJob{.job = graph, .at = wall(10'000)});
  JobSpec next = job_spec("next", {stage("main", 1)});
  next.settings.after_jobs = {"graph:ended"};
  add(SubmitJob{.job = next, .at = wall(10'001)});
  run("g1", "graph", 0, 0, TaskState::finished, "yes\n");
  run("g2", "graph", 1, 0, TaskState::finished);
  run("g3", "graph", 1, 1, TaskState::failed);
  // An array of which some tasks have run.
  StageSpec many = stage("many", 1000);
  many.settings.array = "1-1000";
  many.settings.running_max = 10;
  add(SubmitJob{.job = job_spec("array", {many}), .at = wall(10'002)});
  run("m1", "array", 0, 0, TaskState::finished);
  run("m2", "array", 0, 1, TaskState::finished, "2");
  run("m3", "array", 0, 7, TaskState::lost);
  // One that failed and runs again, and one whose time is over.
  add(SubmitJob{.job = job_spec("again", {stage("a", 2)}), .at = wall(10'003)});
  run("a1", "again", 0, 0, TaskState::finished);
  run("a2", "again", 0, 1, TaskState::failed);
  add(RetryJob{.job = JobId("again"), .stage = {}, .at = wall(10'004)});
  add(SubmitJob{.job = job_spec("late", {stage("a", 1)}), .at = wall(10'005)});
  add(FailJob{.job = JobId("late"), .stage = {}, .reason = "too late", .at = wall(10'006)});
  // Reservations with labels, volumes that change their size, and limits for important jobs.
  AgentRecord agent = agent_record("agent-10", wall(10'007));
  agent.total = *Resources::parse("cpus:4;disk:1000");
  agent.reservations = {{holders("ops", true), *Resources::parse("cpus:1")}};
  add(RegisterAgent{agent});
  using Operation = OperationRecord;
  const Holders eng{{.role = "eng", .principal = "alice", .labels = {{"for", "db"}}}};
  const auto operate = [&](const char* id, Operation::Kind kind, std::int64_t change,
                           std::int64_t size) {
    Operation one{.id = OperationId(id),
                  .framework = FrameworkId("spark"),
                  .agent = agent.id,
                  .kind = kind,
                  .since = wall(10'008)};
    if (change > 0) one.reservation = {eng, disk(change)};
    if (size > 0) {
      one.volume = {
          .id = VolumeId("data"), .holders = eng, .disk = Scalar::whole(size), .target = "db"};
    }
    add(StartOperation{one});
  };
  operate("v1", Operation::Kind::reserve, 100, 0);
  operate("v2", Operation::Kind::create_volume, 0, 30);
  operate("v3", Operation::Kind::grow_volume, 20, 30);
  operate("v4", Operation::Kind::shrink_volume, 10, 50);
  operate("v5", Operation::Kind::unreserve, 5, 0);
  add(SetQuota{
      .role = "eng",
      .guarantee = {{"cpus", Scalar::whole(2)}},
      .limit = {},
      .importance = {.task_class = TaskClass::batch, .has_priority = true, .priority = 100}});
  return commands;
}

std::vector<ClusterCommand> commands_of_format_10() {
  std::vector<ClusterCommand> commands = commands_of_format_9();
  commands.push_back(RaiseFormat{.format = 10, .by = "the version after that"});
  // A gang whose run is aborted while one member still runs.
  StageSpec gang = stage("gang", 2);
  gang.settings.gang = true;
  StageSpec join = stage("join", 1);
  join.after = {"gang"};
  join.settings.when = StageCondition::none_failed;
  commands.insert(commands.end(),
                  {RegisterAgent{agent_record("agent-gang", wall(10'900))},
                   SubmitJob{.job = job_spec("train", {gang, join}), .at = wall(10'901)},
                   launch(key("spark", "rank-0"), "agent-gang", JobRef{JobId("train"), 0, 0, 1}),
                   launch(key("spark", "rank-1"), "agent-gang", JobRef{JobId("train"), 0, 1, 1}),
                   end_of(key("spark", "rank-1"), TaskState::failed),
                   SetDocument{job_history_document, Bytes("500"), 0, {}, wall(10'902)}});
  // A stage that runs again because its outputs are lost.
  StageSpec make = stage("make", 1);
  make.settings.outputs = {"file"};
  StageSpec use = stage("use", 1);
  use.after = {"make"};
  const TaskStatus no_inputs{.task = TaskId("use"),
                             .state = TaskState::failed,
                             .reason = "files",
                             .message =
                                 "cannot copy the files of task lost.make.0.1 from the agent at "
                                 "a:1: the task's files are not kept any more",
                             .at = wall(10'951)};
  commands.insert(commands.end(),
                  {SubmitJob{.job = job_spec("lost", {make, use}), .at = wall(10'950)},
                   launch(key("spark", "make"), "agent-gang", JobRef{JobId("lost"), 0, 0, 1}),
                   end_of(key("spark", "make"), TaskState::finished),
                   launch(key("spark", "use"), "agent-gang", JobRef{JobId("lost"), 1, 0, 1}),
                   EndTask{key("spark", "use"), no_inputs, {}}});
  AgentRecord held = agent_record("agent-held", wall(11'000));
  held.holder = {.boot = "b", .directory = "d", .origin = "10.0.0.1", .log = ClusterUid(5)};
  commands.insert(commands.end(),
                  {RegisterAgent{held},
                   SubmitJob{.job = job_spec("cut-off", {stage("s", 1)}), .at = wall(11'001)},
                   launch(key("jobs", "resumed"), "agent-held", JobRef{JobId("cut-off"), 0, 0, 1}),
                   LoseAgent{.agent = held.id, .reason = "silent", .at = wall(11'002)},
                   ResumeTasks{.agent = held.id, .tasks = {TaskId("resumed")}},
                   BeginTerm{.term = 1u << 30, .leader = NodeId(1), .cluster = ClusterUid(5)}});
  Audited guarded = audited("alice", "scale web to 1", wall(11'003), NoChange());
  guarded.receipt = ChangeReceipt{.key = 7, .request = 8, .response = Bytes("response")};
  guarded.expected = ExpectedRevision{.table = ExpectedRevision::Table::secrets, .name = "none"};
  commands.emplace_back(guarded);
  const TaskKey task = key("jobs", "resumed");
  const EventFacts event{.at = wall(11'004), .kind = "agent_returned", .agent = "agent-held"};
  commands.insert(commands.end(),
                  {RegisterAgent{held}, RecordEvents{{event, event}},
                   StopTask{.key = task, .cause = {"operator", "killed by alice", "alice", true}},
                   LoseAgent{.agent = held.id, .reason = "silent", .at = wall(11'005)},
                   ExplainLoss{.key = task,
                               .report = {.task = task.task,
                                          .state = TaskState::failed,
                                          .reason = "memory_limit",
                                          .agent = held.id,
                                          .at = wall(11'004)}}});
  return commands;
}

std::vector<ClusterCommand> commands_of_format_11() {
  std::vector<ClusterCommand> commands = commands_of_format_10();
  commands.insert(commands.end(),
                  {RaiseFormat{.format = 11, .by = "a later version"},
                   SetGrant{{.principal = "monitoring", .rights = {"developer", "host"}}},
                   SetDocument{"settings/host-privileges", Bytes("{}"), 0, {}, wall(12'000)}});
  return commands;
}

std::vector<ClusterCommand> commands_of_format_12() {
  std::vector<ClusterCommand> commands = commands_of_format_11();
  const WallTime later = wall(13'000) + std::chrono::hours(24 * 400);  // Audit rows expire.
  commands.insert(commands.end(), {RaiseFormat{.format = 12, .by = "a later version"},
                                   audited("alice", "change nothing", later, NoChange())});
  return commands;
}

// Returns the bytes of a stored file. With CLUSTER_REWRITE_STORED=1, a missing file is created from
// `made`. Use this only for a new version, never for an old one.
std::string stored_file(const std::string& name, const std::string& made) {
  std::string bytes = read_file(stored + name);
  if (bytes.empty() && std::getenv("CLUSTER_REWRITE_STORED") != nullptr) {
    std::ofstream(stored + name, std::ios::binary) << made;
    return made;
  }
  REQUIRE_FALSE(bytes.empty());
  return bytes;
}

}  // namespace

TEST_CASE("a state that was restored is the same, and goes on the same", "[registry][snapshot]") {
  const RegistryLimits limits{.ended_tasks_kept = 20,
                              .ended_jobs_kept = 3,
                              .unreachable_agents_kept = 2,
                              .removed_frameworks_kept = 2};
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    ClusterState state(limits);
    run(state, seed, 300);
    ClusterState again = state_of_snapshot(snapshot_of(state), limits);
    CHECK(same_tables(state, again));
    CHECK(again.applied() == state.applied());
    CHECK(again.cluster() == state.cluster());
    check_invariants(again, limits);

    Random random(seed + 100);
    for (int i = 0; i < 300; ++i) {
      auto command = make_command(state, [&](std::uint64_t end) { return random.below(end); });
      const Position at = state.applied().next();
      CHECK(state.apply(at, command) == again.apply(at, command));
    }
    CHECK(same_tables(state, again));
    check_invariants(again, limits);
  }
}

TEST_CASE("a restored job waits for its launched tasks before it stops", "[registry][snapshot]") {
  ClusterState state;
  const TaskKey task = key("f", "t");
  for (const ClusterCommand& command : std::vector<ClusterCommand>{
           RegisterAgent{agent_record("a")}, RegisterFramework{framework_record("f")},
           SubmitJob{.job = job_spec("web", {stage("s", 1)}, JobKind::service), .at = wall(2)},
           launch(task, "a", JobRef{.job = JobId("web"), .attempt = 1})}) {
    state.apply(state.applied().next(), command);
  }
  ClusterState again = state_of_snapshot(snapshot_of(state));
  again.apply(again.applied().next(), StopJob{.job = JobId("web"), .at = wall(3)});
  CHECK(again.find(JobId("web"))->state == JobState::stopping);
  again.apply(again.applied().next(), end_of(task, TaskState::killed));
  CHECK(again.find(JobId("web"))->state == JobState::stopped);
}

TEST_CASE("a snapshot is of the moment it was begun, however late it is written",
          "[registry][snapshot]") {
  ClusterState state;
  run(state, 3, 200);
  const ClusterState then = state;
  const SnapshotJob early = state.begin_snapshot();
  run(state, 4, 200);
  REQUIRE_FALSE(same_tables(state, then));

  SnapshotText text;
  REQUIRE(early(text));
  ClusterState again = state_of_snapshot(text.bytes);
  CHECK(same_tables(again, then));
  CHECK(again.applied() == then.applied());
}

TEST_CASE("a snapshot of which any byte is wrong, missing or too many is refused",
          "[registry][snapshot]") {
  ClusterState state;
  run(state, 5, 60);
  const std::string sound = snapshot_of(state);
  for (std::size_t i = 0; i < sound.size(); i += 1 + i % 5) {
    std::string harmed = sound;
    harmed[i] = static_cast<char>(harmed[i] ^ 16);
    INFO("byte " << i);
    CHECK(refusal_of(harmed).code == Errc::corrupt);
  }
  for (std::size_t size = 0; size < sound.size(); size += 7) {
    CHECK(refusal_of(sound.substr(0, size)).code == Errc::corrupt);
  }
  CHECK_THAT(refusal_of(sound + "x").context, Contains("goes on after its end"));
  CHECK_THAT(refusal_of("clkeys01").context, Contains("begins with something else"));
}

TEST_CASE("a snapshot whose rows do not add up to its digest is refused", "[registry][snapshot]") {
  ClusterState one, other;
  run(one, 5, 60);
  run(other, 6, 60);
  // Combines the head of one state with the rows of another.
  auto size_of_head = [](const std::string& bytes) {
    return std::size_t{8 + 8} + static_cast<unsigned char>(bytes[8]) +
           std::size_t{256} * static_cast<unsigned char>(bytes[9]);
  };
  const std::string a = snapshot_of(one);
  const std::string b = snapshot_of(other);
  CHECK_THAT(refusal_of(a.substr(0, size_of_head(a)) + b.substr(size_of_head(b))).context,
             Contains("has another digest"));
}

TEST_CASE("a snapshot of very many rows is read by two threads, to the same state or refusal",
          "[registry][snapshot]") {
  ClusterState state;
  auto apply = [&](const ClusterCommand& command) {
    for (const ClusterEvent& event : state.apply(state.applied().next(), command)) {
      REQUIRE(event.kind != ClusterEvent::Kind::refused);
    }
  };
  constexpr std::uint32_t tasks = 7000;
  for (int i = 0; i < 40; ++i) apply(RegisterAgent{agent_record("a" + std::to_string(i))});
  for (const char* framework : {"f", "g"}) apply(RegisterFramework{framework_record(framework)});
  apply(SubmitJob{.job = job_spec("web", {stage("s", tasks)}, JobKind::service), .at = wall(2)});
  for (std::uint32_t i = 0; i < tasks; ++i) {
    const TaskKey task = key(i % 3 == 0 ? "f" : "g", "t" + std::to_string(i));
    apply(launch(task, "a" + std::to_string(i * 7 % 40),
                 JobRef{.job = JobId("web"), .index = i, .attempt = 1}));
    if (i % 5 == 0) apply(end_of(task, TaskState::failed));
    if (i % 10 == 0) apply(AcknowledgeTask{task});
  }
  const std::string sound = snapshot_of(state);
  ClusterState again = state_of_snapshot(sound);
  CHECK(same_tables(state, again));
  check_invariants(again, {});
  apply(LoseAgent{.agent = AgentId("a7"), .reason = "silent", .at = wall(9)});
  again.apply(state.applied(),
              LoseAgent{.agent = AgentId("a7"), .reason = "silent", .at = wall(9)});
  CHECK(same_tables(state, again));

  Random random(7);
  for (int i = 0; i < 20; ++i) {
    std::string harmed = sound;
    char& one = harmed[harmed.size() / 4 + random.below(harmed.size() / 4 * 3)];
    one = static_cast<char>(one ^ 16);
    CHECK(refusal_of(harmed).code == Errc::corrupt);
    CHECK(refusal_of(sound.substr(0, random.below(sound.size()))).code == Errc::corrupt);
  }
}

namespace {

struct StoredFormat {
  std::string name;
  std::vector<ClusterCommand> commands;
};

std::vector<StoredFormat> stored_formats() {
  return {{"4", commands_of_format_4()},   {"8", commands_of_format_8()},
          {"9", commands_of_format_9()},   {"10", commands_of_format_10()},
          {"11", commands_of_format_11()}, {"12", commands_of_format_12()}};
}

}  // namespace

TEST_CASE("a snapshot is much smaller than what it holds, and no less checked",
          "[registry][snapshot]") {
  ClusterState state = state_of(commands_of_format_4());
  std::size_t size_of_specs = 0;
  for (int i = 0; i < 1000; ++i) {
    LaunchTask command = launch(key("jobs", "u" + std::to_string(i)), "agent-1");
    command.task.spec = Bytes(std::string(100, 'x'));
    size_of_specs += command.task.spec.size();
    state.apply(state.applied().next(), command);
  }
  std::string small = snapshot_of(state);

  CHECK(small.size() < size_of_specs / 5);
  CHECK(same_tables(state_of_snapshot(small), state));
  small[small.size() / 2] ^= 1;
  CHECK(refusal_of(small).code == Errc::corrupt);
}

TEST_CASE("a restored state evicts the same refusals", "[registry][snapshot][audit]") {
  ClusterState state = state_of(commands_of_format_12());
  const auto refuse_many = [](ClusterState& one) {
    const RecordRefusal refusal{.row = {.who = "bob", .what = "kill", .refused = "no"}};
    for (int i = 0; i < 1500; ++i) one.apply(one.applied().next(), refusal);
  };
  refuse_many(state);
  ClusterState read = state_of_snapshot(snapshot_of(state));

  refuse_many(state);
  refuse_many(read);

  CHECK(same_tables(read, state));
}

TEST_CASE("a snapshot from before the masters agreed on a format is read", "[registry][snapshot]") {
  std::vector<ClusterCommand> commands = commands_of_format_4();
  commands.pop_back();
  const ClusterState expected = state_of(commands);
  const ClusterState read = state_of_snapshot(read_file(stored + "state-new.snapshot"));
  CHECK(same_tables(read, expected));
  CHECK(read.format() == expected.format());
}

TEST_CASE("snapshots that earlier versions wrote are read for ever", "[registry][snapshot]") {
  for (const auto& [name, commands] : stored_formats()) {
    CAPTURE(name);
    ClusterState expected = state_of(commands);
    ClusterState read =
        state_of_snapshot(stored_file("state-" + name + ".snapshot", snapshot_of(expected)));
    CHECK(same_tables(read, expected));
    CHECK(read.applied() == expected.applied());
    CHECK(read.cluster() == expected.cluster());
    CHECK(read.format() == expected.format());
  }
}

TEST_CASE("entries that earlier versions wrote are read for ever", "[registry][codec]") {
  for (const auto& [name, commands] : stored_formats()) {
    CAPTURE(name);
    std::string made;  // Each entry is preceded by its length in two bytes, the lowest first.
    for (const ClusterCommand& command : commands) {
      const Bytes entry = encode(command);
      made += static_cast<char>(entry.size() % 256);
      made += static_cast<char>(entry.size() / 256);
      made += entry.view();
    }
    const std::string bytes = stored_file("entries-" + name + ".log", made);

    std::vector<ClusterCommand> read;
    for (ByteView rest = bytes; rest.size() >= 2;) {
      const std::size_t size = static_cast<unsigned char>(rest[0]) +
                               std::size_t{256} * static_cast<unsigned char>(rest[1]);
      auto command = decode_registry_command(rest.substr(2, size));
      REQUIRE(command);
      read.push_back(*std::move(command));
      rest.remove_prefix(2 + size);
    }
    CHECK(read.size() == commands.size());
    CHECK(same_tables(state_of(read), state_of(commands)));
  }
}

TEST_CASE("masters with different settings of a job have different digests", "[registry][digest]") {
  StageSpec plain = stage("s", 1);
  StageSpec with_image = plain;
  with_image.settings.image = "alpine";
  StageSpec with_newer = plain;
  with_newer.settings.newer = {{"gpu", "1"}};
  const auto digest_of = [](const StageSpec& one) {
    return registry::row_of(job_spec("j", {one}));
  };

  CHECK(digest_of(with_image) != digest_of(plain));
  CHECK(digest_of(with_newer) != digest_of(plain));
  CHECK(digest_of(with_newer) != digest_of(with_image));
}
