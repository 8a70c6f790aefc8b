#include "node/gateway/web/lists/lists.hpp"

#include <nlohmann/json.hpp>

#include "api/model/format.hpp"
#include "node/gateway/web/lists/overview.hpp"
#include "tests/catch.hpp"

namespace cluster::gateway {
namespace {

using Json = nlohmann::json;
using Parameters = std::map<std::string, std::string>;

constexpr const char* hostile = "<script>alert(\"1\")</script>\n\x1b[2J\xff";

class SmallCluster {
 public:
  SmallCluster() {
    apply(RaiseFormat{.format = registry::format_newest()});
    apply(RegisterAgent{{.id = AgentId("a"), .hostname = "host-a", .total = resources(8)}});
    for (const char* role : {"web", "batch"}) {
      apply(RegisterFramework{{.id = FrameworkId(role), .name = role, .role = role}});
    }
    launch("web", "w1", hostile);
    launch("web", "w2", "two");
    launch("batch", "b1", "three");
    apply(KillTask{{FrameworkId("web"), TaskId("w2")}});
  }

  Json list(const char* name, const Parameters& parameters = {},
            const registry::CallerRights& rights = registry::CallerRights::everything()) {
    const operators::View view{.state = state_.view(),
                               .services = {{"web", {{.version = 1, .wanted = 2}}}}};
    const auto page = list_page(name, parameters, view, rights);
    REQUIRE(page);
    return Json::parse(*page);
  }

  Json overview() {
    const operators::View view{.state = state_.view()};
    return Json::parse(overview_json(view, {}, registry::CallerRights::everything()));
  }
  void fail(const char* framework, const char* task, const char* reason) {
    const TaskId id(task);
    apply(EndTask{.key = {FrameworkId(framework), id},
                  .status = {.task = id, .state = TaskState::failed, .reason = reason},
                  .steps = {}});
  }

  // Version 1 has no instance yet.
  void add_service(const char* name, const char* role = "") {
    StageSpec stage{.name = "main"};
    stage.command.argv = {"true"};
    stage.resources = resources(1);
    stage.settings.role = role;
    const std::string job = std::string(name) + ".1";
    const ServiceRecord service{.name = name,
                                .versions = {{.number = 1, .job = job}},
                                .deployment = ServiceDeployment{.to = 1}};
    apply(SetDocument{.name = document_of_service(name),
                      .value = Bytes(to_json(service)),
                      .jobs = {{.id = JobId(job),
                                .name = name,
                                .kind = JobKind::service,
                                .stages = {stage},
                                .service = name,
                                .version = 1}},
                      .at = WallTime(std::chrono::hours(1))});
  }

  void add_waiting_job(const char* name, std::uint32_t tasks) {
    StageSpec stage{.name = "main", .instances = tasks, .resources = resources(1)};
    stage.command.argv = {"true"};
    apply(SubmitJob{
        .job = {.id = JobId(name), .name = name, .kind = JobKind::batch, .stages = {stage}}});
  }

  void add_schedule(const char* name, const char* times) {
    const ScheduleRecord schedule{.name = name, .settings = {.times = times}};
    apply(SetDocument{.name = document_of_schedule(name), .value = Bytes(to_json(schedule))});
  }

  registry::CallerRights rights_for(const char* role) {
    const GrantRecord admin{.id = "root", .principal = "root", .rights = {"admin"}};
    GrantRecord grant{.principal = "alice", .role = role, .rights = {"viewer"}};
    grant.id = grant_id(grant);
    apply(SetGrant{admin});
    apply(SetGrant{grant});
    return registry::AccessControl(state_).rights_of({.name = "alice"});
  }

 private:
  static Resources resources(int cpus) {
    Resources all;
    all.set("cpus", Scalar::whole(cpus));
    return all;
  }
  void launch(const char* framework, const char* task, const char* name) {
    apply(LaunchTask{{.key = {FrameworkId(framework), TaskId(task)},
                      .agent = AgentId("a"),
                      .name = name,
                      .resources = resources(1)}});
  }
  void apply(const ClusterCommand& command) {
    for (const ClusterEvent& event : state_.apply(state_.applied().next(), command)) {
      INFO(event.message);
      REQUIRE(event.kind != ClusterEvent::Kind::refused);
    }
  }

  ClusterState state_;
};

std::vector<std::string> ids_in(const Json& page) {
  std::vector<std::string> ids;
  for (const Json& row : page["rows"]) ids.push_back(row["id"]);
  return ids;
}

using Ids = std::vector<std::string>;

}  // namespace

TEST_CASE("the first page counts waiting tasks without their rows", "[gateway][web]") {
  SmallCluster cluster;
  cluster.add_waiting_job("later", 2);
  CHECK(cluster.overview()["tasks"]["waiting"] == 2);
  CHECK(cluster.list("tasks", {{"state", "failed"}})["total"] == 5);
}

TEST_CASE("a task that had to make room for others counts as evicted, not as failed",
          "[gateway][web]") {
  SmallCluster cluster;
  cluster.fail("web", "w1", "evicted");
  cluster.fail("batch", "b1", "");
  CHECK(cluster.overview()["tasks"] == Json{{"evicted", 1}, {"failed", 1}, {"killing", 1}});
}

TEST_CASE("the list of tasks can be searched, filtered and sorted", "[gateway][web]") {
  SmallCluster cluster;
  const Json all = cluster.list("tasks");
  CHECK(all["total"] == 3);
  CHECK(ids_in(all) == Ids{"b1", "w1", "w2"});
  CHECK(all["rows"][0]["role"] == "batch");
  CHECK(ids_in(cluster.list("tasks", {{"search", "HOST-A"}, {"role", "web"}})) == Ids{"w1", "w2"});
  CHECK(ids_in(cluster.list("tasks", {{"state", "killing"}})) == Ids{"w2"});
  CHECK(ids_in(cluster.list("tasks", {{"sort", "name"}, {"order", "desc"}})) ==
        Ids{"w2", "b1", "w1"});
  const Json page = cluster.list("tasks", {{"offset", "1"}, {"limit", "1"}, {"fields", "id"}});
  CHECK(page["matched"] == 3);
  CHECK(page["rows"] == Json::parse(R"([{"id": "w1"}])"));
}

TEST_CASE("any text of users arrives in a list as it is", "[gateway][web]") {
  SmallCluster cluster;
  const Json page = cluster.list("tasks", {{"search", "<script>"}});
  REQUIRE(page["matched"] == 1);
  const std::string name = page["rows"][0]["name"];
  CHECK(name == "<script>alert(\"1\")</script>\n\x1b[2J\xef\xbf\xbd");
}

TEST_CASE("a grant for a role shows the services and jobs of that role", "[gateway][web]") {
  SmallCluster cluster;
  cluster.add_service("shop", "web/front");
  cluster.add_service("other");
  const auto rights = cluster.rights_for("web");
  const Json services = cluster.list("services", {}, rights);
  REQUIRE(services["total"] == 1);
  CHECK(services["rows"][0]["role"] == "web/front");
  CHECK(ids_in(cluster.list("jobs", {}, rights)) == Ids{"shop.1"});
  CHECK(cluster.list("services", {{"role", "*"}})["matched"] == 1);
}

TEST_CASE("callers see only what their grants let them view", "[gateway][web]") {
  SmallCluster cluster;
  const auto rights = cluster.rights_for("web");
  CHECK(cluster.list("tasks", {}, rights)["total"] == 2);
  CHECK(ids_in(cluster.list("frameworks", {}, rights)) == Ids{"web"});
  const operators::View view{};
  CHECK(list_page("audit", {}, view, rights).error().code == Errc::permission);
}

TEST_CASE("the list of services shows the versions that have instances", "[gateway][web]") {
  SmallCluster cluster;
  cluster.add_service("web");
  const Json page = cluster.list("services");
  REQUIRE(page["rows"].size() == 1);
  const Json& service = page["rows"][0];
  CHECK(service["name"] == "web");
  CHECK(service["deployment"] == "running");
  CHECK(service["next"] == 1);
  CHECK(service["counts"] == Json::parse(R"([{"version": 1, "wanted": 2, "running": 0, "ready": 0,
                         "completed": 0, "failed": 0}])"));
  CHECK(cluster.list("services", {{"deployment", "failed"}})["matched"] == 0);
}

TEST_CASE("the list of schedules shows when they are due", "[gateway][web]") {
  SmallCluster cluster;
  cluster.add_schedule("once", "R1/1970-01-03T02:00:00Z/P1D");
  const Json page = cluster.list("schedules");
  REQUIRE(page["rows"].size() == 1);
  CHECK(page["rows"][0]["name"] == "once");
  CHECK(page["rows"][0]["coming"] == Json::array({"1970-01-03T02:00:00.000Z"}));
}

TEST_CASE("only who may change permissions sees those of others", "[gateway][web]") {
  SmallCluster cluster;
  const auto rights = cluster.rights_for("web");
  CHECK(ids_in(cluster.list("grants", {}, rights)) == Ids{"alice role=web"});
  CHECK(ids_in(cluster.list("grants")) == Ids{"alice role=web", "root"});
}

TEST_CASE("the map of agents needs only a few fields", "[gateway][web]") {
  SmallCluster cluster;
  const Json page = cluster.list("agents", {{"fields", "id,cpus,cpus_used"}});
  CHECK(page["rows"] == Json::parse(R"([{"id": "a", "cpus": 8.0, "cpus_used": 3.0}])"));
  CHECK(cluster.list("agents", {{"state", "registered"}})["matched"] == 0);
  const Json away = cluster.list("agents", {{"state", "disconnected"}, {"sort", "cpus_used"}});
  REQUIRE(away["rows"].size() == 1);
  CHECK(away["rows"][0]["resources"] == "cpus:8");
  CHECK(cluster.list("agents", {{"search", "cpus:8"}}) == cluster.list("agents"));
}

}  // namespace cluster::gateway
