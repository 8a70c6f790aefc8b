// Stops, starts and renews the services of an application, also while messages are lost.
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/model/image_volumes.hpp"
#include "api/wire/resource_messages.hpp"
#include "client/teams/service_order.hpp"
#include "tests/unit/client/lossy_call.hpp"

namespace cluster::test {
namespace {

struct LayeredApplication {
  using Names = std::vector<std::string>;

  LayeredApplication() {
    for (const std::string name : {"db", "api", "web"}) {
      ApplicationJob job{.spec = value_of(JobSpec::parse("name = '" + name + R"('
          kind = "service"
          shell = "exec sleep 600"
          deployment = { healthy_for = "1ms" })"))};
      if (!spec.jobs.empty()) job.after = {{.name = spec.jobs.back().spec.name}};
      spec.jobs.push_back(job);
    }
  }

  Result<void> deploy(const Client& by, const ApplicationOptions& options = {}) const {
    for (auto events = by.application_api().deploy(spec, options);;) {
      const auto event = events.next().get();
      if (!event) return event.error();
      if (!*event) return {};
    }
  }

  template <class Operation>
  void repeat_with_losses(std::mt19937& random, Operation operation) {
    for (int attempt = 0;; ++attempt) {
      REQUIRE(attempt < 100);
      const auto call = std::make_shared<LossyCall>(random());
      const bool is_done = static_cast<bool>(
          operation(intercepted_client(cluster, std::bind_front(&LossyCall::send, call))
                        .with({.cancel = call->stop.get_token()})));
      losses += call->losses;
      if (is_done) return;
    }
  }

  EmbeddedCluster cluster;
  Client client = cluster.connect().with_project("shop");
  ApplicationSpec spec{.project = "shop"};
  int losses = 0;
};

TEST_CASE("services in a cycle of notes do not wait for each other", "[client][projects]") {
  const calls::ServiceOrder order(
      {{"application.after.a", "b=ready db"}, {"application.after.b", "a=unknown"}}, {});

  CHECK(order.all_dependencies("b") == std::set<std::string>{"db"});
  CHECK(order.dependencies("b").empty());
}

TEST_CASE_METHOD(LayeredApplication, "a shutdown restores only what it has stopped", "[client]") {
  value_of(deploy(client));

  CHECK(value_of(client.project_api().stop("shop", {.services = {"web"}})).changed == Names{"web"});
  CHECK(value_of(client.project_api().stop("shop", {.shutdown = true})).changed == Names{"api"});
  CHECK(value_of(client.project_api().start("shop", {.shutdown = true})).changed == Names{"api"});
  CHECK(value_of(client.project_api().stop("shop")).changed == Names{"api", "db"});
  CHECK(value_of(client.service_api().scaling("db")).decisions.back().cause ==
        ScalingCause::project_stop);
  CHECK(value_of(client.project_api().start("shop", {.services = {"api"}})).changed ==
        Names{"db", "api"});
  CHECK(error_of(client.project_api().stop("shop", {.services = {"ghost"}})).code ==
        Errc::not_found);
}

TEST_CASE_METHOD(LayeredApplication, "a stop and a start warn of an unknown order", "[client]") {
  value_of(deploy(client));
  // Release 1.0 writes no such notes.
  for (const std::string name : {"db", "api", "web"})
    value_of(client.project_api().change("shop", {.notes = {{"application.after." + name, ""}}}));

  const Names warnings = value_of(client.project_api().stop("shop")).warnings;

  REQUIRE(warnings.size() == 1);
  CHECK(warnings.front().starts_with("any `depends_on` of api, db, web is ignored"));
  CHECK(value_of(client.project_api().start("shop")).warnings == warnings);
  value_of(deploy(client));
  CHECK(value_of(client.project_api().stop("shop")).warnings.empty());
}

TEST_CASE_METHOD(LayeredApplication, "a stop fails if a service keeps running", "[client]") {
  spec.jobs.back().spec.service_settings.every_agent = true;
  value_of(deploy(client));

  CHECK_THAT(error_of(client.project_api().stop("shop")).context,
             Catch::Contains("web: it has every_agent"));

  CHECK(value_of(client.with_project("shop").service_api().get("db")).instances == 0);
}

TEST_CASE_METHOD(LayeredApplication, "a start leaves a service that was scaled to 0", "[client]") {
  value_of(deploy(client));
  value_of(client.project_api().stop("shop", {.services = {"web", "api"}}));
  value_of(deploy(client, {.only = {"api"}}));
  value_of(client.service_api().scale("web", 2));
  for (const char* name : {"web", "api"}) value_of(client.service_api().scale(name, 0));

  CHECK(value_of(client.project_api().start("shop")).changed.empty());
}

TEST_CASE_METHOD(LayeredApplication, "under random faults a start undoes a stop", "[client]") {
  const auto seed = GENERATE(range(1U, 3U));
  CAPTURE(seed);
  std::mt19937 random(seed);
  value_of(deploy(client));
  value_of(client.service_api().scale("web", 2));
  for (const std::string name : {"active", "paused"}) {
    value_of(client.schedule_api().set(
        value_of(JobSpec::parse("name = '" + name + "'\nshell = 'true'\nschedule = '@yearly'"))));
  }
  value_of(client.schedule_api().pause("paused"));

  repeat_with_losses(random, [](const Client& by) { return by.project_api().stop("shop").get(); });
  CHECK(value_of(client.task_api().list({.open_only = true})).empty());
  CHECK(value_of(client.schedule_api().get("active")).is_paused);
  repeat_with_losses(random, [](const Client& by) { return by.project_api().start("shop").get(); });

  CHECK(losses > 0);
  CHECK(value_of(client.service_api().get("db")).ready == 1);
  CHECK(value_of(client.service_api().get("web")).instances == 2);
  CHECK_FALSE(value_of(client.schedule_api().get("active")).is_paused);
  CHECK(value_of(client.schedule_api().get("paused")).is_paused);
}

TEST_CASE_METHOD(LayeredApplication, "under random faults a renewal deletes only anonymous volumes",
                 "[client]") {
  const auto seed = GENERATE(range(1U, 3U));
  CAPTURE(seed);
  std::mt19937 random(seed);
  spec.jobs.pop_back();
  for (ApplicationJob& job : spec.jobs) {
    const std::string& name = job.spec.name;
    job.spec.stages[0].settings.volumes = {
        {.kind = VolumeKind::persistent, .source = anonymous_volume(name, "/a"), .target = "/a"},
        {.kind = VolumeKind::persistent, .source = name + "-b-123456", .target = "/b"}};
  }
  value_of(deploy(client));
  const auto shell = [&](const char* service, const char* line) {
    return std::string(value_of(client.exec_api().run(service, {"sh", "-c", line})).output.view());
  };
  for (const char* service : {"db", "api"}) shell(service, "touch a/f b/f");

  while (losses < 3) {
    repeat_with_losses(random, [&](const Client& by) {
      return deploy(by, {.only = {"api"}, .renew_anonymous_volumes = true});
    });
  }

  CHECK(shell("api", "echo ?/f") == "b/f\n");
  CHECK(shell("db", "echo ?/f") == "a/f b/f\n");
}

TEST_CASE_METHOD(LayeredApplication, "a batch gets a digest only if all agents accept it",
                 "[client]") {
  const bool accepts = GENERATE(false, true);
  const std::string image = "localhost/tool:1";
  const std::string digest = "sha256:" + std::string(64, 'a');
  spec.jobs.resize(1);
  spec.jobs[0].keeps_image = true;
  spec.jobs[0].spec.stages[0].settings.image = image;
  const Client by = intercepted_client(cluster, [&](admin::Envelope request,
                                                    calls::Backend& network) {
    if (request.body.get_if<wire::PlanRequest>() != nullptr)
      return Op<wire::AdminBody>::ready(
          wire::AdminBody(ChangePlan{.image_digests = {{image, digest}}}));
    if (request.body.get_if<wire::GetAgents>() == nullptr) return network.send(std::move(request));
    wire::AgentRows agents;
    agents.rows.emplace_back().connected = true;
    agents.rows[0].record.hostname = "own";
    agents.rows[0].features = {{"image"}, {"image.digests", accepts ? "" : "it has its own store"}};
    return Op<wire::AdminBody>::ready(wire::AdminBody(agents));
  });

  std::string used;
  auto events = by.application_api().deploy(spec, {.force = true, .one_time = "db"});
  while (const auto event = value_of(events.next())) {
    if (event->batch) used = event->batch->stages[0].settings.image;
  }

  CHECK(used == (accepts ? image + "@" + digest : image));
}

}  // namespace
}  // namespace cluster::test
