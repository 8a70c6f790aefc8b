#include "gateway/web/api.hpp"

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <utility>

#include "gateway/authentication.hpp"
#include "gateway/web/lists/instances.hpp"
#include "gateway/web/lists/lists.hpp"
#include "gateway/web/lists/objects.hpp"
#include "gateway/web/lists/overview.hpp"
#include "gateway/web/login/access_check.hpp"
#include "gateway/web/metrics_page.hpp"
#include "gateway/web/native_requests.hpp"
#include "gateway/web/site.hpp"
#include "http/target.hpp"
#include "master/driver.hpp"
#include "operator/access.hpp"
#include "operator/queries/demand.hpp"
#include "operator/service.hpp"
#include "registry/driver.hpp"
#include "registry/state/access_control.hpp"
#include "registry/state/access_objects.hpp"

namespace cluster::gateway {
namespace {

constexpr Duration masters_interval = std::chrono::seconds(5);
constexpr std::ptrdiff_t parts_of_root = 2;  // `web_api_path` has two parts.

std::vector<std::string> parts_below_root(const HttpRequest& request) {
  std::vector<std::string> parts = http::parts_of_path(request.target);
  parts.erase(parts.begin(), parts.begin() + std::min(parts_of_root, std::ssize(parts)));
  return parts;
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

bool takes_file(const WebCall& call) {
  return call.is({"jobs"}) || call.is({"services"}) || call.is({"plan"});
}

// Returns the row with this id, or an error if the caller may see none.
template <class Rows, class Query, class Id>
auto row_with(const operators::View& view, const Query& query, const Id& id, const char* kind,
              const registry::CallerRights& rights)
    -> Result<typename decltype(Rows::rows)::value_type> {
  auto rows = operators::answer(query, view, rights).template get<Rows>();
  const auto found =
      std::ranges::find_if(rows.rows, [&](const auto& row) { return row.record.id.value() == id; });
  if (found == rows.rows.end()) return Error{Errc::not_found, "no " + std::string(kind) + " " + id};
  return std::move(*found);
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
      history_(parts) {}

void WebApi::handle(HttpRequest request, std::shared_ptr<HttpReply> reply) {
  WebCall call{.path = parts_below_root(request), .reply = std::move(reply)};
  call.request = std::move(request);
  const bool is_returning = call.is({"login", "callback"});
  const bool is_login = call.is({"session"}) || call.is({"login"}) || is_returning;
  auto caller = sessions_.identify(call.request);
  // Whoever has an outdated cookie must be able to log in again.
  if (!caller && !is_login) return call.refuse(caller.error());
  call.is_admitted = caller.has_value();
  call.sender = caller_of(call.request);
  if (caller) call.caller = *std::move(caller);
  if (!call.is_get() && call.request.header("x-cluster-request") != "1") {
    return call.refuse(Errc::invalid_argument,
                       "requests that change something need the header X-Cluster-Request: 1");
  }
  if (call.is({"session"}) || is_returning) return sessions_.handle(call);
  if (call.is({"metrics", "history"})) {
    const auto admitted = admit(call, wire::GetMetrics{});
    return admitted ? history_.respond(call) : call.refuse(admitted.error());
  }
  if (!parts_.master.is_leading()) return redirect(call);
  if (call.is({"login"})) return sessions_.handle(call);
  call.is_get() ? serve_get(std::move(call)) : change(call);
}

// Says whether the sender may make this request with a tool.
Result<void> WebApi::admit(const WebCall& call, wire::AdminBody body) const {
  operators::Request request = call.request_for(std::move(body));
  return operators::admit(request, call.caller, parts_.registry.state());
}

void WebApi::serve_metrics(HttpRequest request, const std::shared_ptr<HttpReply>& reply) const {
  const auto caller = sessions_.identify(request);
  const registry::AccessControl access(parts_.registry.state());
  std::string problem = caller ? access.refusal(*caller, Right::view, {}) : caller.error().context;
  if (problem.empty()) return reply->respond(prometheus_page(parts_.metrics()));
  const Error refused{Errc::permission, std::move(problem)};
  reply->respond(json_refusal(refused, caller ? *caller : Caller()));
}

// Pages cannot follow this to another address, so they are loaded again, from the leader.
void WebApi::redirect(const WebCall& call) const {
  const LeaderNews news = leader_();
  if (!news.leader) return call.refuse(Errc::no_leader, "there is no leader at present");
  const char* scheme = settings_.sessions.is_secure ? "https://" : "http://";
  HttpResponse elsewhere =
      json_refusal({Errc::no_leader, "this master does not lead"}, call.caller);
  elsewhere.status = 307;
  elsewhere.headers.emplace_back("Location",
                                 scheme + to_string(*news.leader) + call.request.target);
  call.reply->respond(std::move(elsewhere));
}

void WebApi::serve_get(WebCall call) {
  if (call.is({"changes"})) return events_.respond(call);
  if (call.is({"events"})) return events_.open(call);
  if (call.is({"tasks", "*", "*", "output"})) return files_.respond_output(call);
  if (call.is({"tasks", "*", "*", "usage"})) return files_.respond_usage(call);
  if (call.is({"tasks", "*", "*", "files"})) return files_.respond_files(call);
  if (call.is({"tasks", "*", "*", "download"})) return files_.respond_download(call);
  auto native = native_request(call);
  if (!native) return call.refuse(Errc::not_found, "the web API has no " + call.request.path);
  if (call.is({"jobs", "*"}) || call.is({"tasks", "*", "*"}) || call.is({"why", "*"})) {
    return ask(call, *std::move(native));
  }

  // The answers below are made here, so the rights are examined here, too.
  if (auto admitted = admit(call, *std::move(native)); !admitted) {
    return call.refuse(admitted.error());
  }
  const registry::CallerRights rights =
      registry::AccessControl(parts_.registry.state()).rights_of(call.caller);
  if (call.is({"access"})) {
    auto answer = check_access(call, parts_.registry.state());
    return answer ? call.respond(*std::move(answer)) : call.refuse(answer.error());
  }
  if (call.is({"traffic"})) return traffic_.respond(call);
  if (call.is({"services"}) || call.is({"services", "*"})) return serve_services(call);
  if (call.path.size() == 1 && is_list(call.path[0])) {
    const bool is_of_tasks = call.path[0] == "tasks";
    Make make = [name = call.path[0], parameters = call.request.parameters,
                 rights](const operators::View& view) {
      return list_page(name, parameters, view, rights);
    };
    return read(std::move(call), std::move(make), is_of_tasks);
  }
  if (call.is({"agents", "*"})) {
    Make make = [id = call.path[1]](const operators::View& view) -> Result<std::string> {
      const auto row = row_with<wire::AgentRows>(view, wire::GetAgents{}, id, "agent", {});
      return row ? Result<std::string>(object_json(*row)) : row.error();
    };
    return read(std::move(call), std::move(make));
  }
  if (call.is({"frameworks", "*"})) {
    Make make = [id = call.path[1], rights](const operators::View& view) -> Result<std::string> {
      const auto row =
          row_with<wire::FrameworkRows>(view, wire::GetFrameworks{}, id, "framework", rights);
      return row ? Result<std::string>(object_json(*row)) : row.error();
    };
    return read(std::move(call), std::move(make));
  }
  if (call.is({"services", "*", "instances"})) return serve_instances(parts_, call);
  if (call.is({"demand"})) {
    Make make = [now = parts_.host.wall_now(), rights](const operators::View& view) {
      return Result<std::string>(operators::to_json(operators::demand_of(view, rights, now)));
    };
    return read(std::move(call), std::move(make), true);
  }
  serve_overview(call, rights);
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
        true);
  });
}

void WebApi::serve_services(const WebCall& call) {
  std::string tag = tag_of(call);
  if (call.request.header("if-none-match") == tag) {
    return call.reply->respond({.status = 304, .headers = {{"ETag", std::move(tag)}}});
  }
  const std::string name = call.path.size() > 1 ? call.path[1] : "";
  parts_.operators.handle(
      call.request_for(wire::GetServices{.name = name}),
      [call, name, tag = std::move(tag),
       applied = parts_.registry.state().applied()](const wire::AdminBody& answer) {
        const auto* services = answer.get_if<wire::ServiceRows>();
        if (services == nullptr) return call.refuse(answer_json(answer).error());
        if (!name.empty() && services->rows.empty()) {
          return call.refuse(Errc::not_found, "no service " + name);
        }
        auto json = name.empty() ? services_page(*services, call.request.parameters, applied)
                                 : Result<std::string>(object_json(services->rows.front()));
        if (!json) return call.refuse(json.error());
        HttpResponse response = json_response(*std::move(json));
        response.headers.emplace_back("ETag", tag);
        call.reply->respond(std::move(response));
      });
}

void WebApi::ask(const WebCall& call, wire::AdminBody request, const std::string& done) {
  parts_.operators.handle(
      call.request_for(std::move(request)), [this, call, done](const wire::AdminBody& answer) {
        // Only answers about tasks come on the node thread in any case.
        const auto* task = answer.get_if<wire::TaskAnswer>();
        auto json = task == nullptr ? answer_json(answer, done)
                                    : object_json(*task, parts_.registry.state());
        json ? call.respond(*std::move(json)) : call.refuse(json.error());
      });
}

void WebApi::read(WebCall call, Make make, bool with_waiting_tasks) {
  std::string tag = tag_of(call);
  if (call.request.header("if-none-match") == tag) {
    return call.reply->respond({.status = 304, .headers = {{"ETag", std::move(tag)}}});
  }
  parts_.operators.read(
      [call = std::move(call), make = std::move(make),
       tag = std::move(tag)](const operators::View* view) {
        if (view == nullptr) {
          return call.refuse(Errc::no_leader, "this master has stopped leading");
        }
        const double begun = processor_milliseconds();
        auto json = make(*view);
        if (!json) return call.refuse(json.error());
        HttpResponse response = json_response(*std::move(json));
        response.headers.emplace_back("ETag", tag);
        response.headers.emplace_back("Server-Timing",
                                      timing_text(processor_milliseconds() - begun));
        call.reply->respond(std::move(response));
      },
      with_waiting_tasks);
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

void WebApi::change(const WebCall& call) {
  const registry::AccessControl access(parts_.registry.state());
  const registry::CallerRights rights = access.rights_of(call.caller);
  // Nobody without any right makes the master read a job file.
  if (!rights.allows_some(Right::view) && !rights.allows_some(Right::run) && takes_file(call)) {
    return call.refuse(Errc::permission, access.refusal(call.caller, Right::run, {}));
  }
  auto change = read_change(call, settings_.read_job);
  if (!change) return call.refuse(change.error());
  const bool is_about_access = call.path[0] == "grants" || call.path[0] == "tokens";
  // Before that, nobody has a name here, so the first grant could lock everybody out.
  if (is_about_access && !access.is_enforced()) {
    return call.refuse(Errc::unsupported,
                       "this cluster has no permissions yet: begin with `cluster rights grant NAME "
                       "admin`");
  }
  if (change->only_checks) {
    const auto admitted = admit(call, std::move(change->request));
    return admitted ? call.respond(std::move(change->done)) : call.refuse(admitted.error());
  }
  ask(call, std::move(change->request), change->done);
}

}  // namespace cluster::gateway
