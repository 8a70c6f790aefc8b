#include "adapters/chronos/api.hpp"

#include <utility>

#include "adapters/chronos/reading.hpp"
#include "adapters/hosting/project_access.hpp"
#include "cluster/project_names.hpp"
#include "master/driver.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "runtime/http/warning.hpp"

namespace cluster::chronos {
namespace {

constexpr std::size_t chronos_body_size_max = 1u << 20;

using gateway::HttpReply;
using gateway::HttpRequest;
using gateway::HttpResponse;
using marathon::answer;
using marathon::refusal;

HttpResponse page_of(const HttpRequest& request, const RequestPath& path,
                     std::vector<ListedJob> jobs) {
  if (path.kind == "jobs/summary") return answer(summary_page(jobs));
  if (path.kind == "graph/csv" || path.kind == "graph/dot") {
    return {.content_type = "text/plain; charset=utf-8",
            .body = path.kind == "graph/csv" ? graph_text(jobs) : graph_in_dot(jobs)};
  }
  if (path.kind == "job") {
    for (const ListedJob& job : jobs) {
      if (job.name == path.job) return answer(job_page(job));
    }
    return refusal(404, "Job '" + path.job + "' not found");
  }
  if (path.kind == "job/stat" || path.kind.starts_with("stats/")) {
    return refusal(501,
                   "There are no statistics of run times; `cluster jobs --json` lists the runs");
  }
  if (path.kind != "jobs" && path.kind != "jobs/search") {
    return refusal(404, "There is no " + request.path);
  }
  if (path.kind == "jobs/search") jobs = search_jobs(std::move(jobs), request.parameters);
  Json pages = Json::array();
  for (const ListedJob& job : jobs) pages.push_back(job_page(job));
  return answer(pages);
}

// Chronos' jobs cannot name a role. One keeps the role that it has. Empty: the default role.
std::string role_for_schedule(const ClusterState& state, const marathon::TeamScope& scope,
                              const std::string& schedule) {
  if (!state.documents().contains(document_of_schedule(schedule)))
    return scope.implied_role(schedule);
  return registry::object_of_schedule(state, schedule).role;
}

}  // namespace

ChronosApi::ChronosApi(const gateway::MasterParts& parts, const gateway::AdmissionRules& admission,
                       Endpoint http, std::function<gateway::LeaderNews()> leader)
    : parts_(parts), admission_(admission), http_(std::move(http)), leader_(std::move(leader)) {}

bool ChronosApi::is_ready(const HttpRequest&) const {
  return marathon::has_ready_leader(parts_, leader_());
}

void ChronosApi::handle(HttpRequest request, std::shared_ptr<HttpReply> reply) {
  const ClusterState& state = parts_.registry.state();
  const std::string project = hosting::take_project(request);
  auto caller = gateway::admit(request, admission_, state, parts_.host.wall_now(),
                               parts_.master.token_keys());
  if (!caller) return reply->respond(refusal(401, caller.error().context));
  auto call = std::make_shared<Call>(Call{.request = {},
                                          .path = read_path(request.path),
                                          .caller = *std::move(caller),
                                          .reply = std::move(reply)});
  call->request = std::move(request);
  // It is parsed on the node thread, and no larger definition could be stored.
  if (call->request.body.size() > chronos_body_size_max)
    return call->reply->respond(refusal(400, "A job's definition has at most 1 MiB"));
  const bool is_change = !marathon::is_reading(call->request);
  // A follower may not know a new project yet.
  if (parts_.master.is_leading() || call->path.kind == "leader") {
    if (const auto allowed = authorize(*call, project); !allowed) {
      const Error& error = allowed.error();
      return call->reply->respond(error.code == Errc::invalid_argument
                                      ? refusal(400, error.context)
                                      : refusal(error, call->caller));
    }
  }
  if (call->path.kind == "leader" && !is_change) {
    const gateway::LeaderNews news = leader_();
    if (news.is_self || news.leader) {
      return call->reply->respond(
          answer({{"leader", to_string(news.is_self ? http_ : *news.leader)}}));
    }
  }
  if (!parts_.master.is_leading()) {
    auto elsewhere = gateway::redirect(leader_(), call->request.target);
    return call->reply->respond(elsewhere ? *std::move(elsewhere)
                                          : refusal(503, "There is no leader at present"));
  }
  is_change ? change(call) : read(call);
}

Result<void> ChronosApi::authorize(Call& call, const std::string& project) const {
  const ClusterState& state = parts_.registry.state();
  auto scope = marathon::select_scope(state, call.caller, project);
  if (!scope) return scope.error();
  call.scope = *std::move(scope);
  const bool is_change = !marathon::is_reading(call.request);
  if (is_change && call.scope.project == marathon::every_project) return marathon::project_needed();
  const Right right = is_change ? Right::run : Right::view;
  const std::string schedule =
      is_change ? qualified_name(call.scope.project, schedule_of_request(call.request, call.path))
                : std::string();
  if (schedule.empty() && call.scope.rights.allows_some(right)) return {};
  AccessObject object;
  if (!schedule.empty())
    object = {
        .role = role_for_schedule(state, call.scope, schedule), .job = schedule, .is_job = true};
  const auto denial = registry::AccessControl(state).denial(call.caller, right, object);
  if (denial.empty()) return {};
  return call.scope.explained(denial.as(Errc::permission));
}

void ChronosApi::read(const std::shared_ptr<Call>& call) {
  parts_.operators.read([call](const operators::View* view) {
    if (view == nullptr) {
      return call->reply->respond(refusal(503, "This master has stopped leading"));
    }
    // The notes of schedules may have been written by anybody.
    try {
      call->reply->respond(page_of(call->request, call->path,
                                   list_jobs(*view, call->scope.rights, call->scope.project)));
    } catch (const Json::exception& error) {
      call->reply->respond(
          refusal(500, std::string("A job has no valid definition: ") + error.what()));
    }
  });
}

void ChronosApi::change(const std::shared_ptr<Call>& call) {
  call->reply = http::with_warning(
      std::move(call->reply), http::warning_of_parameters(call->request, parameters_of_changes()));
  Plan plan = plan_request(parts_.registry.state(), call->request, call->path,
                           parts_.host.wall_now(), call->scope.project);
  if (auto* response = std::get_if<HttpResponse>(&plan)) {
    return call->reply->respond(std::move(*response));
  }
  for (wire::AdminBody& request : std::get<Changes>(plan).requests) {
    auto* deploy = request.get_if<wire::DeployRequest>();
    if (deploy == nullptr) continue;
    const std::string role =
        role_for_schedule(parts_.registry.state(), call->scope, deploy->job.name);
    for (StageSpec& stage : deploy->job.stages) stage.settings.role = role == "*" ? "" : role;
  }
  apply(call, std::make_shared<Changes>(std::get<Changes>(std::move(plan))), 0);
}

void ChronosApi::apply(const std::shared_ptr<Call>& call, const std::shared_ptr<Changes>& changes,
                       std::size_t next) {
  if (next == changes->requests.size()) {
    HttpResponse done{.status = 204};
    marathon::add_warnings(changes->notes, done);
    return call->reply->respond(std::move(done));
  }
  auto go_on = lifeline_.guard([this, call, changes, next] { apply(call, changes, next + 1); });
  parts_.operators.handle(
      {.body = changes->requests[next],
       .who = gateway::audit_name(call->caller),
       .cancel = {},
       .caller = call->caller},
      [call, go_on, &host = parts_.host](const wire::AdminBody& response) {
        if (response.is<wire::Done>()) return host.post(go_on);
        const auto* failure = response.get_if<wire::Failure>();
        call->reply->respond(
            refusal(failure != nullptr ? call->scope.explained(failure->error)
                                       : Error{Errc::no_leader, "this master has stopped leading"},
                    call->caller));
      });
}

}  // namespace cluster::chronos
