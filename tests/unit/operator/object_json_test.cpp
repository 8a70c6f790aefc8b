// Scripts read the JSON of commands and of the web API: no key that they know may get lost or
// change its value. The expected texts are what earlier versions printed.
#include "api/lists/json/object_json.hpp"
#include "api/lists/lists.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/field_json.hpp"
#include "tests/catch.hpp"

namespace cluster::operators::test {
namespace {

constexpr WallTime hour(int n) { return WallTime(std::chrono::hours(n)); }

// True if `all` has each key of `known` with the same value, also in nested objects.
bool has(const Json& all, const Json& known) {
  if (known.is_structured() && all.type() != known.type()) return false;
  if (known.is_array() && all.size() != known.size()) return false;
  if (!known.is_structured()) return all == known;
  for (const auto& [key, value] : known.items()) {
    const bool is_there = known.is_array() || all.contains(key);
    if (!is_there || !has(known.is_array() ? all[std::stoul(key)] : all[key], value)) return false;
  }
  return true;
}

void check_has(const Json& all, const char* known) {
  INFO(all.dump(2));
  CHECK(has(all, Json::parse(known)));
}

TaskRecord killed_task() {
  TaskRecord task{.key = {FrameworkId("f"), TaskId("t")},
                  .agent = AgentId("a"),
                  .name = "n",
                  .resources = *Resources::parse("cpus:1"),
                  .job = JobRef{.job = JobId("j"), .stage = 0, .index = 2, .attempt = 3},
                  .acknowledged = true,
                  .kill_requested = true,
                  .launched_at = hour(1)};
  task.status = {.state = TaskState::killed, .reason = "asked", .message = "m"};
  task.status.at = hour(2);
  task.status.exit = TaskExit{.code = 0, .signal = 9};
  task.status.data = Bytes("x");
  return task;
}

JobRecord job_with_one_stage() {
  StageSpec stage{.name = "main", .after = {}, .instances = 2};
  stage.command.argv = {"echo", "a b"};
  stage.command.environment = {{"PASSWORD", "x"}};
  stage.resources = *Resources::parse("cpus:1");
  JobTask done{.state = JobTask::State::succeeded, .attempt = 1, .task = TaskId("j.main.0.1")};
  done.exit = TaskExit{};
  return {.spec = {.id = JobId("j"), .name = "job", .stages = {stage}},
          .state = JobState::active,
          .tasks = {{done, JobTask{}}},
          .submitted_at = hour(1),
          .revision = 7};
}

}  // namespace

TEST_CASE("a task has the keys of its row, of `cluster task` and of `cluster log replay`",
          "[operator][json]") {
  TaskRecord task = killed_task();
  constexpr const char* of_row = R"({"id": "t", "framework": "f", "name": "n", "state": "killed",
      "exit": 137, "job": "j", "stage": 0, "index": 2, "attempt": 3, "agent": "a",
      "resources": "cpus:1", "launched": "1970-01-01T01:00:00.000Z",
      "updated": "1970-01-01T02:00:00.000Z", "reason": "asked", "why": "asked: m", "healthy": null,
      "ready": null})";
  check_has(json_of(task), of_row);
  check_has(json_of(task), R"({"launched_at": "1970-01-01T01:00:00.000Z", "kill_requested": true,
      "acknowledged": true, "signal": 9, "message": "m", "data_bytes": 1,
      "ended_at": "1970-01-01T02:00:00.000Z"})");

  TaskSpec spec{.id = task.key.task, .name = "n"};
  spec.command.argv = {"echo", "a b"};
  wire::TaskAnswer answer{.row = {.key = task.key,
                                  .name = "n",
                                  .agent = task.agent,
                                  .resources = task.resources,
                                  .status = task.status,
                                  .job = task.job,
                                  .launched_at = task.launched_at},
                          .role = "r",
                          .spec = wire::encode(spec),
                          .steps = {{.state = TaskState::running, .at = hour(1)}},
                          .spans = {{.name = "wait", .begins = hour(1), .ends = hour(2)}}};
  check_has(json_of(answer), of_row);
  check_has(json_of(answer), R"({"hostname": "", "agent_endpoint": "", "role": "r",
      "steps": [{"state": "running", "at": "1970-01-01T01:00:00.000Z"}],
      "spans": [{"name": "wait", "begins": "1970-01-01T01:00:00.000Z",
                 "ends": "1970-01-01T02:00:00.000Z"}],
      "containers": [], "spec": {"command": "echo 'a b'", "argv": ["echo", "a b"],
                                 "environment": {}, "labels": {}, "settings": {}}})");
  answer.spec = {};
  CHECK(json_of(answer)["spec"].is_null());

  // The state does not say what only agents know.
  task.status = {.state = TaskState::staging};
  check_has(json_of(task), R"({"state": "staging", "kill_requested": true})");
}

TEST_CASE("a job has the keys of its row, its stages and the progress of each task",
          "[operator][json]") {
  const JobRecord job = job_with_one_stage();
  constexpr const char* everywhere = R"({"id": "j", "name": "job", "kind": "batch",
      "state": "active", "tasks": 2, "waiting": 1, "launched": 0, "succeeded": 1, "failed": 0,
      "launches": 1, "failures": 0, "losses": 0, "submitted": "1970-01-01T01:00:00.000Z",
      "ended": null, "message": "", "submitted_at": "1970-01-01T01:00:00.000Z", "ended_at": "",
      "revision": 7, "stages": [{"name": "main", "after": [], "instances": 2,
      "resources": "cpus:1", "attempts": 1, "kill_grace": "5s", "waiting": 1, "launched": 0,
      "succeeded": 1, "failed": 0}]})";
  const Json shown = json_of(job, {.tasks = false, .settings = true, .commands = true});
  check_has(json_of(job), everywhere);
  check_has(shown, everywhere);
  check_has(json_of(job), R"({"stages": [{"pieces": [
      {"state": "succeeded", "attempt": 1, "failures": 0, "losses": 0, "task": "j.main.0.1",
       "exit": 0}, {"state": "waiting", "attempt": 0, "task": ""}]}]})");
  check_has(shown, R"({"stages": [{"command": "echo 'a b'",
      "argv": ["echo", "a b"], "environment": {"PASSWORD": "x"},
      "settings": {}}]})");
  check_has(json_of(job, {.settings = true}), R"({"stages": [{"settings": {}}]})");
  CHECK(text_of(json_of(job)).find("PASSWORD") == std::string::npos);
}

TEST_CASE("the stages of a batch say how they proceed", "[operator][json]") {
  using Outcome = StageRecord::Outcome;
  JobRecord job = job_with_one_stage();
  check_has(json_of(job), R"({"waits_for": [], "settings": {}, "stages": [{"when": "succeeded",
      "outcome": "open", "began_at": "", "ended_at": "",
      "tasks": {"waiting": 1, "running": 0, "succeeded": 1, "failed": 0}}]})");

  job.spec.settings = {.job_time_max = std::chrono::hours(2), .on_failure = "https://a/?key=x"};
  job.spec.stages.push_back({.name = "mail", .after = {"main"}});
  job.spec.stages.back().settings.when = StageCondition::failed;
  JobTask check{.state = JobTask::State::succeeded, .attempt = 1, .task = TaskId("j.main.0.1")};
  check.output = StageOutput{.agent = AgentId("a"), .result = Bytes("yes")};
  job.tasks = {{check}, {JobTask{}}};
  job.stages = {{.outcome = Outcome::succeeded, .began_at = hour(1), .ended_at = hour(2)},
                {.outcome = Outcome::skipped, .ended_at = hour(2)}};
  job.waits_for = {JobId("load")};
  const char* shown = R"({"tasks": 1, "waiting": 0, "waits_for": ["load"],
      "settings": {"job_time_max": "2h"}, "stages": [
        {"name": "main", "outcome": "succeeded", "began_at": "1970-01-01T01:00:00.000Z",
         "ended_at": "1970-01-01T02:00:00.000Z", "result": "yes"},
        {"name": "mail", "after": ["main"], "when": "failed", "outcome": "skipped",
         "began_at": "", "tasks": {"waiting": 0, "running": 0, "succeeded": 0, "failed": 0}}]})";
  check_has(json_of(job), shown);
  check_has(json_of(job, {.tasks = false}), shown);
  check_has(json_of(job), R"({"stages": [{"pieces": [{"result": "yes"}]}, {}]})");
  CHECK(text_of(json_of(job)).find("key=x") == std::string::npos);
}

TEST_CASE("the end of a stage without a record follows from its tasks", "[operator][json]") {
  using Outcome = StageRecord::Outcome;
  JobRecord job = job_with_one_stage();
  CHECK(progress_of(job, 0) == StageRecord{});
  const JobTask done{.state = JobTask::State::succeeded, .attempt = 1, .ended_at = hour(3)};
  job.tasks = {{done, done}};
  CHECK(progress_of(job, 0) == StageRecord{.outcome = Outcome::succeeded, .ended_at = hour(3)});
  job.tasks = {{done, JobTask{.state = JobTask::State::failed, .ended_at = hour(4)}}};
  CHECK(progress_of(job, 0) == StageRecord{.outcome = Outcome::failed, .ended_at = hour(4)});
  job.state = JobState::stopped;
  job.tasks = {{JobTask{}, JobTask{}}};
  CHECK(progress_of(job, 0).outcome == Outcome::skipped);
}

TEST_CASE("the count of a batch's tasks leaves out skipped stages", "[operator][json]") {
  using Outcome = StageRecord::Outcome;
  const JobTask done{.state = JobTask::State::succeeded, .attempt = 2};
  JobRecord job;
  job.tasks = {JobTasks(300, done), {done, JobTask{}}, {JobTask{}}};
  job.tasks[0].append(700, JobTask());
  job.stages = {{}, {.outcome = Outcome::failed}, {.outcome = Outcome::skipped}};
  CHECK(count_tasks(job, 0) ==
        JobCount{.total = 1000, .waiting = 700, .succeeded = 300, .launches = 600});
  CHECK(count_tasks(job) ==
        JobCount{.total = 1002, .waiting = 700, .succeeded = 301, .launches = 602});
}

TEST_CASE("agents and frameworks have the keys of their rows and of the state",
          "[operator][json]") {
  AgentRecord agent{.id = AgentId("a"),
                    .hostname = "h",
                    .endpoint = {"10.0.0.1", 5},
                    .total = *Resources::parse("cpus:4;mem:100"),
                    .isolation = "none",
                    .state = AgentRecord::State::gone,
                    .since = hour(1)};
  agent.volumes = {{.id = VolumeId("v"), .holders = {{.role = "eng"}}, .disk = Scalar::whole(1)}};
  agent.maintenance = MaintenanceWindow{hour(1), hour(2)};
  constexpr const char* everywhere = R"({"id": "a", "hostname": "h", "endpoint": "10.0.0.1:5",
      "state": "gone", "cpus": 4, "mem": 100, "resources": "cpus:4;mem:100", "isolation": "none",
      "since": "1970-01-01T01:00:00.000Z",
      "volumes": [{"id": "v", "state": "creating", "for": [{"role": "eng", "static": false}],
                   "disk": 1, "shared": false, "since": ""}],
      "maintenance": {"begins": "1970-01-01T01:00:00.000Z", "ends": "1970-01-01T02:00:00.000Z"}})";
  check_has(json_of(agent), everywhere);
  check_has(json_of(agent), R"({"service": "active"})");
  CHECK_FALSE(json_of(agent).contains("tasks"));  // Not known.
  const wire::AgentRow row{.record = agent,
                           .tasks = 3,
                           .problems = {{.kind = "disk", .message = "full"}},
                           .features = {{.name = "image", .missing = "no skopeo"}}};
  check_has(json_of(row), everywhere);
  check_has(json_of(row), R"({"service": "-", "tasks": 3, "cpus_used": 0, "mem_used": 0,
      "attributes": {}, "problem": "full", "total": "cpus:4;mem:100", "used": "",
      "maintenance_begins": "1970-01-01T01:00:00.000Z",
      "problems": [{"kind": "disk", "message": "full", "blocks_launches": false}],
      "features": [{"feature": "image", "supported": false, "why": "no skopeo"}]})");

  const FrameworkRecord framework{
      .id = FrameworkId("f"), .name = "n", .failover_timeout = Duration::max(), .since = hour(1)};
  check_has(json_of(framework), R"({"id": "f", "state": "active", "name": "n", "role": "*",
      "since": "1970-01-01T01:00:00.000Z"})");
  check_has(json_of(wire::FrameworkRow{.record = framework, .connected = true, .tasks = 2}),
            R"({"id": "f", "name": "n", "role": "*", "state": "connected", "tasks": 2,
      "resources": "", "since": "1970-01-01T01:00:00.000Z", "failover_timeout": "forever"})");
}

TEST_CASE("a service has its numbers, versions, decisions and its deployment", "[operator][json]") {
  const ServiceRecord service{
      .name = "web",
      .instances = 3,
      .current = 1,
      .versions = {{.number = 1, .job = "web.1", .deployed_at = hour(1), .by = "alice"},
                   {.number = 2, .job = "web.2"}},
      .deployment = ServiceDeployment{.from = 1, .to = 2, .started_at = hour(2)},
      .decisions = {{.at = hour(1), .from = 2, .to = 3, .why = "load"}}};
  const wire::ServiceRow row{.record = service,
                             .counts = {{.version = 1, .wanted = 3, .running = 2, .ready = 1}}};
  check_has(json_of(row), R"({"name": "web", "version": 1, "instances": 3, "running": 2, "ready": 1,
      "next": 2, "is_stopping": false, "is_newer": false, "exposed": [], "depends_on": [],
      "counts": [{"version": 1, "wanted": 3, "running": 2, "ready": 1,
                  "completed": 0, "failed": 0}],
      "deployment": {"from": 1, "to": 2, "state": "running", "has_ended": false,
                     "waits_for": "nothing", "batch": 1, "batches": 1,
                     "started": "1970-01-01T02:00:00.000Z", "since": null, "ended": null,
                     "message": ""},
      "versions": [{"version": 1, "job": "web.1", "deployed": "1970-01-01T01:00:00.000Z",
                    "by": "alice", "settings": {}},
                   {"version": 2, "job": "web.2", "deployed": null, "by": "", "settings": {}}],
      "decisions": [{"at": "1970-01-01T01:00:00.000Z", "from": 2, "to": 3, "why": "load",
                     "cause": "other"}]})");
  const Json stored = json_of(DocumentRecord{
      .name = document_of_service("web"), .value = Bytes(to_json(service)), .revision = 4});
  check_has(stored, R"({"name": "service/web", "revision": 4, "value": {"name": "web"},
      "service": {"name": "web", "deployment": {"to": 2}}})");
  CHECK_FALSE(stored["service"].contains("counts"));  // Not known.
}

TEST_CASE("explanations and plans have all their keys", "[operator][json]") {
  CHECK(to_json(wire::Explanation{.summary = "it runs"}) ==
        R"({"summary":"it runs","reasons":[],"changes":[],"cause":""})");
  const wire::PlanAnswer plan{.summary = "s", .steps = {{.action = "start", .to = "a"}}};
  CHECK(to_json(plan) ==
        R"({"summary":"s","steps":[{"action":"start","job":"","task":"","from":"","to":"a",)"
        R"("why":""}],"changes":[]})");
}

}  // namespace cluster::operators::test
