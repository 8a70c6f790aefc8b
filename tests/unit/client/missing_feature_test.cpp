#include "client/lookups/missing_feature.hpp"

#include <utility>

#include "api/model/feature_set.hpp"
#include "api/wire/pool_messages.hpp"
#include "api/wire/project_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "tests/catch.hpp"
#include "tests/unit/client/intercepted_client.hpp"

namespace cluster::test {
namespace {

Error lean_leader_error() { return missing_feature_error("the leader", FeatureId::services); }

Op<wire::AdminBody> refuse_feature_queries(admin::Envelope request, calls::Backend& network) {
  const wire::AdminBody& body = request.body;
  if (body.is<wire::GetServices>() || body.is<wire::GetInstances>() ||
      body.is<wire::GetSchedules>() || body.is<wire::GetProjects>() || body.is<wire::GetPools>())
    return Op<wire::AdminBody>::ready(lean_leader_error());
  return network.send(std::move(request));
}

TEST_CASE("the calls of a feature that the leader lacks fail with its error", "[client]") {
  EmbeddedCluster cluster(1, 0);
  value_of(cluster.connect().project_api().create("shop"));
  const Client client = intercepted_client(cluster, refuse_feature_queries);

  CHECK(calls::is_feature_missing(error_of(client.service_api().list())));
  CHECK(error_of(client.service_api().get("web")) == lean_leader_error());
  CHECK(error_of(client.schedule_api().list()) == lean_leader_error());
  CHECK(error_of(client.project_api().list()) == lean_leader_error());
}

TEST_CASE("calls that only consult a feature work with a leader that lacks it", "[client]") {
  EmbeddedCluster cluster;
  value_of(cluster.connect().project_api().create("shop"));
  const Client client = intercepted_client(cluster, refuse_feature_queries);

  CHECK(value_of(client.job_api().resolve_name("web")) == "web");
  CHECK(error_of(client.task_api().get("web")).code == Errc::not_found);
  CHECK(error_of(client.job_api().spec("web")).code == Errc::not_found);
  for (const Finding& finding : value_of(client.monitoring_api().diagnose()))
    CHECK(finding.what.find("lacks the feature") == finding.what.npos);
}

}  // namespace
}  // namespace cluster::test
