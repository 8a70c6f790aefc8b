// Three copies of this program form a cluster, deploy two versions of a service, scale it, and run
// a scheduled batch. All copies take the same steps, and idempotency keys apply each step once, so
// any one of them may be killed. Start each with the same CLUSTER_SECRET and its own address first;
// Enter ends it:
//   deploy 127.0.0.1:7001 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003
#include <cluster/client.hpp>
#include <cluster/node.hpp>
#include <iostream>

const char* const web_file = R"(
  name = "web"
  kind = "service"
  instances = 2
  shell = "echo serving version $VERSION; exec sleep 600"
  deployment = { healthy_for = "1s" }
)";

int main(int argc, char** argv) try {
  if (argc != 3) return std::cerr << "deploy OWN_ADDRESS ALL_ADDRESSES\n", 2;
  const cluster::NodeOptions options{
      .directory = std::string("deploy.") + argv[1],
      .listen = cluster::parse_endpoint(argv[1]).value(),
      .agent = cluster::AgentOptions{},
      .enrollment = {.secret = cluster::secret_from_environment(), .peers = argv[2]}};
  auto runtime = cluster::Runtime::threads();
  auto node = cluster::Node::open(runtime, options).value();
  const auto client = node.client();
  const auto services = client.service_api();

  auto web = cluster::JobSpec::parse(web_file).value();
  for (const std::string version : {"1", "2"}) {
    web.stages[0].command.environment["VERSION"] = version;
    auto deployment = services.deploy(web, {.idempotency_key = "web-" + version}).get().value();
    std::cout << (node.status().leadership.is_self ? "leader" : "follower")
              << ": deploying version " << deployment.version << std::endl;
    services.wait(deployment).get().value();
  }
  auto scaled = services.scale("web", 5, {.idempotency_key = "scale"}).get().value();
  const auto progress = services.wait(scaled).get().value();
  std::cout << progress.service.ready << " instances ready" << std::endl;

  cluster::JobSpec report{.name = "report", .schedule = {.times = "0 2 * * *"}};
  report.stages.push_back({.command = {.shell = "echo report of $CLUSTER_JOB"}});
  const auto schedules = client.schedule_api();
  schedules.set(report, {.idempotency_key = "schedule"}).get().value();
  auto run = schedules.run("report", {.idempotency_key = "first run"}).get().value();
  auto logs = client.task_api().logs(run.id, {.follow = true});
  while (auto event = logs.next().get().value()) std::cout << event->data.view();

  std::cout << "done" << std::endl;
  std::cin.get();
  node.stop_agent(true).get().value();  // Without this, the tasks would continue.
} catch (const cluster::Exception& error) {
  return std::cerr << error.what() << "\n", 1;
}
