#include "api/lists/json/object_json.hpp"

#include "api/lists/json/json_parts.hpp"
#include "api/lists/lists.hpp"
#include "api/lists/text.hpp"
#include "api/model/service.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/task/task_settings_json.hpp"
#include "base/text/json_text.hpp"
#include "cluster/text.hpp"

namespace cluster {

namespace operators {

std::string command_text(const Command& command) {
  if (!command.shell.empty()) return command.shell;
  std::string text;
  for (const std::string& part : command.argv) {
    const bool is_plain = !part.empty() && part.find_first_of(" \t\n\"'$\\") == std::string::npos;
    text += text.empty() ? "" : " ";
    text += is_plain ? part : "'" + part + "'";
  }
  return text;
}

void add_command(Json& json, const Command& command) {
  json["command"] = command_text(command);
  if (!command.shell.empty()) json["shell"] = command.shell;
  if (!command.argv.empty()) json["argv"] = command.argv;
  json["environment"] = command.environment;
}

Json settings_json(const TaskSettings& settings) {
  return json_from<Json>(to_shown_json(settings));
}

namespace {

Json spec_json(const TaskSpec& spec) {
  Json json;
  add_command(json, spec.command);
  json["labels"] = spec.labels;
  json["kill_grace"] = to_text(spec.kill_grace);
  json["settings"] = settings_json(spec.settings);
  return json;
}

Json time_json(WallTime at) { return at == WallTime() ? Json() : Json(iso_text(at)); }

Json deployment_json(const ServiceRecord& service) {
  if (!service.deployment) return nullptr;
  const ServiceDeployment& deployment = *service.deployment;
  const ServiceVersion* version = find_version(service, deployment.to);
  return {{"from", deployment.from},
          {"to", deployment.to},
          {"state", word_of(deployment.state)},
          {"has_ended", has_ended(deployment.state)},
          {"waits_for", word_of(deployment.waits_for)},
          {"batch", deployment.batch + 1},
          {"batches", version == nullptr ? 1 : version->settings.deployment.batches.size() + 1},
          {"started", time_json(deployment.started_at)},
          {"since", time_json(deployment.state_since)},
          {"ended", time_json(deployment.ended_at)},
          {"message", deployment.message}};
}

Json versions_json(const ServiceRecord& service) {
  const Listing list = versions_of(service, WallTime());
  Json versions = Json::array();
  for (const ServiceVersion& version : service.versions) {
    Json& json = versions.emplace_back(json_of(list, versions.size()));
    json["deployed"] = time_json(version.deployed_at);
    json["outcome"] = to_string(version.outcome);
    if (!version.images.empty()) json["images"] = version.images;
    json["settings"] = json_from<Json>(to_json(version.settings));
  }
  return versions;
}

}  // namespace

std::string text_of(const Json& json) { return printed(json); }

void add_exit(Json& json, const std::optional<TaskExit>& exit) {
  if (!exit) return;
  json["exit"] = exit->signal != 0 ? 128 + exit->signal : exit->code;
  if (exit->signal != 0) json["signal"] = exit->signal;
}

Json step_json(const TaskDetails::Step& step) {
  return {{"state", to_string(step.state)}, {"at", iso_text(step.at)}};
}

Json task_json(const wire::TaskRow& row) {
  Json json = row_json(wire::TaskRows{{row}});
  add_exit(json, row.status.exit);
  if (const auto& totals = row.status.totals) {
    json["memory_peak_bytes"] = totals->memory_peak_bytes;
    json["cpu_seconds"] = std::chrono::duration<double>(totals->cpu_time).count();
  }
  if (!row.status.message.empty()) json["message"] = row.status.message;
  if (!row.status.data.empty()) json["data_bytes"] = row.status.data.size();
  return json;
}

Json json_of(const wire::AgentRow& agent) {
  Json json = json_of(agent.record);
  json.update(row_json(wire::AgentRows{{agent}}));
  json["total"] = agent.record.total.to_string();
  json["used"] = agent.used.to_string();
  json["problems"] = list_json(agent.problems, [](const wire::AgentProblem& problem) {
    return Json{{"kind", problem.kind},
                {"message", problem.message},
                {"blocks_launches", problem.blocks_launches}};
  });
  json["features"] = list_json(agent.features, [](const AgentFeature& feature) {
    return Json{{"feature", feature.name},
                {"supported", feature.missing.empty()},
                {"why", feature.missing}};
  });
  return json;
}

Json json_of(const wire::FrameworkRow& framework) {
  Json json = json_of(framework.record);
  json.update(row_json(wire::FrameworkRows{{framework}}));
  if (framework.record.failover_timeout == Duration::max()) json["failover_timeout"] = "forever";
  return json;
}

Json json_of(const wire::TaskAnswer& answer) {
  Json json = task_json(answer.row);
  json["role"] = answer.role;
  json["steps"] = list_json(answer.steps, step_json);
  json["spans"] = list_json(answer.spans, [](const wire::TaskSpan& span) {
    return Json{
        {"name", span.name}, {"begins", iso_text(span.begins)}, {"ends", iso_text(span.ends)}};
  });
  json["containers"] = Json::array();
  json["spec"] = nullptr;
  if (const auto spec = wire::decode_task_spec(answer.spec.view()); !answer.spec.empty() && spec) {
    json["spec"] = spec_json(*spec);
    json["containers"] = list_json(spec->settings.containers,
                                   [](const TaskContainer& container) { return container.name; });
  }
  return json;
}

Json json_of(const ServiceRecord& service) {
  Json json = row_json(wire::ServiceRows{{{.record = service}}});
  for (const char* of_others : {"running", "ready", "counts", "role", "class", "priority"}) {
    json.erase(of_others);
  }
  json["is_stopping"] = service.is_stopping;
  // Masters of this version cannot change such a service.
  json["is_newer"] = !service.newer.empty();
  json["deployment"] = deployment_json(service);
  json["versions"] = versions_json(service);
  json["decisions"] = list_json(service.decisions, [](const ScalingDecision& decision) {
    return Json{{"at", time_json(decision.at)},
                {"from", decision.from},
                {"to", decision.to},
                {"why", decision.why}};
  });
  return json;
}

Json json_of(const wire::ServiceRow& service) {
  Json json = row_json(wire::ServiceRows{{service}});
  json.update(json_of(service.record));
  return json;
}

}  // namespace operators
}  // namespace cluster
