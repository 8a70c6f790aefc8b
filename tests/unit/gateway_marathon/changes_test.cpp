// Requests of Marathon's clients, applied to the masters' state.
#include "adapters/marathon/changes.hpp"

#include "adapters/marathon/events.hpp"
#include "adapters/marathon/pages.hpp"
#include "adapters/marathon/service_ports.hpp"
#include "api/model/format.hpp"
#include "master/service_rules/changes.hpp"
#include "tests/catch.hpp"

namespace cluster::marathon {
namespace {

using Ids = std::vector<std::string>;

class World {
 public:
  World() { apply(RaiseFormat{.format = registry::format_newest()}); }

  template <class F>
  auto read(F f) {
    const operators::View view{.state = state_.view()};
    return f(Reading(view, registry::CallerRights::everything()));
  }

  // Makes the planned requests and returns the response.
  HttpResponse run(const std::function<Plan(const Reading&)>& planner) {
    Plan plan = read(planner);
    if (auto* response = std::get_if<HttpResponse>(&plan)) return *response;
    const Changes& changes = std::get<Changes>(plan);
    requests_.clear();
    for (const wire::AdminBody& request : changes.requests) make(request);
    if (!changes.groups.empty()) change_groups(changes.groups);
    return read([&](const Reading& after) { return changes.respond(after); });
  }
  HttpResponse create(const char* app) {
    return run(
        [&](const Reading& reading) { return plan_new_app(reading, Json::parse(app), options()); });
  }
  HttpResponse update(const char* id, const char* app) {
    return run([&](const Reading& reading) {
      return plan_update(reading, id, Json::parse(app), true, options());
    });
  }
  // Deploys a job file over an app, or beside all apps.
  void deploy_file(const std::string& service) {
    StageSpec stage{.name = "main", .instances = 1};
    stage.command.shell = "run";
    stage.resources.set("cpus", Scalar::whole(1));
    make(wire::DeployRequest{
        .job = {.id = {}, .name = service, .kind = JobKind::service, .stages = {stage}},
        .settings = {}});
  }
  Json app(const char* id) {
    return read([&](const Reading& reading) {
      const App* found = reading.find(id);
      return found == nullptr ? Json() : app_page(reading, *found, Parts::all());
    });
  }

  ChangeOptions options() {
    return {.version = "2026-01-31T12:00:00." + std::to_string(100 + ++versions_) + "Z",
            .force = is_forced};
  }
  // The requests of the last change to the cluster: "deploy web", "scale web 3".
  const Ids& requests() const { return requests_; }
  // Ends all deployments.
  void settle() {
    for (const ServiceRecord& service : services()) {
      if (!service.deployment || has_ended(service.deployment->state)) continue;
      ServiceRecord next = service;
      next.current = next.deployment->to;
      next.deployment->state = DeploymentState::succeeded;
      std::ranges::find(next.versions, next.current, &ServiceVersion::number)->outcome =
          DeploymentState::succeeded;
      store(next, {});
    }
  }

  bool is_forced = false;

 private:
  std::vector<ServiceRecord> services() {
    std::vector<ServiceRecord> all;
    for (const auto& [name, document] : state_.documents()) {
      if (service_of_document(name)) all.push_back(*parse_service_record(document.value.view()));
    }
    return all;
  }

  void change_groups(const GroupEdit& edit) {
    const DocumentRecord* known = state_.documents().get(groups_document);
    const auto text = edit_groups(known == nullptr ? "" : known->value.view(), edit);
    REQUIRE(text);
    apply(SetDocument{.name = groups_document,
                      .value = Bytes(*text),
                      .replaces = known == nullptr ? 0 : known->revision,
                      .jobs = {},
                      .at = {}});
  }

  void make(const wire::AdminBody& request) {
    const auto* deploy = request.get_if<wire::DeployRequest>();
    const auto* change = request.get_if<wire::ChangeServiceRequest>();
    REQUIRE((deploy != nullptr || change != nullptr));
    const std::string name = deploy != nullptr ? deploy->job.name : change->name;
    const auto known = services::find_service(state_, name);
    const services::ChangeOrigin origin{.by = "test", .at = WallTime(std::chrono::seconds(++now_))};
    const auto made = deploy != nullptr ? services::deploy(state_, known ? &known->record : nullptr,
                                                           *deploy, origin)
                                        : services::change(state_, known->record, *change, origin);
    INFO((made ? "" : made.error().context));
    REQUIRE(made);
    store(made->record, made->jobs);
    const bool is_scaling = change != nullptr && change->action == wire::ServiceAction::scale;
    requests_.push_back((deploy != nullptr ? "deploy " : is_scaling ? "scale " : "change ") + name);
  }

  void store(const ServiceRecord& service, std::vector<JobSpec> jobs) {
    const auto known = services::find_service(state_, service.name);
    apply(SetDocument{.name = document_of_service(service.name),
                      .value = Bytes(to_json(service)),
                      .replaces = known ? known->revision : 0,
                      .jobs = std::move(jobs),
                      .at = WallTime(std::chrono::seconds(now_))});
  }

  void apply(const ClusterCommand& command) {
    for (const ClusterEvent& event : state_.apply(state_.applied().next(), command)) {
      INFO(event.message);
      REQUIRE(event.kind != ClusterEvent::Kind::refused);
    }
  }

  ClusterState state_;
  int now_ = 1'700'000'000;
  int versions_ = 0;
  Ids requests_;
};

}  // namespace

TEST_CASE("an app is read as it was written", "[gateway][marathon]") {
  World world;
  const HttpResponse made = world.create(
      R"({"id": "/shop/web", "cmd": "run", "mem": 64, "labels": {"a": "b"},
          "healthChecks": [{"protocol": "TCP", "gracePeriodSeconds": 3}]})");
  REQUIRE(made.status == 201);
  const Json app = world.app("/shop/web");
  CHECK(Json::parse(made.body)["id"] == "/shop/web");
  CHECK(app["mem"] == 64);
  CHECK(app["cpus"] == 1);
  CHECK(app["labels"] == Json{{"a", "b"}});
  CHECK(app["healthChecks"][0] == Json{{"protocol", "TCP"}, {"gracePeriodSeconds", 3}});
  CHECK(app["portDefinitions"][0]["port"] == 10000);
  CHECK(app["deployments"].size() == 1);
  CHECK(world.create(R"({"id": "/shop/web", "cmd": "run"})").status == 409);
}

TEST_CASE("no two ports of apps get the same service port", "[gateway][marathon]") {
  World world;
  const auto ports = [&](const char* id) {
    return world.read(
        [&](const Reading& reading) { return service_ports(reading.find(id)->definition); });
  };
  using Ports = std::vector<std::uint32_t>;
  world.run([&](const Reading& reading) {
    return plan_new_group(reading, Json::parse(R"({"id": "/g", "apps": [
        {"id": "one", "cmd": "run"}, {"id": "two", "cmd": "run"}]})"),
                          world.options());
  });
  CHECK(ports("/g/one") == Ports{10000});
  CHECK(ports("/g/two") == Ports{10001});
  world.create(R"({"id": "/three", "cmd": "run", "ports": [0, 10003, 0]})");
  CHECK(ports("/three") == Ports{10002, 10003, 10004});
  world.settle();
  world.update("/three", R"({"ports": [10002, 0, 0, 0]})");
  CHECK(ports("/three") == Ports{10002, 10003, 10004, 10005});
}

TEST_CASE("clients get no port for a number that nobody has chosen", "[gateway][marathon]") {
  World world;
  const auto port_of = [&](const char* id) {
    return world.read([&](const Reading& reading) {
      return reading.find(id)->job->spec.stages.front().settings.network.ports.front().service_port;
    });
  };
  world.create(R"({"id": "/one", "cmd": "run"})");
  world.create(R"({"id": "/two", "cmd": "run", "ports": [10005]})");
  world.settle();
  CHECK(port_of("/one") == 0);
  CHECK(port_of("/two") == 10005);
  world.update("/one", R"({"mem": 32})");
  world.update("/two", R"({"mem": 32})");
  world.settle();
  CHECK(port_of("/one") == 0);
  CHECK(port_of("/two") == 10005);
}

TEST_CASE("an update changes only what differs", "[gateway][marathon]") {
  World world;
  world.create(R"({"id": "web", "cmd": "run", "mem": 64})");
  CHECK(world.update("/web", R"({"mem": 32})").status == 409);  // The first deployment goes on.
  world.settle();
  const std::string first = world.app("/web")["version"];

  CHECK(world.update("/web", R"({"mem": 64, "cpus": null})").status == 200);
  CHECK(world.requests().empty());
  CHECK(world.update("/web", R"({"instances": 3})").status == 200);
  CHECK(world.requests() == Ids{"scale web"});
  CHECK(world.app("/web")["instances"] == 3);
  CHECK(world.app("/web")["version"] == first);

  // How the app is deployed does not concern its instances, so they stay.
  CHECK(world.update("/web", R"({"upgradeStrategy": {"minimumHealthCapacity": 0.5}})").status ==
        200);
  CHECK(world.requests() == Ids{"deploy web"});
  CHECK(world.app("/web")["version"] == first);

  CHECK(world.update("/web", R"({"args": ["run", "it"]})").status == 200);
  const Json app = world.app("/web");
  CHECK_FALSE(app.contains("cmd"));
  CHECK(app["mem"] == 64);
  CHECK(app["instances"] == 3);
  CHECK(app["version"] > first);
  world.settle();

  const std::string back = R"({"version": ")" + first + R"("})";
  CHECK(world.update("/web", back.c_str()).status == 200);
  CHECK(world.app("/web")["cmd"] == "run");
  CHECK(world.update("/web", R"({"version": "2020-01-01T00:00:00.000Z"})").status == 404);
}

TEST_CASE("what a client read can be written back", "[gateway][marathon]") {
  World world;
  world.create(R"({"id": "web", "cmd": "run"})");
  world.settle();
  Json app = world.app("/web");
  CHECK(world.update("/web", app.dump().c_str()).status == 200);
  app["mem"] = 500;
  CHECK(world.update("/web", app.dump().c_str()).status == 200);
  CHECK(world.app("/web")["mem"] == 500);
}

TEST_CASE("an app can be suspended while it is deployed", "[gateway][marathon]") {
  World world;
  CHECK(world.create(R"({"id": "web", "cmd": "run", "instances": 0})").status == 201);
  CHECK(world.app("/web")["instances"] == 0);
}

TEST_CASE("groups are made, changed, scaled and removed as a whole", "[gateway][marathon]") {
  World world;
  const Json group = Json::parse(R"({"id": "/shop", "dependencies": ["/base"], "apps": [
      {"id": "web", "cmd": "run", "dependencies": ["db"]}, {"id": "db", "cmd": "run", "instances": 2}],
      "groups": [{"id": "jobs", "apps": [{"id": "mail", "cmd": "run"}]}]})");
  world.create(R"({"id": "/base/dns", "cmd": "run"})");
  world.settle();
  CHECK(world
            .run([&](const Reading& reading) {
              return plan_new_group(reading, group, world.options());
            })
            .status == 201);
  // Apps on which others depend are first.
  CHECK(world.requests() == Ids{"deploy shop_db", "deploy shop_web", "deploy shop_jobs_mail"});
  world.settle();
  const Json page =
      world.read([](const Reading& reading) { return *group_page(reading, "/shop", Parts()); });
  CHECK(page["dependencies"] == Json{"/base"});
  CHECK(page["apps"].size() == 2);
  CHECK(page["groups"][0]["id"] == "/shop/jobs");
  CHECK(page["groups"][0]["apps"][0]["id"] == "/shop/jobs/mail");

  const auto change = [&](const char* update, bool dry_run = false) {
    return world.run([&](const Reading& reading) {
      ChangeOptions options = world.options();
      options.dry_run = dry_run;
      return plan_group_update(reading, "/shop", Json::parse(update), options);
    });
  };
  CHECK(change(R"({"scaleBy": 1.5})").status == 200);
  CHECK(world.app("/shop/db")["instances"] == 3);
  CHECK(world.app("/shop/web")["instances"] == 2);

  const HttpResponse plan = change(R"({"apps": [{"id": "db", "cmd": "other"}]})", true);
  const Json steps = Json::parse(plan.body)["steps"];
  REQUIRE(steps.size() == 2);
  CHECK(world.app("/shop/web")["instances"] == 2);
  CHECK(change(R"({"apps": [{"id": "db", "cmd": "other", "dependencies": ["db"]}]})").status ==
        422);

  CHECK(world
            .run([&](const Reading& reading) {
              return plan_group_removal(reading, "/shop", world.options());
            })
            .status == 200);
  CHECK(world.app("/shop/web").is_null());
  CHECK(world.app("/base/dns").is_object());
}

TEST_CASE("an app may depend on a group", "[gateway][marathon]") {
  World world;
  const Json group = Json::parse(R"({"id": "/shop", "apps": [
      {"id": "web", "cmd": "run", "dependencies": ["data"]}],
      "groups": [{"id": "data", "apps": [{"id": "db", "cmd": "run"}, {"id": "cache", "cmd": "run"}]}]})");
  CHECK(world
            .run([&](const Reading& reading) {
              return plan_new_group(reading, group, world.options());
            })
            .status == 201);
  CHECK(world.requests() ==
        Ids{"deploy shop_data_cache", "deploy shop_data_db", "deploy shop_web"});
  world.read([](const Reading& reading) {
    CHECK(reading.find("/shop/web")->version->settings.depends_on ==
          Ids{"shop_data_cache", "shop_data_db"});
  });
}

TEST_CASE("a group exists until it is deleted", "[gateway][marathon]") {
  World world;
  const auto make = [&](const char* group) {
    return world.run([&](const Reading& reading) {
      return plan_new_group(reading, Json::parse(group), world.options());
    });
  };
  const auto page = [&](const std::string& id) {
    return world.read([&](const Reading& reading) { return group_page(reading, id, Parts()); });
  };
  CHECK(make(R"({"id": "/shop", "dependencies": ["/base"], "groups": [{"id": "jobs"}]})").status ==
        201);
  CHECK(make(R"({"id": "/shop"})").status == 409);
  CHECK(make(R"({"id": "/Shop"})").status == 422);
  REQUIRE(page("/shop"));
  CHECK((*page("/shop"))["dependencies"] == Json{"/base"});
  CHECK((*page("/shop"))["groups"][0]["id"] == "/shop/jobs");
  CHECK((*page("/"))["groups"].size() == 1);

  // An app that is made in it later has its dependencies.
  world.create(R"({"id": "/base/dns", "cmd": "run"})");
  world.create(R"({"id": "/shop/web", "cmd": "run"})");
  world.settle();
  world.read([](const Reading& reading) {
    CHECK(reading.find("/shop/web")->version->settings.depends_on == Ids{"base_dns"});
  });
  const auto change = [&](const std::string& id, const char* update) {
    return world.run([&](const Reading& reading) {
      return plan_group_update(reading, id, Json::parse(update), world.options());
    });
  };
  CHECK(change("/shop", R"({"apps": [], "groups": []})").status == 200);
  CHECK((*page("/shop"))["apps"].empty());
  CHECK((*page("/shop"))["groups"].empty());

  const auto remove = [&](const std::string& id) {
    return world.run(
        [&](const Reading& reading) { return plan_group_removal(reading, id, world.options()); });
  };
  CHECK(remove("/shop").status == 200);
  CHECK_FALSE(page("/shop"));
  CHECK(remove("/shop").status == 404);
}

TEST_CASE("a group is deleted with apps that were deployed from job files", "[gateway][marathon]") {
  World world;
  world.create(R"({"id": "/shop/web", "cmd": "run"})");
  world.settle();
  world.deploy_file("shop_web");
  world.deploy_file("other");
  world.settle();
  const auto remove = [&](const std::string& id) {
    return world.run(
        [&](const Reading& reading) { return plan_group_removal(reading, id, world.options()); });
  };
  CHECK(remove("/shop").status == 200);
  CHECK(world.app("/shop/web").is_null());
  CHECK(remove("/").status == 200);
  CHECK(world.app("/other").is_object());
}

TEST_CASE("a deployment is undone, or left as it is", "[gateway][marathon]") {
  World world;
  world.create(R"({"id": "web", "cmd": "run"})");
  world.settle();
  world.update("/web", R"({"cmd": "other"})");
  const std::string id = world.app("/web")["deployments"][0]["id"];
  const bool force = GENERATE(true, false);
  const HttpResponse response = world.run([&](const Reading& reading) {
    return plan_deployment_end(reading, id, {.version = world.options().version, .force = force});
  });
  CHECK(response.status == (force ? 202 : 200));
  CHECK(world.requests() == Ids{"change web"});
  const auto state = world.read(
      [](const Reading& reading) { return reading.find("/web")->row->record.deployment->state; });
  CHECK(state == (force ? DeploymentState::failed : DeploymentState::rolling_back));
  CHECK(world.app("/web")["cmd"] == "run");
}

TEST_CASE("invalid apps get Marathon's error format", "[gateway][marathon]") {
  World world;
  const HttpResponse refused =
      world.create(R"({"id": "web", "cmd": "run", "healthChecks": [{"protocol": "SMTP"}]})");
  CHECK(refused.status == 422);
  const Json body = Json::parse(refused.body);
  CHECK(body["message"] == "Object is not valid");
  CHECK(body["details"][0]["path"] == "/healthChecks(0)/protocol");
  // Rules of the cluster itself hold, too.
  CHECK(world.create(R"({"id": "web", "cmd": "run", "cpus": 0, "mem": 0})").status == 422);
  CHECK(world.app("/web").is_null());
}

TEST_CASE("listeners are told what happened to apps", "[gateway][marathon]") {
  World world;
  KnownApps known;
  const auto look = [&] {
    std::vector<AppEvent> events;
    known = world.read([&](const Reading& reading) { return compare(reading, known, events); });
    Ids types;
    for (const AppEvent& event : events) types.push_back(event.type);
    return types;
  };
  world.create(R"({"id": "web", "cmd": "run"})");
  CHECK(look() == Ids{"deployment_info"});
  CHECK(look().empty());
  world.settle();
  // Its instance does not run yet, so the app is being scaled.
  CHECK(look().empty());
  world.update("/web", R"({"instances": 0})");
  // The first deployment ends, and the scaling is another one.
  CHECK(look() == Ids{"deployment_step_success", "deployment_success", "group_change_success",
                      "deployment_info", "deployment_step_success", "deployment_success",
                      "group_change_success"});
}

TEST_CASE("each request has its own deployment, and cancelling leaves other apps alone",
          "[gateway][marathon]") {
  World world;
  const auto id_in = [](const HttpResponse& response) {
    return Json::parse(response.body)["deploymentId"].get<std::string>();
  };
  const auto put_group = [&](const char* group) {
    return id_in(world.run([&](const Reading& reading) {
      return plan_group_update(reading, "/s", Json::parse(group), world.options());
    }));
  };
  const auto cancel = [&](const std::string& id) {
    return id_in(world.run([&](const Reading& reading) {
      return plan_deployment_end(reading, id, {.version = world.options().version});
    }));
  };
  const std::string created =
      put_group(R"({"apps": [{"id": "a", "cmd": "x"}, {"id": "b", "cmd": "x"}]})");
  world.is_forced = GENERATE(false, true);
  if (!world.is_forced) world.settle();

  const std::string first = id_in(world.update("/s/a", R"({"instances": 4})"));
  const std::string second = id_in(world.update("/s/b", R"({"instances": 5})"));
  const std::string undone = cancel(second);
  CHECK(world.app("/s/a")["instances"] == 4);
  CHECK(world.app("/s/b")["instances"] == 1);

  const std::string both = put_group(R"({"scaleBy": 2})");
  cancel(both);
  CHECK(world.requests() == Ids{"scale s_a", "scale s_b"});

  const std::string removal = id_in(world.run(
      [&](const Reading& reading) { return plan_removal(reading, "/s/a", world.options()); }));
  CHECK(world.read([](const Reading& now) { return now.leaving().front().deployment; }) == removal);
  CHECK(std::set{created, first, second, undone, both, removal}.size() == 6);
}

TEST_CASE("published apps are accepted with warnings, without their unknown fields",
          "[gateway][marathon]") {
  World world;
  const char* app = R"({"id": "a", "cmd": "x", "maintainer": "b", "check": {"tcp": {}},
      "fetch": [{"uri": "http://a/b", "c": 1}], "acceptedResourceRoles": ["slave_public"]})";
  const Plan plan = world.read([&](const Reading& reading) {
    return plan_new_app(reading, Json::parse(app), world.options());
  });
  CHECK(std::get<Changes>(plan).notes.size() == 3);
  CHECK(world.create(app).status == 201);
  CHECK_FALSE(world.app("/a").contains("maintainer"));
  CHECK_FALSE(world.app("/a")["fetch"][0].contains("c"));
  CHECK(world.update("/a", app).status == 200);
  CHECK(world.requests().empty());
}

TEST_CASE("an app without a role has no setting that an earlier leader lacks",
          "[gateway][marathon]") {
  World world;
  world.run([&](const Reading& reading) {
    return plan_new_app(reading, Json::parse(R"({"id": "a", "cmd": "x"})"), world.options());
  });

  CHECK(world.read([](const Reading& now) {
    return now.find("/a")->job->spec.stages.front().settings.reserved == ReservedResources::never;
  }));
}

TEST_CASE("an app whose role had no effect gets it only when its roles change",
          "[gateway][marathon]") {
  World world;
  world.run([&](const Reading& reading) {
    Plan plan = plan_new_app(reading, Json::parse(R"({"id": "a", "cmd": "x", "role": "eng"})"),
                             world.options());
    auto* deploy = std::get<Changes>(plan).requests.front().get_if<wire::DeployRequest>();
    deploy->job.stages.front().settings.role.clear();
    deploy->job.stages.front().settings.reserved = ReservedResources::never;
    return plan;
  });
  const auto role_after = [&](const char* update) {
    world.settle();
    REQUIRE(world.update("/a", update).status == 200);
    return world.read(
        [](const Reading& now) { return role_of(now.find("/a")->job->spec.stages.front()); });
  };
  CHECK(role_after(R"({"cmd": "y", "acceptedResourceRoles": ["*"]})") == "*");
  CHECK(role_after(R"({"acceptedResourceRoles": ["*", "eng"]})") == "eng");
}

TEST_CASE("without a note, an app's ports in the automatic range count as assigned",
          "[gateway][marathon]") {
  const bool has_note = GENERATE(false, true);
  World world;
  world.run([&](const Reading& reading) {
    Plan plan =
        plan_new_app(reading, Json::parse(R"({"id": "a", "cmd": "x", "ports": [0, 15000, 25000]})"),
                     world.options());
    auto* deploy = std::get<Changes>(plan).requests.front().get_if<wire::DeployRequest>();
    if (!has_note) REQUIRE(deploy->settings.notes.erase(ports_note) == 1);
    return plan;
  });

  std::set<std::uint32_t> expected{10'000};
  if (!has_note) expected.insert(15'000);
  CHECK(world.read(
      [&](const Reading& now) { return assigned_ports_of(now.find("/a")) == expected; }));
}

TEST_CASE("apps that can serve during a deployment have a stop delay", "[gateway][marathon]") {
  const auto delay_of = [](const std::string& fields) {
    World world;
    REQUIRE(world.create((R"({"id": "a", "cmd": "x", )" + fields + "}").c_str()).status == 201);
    return world.read([](const Reading& reading) {
      return reading.find("/a")->job->spec.stages.front().settings.stop_delay /
             std::chrono::seconds(1);
    });
  };
  CHECK(delay_of(R"("ports": [0])") == 10);
  CHECK(delay_of(R"("ports": [])") == 0);
  CHECK(delay_of(R"("ports": [80], "requirePorts": true)") == 0);
  CHECK(delay_of(R"("labels": {"CLUSTER_STOP_DELAY": "0s"})") == 0);
  CHECK(delay_of(R"("labels": {"CLUSTER_STOP_DELAY": "1m"})") == 60);
}

TEST_CASE("an app does not become resident and lose its volume by accident",
          "[gateway][marathon]") {
  World world;
  world.create(R"({"id": "db", "cmd": "x", "constraints": [["hostname", "CLUSTER", "m1"]],
      "container": {"volumes": [{"containerPath": "data", "persistent": {}}]}})");
  world.settle();
  CHECK_THAT(world.update("/db", R"({"constraints": []})").body,
             Catch::Contains("would begin empty"));
}

TEST_CASE("an app that was converted differently keeps its tasks until they change",
          "[gateway][marathon]") {
  World world;
  const Json app = Json::parse(R"({"id": "a", "container": {"docker": {"image": "i",
      "privileged": true, "parameters": [{"key": "cap-add", "value": "KILL"}]}}})");
  world.run([&](const Reading& reading) {
    Plan plan = plan_new_app(reading, app, world.options());
    wire::AdminBody& body = std::get<Changes>(plan).requests.at(0);
    auto request = body.get<wire::DeployRequest>();
    request.job.stages[0].settings.add_capabilities = {"ALL", "KILL"};
    body = std::move(request);
    return plan;
  });
  const auto settled_stage = [&] {
    world.settle();
    return world.read(
        [](const Reading& reading) { return reading.find("/a")->job->spec.stages[0]; });
  };
  const StageSpec before = settled_stage();

  CHECK(world.update("/a", R"({"upgradeStrategy": {"maximumOverCapacity": 0.5}})").status == 200);
  CHECK(settled_stage().settings == before.settings);
  CHECK(settled_stage().command == before.command);

  world.update("/a", R"({"mem": 64})");
  CHECK(settled_stage().settings.add_capabilities == Ids{"ALL"});
}

}  // namespace cluster::marathon
