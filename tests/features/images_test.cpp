#include <algorithm>

#include "tests/features/lean_node.hpp"

namespace cluster::test {

TEST_CASE("with only that feature, the agent tries to load the image of a job", "[features]") {
  LeanNode lean;
  const Client client = lean.open({NodeFeature::images()});

  CHECK(run_job(client, "shell = 'echo -n plain > $CLUSTER_RESULT'") == "plain");
  value_of(client.image_api().release("cluster://app@sha256:" + std::string(64, 'a')));
  const auto features = value_of(client.agent_api().list()).at(0).features;
  const auto image = std::ranges::find(features, "image", &AgentFeature::name);
  REQUIRE(image != features.end());
  REQUIRE(image->missing.find("cluster::node_") == std::string::npos);
  if (!image->missing.empty()) {
    MARK_SKIPPED(image->missing);
    return;
  }

  const std::string layout = lean.folder + "/no-layout";
  const JobSpec job = spec_of("name = 'boxed'\nshell = 'true'\nimage = 'oci:" + layout + "'");
  const JobInfo ended = value_of(client.job_api().wait(value_of(client.job_api().submit(job))));

  INFO(ended.message);
  CHECK(ended.state == JobState::failed);
  CHECK(ended.message.find(layout) != std::string::npos);
}

}  // namespace cluster::test
