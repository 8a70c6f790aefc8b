#include "node/gateway/web/change_json.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "api/jobfile/job_file.hpp"
#include "api/lists/amounts.hpp"
#include "api/model/project_scope.hpp"
#include "base/check.hpp"
#include "base/field_json.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/client/json.hpp"
#include "node/gateway/web/response_tables.hpp"
#include "node/gateway/web/routes.hpp"
#include "node/gateway/web/routes/bodies.hpp"
#include "runtime/http/parameters.hpp"

namespace cluster::gateway {
namespace {

constexpr std::size_t job_file_size_max = 4u << 20;

Error invalid(std::string what) { return {Errc::invalid_argument, std::move(what)}; }

template <class Body>
Result<Body> read_body(const WebCall& call) {
  Body body;
  if (call.request.body.empty()) return body;
  auto object = fields::parse_object(call.request.body, "the request's fields");
  if (!object) return std::move(object).error();
  fields::Reader reader("field");
  reader.read(*object, body);
  if (reader.problem.empty()) return body;
  return invalid((reader.place.empty() ? "" : reader.place + ": ") + reader.problem);
}

// The path names the object between its kind and the action.
WebChange call_on_object(const WebCall& call, std::string_view method,
                         fields::Json arguments = fields::Json::object()) {
  const ApiMethod* described = api_description().find(method);
  CLUSTER_CHECK(described != nullptr, "a route names a method of Client", method);
  arguments[described->parameters.front().name] =
      call.path[1] + (call.path.size() > 3 ? "/" + call.path[2] : "");
  return {.method = method, .arguments = printed(arguments)};
}

template <class Record>
Record result_as(const std::string& result) {
  auto record = record_from_json<Record>(result);
  return record ? *std::move(record) : Record();
}

std::string field_of_result(const std::string& result, const char* name) {
  return json_from<fields::Json>(result).value(name, "");
}

std::string created_json(const std::string& result) {
  return created_table().json(field_of_result(result, "id"));
}

std::string deployed_json(const std::string& result) {
  return deployed_table().json(result_as<Deployment>(result));
}

Result<JobSpec> job_file_in(const WebCall& call, const ReadJobFile& read_job) {
  if (!read_job) return Error{Errc::unsupported, "this master cannot read job files"};
  if (call.request.body.size() > job_file_size_max) {
    return Error{Errc::too_large, "a job file has at most 4 MiB"};
  }
  auto file = read_job(call.request.body, job_parameters_of(call));
  if (!file) return std::move(file).error();
  file->job.service_settings = std::move(file->settings);
  file->job.schedule = std::move(file->schedule);
  return qualified(std::move(file->job), call.parameter("project"));
}

}  // namespace

Result<wire::DeployRequest> parse_posted_job(std::string_view text,
                                             const std::map<std::string, std::string>& parameters) {
  // Jobs may have any name. Those of services are checked when they are deployed.
  auto file = jobfile::parse_job_file(text, "job", jobfile::JobUse::any, parameters);
  if (!file) return std::move(file).error();
  file->job.host_network_stages = std::move(file->host_network_stages);
  return wire::DeployRequest{.job = std::move(file->job),
                             .settings = std::move(file->service),
                             .schedule = std::move(file->schedule)};
}

std::map<std::string, std::string> job_parameters_of(const WebCall& call) {
  constexpr std::string_view prefix = "param.";
  std::map<std::string, std::string> parameters;
  for (const auto& [name, value] : call.request.parameters) {
    if (name.starts_with(prefix)) parameters.emplace(name.substr(prefix.size()), value);
  }
  return parameters;
}

Result<void> expect_no_fields(const WebCall& call) {
  if (call.request.body.empty()) return {};
  const auto object = fields::parse_object(call.request.body, "the request's fields");
  if (object && object->empty()) return {};
  return invalid(call.request.path + " takes no fields; send an empty body");
}

Result<WebChange> action_on_object(const WebCall& call, std::string_view method) {
  if (auto empty = expect_no_fields(call); !empty) return std::move(empty).error();
  return call_on_object(call, method);
}

Result<WebChange> submitted_job(const WebCall& call, const ReadJobFile& read_job) {
  auto job = job_file_in(call, read_job);
  if (!job) return std::move(job).error();
  if (!job->schedule.times.empty()) {
    return WebChange{
        .method = "set_schedule",
        .job = *std::move(job),
        .respond = [](const std::string& schedule) {
          return submitted_table().json({.schedule = field_of_result(schedule, "name")});
        }};
  }
  job->service_settings = {};  // This route runs the file of a service as a plain job.
  if (call.request.has_header("idempotency-key")) job->id = {};  // It follows from the key.
  return WebChange{.method = "submit", .job = *std::move(job), .respond = created_json};
}

Result<WebChange> deployed_job(const WebCall& call, const ReadJobFile& read_job) {
  auto job = job_file_in(call, read_job);
  if (!job) return std::move(job).error();
  if (auto problem = rules::problem_of_scoped_id("the service's name", job->name); !problem.empty())
    return invalid(std::move(problem));
  if (job->schedule.times.empty())
    return WebChange{.method = "deploy", .job = *std::move(job), .respond = deployed_json};
  return WebChange{
      .method = "set_schedule", .job = *std::move(job), .respond = [](const std::string& schedule) {
        return printed(fields::Json{{"name", field_of_result(schedule, "name")}});
      }};
}

Result<WebChange> planned_change(const WebCall& call, const ReadJobFile& read_job) {
  if (const auto drain = route_words(call.parameter("drain"), ','); !drain.empty()) {
    return WebChange{.method = "plan", .arguments = record_to_json(PlanOptions{.drain = drain})};
  }
  if (call.request.body.empty()) {
    return invalid("send a job file, or name agents: plan?drain=rack=3");
  }
  auto job = job_file_in(call, read_job);
  if (!job) return std::move(job).error();
  const PlanOptions options{.show_values = http::flag_of(call.request, "show_values")};
  return WebChange{.method = "plan", .arguments = record_to_json(options), .job = *std::move(job)};
}

// Also for jobs of kind `service`, which can only be scaled.
Result<WebChange> scale_of_service(const WebCall& call) {
  const auto body = read_body<ScaleBody>(call);
  if (!body) return body.error();
  if (body->instances == not_given) return invalid(R"(write {"instances": 3})");
  return call_on_object(call, "scale", {{"instances", body->instances}});
}

Result<WebChange> rollback_of_service(const WebCall& call) {
  const auto body = read_body<RollbackBody>(call);
  if (!body) return body.error();
  WebChange change = call_on_object(call, "rollback", {{"version", body->version}});
  change.respond = deployed_json;
  return change;
}

Result<WebChange> restart_of_service(const WebCall& call) {
  auto change = action_on_object(call, "restart");
  if (change) change->respond = deployed_json;
  return change;
}

Result<WebChange> run_of_schedule(const WebCall& call) {
  auto change = action_on_object(call, "run_schedule");
  if (change) change->respond = created_json;
  return change;
}

Result<WebChange> retry_of_job(const WebCall& call) {
  const auto body = read_body<RetryBody>(call);
  if (!body) return body.error();
  auto resources = Resources::parse(body->resources);
  if (!resources) return invalid("resources: " + resources.error().context);
  RerunOptions rerun{.stage = body->stage,
                     .only = body->only,
                     .inputs = body->inputs,
                     .indexes = body->indexes,
                     .resources = *std::move(resources)};
  if (body->file) {
    if (body->file->size() > job_file_size_max)
      return Error{Errc::too_large, "a job file has at most 4 MiB"};
    auto spec = JobSpec::parse(*body->file, {.parameters = body->parameters, .file_name = "file"});
    if (!spec) return std::move(spec).error();
    const auto declared = std::ranges::count_if(
        spec->stages.front().command.environment,
        [](const auto& one) { return one.first.starts_with("CLUSTER_PARAM_"); });
    if (declared > std::ssize(body->parameters)) {
      return invalid(
          "parameters: give every parameter of the file, so that no default replaces a value of "
          "the job");
    }
    rerun.spec = *std::move(spec);
  } else if (!body->parameters.empty()) {
    return invalid("parameters are for a job file; send its text as `file`");
  }
  const std::string arguments = record_to_json(rerun);
  if (arguments == record_to_json(RerunOptions{.stage = body->stage}))
    return call_on_object(call, "retry_job", {{"stage", body->stage}});
  return call_on_object(call, "rerun_job", json_from<fields::Json>(arguments));
}

Result<WebChange> weight_of_role(const WebCall& call) {
  const auto body = read_body<WeightBody>(call);
  if (!body) return body.error();
  if (Scalar::from_double(body->weight) <= Scalar())
    return invalid(R"(write a weight over 0: {"weight": 2.5})");
  return call_on_object(call, "set_weight", {{"weight", body->weight}});
}

Result<WebChange> quota_of_role(const WebCall& call) {
  const auto body = read_body<QuotaBody>(call);
  if (!body) return body.error();
  if (!body->guarantee && !body->limit) {
    return invalid(R"(write {"guarantee": "cpus:4", "limit": "cpus:10"}, or one of them)");
  }
  auto guarantee = operators::parse_amounts(body->guarantee.value_or(""));
  if (!guarantee) return invalid("guarantee: " + guarantee.error().context);
  auto limit = operators::parse_amounts(body->limit.value_or(""));
  if (!limit) return invalid("limit: " + limit.error().context);
  QuotaChange quota{.keep_others = body->keep_others};
  if (body->guarantee) quota.guarantee = *std::move(guarantee);
  if (body->limit) quota.limit = *std::move(limit);
  WebChange change = call_on_object(call, "set_quota",
                                    {{"quota", json_from<fields::Json>(record_to_json(quota))}});
  change.options.force = body->force;
  return change;
}

Result<WebChange> new_grant(const WebCall& call) {
  const auto body = read_body<GrantBody>(call);
  if (!body) return body.error();
  const fields::Json arguments{{"principal", body->principal},
                               {"rights", body->rights},
                               {"role", body->role},
                               {"job", body->job},
                               {"users", body->users}};
  return WebChange{.method = "set_grant", .arguments = printed(arguments), .respond = created_json};
}

Result<WebChange> new_token(const WebCall& call) {
  const auto body = read_body<TokenBody>(call);
  if (!body) return body.error();
  // Without a name, callers make a token for themselves.
  const TokenOptions token{
      .principal = body->principal.empty() ? call.caller.name : body->principal,
      .groups = body->groups,
      .lifetime = body->lifetime,
      .description = body->description};
  if (token.principal.empty() && !call.caller.is_trusted)
    return Error{Errc::permission, "without a login, nobody can make a token"};
  return WebChange{.method = "create_token",
                   .arguments = record_to_json(token),
                   .respond = [](const std::string& made) {
                     return created_token_table().json(result_as<NewToken>(made));
                   }};
}

}  // namespace cluster::gateway
