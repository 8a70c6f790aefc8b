#include "node/gateway/web/calls/changes.hpp"

#include <utility>

#include "base/field_json.hpp"
#include "cluster/client/json.hpp"
#include "node/gateway/web/lists/objects.hpp"

namespace cluster::gateway {

void call_change(const Client& client, WebChange change,
                 std::function<void(Result<std::string>)> done) {
  if (change.method == "plan") {
    const PlanOptions options = *record_from_json<PlanOptions>(change.arguments);
    auto plan = change.job ? client.job_api().plan(*std::move(change.job), options)
                           : client.agent_api().plan_drain(options.drain);
    return plan.then([done](Result<ChangePlan> result) {
      done(result ? answer_json(*std::move(result)) : result.error());
    });
  }
  const auto on_json = [done, respond = change.respond](const Result<std::string>& result) {
    done(!result ? result : respond != nullptr ? respond(*result) : std::string("{}"));
  };
  if (!change.job) {
    auto arguments = json_from<fields::Json>(change.arguments);
    arguments.update(json_from<fields::Json>(record_to_json(change.options)));
    return call_json(client, change.method, printed(arguments)).then(on_json);
  }
  const auto on_record = [on_json](const auto& result) {
    on_json(result ? Result<std::string>(record_to_json(*result)) : result.error());
  };
  JobSpec job = *std::move(change.job);
  if (change.method == "submit")
    return client.job_api().submit(std::move(job), change.options).then(on_record);
  if (change.method == "deploy")
    return client.service_api().deploy(std::move(job), change.options).then(on_record);
  client.schedule_api()
      .set(std::move(job), change.options)
      .then([on_record](Result<ScheduleInfo> stored) {
        if (stored) stored->spec = {};  // It may be large, and no response has it.
        on_record(stored);
      });
}

}  // namespace cluster::gateway
