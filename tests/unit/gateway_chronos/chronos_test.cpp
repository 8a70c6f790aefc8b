// Requests of Chronos' clients, applied to the masters' state.
#include <chrono>
#include <map>
#include <optional>

#include "adapters/chronos/changes.hpp"
#include "adapters/chronos/job_conversion.hpp"
#include "adapters/chronos/reading.hpp"
#include "api/calendar/times.hpp"
#include "api/model/format.hpp"
#include "master/controllers/schedules/changes.hpp"
#include "master/controllers/schedules/followers.hpp"
#include "master/state/access_control.hpp"
#include "tests/catch.hpp"

namespace cluster::chronos {
namespace {

using Catch::Contains;
using gateway::HttpRequest;
using gateway::HttpResponse;
using Names = std::vector<std::string>;

class ChronosWorld {
 public:
  ChronosWorld() { apply(RaiseFormat{.format = registry::format_newest()}); }

  // Returns the status, and makes the planned requests if it is 204.
  int request(const std::string& method, const std::string& path, const std::string& body = "",
              std::map<std::string, std::string> parameters = {}) {
    const HttpRequest request{
        .method = method, .path = path, .parameters = std::move(parameters), .body = body};
    now_ += std::chrono::minutes(1);
    Plan plan = plan_request(state_, request, read_path(path), now_);
    if (const auto* response = std::get_if<HttpResponse>(&plan)) {
      message = response->body;
      return response->status;
    }
    for (const wire::AdminBody& one : std::get<Changes>(plan).requests) make(one);
    return 204;
  }
  int create(const std::string& job) { return request("POST", "/v1/scheduler/iso8601", job); }

  std::vector<ListedJob> jobs() {
    const operators::View view{.state = state_.view()};
    return list_jobs(view, registry::CallerRights::everything());
  }
  ListedJob job(const std::string& name) {
    for (const ListedJob& one : jobs()) {
      if (one.name == name) return one;
    }
    FAIL("there is no job " << name);
    return {};
  }
  ScheduleRecord schedule(const std::string& name) const {
    const DocumentRecord* document = state_.documents().get(document_of_schedule(name));
    REQUIRE(document != nullptr);
    return parse_schedule_record(document->value.view()).value();
  }
  // Returns the names of the jobs that somebody sees who may view only this role.
  Names seen_in_role(const std::string& role) {
    apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
    apply(SetGrant{{.principal = "ann", .role = role, .rights = {"view"}}});
    const operators::View view{.state = state_.view()};
    Names names;
    for (const ListedJob& one :
         list_jobs(view, registry::AccessControl(state_).rights_of({.name = "ann"}))) {
      names.push_back(one.name);
    }
    return names;
  }
  void submit_file(const std::string& name, const std::string& role = "") {
    StageSpec stage{.name = "main"};
    stage.settings.role = role;
    stage.command.argv = {"make-report", "all"};
    stage.resources.set("cpus", Scalar::whole(1));
    make(wire::DeployRequest{.job = {.name = name, .stages = {stage}},
                             .settings = {},
                             .schedule = {.times = "0 2 * * *"}});
  }

  std::string message;  // The body of the last refusal.

 private:
  void make(const wire::AdminBody& request) {
    if (const auto* deploy = request.get_if<wire::DeployRequest>()) {
      const auto known = find(deploy->job.name);
      auto changed = schedules::create(known ? &*known : nullptr, *deploy, "test", now_);
      if (changed) REQUIRE(schedules::follow(state_, changed->record));
      return store(changed);
    }
    if (const auto* stop = request.get_if<wire::StopJobRequest>()) {
      return apply(StopJob{.job = stop->job, .reason = "test", .at = now_});
    }
    REQUIRE(request.is<wire::ChangeScheduleRequest>());
    const auto& change = request.get<wire::ChangeScheduleRequest>();
    const std::string document = document_of_schedule(change.name);
    if (change.action == wire::ScheduleAction::remove) {
      return apply(
          RemoveDocument{.name = document, .replaces = state_.documents().get(document)->revision});
    }
    store(schedules::change(state_, *find(change.name), change.action, now_));
  }

  std::optional<ScheduleRecord> find(const std::string& name) const {
    const DocumentRecord* document = state_.documents().get(document_of_schedule(name));
    if (document == nullptr) return std::nullopt;
    return parse_schedule_record(document->value.view()).value();
  }

  void store(const Result<schedules::ChangedSchedule>& changed) {
    INFO((changed ? "" : changed.error().context));
    REQUIRE(changed);
    const std::string name = document_of_schedule(changed->record.name);
    const DocumentRecord* known = state_.documents().get(name);
    apply(SetDocument{.name = name,
                      .value = Bytes(to_json(changed->record)),
                      .replaces = known == nullptr ? 0 : known->revision,
                      .jobs = changed->jobs,
                      .at = now_});
  }

  void apply(const ClusterCommand& command) {
    for (const ClusterEvent& event : state_.apply(state_.applied().next(), command)) {
      INFO(event.message);
      REQUIRE(event.kind != ClusterEvent::Kind::refused);
    }
  }

  ClusterState state_;
  WallTime now_{std::chrono::sys_days(std::chrono::year(2026) / 1 / 1)};
};

constexpr const char* nightly =
    R"({"name": "nightly", "command": "report", "schedule": "R/2026-01-01T02:00:00.000Z/PT24H",
        "owner": "ann@example.org", "description": "numbers", "retries": 0, "disabled": false})";

}  // namespace

TEST_CASE("a job of Chronos is a schedule, and is read as it was written", "[gateway][chronos]") {
  ChronosWorld world;
  REQUIRE(world.create(nightly) == 204);
  const ScheduleRecord record = world.schedule("nightly");
  CHECK(record.settings.times == "R/2026-01-01T02:00:00.000Z/PT24H");
  const auto job = schedules::job_of(record);
  REQUIRE(job);
  const StageSpec& stage = job->stages.front();
  CHECK(stage.command.shell == "report");
  CHECK(stage.command.environment.at("CHRONOS_JOB_OWNER") == "ann@example.org");
  CHECK(stage.resources.to_string() == "cpus:0.1;disk:256;mem:128");
  CHECK(stage.attempts_max == 1);

  const Json page = job_page(world.job("nightly"));
  CHECK(page["description"] == "numbers");
  CHECK(page["schedule"] == "R/2026-01-01T02:00:00.000Z/PT24H");
  CHECK(page["successCount"] == 0);
  CHECK(page["lastSuccess"] == "");
  // Clients send back what they have read.
  CHECK(world.create(printed(page)) == 204);
  CHECK(graph_text(world.jobs()) == "node,nightly,fresh,idle\n");
}

TEST_CASE("clients start, stop, disable and remove jobs", "[gateway][chronos]") {
  ChronosWorld world;
  REQUIRE(world.create(nightly) == 204);
  REQUIRE(world.request("PUT", "/scheduler/job/nightly") == 204);
  CHECK(world.job("nightly").running == 1);
  CHECK(summary_page(world.jobs())["jobs"][0]["state"] == "1 running");
  CHECK(world.request("PUT", "/scheduler/job/nightly", "", {{"arguments", "-v"}}) == 400);

  REQUIRE(world.request("DELETE", "/v1/scheduler/task/kill/nightly") == 204);
  const ListedJob stopped = world.job("nightly");
  CHECK(stopped.running == 0);
  CHECK(stopped.failures == 1);
  CHECK(stopped.failures_since == 1);
  CHECK(graph_text(world.jobs()) == "node,nightly,failure,idle\n");

  Json definition = Json::parse(nightly);
  definition["disabled"] = true;
  REQUIRE(world.create(definition.dump()) == 204);
  CHECK(world.job("nightly").is_disabled);
  REQUIRE(world.create(nightly) == 204);
  CHECK_FALSE(world.job("nightly").is_disabled);

  REQUIRE(world.request("DELETE", "/v1/scheduler/job/nightly") == 204);
  CHECK(world.jobs().empty());
  CHECK(world.request("DELETE", "/v1/scheduler/job/nightly") == 404);
}

TEST_CASE("a job of Chronos runs after its parents", "[gateway][chronos]") {
  constexpr const char* path = "/v1/scheduler/dependency";
  ChronosWorld world;
  REQUIRE(world.create(nightly) == 204);
  REQUIRE(world.create(R"({"name": "my job", "command": "x"})") == 204);
  const char* load = R"({"name": "load", "command": "y", "parents": ["nightly", "my job"]})";
  REQUIRE(world.request("POST", path, load) == 204);
  CHECK(world.schedule("load").settings.times == "after nightly, my_job");

  const Json page = job_page(world.job("load"));
  CHECK(page["parents"] == Json::array({"nightly", "my job"}));
  CHECK_FALSE(page.contains("schedule"));
  CHECK(world.request("POST", path, printed(page)) == 204);
  CHECK(summary_page(world.jobs())["jobs"][0]["parents"] == page["parents"]);
  CHECK(graph_text(world.jobs()) ==
        "node,load,fresh,idle\nnode,my job,fresh,idle\nnode,nightly,fresh,idle\n"
        "link,nightly,load\nlink,my job,load\n");
  CHECK(graph_in_dot(world.jobs()) ==
        "digraph G {\n  1 [ label=\"load\" ];\n  2 [ label=\"my job\" ];\n"
        "  3 [ label=\"nightly\" ];\n  3 -> 1;\n  2 -> 1;\n}\n");

  CHECK(world.create(load) == 400);
  CHECK_THAT(world.message, Contains("parents are refused; send the job to"));
  CHECK(world.request("POST", path, R"({"name": "b", "command": "x"})") == 400);
  CHECK_THAT(world.message, Contains("parents are missing"));
  CHECK(world.request("POST", path, R"({"name": "b", "command": "x", "parents": ["my_job"]})") ==
        400);
  CHECK_THAT(world.message, Contains("'my_job', which is no job"));
}

TEST_CASE("names of Chronos may have spaces, but not stand for another job", "[gateway][chronos]") {
  ChronosWorld world;
  REQUIRE(world.create(R"({"name": "my job", "command": "x", "schedule": "R//PT1H"})") == 204);
  CHECK(world.job("my job").definition["schedule"] == "R//PT1H");
  CHECK(world.schedule("my_job").settings.times == "R/2026-01-01T00:01:02Z/PT1H");
  CHECK(world.create(R"({"name": "my_job", "command": "x"})") == 409);
  CHECK(world.request("PUT", "/v1/scheduler/job/my_job") == 404);
  CHECK(world.request("PUT", "/v1/scheduler/job/my job") == 204);
}

TEST_CASE("schedules of job files are jobs, too", "[gateway][chronos]") {
  ChronosWorld world;
  world.submit_file("tidy");
  const Json page = job_page(world.job("tidy"));
  CHECK(page["command"] == "make-report");
  CHECK(page["arguments"] == Json::array({"all"}));
  CHECK(page["shell"] == false);
  CHECK(page["schedule"] == "0 2 * * *");
}

TEST_CASE("whoever may view a role sees its jobs", "[gateway][chronos]") {
  ChronosWorld world;
  world.submit_file("tidy");
  world.submit_file("index", "eng/search");
  CHECK(world.seen_in_role("eng") == Names{"index"});
}

TEST_CASE("a name adds no lines and columns to the graph", "[gateway][chronos]") {
  ChronosWorld world;
  REQUIRE(world.create(R"({"name": "a,b\nnode,c", "command": "x"})") == 204);
  CHECK(graph_text(world.jobs()) == "node,a_b_node_c,fresh,idle\n");
}

TEST_CASE("a name is no formula in the graph", "[gateway][chronos]") {
  for (const auto& [name, cell] : std::map<std::string, std::string>{{"=1+1", "'=1+1"},
                                                                     {"+A1", "'+A1"},
                                                                     {"-2+3", "'-2+3"},
                                                                     {"@SUM(A1)", "'@SUM(A1)"},
                                                                     {"a; =1", "a; '=1"},
                                                                     {"a-b", "a-b"}}) {
    std::vector<ListedJob> jobs(1);
    jobs[0].name = name;
    jobs[0].parents = {name};
    CHECK(graph_text(jobs) == "node," + cell + ",fresh,idle\nlink," + cell + "," + cell + "\n");
    CHECK_THAT(graph_in_dot(jobs), Contains("label=\"" + name + "\""));
  }
}

TEST_CASE("jobs are found by their names and commands", "[gateway][chronos]") {
  ChronosWorld world;
  REQUIRE(world.create(nightly) == 204);
  world.submit_file("tidy");
  const auto found = [&](const std::map<std::string, std::string>& parameters) {
    Names names;
    for (const ListedJob& job : search_jobs(world.jobs(), parameters)) names.push_back(job.name);
    return names;
  };
  CHECK(found({}) == Names{"nightly", "tidy"});
  CHECK(found({{"name", "NIGHT"}}) == Names{"nightly"});
  CHECK(found({{"command", "make"}}) == Names{"tidy"});
  CHECK(found({{"any", "report"}, {"offset", "1"}}) == Names{"tidy"});
  CHECK(found({{"limit", "1"}}) == Names{"nightly"});
  CHECK(found({{"offset", "7"}}).empty());
}

TEST_CASE("a wrong request says what is right", "[gateway][chronos]") {
  ChronosWorld world;
  CHECK(world.create("{") == 400);
  CHECK(world.create(R"({"name": "a", "command": "x", "schedule": "daily"})") == 400);
  CHECK_THAT(world.message, Contains("schedule has three parts"));
  CHECK(world.create(R"({"name": "a", "command": "x", "schedule": "R/soon/PT1H"})") == 400);
  CHECK_THAT(world.message, Contains("is no time to begin at"));
  CHECK(world.create(R"({"command": "x", "async": true, "constraints": [["a", "NEAR", "b"]]})") ==
        400);
  CHECK_THAT(world.message, Contains("name is missing") && Contains("async is not supported") &&
                                Contains("constraints/0 is no constraint"));
  CHECK(world.request("POST", "/v1/scheduler/jobs") == 405);
  CHECK(world.jobs().empty());
}

TEST_CASE("the time zone of a job replaces that of its times", "[gateway][chronos]") {
  const ConvertedJob job =
      convert_job(Json::parse(R"({"name": "a", "command": "x", "scheduleTimeZone": "Europe/Berlin",
                      "schedule": "R5/2026-01-01T02:00:00+01:00/P1D", "concurrent": true})"),
                  std::nullopt);
  CHECK(job.findings.empty());
  CHECK(job.schedule == ScheduleSettings{.times = "R5/2026-01-01T02:00:00/P1D",
                                         .time_zone = "Europe/Berlin",
                                         .overlap = RunOverlap::allow});
}

TEST_CASE("a container of Chronos is converted like one of Marathon", "[gateway][chronos]") {
  const ConvertedJob job = convert_job(Json::parse(R"({
    "name": "a", "command": "run", "shell": false, "arguments": ["-v"], "runAsUser": "nobody",
    "schedule": "R/2026-01-01T02:00:00Z/P1D", "constraints": [["rack", "EQUALS", "r1"]],
    "fetch": [{"uri": "https://example.org/a.tar", "executable": true}],
    "environmentVariables": [{"name": "A", "value": 1}],
    "container": {"type": "docker", "image": "alpine:3", "network": "BRIDGE", "forcePullImage": true,
                  "volumes": [{"hostPath": "/srv", "containerPath": "/data", "mode": "RO"}],
                  "parameters": [{"key": "gpus", "value": "all"}]}})"),
                                       std::nullopt);
  const StageSpec& stage = job.job.stages.front();
  CHECK(stage.command.argv == Names{"run", "-v"});
  CHECK(stage.command.environment.at("A") == "1");
  CHECK(stage.settings.image == "alpine:3");
  CHECK(stage.settings.user == "nobody");
  CHECK(stage.settings.network.mode == NetworkMode::bridge);
  CHECK(stage.settings.volumes ==
        std::vector<VolumeMount>{{.source = "/srv", .target = "/data", .read_only = true}});
  CHECK(stage.settings.placement ==
        std::vector<PlacementRule>{{.attribute = "rack", .value = "r1"}});
  REQUIRE(stage.settings.downloads.size() == 1);
  CHECK_FALSE(stage.settings.downloads.front().extract);
  Names places;
  for (const json::Finding& one : job.findings) places.push_back(one.place);
  CHECK(places == Names{"/container/forcePullImage", "/container/parameters/0"});
}

TEST_CASE("both prefixes of paths lead to the same requests", "[gateway][chronos]") {
  CHECK(is_chronos_path("/scheduler/jobs"));
  CHECK(is_chronos_path("/v1/scheduler/jobs"));
  CHECK_FALSE(is_chronos_path("/api/v1/scheduler"));
  CHECK(read_path("/v1/scheduler/job/a/b").job == "a/b");
  CHECK(read_path("/scheduler/job/success/a").kind == "job/success");
  CHECK(read_path("/scheduler/jobs/search/").kind == "jobs/search");
}

TEST_CASE("a job of Chronos is first due as it is there", "[gateway][chronos]") {
  const auto first_time = [](const std::string& schedule, const std::string& more) {
    ChronosWorld world;  // The request arrives at 00:01.
    REQUIRE(world.create(R"({"name": "a", "command": "x", "schedule": ")" + schedule + "\", " +
                         more + "}") == 204);
    const ScheduleRecord record = world.schedule("a");
    const auto next = schedules::Times::parse(record.settings)->next(record.last);
    return next ? schedules::iso_time(*next) : "never";
  };
  CHECK(first_time("R1/2026-01-01T00:01:00Z/PT24H", R"("maxCompletionTime": 0)") ==
        "2026-01-01T00:01:00Z");
  CHECK(first_time("R1/2025-12-31T23:40:00Z/PT24H", R"("epsilon": "PT30M")") ==
        "2025-12-31T23:40:00Z");
  CHECK(first_time("R1/2025-12-31T23:40:00Z/PT24H", R"("epsilon": "PT5M")") == "never");
  CHECK(first_time("R0/2026-07-01T00:00:00Z/PT24H", R"("maxCompletionTime": 60)") == "never");
  CHECK(first_time("R/2026-07-01T10:00:00Z/P1D", R"("scheduleTimeZone": "PST")") ==
        "2026-07-01T17:00:00Z");
  CHECK(first_time("R/2026-07-01T10:00:00Z/P1D", R"("scheduleTimeZone": "GMT+8")") ==
        "2026-07-01T02:00:00Z");
  CHECK(first_time("R/2026-07-01T10:00:00Z/P1D", R"("scheduleTimeZone": "GMT-3:30")") ==
        "2026-07-01T13:30:00Z");
}

}  // namespace cluster::chronos
