#include "node/gateway/web/lists/objects.hpp"

#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/lists/json/object_json.hpp"
#include "api/lists/text.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "base/text/json_text.hpp"
#include "master/state/revisions.hpp"

namespace cluster::gateway {
namespace {

using operators::iso_text;
using operators::json_of;
using operators::text_of;

double seconds_in(Duration time) { return std::chrono::duration<double>(time).count(); }

}  // namespace

std::string object_json(const wire::AgentRow& agent) {
  operators::Json json = json_of(agent);
  json["revision"] = registry::revision_of(agent.record);
  return text_of(json);
}
std::string object_json(const wire::FrameworkRow& framework) { return text_of(json_of(framework)); }
std::string object_json(const wire::ServiceRow& service) {
  operators::Json json = json_of(service);
  json["revision"] = service.revision;
  return text_of(json);
}
std::string object_json(const wire::TaskAnswer& task) {
  operators::Json json = json_of(task);
  const Bytes& result = task.row.status.data;
  if (task.row.job && !result.empty()) json["result"] = std::string(result.view());
  return text_of(json);
}

Result<std::string> answer_json(const wire::AdminBody& answer, const std::string& done) {
  if (answer.is<wire::Done>()) return done;
  if (const auto* deployed = answer.get_if<wire::Deployed>()) {
    auto json = json_from<nlohmann::ordered_json>(done);
    json["version"] = deployed->version;
    if (!deployed->warnings.empty()) json["warnings"] = deployed->warnings;
    return text_of(json);
  }
  if (const auto* schedules = answer.get_if<wire::ScheduleRows>()) {
    if (schedules->rows.empty() || schedules->rows.front().record.runs.empty()) return done;
    return text_of({{"id", schedules->rows.front().record.runs.back()}});
  }
  if (const auto* job = answer.get_if<wire::JobAnswer>()) {
    return text_of(json_of(job->job, {.tasks = false, .settings = true, .commands = true}));
  }
  if (const auto* token = answer.get_if<wire::TokenAnswer>()) {
    return text_of({{"id", token->id}, {"token", token->token}});
  }
  if (const auto* plan = answer.get_if<wire::PlanAnswer>()) return operators::to_json(*plan);
  if (const auto* explanation = answer.get_if<wire::Explanation>()) {
    return operators::to_json(*explanation);
  }
  if (const auto* failure = answer.get_if<wire::Failure>()) return failure->error;
  return Error{Errc::no_leader, "this master has stopped leading"};
}

std::string usage_json(const TaskUsage& usage, const std::string& hostname) {
  std::string text;
  JsonWriter out(text);
  out.open_object();
  out.field("task", usage.task.value());
  out.field("framework", usage.framework.value());
  out.field("name", usage.name);
  out.field("job", usage.job.value());
  out.field("hostname", hostname);
  out.field("at", iso_text(usage.at));
  out.field("cpus", usage.resources.cpus().to_double());
  out.field("cpu_seconds", seconds_in(usage.cpu_user + usage.cpu_system));
  out.field("throttled_seconds", seconds_in(usage.cpu_throttled));
  out.field("memory_bytes", usage.memory_bytes);
  out.field("memory_limit_bytes", usage.memory_limit_bytes);
  out.field("processes", usage.processes);
  out.field("threads", usage.threads);
  out.field("read_bytes", usage.read_bytes);
  out.field("written_bytes", usage.written_bytes);
  if (usage.network) {
    out.field("received_bytes", usage.network->received_bytes);
    out.field("sent_bytes", usage.network->sent_bytes);
  }
  if (usage.pressure) {
    out.field("cpu_pressure", usage.pressure->cpu);
    out.field("memory_pressure", usage.pressure->memory);
    out.field("io_pressure", usage.pressure->io);
  }
  out.close_object();
  return text;
}

}  // namespace cluster::gateway
