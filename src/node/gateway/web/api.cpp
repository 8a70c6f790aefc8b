#include "node/gateway/web/api.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "cluster/gateway.hpp"
#include "master/driver.hpp"
#include "master/operator/complete/demand.hpp"
#include "master/operator/queries/waiting_count.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "node/gateway/authentication.hpp"
#include "node/gateway/web/calls/by_name.hpp"
#include "node/gateway/web/lists/instances.hpp"
#include "node/gateway/web/lists/lists.hpp"
#include "node/gateway/web/lists/objects.hpp"
#include "node/gateway/web/lists/overview.hpp"
#include "node/gateway/web/lists/task_list.hpp"
#include "node/gateway/web/login/access_check.hpp"
#include "node/gateway/web/metrics_page.hpp"
#include "node/gateway/web/site.hpp"
#include "runtime/http/target.hpp"
#include "runtime/http/warning.hpp"

namespace cluster::gateway {
namespace {

constexpr Duration masters_interval = std::chrono::seconds(5);
constexpr std::ptrdiff_t parts_of_root = 2;  // `web_api_path` has two parts.

std::vector<std::string> parts_below_root(const HttpRequest& request) {
  std::vector<std::string> parts = http::parts_of_path(request.target);
  parts.erase(parts.begin(), parts.begin() + std::min(parts_of_root, std::ssize(parts)));
  return parts;
}

// These know the role and job that a request concerns, so their errors say more.
bool checks_own_permission(WebHandler handler) {
  constexpr std::array all{WebHandler::forward, WebHandler::change, WebHandler::instances,
                           WebHandler::changes, WebHandler::events, WebHandler::output,
                           WebHandler::usage,   WebHandler::files,  WebHandler::download};
  return std::ranges::find(all, handler) != all.end();
}

bool creates_access(std::string_view method) {
  return method == "grant" || method == "set_grant" || method == "create_token" ||
         method == "create_login_link";
}

Error insecure_cluster() {
  return {Errc::unsupported,
          "this cluster is insecure, so it has no grants or tokens: start its masters and agents "
          "with certificates"};
}

runtime::Host& lasting_host(const MasterParts& parts) {
  return parts.runtime_host != nullptr ? *parts.runtime_host : parts.host;
}

double processor_milliseconds() {
  timespec now{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) * 1e3 + static_cast<double>(now.tv_nsec) / 1e6;
}

std::string timing_text(double milliseconds) {
  char text[40];
  std::snprintf(text, sizeof text, "query;dur=%.2f", milliseconds);
  return text;
}

// Returns the row with this id, or an error if the caller may see none.
template <class Rows, class Query, class Id>
auto row_with(const operators::View& view, const Query& query, const Id& id, const char* kind,
              const registry::CallerRights& rights)
    -> Result<typename decltype(Rows::rows)::value_type> {
  auto rows = operators::answer(query, view, rights).template get<Rows>();
  const auto found =
      std::ranges::find_if(rows.rows, [&](const auto& row) { return row.record.id.value() == id; });
  if (found == rows.rows.end()) return reasons::not_found(kind, id);
  return std::move(*found);
}

// Explaining why tasks wait is costly, so a list whose filter excludes them does without.
operators::ViewDetail detail_for_list(std::string_view list, const WebCall& call) {
  const std::string states(call.parameter("state"));
  const bool has_waiting =
      list == "tasks" && (states.empty() || states.find("waiting") != std::string::npos);
  return has_waiting ? operators::ViewDetail::waiting_tasks : operators::ViewDetail::basic;
}

}  // namespace

WebApi::WebApi(const MasterParts& parts, WebSettings settings, std::function<LeaderNews()> leader)
    : parts_(parts),
      settings_(std::move(settings)),
      leader_(std::move(leader)),
      sessions_(parts, settings_.sessions,
                [this] { return origins_of(leader_().others, settings_.sessions.is_secure); }),
      files_(parts),
      traffic_(parts),
      events_(parts),
      history_(parts),
      calls_(parts, settings_.sessions.is_secure),
      metric_pages_(parts.host.make_queue(runtime::WorkKind::background)),
      job_files_(lasting_host(parts).make_queue(runtime::WorkKind::background)) {}

void WebApi::handle(HttpRequest request, std::shared_ptr<HttpReply> reply) {
  WebCall call{.path = parts_below_root(request), .reply = std::move(reply)};
  call.request = std::move(request);
  std::string warning;
  const auto found = find_route(call, &warning);
  call.reply = http::with_warning(std::move(call.reply), std::move(warning));
  const bool is_login =
      found && ((*found)->handler == WebHandler::session || (*found)->handler == WebHandler::login);
  auto caller = sessions_.identify(call.request);
  // Whoever has an outdated cookie must be able to log in again.
  if (!caller && !is_login) return call.refuse(caller.error());
  call.is_admitted = caller.has_value();
  call.sender = caller_of(call.request);
  if (caller) call.caller = *std::move(caller);
  if (!found) return call.reply->respond(route_refusal(call, found.error()));
  const WebRoute& route = **found;
  if (!call.is_get() && call.request.header("x-cluster-request") != "1") {
    return call.refuse(Errc::invalid_argument,
                       "requests that change something need the header X-Cluster-Request: 1");
  }
  if (route.handler != WebHandler::by_name) return serve(route, call);
  const auto named = route_of_named_method(route, call);
  named ? serve(*named, call) : call.refuse(named.error());
}

void WebApi::serve(const WebRoute& route, const WebCall& call) {
  if (route.needs_leader && !parts_.master.is_leading()) return redirect(call);
  if (const auto admitted = admit(route, call); !admitted) return call.refuse(admitted.error());
  dispatch(route, call);
}

Result<void> WebApi::admit(const WebRoute& route, const WebCall& call) const {
  if (!route.right || checks_own_permission(route.handler)) return {};
  const registry::AccessControl access(parts_.registry.state());
  if (!route.is_cluster_wide && access.rights_of(call.caller).allows_some(*route.right)) return {};
  if (route.other_right && access.allows(call.caller, *route.other_right, {})) return {};
  const reasons::Statement why = route.is_cluster_wide
                                     ? access.denial(call.caller, *route.right, {})
                                     : access.denial_without_object(call.caller, *route.right);
  if (why.empty()) return {};
  if (route.uses_client()) {
    constexpr std::size_t audited_path_max = 200;
    parts_.operators.record_refusal(
        call.request_for({}),
        call.request.method + " " + call.request.target.substr(0, audited_path_max), why.text);
  }
  return why.as(Errc::permission);
}

void WebApi::serve_metrics(HttpRequest request, const std::shared_ptr<HttpReply>& reply) const {
  const auto caller = sessions_.identify(request);
  const registry::AccessControl access(parts_.registry.state());
  std::string problem = caller ? access.refusal(*caller, Right::view, {}) : caller.error().context;
  if (problem.empty()) {
    return metric_pages_->post([reply, metrics = parts_.metrics()]() mutable {
      reply->respond(prometheus_page(std::move(metrics)));
    });
  }
  const Error refused{Errc::permission, std::move(problem)};
  reply->respond(json_refusal(refused, caller ? *caller : Caller()));
}

// Pages cannot follow this to another address, so they are loaded again, from the leader.
void WebApi::redirect(const WebCall& call) const {
  const LeaderNews news = leader_();
  if (!news.leader) return call.refuse(Errc::no_leader, "there is no leader at present");
  const char* scheme = news.uses_https(settings_.sessions.is_secure) ? "https://" : "http://";
  HttpResponse elsewhere =
      json_refusal({Errc::no_leader, "this master does not lead"}, call.caller);
  elsewhere.status = 307;
  elsewhere.headers.emplace_back("Location",
                                 scheme + to_string(*news.leader) + call.request.target);
  call.reply->respond(std::move(elsewhere));
}

void WebApi::dispatch(const WebRoute& route, const WebCall& call) {
  using operators::View;
  const registry::CallerRights rights =
      registry::AccessControl(parts_.registry.state()).rights_of(call.caller);
  switch (route.handler) {
    case WebHandler::session:
    case WebHandler::login: return sessions_.handle(call);
    case WebHandler::history: return history_.respond(call);
    case WebHandler::changes: return events_.respond(call);
    case WebHandler::events: return events_.open(call);
    case WebHandler::output: return files_.respond_output(call);
    case WebHandler::usage: return files_.respond_usage(call);
    case WebHandler::files: return files_.respond_files(call);
    case WebHandler::download: return files_.respond_download(call);
    case WebHandler::forward: return ask(call, route.query(call));
    case WebHandler::openapi: return call.respond(openapi_document());
    case WebHandler::by_name:
      if (creates_access(route.id) &&
          registry::AccessControl(parts_.registry.state()).is_open_to(call.caller))
        return call.refuse(insecure_cluster());
      [[fallthrough]];
    case WebHandler::method:
    case WebHandler::coroutine:
    case WebHandler::backup: return calls_.start(route, call);
    case WebHandler::traffic: return traffic_.respond(call);
    case WebHandler::services: return serve_services(call);
    case WebHandler::instances: return serve_instances(parts_, call);
    case WebHandler::overview: return serve_overview(call, rights);
    case WebHandler::change: return change(route, call);
    case WebHandler::access: {
      auto answer = check_access(call, parts_.registry.state());
      return answer ? call.respond(*std::move(answer)) : call.refuse(answer.error());
    }
    case WebHandler::list: {
      Make make = [name = call.path[0], parameters = call.request.parameters,
                   rights](const View& view) { return list_page(name, parameters, view, rights); };
      return read(call, std::move(make), detail_for_list(route.path, call));
    }
    case WebHandler::agent:
      return read(call, [id = call.path[1], rights](const View& view) -> Result<std::string> {
        const auto row = row_with<wire::AgentRows>(view, wire::GetAgents{}, id, "agent", rights);
        return row ? Result<std::string>(object_json(*row)) : row.error();
      });
    case WebHandler::framework:
      return read(call, [id = call.path[1], rights](const View& view) -> Result<std::string> {
        const auto row =
            row_with<wire::FrameworkRows>(view, wire::GetFrameworks{}, id, "framework", rights);
        return row ? Result<std::string>(object_json(*row)) : row.error();
      });
    case WebHandler::demand: {
      Make make = [now = parts_.host.wall_now(), rights](const View& view) {
        return Result<std::string>(operators::to_json(operators::demand_of(view, rights, now)));
      };
      return read(call, std::move(make), operators::ViewDetail::waiting_tasks);
    }
  }
}

void WebApi::serve_overview(const WebCall& call, const registry::CallerRights& rights) {
  operators::Request request = call.request_for(wire::GetStatus{});
  parts_.operators.handle(std::move(request), [this, call, rights](const wire::AdminBody& answer) {
    const auto* status = answer.get_if<wire::MasterStatus>();
    if (status == nullptr) return call.refuse(Errc::failed, "the master has no status");
    read(
        call,
        [status = *status, rights](const operators::View& view) {
          return Result<std::string>(overview_json(view, status, rights));
        },
        operators::ViewDetail::service_counts);
  });
}

void WebApi::serve_services(const WebCall& call) {
  std::string tag = tag_of(call);
  if (call.request.header("if-none-match") == tag) {
    return call.reply->respond({.status = 304, .headers = {{"ETag", std::move(tag)}}});
  }
  const std::string name = call.path.size() > 1 ? call.path[1] : "";
  parts_.operators.handle(
      call.request_for(wire::GetServices{.name = name}, departures_.add(call.request, call.reply)),
      [call, name, tag = std::move(tag),
       applied = parts_.registry.state().applied()](const wire::AdminBody& answer) {
        const auto* services = answer.get_if<wire::ServiceRows>();
        if (services == nullptr) return call.refuse(answer_json(answer).error());
        if (!name.empty() && services->rows.empty()) {
          return call.refuse(reasons::not_found("service", name));
        }
        auto json = name.empty() ? services_page(*services, call.request.parameters, applied)
                                 : Result<std::string>(object_json(services->rows.front()));
        if (!json) return call.refuse(json.error());
        HttpResponse response = json_response(*std::move(json));
        response.headers.emplace_back("ETag", tag);
        call.reply->respond(std::move(response));
      });
}

void WebApi::ask(const WebCall& call, wire::AdminBody query) {
  // A long poll outlasts the grace for half-closed connections even on an idle master.
  const bool waits = wire::describe_request(query).is_waiting_query();
  std::stop_token gone = waits ? std::stop_token() : departures_.add(call.request, call.reply);
  parts_.operators.handle(call.request_for(std::move(query), std::move(gone)),
                          [call](const wire::AdminBody& answer) {
                            auto json = answer_json(answer);
                            json ? call.respond(*std::move(json)) : call.refuse(json.error());
                          });
}

void WebApi::read(WebCall call, Make make, operators::ViewDetail detail) {
  std::string tag = tag_of(call);
  if (call.request.header("if-none-match") == tag) {
    return call.reply->respond({.status = 304, .headers = {{"ETag", std::move(tag)}}});
  }
  // The page of a job explains only its own waiting tasks, wherever they are in the queue.
  std::vector<std::string> jobs;
  std::optional<registry::CallerRights> viewer;  // It is set for a list with waiting tasks.
  if (detail == operators::ViewDetail::waiting_tasks && call.is({"tasks"})) {
    viewer = registry::AccessControl(parts_.registry.state()).rights_of(call.caller);
    const auto wanted =
        read_selection({{"job", std::string(call.parameter("job"))}}, TaskList::columns());
    if (wanted) jobs = selected_jobs(*wanted);
    if (!jobs.empty()) detail = operators::ViewDetail::basic;
  }
  const std::stop_token gone = departures_.add(call.request, call.reply);
  parts_.operators.read(
      [call = std::move(call), make = std::move(make), viewer = std::move(viewer), jobs, gone,
       tag = std::move(tag)](const operators::View* view) {
        if (view == nullptr) {
          return call.refuse(Errc::no_leader, "this master has stopped leading");
        }
        if (gone.stop_requested()) return call.refuse(Errc::cancelled, "the query was abandoned");
        const double begun = processor_milliseconds();
        auto json = make(*view);
        if (!json) return call.refuse(json.error());
        HttpResponse response = json_response(*std::move(json));
        response.headers.emplace_back("ETag", tag);
        if (viewer) {
          const auto waiting = operators::waiting_count_of(*view, *viewer, jobs);
          if (waiting.is_truncated()) http::add_warning(waiting.notice(), response);
        }
        response.headers.emplace_back("Server-Timing",
                                      timing_text(processor_milliseconds() - begun));
        call.reply->respond(std::move(response));
      },
      detail, jobs);
}

std::string WebApi::tag_of(const WebCall& call) const {
  std::string who = call.request.target + '\n' + call.caller.name;
  for (const std::string& group : call.caller.groups) who += '\n' + group;
  // Nothing counts how often other masters become reachable or unreachable, and the time alone
  // changes how long agents are idle.
  if (call.is({"overview"}) || call.is({"demand"})) {
    who += '\n' + std::to_string(parts_.host.now().time_since_epoch() / masters_interval);
  }
  return '"' + std::to_string(parts_.registry.last_change().value()) + '-' +
         std::to_string(parts_.operators.live_changes()) + '-' +
         std::to_string(std::hash<std::string>{}(who)) + '"';
}

void WebApi::change(const WebRoute& route, const WebCall& call) {
  if (route.read_file == nullptr) return perform(call, read_change(call, {}));
  const registry::AccessControl access(parts_.registry.state());
  const registry::CallerRights rights = access.rights_of(call.caller);
  // Nobody without any right makes the master read a job file.
  if (!rights.allows_some(Right::view) && !rights.allows_some(Right::run)) {
    return call.refuse(access.denial_without_object(call.caller, Right::run).as(Errc::permission));
  }
  const auto share = parts_.operators.take_share(
      call.caller,
      {.limit = registry::SharedLimit::job_file_mib,
       .amount = static_cast<std::int64_t>(WaitingFiles::cost_of(call.request.body.size()))});
  if (!share) return call.refuse(share.error());
  const std::string user = registry::allowance_key(parts_.registry.state(), call.caller);
  if (!waiting_files_.add(user, call.request.body.size()))
    return call.refuse(Errc::overloaded, "too many job files wait to be read; try again later");
  const auto shared = std::make_shared<const WebCall>(call);
  auto then = lifeline_.guard([this, shared, user, held = *share](Result<WebChange> parsed) {
    held->release();
    waiting_files_.remove(user, shared->request.body.size());
    perform(*shared, std::move(parsed));
  });
  job_files_->post([shared, then, read_job = settings_.read_job, &host = lasting_host(parts_)] {
    host.post([next = then, parsed = read_change(*shared, read_job)]() mutable {
      next(std::move(parsed));
    });
  });
}

void WebApi::perform(const WebCall& call, Result<WebChange> change) {
  const registry::AccessControl access(parts_.registry.state());
  if (!change) return call.refuse(change.error());
  const bool is_about_access = call.path[0] == "grants" || call.path[0] == "tokens";
  if (is_about_access && access.is_open_to(call.caller)) return call.refuse(insecure_cluster());
  calls_.start(*std::move(change), call);
}

}  // namespace cluster::gateway
