#include "node/gateway/web/lists/objects.hpp"

#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/lists/json/object_json.hpp"
#include "api/lists/tables.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "base/text/json_text.hpp"
#include "node/gateway/web/response_tables.hpp"

namespace cluster::gateway {

struct UsageResponse : TaskUsage {
  std::string hostname;
};

namespace {

using operators::json_of;
using operators::text_of;

double seconds_in(Duration time) { return std::chrono::duration<double>(time).count(); }

}  // namespace

const FieldTable<std::string>& created_table() {
  using Row = std::string;
  static const auto& table = *new FieldTable<Row>("Created", "Names what a change has created.",
                                                  {{"id", std::identity()}});
  return table;
}

const FieldTable<SubmittedResponse>& submitted_table() {
  using Row = SubmittedResponse;
  static const auto& table = *new FieldTable<Row>(
      "Submitted", "The id of the job, or the name of the schedule.",
      {{"id", &Row::id, omit_empty}, {"schedule", &Row::schedule, omit_empty}});
  return table;
}

const FieldTable<Deployment>& deployed_table() {
  using Row = Deployment;
  static const auto& table = *new FieldTable<Row>(
      "DeployedVersion", "The version that a service has, or that is being deployed.",
      {{"name", &Row::service},
       {"version", &Row::version},
       {"warnings", &Row::warnings, omit_empty}});
  return table;
}

const FieldTable<NewToken>& created_token_table() {
  using Row = NewToken;
  static const auto& table = *new FieldTable<Row>("CreatedToken", "The token is not shown again.",
                                                  {{"id", &Row::id}, {"token", &Row::token}});
  return table;
}

const FieldTable<UsageResponse>& usage_table() {
  using Row = UsageResponse;
  const OnlyIf has_network([](const Row& row) { return row.network.has_value(); });
  const OnlyIf has_pressure([](const Row& row) { return row.pressure.has_value(); });
  static const auto& table = *new FieldTable<Row>(
      "UsageSample", "What a task has used so far.",
      {{"task", &Row::task},
       {"framework", &Row::framework},
       {"name", &Row::name},
       {"job", &Row::job},
       {"hostname", &Row::hostname},
       {"at", &Row::at},
       {"cpus", [](const Row& row) { return row.resources.cpus(); }},
       {"cpu_seconds", [](const Row& row) { return seconds_in(row.cpu_user + row.cpu_system); }},
       {"throttled_seconds", [](const Row& row) { return seconds_in(row.cpu_throttled); }},
       {"memory_bytes", &Row::memory_bytes},
       {"memory_limit_bytes", &Row::memory_limit_bytes},
       {"processes", &Row::processes},
       {"threads", &Row::threads},
       {"read_bytes", &Row::read_bytes},
       {"written_bytes", &Row::written_bytes},
       {"received_bytes", [](const Row& row) { return row.network->received_bytes; }, has_network},
       {"sent_bytes", [](const Row& row) { return row.network->sent_bytes; }, has_network},
       {"cpu_pressure", [](const Row& row) { return row.pressure->cpu; }, has_pressure},
       {"memory_pressure", [](const Row& row) { return row.pressure->memory; }, has_pressure},
       {"io_pressure", [](const Row& row) { return row.pressure->io; }, has_pressure}});
  return table;
}

std::string object_json(const wire::AgentRow& agent) { return text_of(json_of(agent)); }
std::string object_json(const wire::FrameworkRow& framework) { return text_of(json_of(framework)); }
std::string object_json(const wire::ServiceRow& service) { return text_of(json_of(service)); }
std::string object_json(const wire::TaskAnswer& task) {
  return operators::task_details_table().json(task);
}

Result<std::string> answer_json(const wire::AdminBody& answer) {
  if (const auto* task = answer.get_if<wire::TaskAnswer>()) return object_json(*task);
  if (const auto* job = answer.get_if<wire::JobAnswer>()) {
    return text_of(json_of(job->job, {.tasks = false, .settings = true, .commands = true}));
  }

  if (const auto* plan = answer.get_if<wire::PlanAnswer>()) return operators::to_json(*plan);
  if (const auto* explanation = answer.get_if<wire::Explanation>()) {
    return operators::to_json(*explanation);
  }
  if (const auto* failure = answer.get_if<wire::Failure>()) return failure->error;
  return Error{Errc::no_leader, "this master has stopped leading"};
}

std::string usage_json(const TaskUsage& usage, const std::string& hostname) {
  return usage_table().short_json({usage, hostname});
}

}  // namespace cluster::gateway
