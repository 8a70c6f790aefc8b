// The calls that say what a change would do.
#include <utility>

#include "api/wire/service_messages.hpp"
#include "client/jobs/submit.hpp"
#include "client/services/deployments.hpp"
#include "client/start.hpp"

namespace cluster::calls {

Op<ChangePlan> plan_change(Call call, std::optional<JobSpec> given, PlanOptions options,
                           ImagePins pins) {
  if (!given && options.drain.empty())
    co_return Error{Errc::invalid_argument, "name the agents to drain"};
  wire::PlanRequest request{.drain = std::move(options.drain), .show_values = options.show_values};
  if (given) {
    auto spec = scoped_spec(call, *std::move(given));
    if (!spec) co_return spec.error();
    spec = co_await upload_files(call, *std::move(spec), std::string());
    if (!spec) co_return spec.error();
    // These say when a batch begins and ends, not where it runs. A schedule's diff includes them.
    if (spec->schedule.times.empty()) spec->settings = {};
    request.deploy = deploy_request_of(*spec);
    request.deploy->images = std::move(pins);
  }
  co_return co_await call.ask<ChangePlan>(std::move(request));
}

}  // namespace cluster::calls

namespace cluster {

Op<ChangePlan> Client::JobApi::plan(JobSpec spec, PlanOptions options) const {
  return calls::start(client_, calls::plan_change, std::move(spec), std::move(options), {});
}

Op<ChangePlan> Client::AgentApi::plan_drain(std::vector<std::string> agents) const {
  return calls::start(client_, calls::plan_change, std::nullopt,
                      PlanOptions{.drain = std::move(agents)}, {});
}

}  // namespace cluster
