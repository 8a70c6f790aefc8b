// Tests the calls of `Client` about services.
#include "tests/unit/client/embedded_cluster.hpp"

namespace cluster::test {
namespace {

constexpr const char* web_job_file =
    "name = 'web'\nkind = 'service'\nshell = 'exec sleep 600'\nstop_delay = '0s'\n"
    "[deployment]\nhealthy_for = '0s'";

TEST_CASE("a service is deployed, changed, rolled back and removed", "[client][services]") {
  EmbeddedCluster cluster;
  Node& node = cluster.nodes[0];
  const char* text = web_job_file;

  auto client = node.client();
  auto deployment =
      client.service_api().deploy(cluster::JobSpec::parse(text).value()).get().value();
  client.service_api().wait(deployment).get().value();
  client.service_api().scale("web", 5).get().value();

  CHECK(value_of(client.service_api().wait(value_of(client.service_api().scale("web", 2))))
            .service.ready == 2);
  JobSpec spec = value_of(client.service_api().spec("web"));
  CHECK(value_of(client.service_api().deploy(spec)).is_unchanged);
  spec.stages[0].command.shell = "exec sleep 601";
  spec.service_settings.deployment.batches = {"1"};
  spec.service_settings.deployment.is_manual = true;
  CHECK_FALSE(value_of(client.job_api().plan(spec)).steps.empty());
  const Deployment canary = value_of(client.service_api().deploy(spec));
  CHECK(value_of(client.service_api().wait(canary)).outcome == DeploymentOutcome::paused);
  CHECK(value_of(client.service_api().wait(deployment)).outcome == DeploymentOutcome::reached);

  CHECK(value_of(client.service_api().wait(value_of(client.service_api().cancel_deployment("web"))))
            .service.version == 1);
  CHECK(error_of(client.service_api().wait(canary)).code == Errc::failed);
  CHECK(value_of(client.service_api().spec("web")).stages.at(0).command.shell == "exec sleep 600");

  auto lists = client.service_api().watch_instances({.service = "web"});
  const auto is_empty = [&] { return value_of(lists.next()).value().empty(); };
  CHECK_FALSE(is_empty());
  value_of(client.service_api().wait(value_of(client.service_api().remove("web"))));
  while (!is_empty()) {
  }
  CHECK(error_of(client.service_api().get("web")).code == Errc::not_found);
}

TEST_CASE("waits continue when the leader is lost", "[client][services]") {
  EmbeddedCluster cluster(3);
  const Client client = cluster.connect();
  // Its requests may give up before an election ends.
  const Client hasty = value_of(Client::connect(
      cluster.runtime, {.masters = cluster.endpoints, .timeout = std::chrono::milliseconds(200)}));
  JobSpec spec = value_of(JobSpec::parse(web_job_file));
  JobSpec front = spec;
  front.name = "front";
  front.service_settings.depends_on = {"web"};
  auto deployed = hasty.service_api().wait(value_of(client.service_api().deploy(front)));
  const JobHandle job = value_of(client.job_api().submit({.stages = spec.stages}));
  auto ended = hasty.job_api().wait(job);

  cluster.nodes[cluster.leader()].close();
  value_of(client.service_api().deploy(spec));
  value_of(client.job_api().stop(job.id));

  const auto deployed_result = value_of(std::move(deployed));
  CHECK(deployed_result.service.version == 1);
  const auto ended_result = value_of(std::move(ended));
  CHECK(ended_result.state == JobState::stopped);
}

}  // namespace

}  // namespace cluster::test
