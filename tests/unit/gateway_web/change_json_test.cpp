#include "node/gateway/web/change_json.hpp"

#include "api/wire/access_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "node/gateway/web/routes.hpp"
#include "runtime/http/target.hpp"
#include "tests/catch.hpp"

namespace cluster::gateway {
namespace {

// Returns the call of a POST request for a path below the API's root.
WebCall post(std::string target, std::string body = "") {
  WebCall call;
  call.request = {.method = "POST", .target = std::move(target), .body = std::move(body)};
  http::split_target(call.request);
  call.path = http::parts_of_path(call.request.target);
  call.caller.name = "alice";
  return call;
}

Result<wire::DeployRequest> read_any_file(std::string_view text,
                                          const std::map<std::string, std::string>& parameters) {
  if (text == "bad") return Error{Errc::invalid_argument, "job:1:1: it is bad"};
  wire::DeployRequest file;
  file.job.id = JobId("web-1");
  file.job.name = std::string(text);
  for (const auto& [name, value] : parameters) file.job.name += " " + name + "=" + value;
  if (text == "nightly") file.schedule.times = "0 2 * * *";
  return file;
}

template <class Request>
Request request_in(const WebCall& call) {
  const auto change = read_change(call, read_any_file);
  INFO((change ? "" : change.error().context));
  REQUIRE(change);
  REQUIRE(change->request.is<Request>());
  return change->request.get<Request>();
}

std::string problem_with(const char* target, const char* body = "") {
  const auto change = read_change(post(target, body), read_any_file);
  return change ? std::string() : change.error().context;
}

}  // namespace

TEST_CASE("no route changes anything with another method, or with a parameter that it ignores",
          "[gateway][web]") {
  for (const WebRoute& route : web_routes()) {
    if (route.handler != WebHandler::change) continue;
    const std::string path(route.path);
    INFO(path);
    CHECK(*find_route(post(path, "")) == &route);
    for (const char* method : {"OPTIONS", "PUT", "PATCH", "DELETE", "TRACE"}) {
      WebCall call = post(path, "");
      call.request.method = method;
      const auto found = find_route(call);
      REQUIRE_FALSE(found);
      const HttpResponse response = route_refusal(call, found.error());
      CHECK(response.status == 405);
      CHECK(response.headers.back().first == "Allow");
      CHECK(response.headers.back().second.ends_with("POST"));
    }
    for (const char* query : {"?dry_run=1", "?Check=1", "?check=maybe", "?check=1&check=0"}) {
      CHECK_FALSE(find_route(post(path + query, "")));
    }
    for (const char* query : {"?check", "?check=1", "?check=TRUE"}) {
      const auto change = read_change(post(path + query, ""), read_any_file);
      CHECK((change ? change->only_checks : change.error().code == Errc::invalid_argument));
    }
  }
  CHECK_FALSE(read_change(post("services?check=0", "web"), read_any_file)->only_checks);
  CHECK_FALSE(problem_with("services/db/remove", R"({"check": true})").empty());
}

TEST_CASE("web requests about services are those of operators", "[gateway][web]") {
  using Action = wire::ServiceAction;
  using Change = wire::ChangeServiceRequest;
  CHECK(request_in<wire::DeployRequest>(post("services", "web")).job.name == "web");
  CHECK(
      problem_with("services?check=1", "My Shop").starts_with("the service's name is \"My Shop\""));
  CHECK(request_in<wire::DeployRequest>(post("jobs", "nightly")).schedule.times == "0 2 * * *");
  CHECK(read_change(post("jobs", "nightly"), read_any_file)->done == R"({"schedule":"nightly"})");
  CHECK(problem_with("jobs", "My Shop").empty());  // Jobs may have any name.
  CHECK(request_in<Change>(post("services/web/scale", R"({"instances": 5})")) ==
        Change{.name = "web", .action = Action::scale, .number = 5});
  CHECK(request_in<Change>(post("jobs/web-1/scale", R"({"instances": 0})")) ==
        Change{.name = "web-1", .action = Action::scale, .number = 0});
  CHECK(request_in<Change>(post("services/web/rollback")) ==
        Change{.name = "web", .action = Action::rollback, .number = 0, .wants_version = true});
  CHECK(request_in<Change>(post("services/web/rollback", R"({"version": 3})")).number == 3);
  CHECK(request_in<Change>(post("services/web/remove")).action == Action::remove);
  CHECK(request_in<wire::PlanRequest>(post("plan?drain=rack%3D3,a-1")).drain ==
        std::vector<std::string>{"rack=3", "a-1"});
  CHECK(request_in<wire::PlanRequest>(post("plan", "web")).deploy->job.name == "web");
}

TEST_CASE("web requests about batches and schedules are those of operators", "[gateway][web]") {
  using Retry = wire::RetryJobRequest;
  CHECK(request_in<Retry>(post("jobs/etl-1/retry")) == Retry{.job = JobId("etl-1"), .stage = ""});
  CHECK(request_in<Retry>(post("jobs/etl-1/retry", R"({"stage": "load"})")).stage == "load");
  CHECK(problem_with("jobs/etl-1/retry", R"({"stages": ["load"]})") ==
        "stages: there is no such field; did you mean stage?");
  using Change = wire::ChangeScheduleRequest;
  CHECK(request_in<Change>(post("schedules/report/run")) ==
        Change{.name = "report", .action = wire::ScheduleAction::run, .wants_run = true});
  CHECK(problem_with("schedules/report/start")
            .ends_with("the actions are pause, resume, run, remove"));
}

TEST_CASE("a part of a path may contain a slash", "[gateway][web]") {
  const WebCall call = post("grants/alice%20role%3Dweb%2Ffront/remove");
  CHECK(request_in<wire::RemoveGrantRequest>(call).grant == "alice role=web/front");
}

TEST_CASE("web requests about permissions are those of operators", "[gateway][web]") {
  const auto set = request_in<wire::SetGrantRequest>(
      post("grants", R"({"principal": "bob", "rights": ["run"], "job": "web-*"})"));
  CHECK(set.grant.principal == "bob");
  CHECK(set.grant.rights == std::vector<std::string>{"run"});
  CHECK(set.grant.job == "web-*");
  const auto own = request_in<wire::MakeTokenRequest>(post("tokens", R"({"lifetime": "2h"})"));
  CHECK(own.principal == "alice");
  CHECK(own.lifetime == std::chrono::hours(2));
  CHECK(request_in<wire::SetWeightRequest>(post("roles/web/weight", R"({"weight": 2.5})")).weight ==
        Scalar::thousandths(2500));
}

TEST_CASE("web requests set the guarantee of a role, its limit, or both", "[gateway][web]") {
  const auto both = request_in<wire::SetQuotaRequest>(
      post("roles/eng%2Fads/quota", R"({"guarantee": "mem:1GiB", "limit": "gpus:0"})"));
  CHECK(both == wire::SetQuotaRequest{.role = "eng/ads",
                                      .guarantee = {{"mem", Scalar::whole(1024)}},
                                      .limit = {{"gpus", Scalar()}}});
  const auto one = request_in<wire::SetQuotaRequest>(
      post("roles/eng/quota", R"({"guarantee": "cpus:9", "force": true})"));
  CHECK(one.keeps_limit);
  CHECK_FALSE(one.keeps_guarantee);
  CHECK(one.is_forced);
  CHECK(problem_with("roles/eng/quota").starts_with(R"(write {"guarantee")"));
  CHECK(problem_with("roles/eng/quota", R"({"limit": "cpus"})").starts_with("limit: resources"));
}

TEST_CASE("a job file can be checked without a change", "[gateway][web]") {
  const auto checked = read_change(post("jobs?check=1", "web"), read_any_file);
  REQUIRE(checked);
  CHECK(checked->only_checks);
  CHECK(checked->done == R"({"id":"web-1"})");
  CHECK(problem_with("jobs", "bad") == "job:1:1: it is bad");
  CHECK(read_change(post("jobs", "web"), {}).error().code == Errc::unsupported);
}

TEST_CASE("the parameters of a job file are those of the request", "[gateway][web]") {
  const WebCall call = post("jobs?param.date=2026-01-31&param.note=a%20b&check=", "web");
  CHECK(request_in<wire::SubmitJobRequest>(call).job.name == "web date=2026-01-31 note=a b");
}

TEST_CASE("a wrong change says what is right", "[gateway][web]") {
  CHECK(problem_with("services/web/scale") == R"(write {"instances": 3})");
  CHECK(problem_with("services/web/scale", R"({"instances": -1})") ==
        "instances: write a whole number from 0 to 4294967295, not -1");
  CHECK(problem_with("services/web/scale", R"({"instance": 1})") ==
        "instance: there is no such field; did you mean instances?");
  CHECK(problem_with("roles/web/weight", R"({"weight": 0})") ==
        R"(write a weight over 0: {"weight": 2.5})");
  CHECK(problem_with("plan").starts_with("send a job file"));
  CHECK(problem_with("services/web/explode").starts_with("there is no POST"));
  CHECK(problem_with("agents/a/explode")
            .find("are drain, deactivate, activate, gone, drain-within, labels, maintenance") !=
        std::string::npos);
}

}  // namespace cluster::gateway
