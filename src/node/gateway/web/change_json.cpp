#include "node/gateway/web/change_json.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "api/jobfile/job_file.hpp"
#include "api/jobfile/job_id.hpp"
#include "api/lists/amounts.hpp"
#include "api/model/group_names.hpp"
#include "api/model/project_scope.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/field_json.hpp"
#include "base/task/spec_rules.hpp"
#include "base/text/json_writer.hpp"
#include "node/gateway/web/response_tables.hpp"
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

std::vector<std::string> comma_separated(std::string_view text) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const std::size_t comma = std::min(text.find(','), text.size());
    if (comma > 0) parts.emplace_back(text.substr(0, comma));
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return parts;
}

std::string object_with(std::string_view name, const std::string& value) {
  std::string text;
  JsonWriter out(text);
  out.open_object();
  out.field(name, value);
  out.close_object();
  return text;
}

Result<wire::DeployRequest> job_file_in(const WebCall& call, const ReadJobFile& read_job) {
  if (!read_job) return Error{Errc::unsupported, "this master cannot read job files"};
  if (call.request.body.size() > job_file_size_max) {
    return Error{Errc::too_large, "a job file has at most 4 MiB"};
  }
  auto file = read_job(call.request.body, job_parameters_of(call));
  if (!file) return file;
  file->job.service_settings = std::move(file->settings);
  file->job.schedule = std::move(file->schedule);
  auto job = qualified(std::move(file->job), call.parameter("project"));
  if (!job) return std::move(job).error();
  file->settings = std::exchange(job->service_settings, {});
  file->schedule = std::exchange(job->schedule, {});
  file->job = *std::move(job);
  return file;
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

Result<WebChange> submitted_job(const WebCall& call, const ReadJobFile& read_job) {
  auto file = job_file_in(call, read_job);
  if (!file) return std::move(file).error();
  if (!file->schedule.times.empty()) {
    std::string name = submitted_table().json({.schedule = file->job.name});
    return WebChange{.request = *std::move(file), .done = std::move(name)};
  }
  // A repeated request must name the same job.
  if (const auto guard = call.guard(); guard && guard->is_users_key) {
    JobSpec& job = file->job;
    job.id = jobfile::derived_job_id(job.name, role_of(job) + '\n' + job.name + '\n' + guard->key,
                                     project_of(job));
  }
  std::string done = submitted_table().json({.id = file->job.id.value()});
  return WebChange{.request = wire::SubmitJobRequest{std::move(file->job)},
                   .done = std::move(done)};
}

Result<WebChange> deployed_job(const WebCall& call, const ReadJobFile& read_job) {
  auto file = job_file_in(call, read_job);
  if (!file) return std::move(file).error();
  if (auto problem = rules::problem_of_scoped_id("the service's name", file->job.name);
      !problem.empty()) {
    return invalid(std::move(problem));
  }
  file->wants_version = true;
  file->is_forced = http::flag_of(call.request, "force");
  std::string done = object_with("name", file->job.name);
  return WebChange{.request = *std::move(file), .done = std::move(done)};
}

Result<WebChange> planned_change(const WebCall& call, const ReadJobFile& read_job) {
  std::vector<std::string> drain = comma_separated(call.parameter("drain"));
  if (!drain.empty()) {
    return WebChange{.request = wire::PlanRequest{.deploy = {}, .drain = std::move(drain)}};
  }
  if (call.request.body.empty()) {
    return invalid("send a job file, or name agents: plan?drain=rack=3");
  }
  auto file = job_file_in(call, read_job);
  if (!file) return std::move(file).error();
  return WebChange{
      .request = wire::PlanRequest{.deploy = *std::move(file),
                                   .drain = {},
                                   .show_values = http::flag_of(call.request, "show_values")}};
}

// Also for jobs of kind `service`, which can only be scaled.
Result<WebChange> scale_of_service(const WebCall& call) {
  const auto body = read_body<ScaleBody>(call);
  if (!body) return body.error();
  if (body->instances == not_given) return invalid(R"(write {"instances": 3})");
  return WebChange{
      .request = wire::ChangeServiceRequest{.name = call.path[1],
                                            .action = wire::ServiceAction::scale,
                                            .number = body->instances,
                                            .is_forced = http::flag_of(call.request, "force")}};
}

Result<WebChange> rollback_of_service(const WebCall& call) {
  const auto body = read_body<RollbackBody>(call);
  if (!body) return body.error();
  return WebChange{
      .request = wire::ChangeServiceRequest{.name = call.path[1],
                                            .action = wire::ServiceAction::rollback,
                                            .number = body->version,
                                            .is_forced = http::flag_of(call.request, "force"),
                                            .wants_version = true},
      .done = object_with("name", call.path[1])};
}

Result<WebChange> restart_of_service(const WebCall& call) {
  if (auto empty = expect_no_fields(call); !empty) return std::move(empty).error();
  return WebChange{
      .request = wire::ChangeServiceRequest{.name = call.path[1],
                                            .action = wire::ServiceAction::restart,
                                            .is_forced = http::flag_of(call.request, "force"),
                                            .wants_version = true},
      .done = object_with("name", call.path[1])};
}

Result<WebChange> retry_of_job(const WebCall& call) {
  auto body = read_body<RetryBody>(call);
  if (!body) return std::move(body).error();
  return WebChange{.request = wire::RetryJobRequest{.job = JobId(call.path[1]),
                                                    .stage = std::move(body->stage)}};
}

Result<WebChange> weight_of_role(const WebCall& call) {
  const auto body = read_body<WeightBody>(call);
  if (!body) return body.error();
  const Scalar weight = Scalar::from_double(body->weight);
  if (weight <= Scalar()) return invalid(R"(write a weight over 0: {"weight": 2.5})");
  return WebChange{.request = wire::SetWeightRequest{call.path[1], weight}};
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
  return WebChange{.request = wire::SetQuotaRequest{.role = call.path[1],
                                                    .guarantee = *std::move(guarantee),
                                                    .limit = *std::move(limit),
                                                    .keeps_guarantee = !body->guarantee,
                                                    .keeps_limit = !body->limit,
                                                    .is_forced = body->force}};
}

Result<WebChange> new_grant(const WebCall& call) {
  auto body = read_body<GrantBody>(call);
  if (!body) return std::move(body).error();
  const GrantRecord grant{.principal = std::move(body->principal),
                          .role = std::move(body->role),
                          .job = std::move(body->job),
                          .rights = std::move(body->rights),
                          .users = std::move(body->users)};
  GrantRecord stored = grant;
  stored.principal = operators::stored_principal(grant.principal);
  return WebChange{.request = wire::SetGrantRequest{grant},
                   .done = created_table().json(grant_id(stored))};
}

Result<WebChange> new_token(const WebCall& call) {
  auto body = read_body<TokenBody>(call);
  if (!body) return std::move(body).error();
  // Without a name, callers make a token for themselves.
  if (body->principal.empty()) body->principal = call.caller.name;
  return WebChange{.request = wire::MakeTokenRequest{.principal = std::move(body->principal),
                                                     .groups = std::move(body->groups),
                                                     .lifetime = body->lifetime,
                                                     .description = std::move(body->description)}};
}

}  // namespace cluster::gateway
