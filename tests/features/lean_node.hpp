// A real node with some features, which is a cluster's only member and agent.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "cluster/client.hpp"
#include "cluster/node.hpp"
#include "tests/unit/client/results.hpp"
#include "tests/unit/sockets.hpp"

namespace cluster::test {

inline JobSpec spec_of(const std::string& text) { return value_of(JobSpec::parse(text)); }

inline constexpr const char* web_service = R"(
  name = "web"
  kind = "service"
  shell = "exec tail -f /dev/null"
  deployment = { healthy_for = "0s" }
)";
inline constexpr const char* nightly_report = R"(
  name = "report"
  shell = "echo -n sent > $CLUSTER_RESULT"
  schedule = "0 2 * * *"
)";

class LeanNode {
 public:
  LeanNode() {
    REQUIRE(::mkdtemp(folder.data()) != nullptr);
    options.directory = folder + "/node";
    options.listen = {.host = "127.0.0.1", .port = free_port()};
    options.formation = Formation::single();
    options.service_addresses = "none";
    options.agent.emplace().supervisor = CLUSTER_TEST_SUPERVISOR;
  }
  LeanNode(const LeanNode&) = delete;
  LeanNode& operator=(const LeanNode&) = delete;
  ~LeanNode() {
    if (node) static_cast<void>(node->stop_agent(true).get());
    node.reset();
    std::error_code ignored;
    std::filesystem::remove_all(folder, ignored);
  }

  // Closes the node first if it is open. Its tasks keep running.
  Result<Node> try_open(const std::vector<NodeFeature>& features) {
    node.reset();
    runtimes_.push_back(options.enrollment ? Runtime::threads({})
                                           : Runtime::threads({.security = Insecure{}}));
    return Node::open_with(runtimes_.back(), options, features);
  }

  Client open(const std::vector<NodeFeature>& features) {
    Node& opened = node.emplace(value_of(try_open(features)));
    value_of(opened.wait_until_serving());
    return opened.client().with({.timeout = std::chrono::minutes(1)});
  }

  std::string folder = std::filesystem::temp_directory_path() / "cluster-feature-XXXXXX";
  NodeOptions options;
  std::optional<Node> node;

 private:
  std::vector<Runtime> runtimes_;
};

// Returns what the job's first task has written to $CLUSTER_RESULT.
inline std::string result_of(const Client& client, Op<JobHandle> started) {
  const JobInfo job = value_of(client.job_api().wait(value_of(std::move(started))));
  INFO(job.message);
  REQUIRE(job.state == JobState::succeeded);
  return std::string(value_of(client.job_api().results(job.id)).results.at(0).result.view());
}

inline std::string run_job(const Client& client, const std::string& text) {
  return result_of(client, client.job_api().submit(spec_of("name = 'job'\n" + text)));
}

inline ServiceInfo deploy_web(const Client& client, const std::string& more = {}) {
  const auto services = client.service_api();
  return value_of(services.wait(value_of(services.deploy(spec_of(web_service + more))))).service;
}

}  // namespace cluster::test
