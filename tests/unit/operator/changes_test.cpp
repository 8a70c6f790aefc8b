// Tests the stream of changes: whoever applies it has the cluster's state, whatever happens in
// between.
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/random.hpp"
#include "master/operator/changes/change_reader.hpp"
#include "tests/unit/operator/tool_world.hpp"
#include "tests/unit/registry/commands.hpp"

namespace cluster::operators::test {
namespace {

using Catch::Contains;
using RowTables = std::map<std::pair<std::string, std::string>, std::string>;
using registry::CallerRights;

constexpr ClusterUid stream_cluster{7};

// Masters that take turns to lead, with the same state. Commands are applied without sessions.
class StreamWorld {
 public:
  explicit StreamWorld(std::size_t kept_max = 10'000, RegistryLimits limits = {})
      : state(limits), log(kept_max) {
    log.restart(state, position);
    lead();
  }

  void lead() {
    reader.reset();
    core.reset();
    core = std::make_unique<master::Core>(state, options, Logger(), ++term, at, master::Counters{});
    core->activity().observe([this](const master::LiveChange& change) { log.add(change); });
    reader = std::make_unique<ChangeReader>(state, log, stream_cluster, term);
  }

  void apply(const ClusterCommand& command) {
    position = position.next();
    const std::vector<ClusterEvent> events = state.apply(position, command);
    master::Effects effects;
    core->applied(at, events, effects);
    log.add(state, position, events);
    reader->on_applied(events);
  }

  ClusterState state;
  Position position;
  ChangeLog log;
  std::uint64_t term = 0;
  const master::MasterOptions options{.self = NodeId(1)};
  master::Timestamp at{Time(1h), WallTime(1000h)};
  std::unique_ptr<master::Core> core;
  std::unique_ptr<ChangeReader> reader;
};

class StreamClient {
 public:
  explicit StreamClient(CallerRights rights = CallerRights::everything())
      : rights_(std::move(rights)) {}

  wire::ChangesAnswer ask(master::Timestamp at, const master::Core& core, ChangeReader& reader,
                          std::size_t size_max = 1 << 20) {
    const auto known = parse_cursor(cursor);
    const auto from = known ? reader.continued(*known, 0) : reader.from_nothing(0);
    wire::ChangesAnswer answer = answer_of(reader.read(at, core, rights_, from), size_max);
    cursor = answer.cursor;
    resets += answer.is_reset;
    if (answer.is_reset) rows.clear();
    for (const wire::ChangedRow& change : answer.rows) {
      if (change.row.empty()) {
        rows.erase({change.table, change.key});
      } else {
        rows[{change.table, change.key}] = change.row;
      }
    }
    return answer;
  }
  void catch_up(StreamWorld& world, std::size_t size_max = 1 << 20) {
    while (ask(world.at, *world.core, *world.reader, size_max).is_partial) {
    }
  }

  RowTables rows;
  std::string cursor;
  int resets = 0;

 private:
  const CallerRights rights_;
};

RowTables all_rows(StreamWorld& world) {
  StreamClient client;
  client.catch_up(world);
  return client.rows;
}

std::size_t rows_of(const RowTables& rows, const std::string& table) {
  return static_cast<std::size_t>(
      std::ranges::count_if(rows, [&](const auto& row) { return row.first.first == table; }));
}

}  // namespace

TEST_CASE("a client that applies all changes has the state, also after changes of leaders",
          "[operator][changes][property]") {
  constexpr RegistryLimits small{.ended_tasks_kept = 5,
                                 .ended_jobs_kept = 2,
                                 .unreachable_agents_kept = 1,
                                 .gone_agents_kept = 1,
                                 .removed_frameworks_kept = 1};
  std::size_t rows = 0;
  int resets = 0;
  for (std::uint64_t seed = 1; seed <= 25; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    // Some logs are so short that the client must sometimes begin again.
    StreamWorld world(seed % 5 == 0 ? 40 : 10'000, small);
    StreamClient client;
    for (int i = 0; i < 300; ++i) {
      CAPTURE(i);
      world.apply(cluster::test::make_command(
          world.state, [&](std::uint64_t end) { return random.below(end); }));
      if (random.below(40) == 0) world.lead();
      if (random.below(10) != 0) continue;
      // Tiny answers: the state changes between the parts of one.
      if (random.below(2) == 0) {
        client.ask(world.at, *world.core, *world.reader, 1000);
        continue;
      }
      client.catch_up(world, 1000 + random.below(10'000));
      REQUIRE(client.rows == all_rows(world));
    }
    client.catch_up(world);
    REQUIRE(client.rows == all_rows(world));
    rows += client.rows.size();
    resets += client.resets;
  }
  CHECK(rows > 25 * 5);
  CHECK(resets >= 25);
  CHECK(resets < 25 * 10);
}

TEST_CASE("rows of the stream are those of the lists, with what agents report",
          "[operator][changes]") {
  ToolWorld world;
  const auto [agent, framework] = world.running();
  ChangeLog log(1000);
  log.restart(world.state, world.position);
  world.core->activity().observe([&](const master::LiveChange& change) { log.add(change); });
  ChangeReader reader(world.state, log, stream_cluster, world.term);
  StreamClient client;
  CHECK_FALSE(client.ask(world.at, *world.core, reader).is_partial);
  CHECK_THAT((client.rows[{"tasks", "f/t"}]), Contains(R"("state":"staging")"));

  world.update(agent, TaskState::running, 1);
  const wire::ChangesAnswer answer = client.ask(world.at, *world.core, reader);
  REQUIRE(answer.rows.size() == 1);
  CHECK_THAT(answer.rows[0].row, Contains(R"("state":"running")"));
  CHECK_FALSE(answer.is_reset);

  const auto row_of_list = [&](const Listing& list) {
    REQUIRE(list.size() == 1);
    return list.json_row(0);
  };
  world.ask(wire::GetTasks{});
  CHECK(client.rows[{"tasks", "f/t"}] ==
        row_of_list(list_of(world.response<wire::TaskRows>(), world.at.wall)));
  world.ask(wire::GetAgents{});
  CHECK(client.rows[{"agents", "a"}] ==
        row_of_list(list_of(world.response<wire::AgentRows>(), world.at.wall)));
  world.ask(wire::GetFrameworks{});
  CHECK(client.rows[{"frameworks", "f"}] ==
        row_of_list(list_of(world.response<wire::FrameworkRows>(), world.at.wall)));
  world.ask(wire::GetRoles{});
  auto roles = world.response<wire::RoleRows>();
  for (wire::RoleRow& row : roles.rows) row.share = -1;  // It depends on all agents.
  CHECK(client.rows[{"roles", "*"}] == row_of_list(list_of(roles)));

  world.hang_up(agent);
  client.ask(world.at, *world.core, reader);
  CHECK_THAT((client.rows[{"agents", "a"}]), Contains(R"("state":"disconnected")"));
}

TEST_CASE("the row of a job needs no copy of each stage", "[operator][changes]") {
  StreamWorld world;
  world.apply(RaiseFormat{registry::format_oldest_served, "test"});
  JobSpec job{.id = JobId("j"), .name = "j"};
  for (std::uint32_t i = 0; i < 50; ++i) {
    job.stages.push_back({.name = "s" + std::to_string(i),
                          .command = {.shell = "true"},
                          .resources = resources("cpus:1;mem:1"),
                          .settings = {.role = i == 20 ? "b" : "a", .priority = i}});
  }
  world.apply(SubmitJob{.job = job});
  REQUIRE(world.state.find(job.id) != nullptr);

  const ChangeBatch batch = world.reader->read(world.at, *world.core, CallerRights::everything(),
                                               world.reader->from_nothing(0));

  const auto row = std::ranges::find(batch.rows, RowId(job.id), &ChangeBatch::Row::id);
  REQUIRE(row != batch.rows.end());
  CHECK(std::get<JobSummary>(row->row).job.spec.stages.size() == 2);
  CHECK(all_rows(world).at({"jobs", "j"}) ==
        list_of(wire::JobRows{{*world.state.find(job.id)}}, WallTime()).json_row(0));
}

TEST_CASE("a task that has ended is sent with its last state before it disappears",
          "[operator][changes]") {
  using cluster::test::end_of;
  using cluster::test::key;
  StreamWorld world;
  world.apply(RegisterAgent{cluster::test::agent_record("a")});
  world.apply(RegisterFramework{cluster::test::framework_record("f")});
  StreamClient client;
  client.catch_up(world);
  world.apply(cluster::test::launch(key("f", "t"), "a"));
  world.apply(end_of(key("f", "t"), TaskState::failed));
  world.apply(AcknowledgeTask{key("f", "t")});

  std::vector<std::string> rows;
  for (const wire::ChangedRow& row : client.ask(world.at, *world.core, *world.reader).rows) {
    if (row.table == "tasks") rows.push_back(row.row);
  }
  REQUIRE(rows.size() == 2);
  CHECK_THAT(rows[0], Contains(R"("state":"failed")") && Contains(R"("exit":7)"));
  CHECK(rows[1].empty());
}

TEST_CASE("the position of the stream is that of the lists, whatever happens to keys",
          "[operator][changes]") {
  StreamWorld world;
  world.apply(RegisterAgent{cluster::test::agent_record("a")});
  // These entries of the log changed only users' keys.
  for (int i = 0; i < 3; ++i)
    world.log.add(world.state, world.position = world.position.next(), {});
  StreamClient client;
  const auto position = [&] { return client.ask(world.at, *world.core, *world.reader).position; };
  CHECK(position() == world.state.view().applied.value());
  CHECK(position() == world.state.view().applied.value());  // Also when there is no news.
  world.apply(RegisterFramework{cluster::test::framework_record("f")});
  CHECK(position() == world.position.value());
}

TEST_CASE("services are rows of the stream, with the numbers of their instances",
          "[operator][changes][services]") {
  StreamWorld world;
  std::uint32_t ready = 0;
  world.reader = std::make_unique<ChangeReader>(
      world.state, world.log, stream_cluster, world.term, [&ready](const std::string& service) {
        CHECK(service == "web");
        return std::vector<wire::VersionCount>{{.version = 1, .wanted = 3, .ready = ready}};
      });
  StreamClient client;
  client.catch_up(world);
  world.apply(SetDocument{.name = document_of_service("web"),
                          .value = Bytes(to_json(ServiceRecord{.name = "web", .instances = 3}))});
  client.catch_up(world);
  CHECK_THAT((client.rows[{"services", "web"}]), Contains(R"("ready":0)"));
  ready = 2;
  world.log.add(ServiceName("web"));
  client.catch_up(world);
  CHECK_THAT((client.rows[{"services", "web"}]), Contains(R"("ready":2)"));
  CHECK(client.rows == all_rows(world));

  const DocumentRecord* document = world.state.documents().get(document_of_service("web"));
  world.apply(RemoveDocument{.name = document->name, .replaces = document->revision});
  client.catch_up(world);
  CHECK_FALSE(client.rows.contains({"services", "web"}));
}

TEST_CASE("the rows of roles follow the tasks of their jobs, also under the next leader",
          "[operator][changes][roles]") {
  StreamWorld world;
  world.apply(RegisterAgent{cluster::test::agent_record("a")});
  world.apply(RegisterFramework{cluster::test::framework_record(jobs_framework().value())});
  JobSpec job = cluster::test::job_spec("j", {cluster::test::stage("s", 2)});
  job.stages.front().settings.role = "eng/search";
  world.apply(SubmitJob{.job = job});
  StreamClient client;
  client.catch_up(world);
  for (std::uint32_t index : {0u, 1u}) {
    const TaskKey task{jobs_framework(), TaskId("t" + std::to_string(index))};
    world.apply(
        cluster::test::launch(task, "a", JobRef{.job = JobId("j"), .index = index, .attempt = 1}));
    client.catch_up(world);
    REQUIRE(client.rows == all_rows(world));
    CHECK_THAT((client.rows[{"roles", "eng"}]), Contains("\"tasks\":" + std::to_string(index + 1)));
    world.lead();
  }
  for (const char* task : {"t0", "t1"}) {
    CHECK(client.rows.contains({"roles", "eng/search"}));
    world.apply(cluster::test::end_of({jobs_framework(), TaskId(task)}, TaskState::finished));
    client.catch_up(world);
    REQUIRE(client.rows == all_rows(world));
  }
  CHECK_FALSE(client.rows.contains({"roles", "eng/search"}));
  CHECK_FALSE(client.rows.contains({"roles", "eng"}));
}

TEST_CASE("a client gets only the rows that it may view", "[operator][changes][access]") {
  using cluster::test::key;
  StreamWorld world;
  world.apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
  world.apply(SetGrant{{.principal = "alice", .job = "f1", .rights = {"viewer"}}});
  world.apply(RegisterAgent{cluster::test::agent_record("a")});
  const registry::AccessControl access(world.state);
  StreamClient alice(access.rights_of({.name = "alice"}));
  alice.catch_up(world);
  for (const char* framework : {"f1", "f2"}) {
    world.apply(RegisterFramework{cluster::test::framework_record(framework)});
    world.apply(cluster::test::launch(key(framework, "t"), "a"));
  }
  alice.catch_up(world);
  CHECK(rows_of(alice.rows, "tasks") == 1);
  CHECK(alice.rows.contains({"tasks", "f1/t"}));
  CHECK(rows_of(alice.rows, "frameworks") == 1);
  CHECK(rows_of(alice.rows, "agents") == 1);
  CHECK(rows_of(all_rows(world), "tasks") == 2);

  // The end of the other task is no news either.
  world.apply(cluster::test::end_of(key("f2", "t"), TaskState::finished));
  world.apply(AcknowledgeTask{key("f2", "t")});
  for (const wire::ChangedRow& row : alice.ask(world.at, *world.core, *world.reader).rows) {
    CHECK_THAT(row.key, !Contains("f2"));
  }
}

TEST_CASE("a cursor is a text that can be part of a URL", "[operator][changes]") {
  const ChangeCursor cursor{.cluster = ClusterUid(~0ull),
                            .term = 3,
                            .next = 1000,
                            .position = Position(77),
                            .rights = 5,
                            .is_partial = true,
                            .listed = TaskKey{FrameworkId("f/1"), TaskId("t?>")}};
  const std::string text = cursor_text(cursor);
  CHECK(
      text.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_") ==
      std::string::npos);
  CHECK(parse_cursor(text) == cursor);
  CHECK_FALSE(parse_cursor(text.substr(1)));
  CHECK_FALSE(parse_cursor(text + "AAAA"));
  CHECK_FALSE(parse_cursor("what"));
  CHECK_FALSE(parse_cursor(""));
}

}  // namespace cluster::operators::test
