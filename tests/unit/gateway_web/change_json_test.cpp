#include "node/gateway/web/change_json.hpp"

#include <nlohmann/json.hpp>

#include "base/text/json_text.hpp"
#include "cluster/client/json.hpp"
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

WebChange change_in(const char* target, const char* body = "") {
  const auto change = read_change(post(target, body), read_any_file);
  INFO((change ? "" : change.error().context));
  REQUIRE(change);
  return *change;
}

// Returns the method, and its arguments or the name of its job.
std::string call_in(const char* target, const char* body = "") {
  const WebChange change = change_in(target, body);
  return std::string(change.method) + " " +
         (change.job ? change.job->name : json_from<nlohmann::json>(change.arguments).dump());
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

TEST_CASE("web requests about services are calls of Client", "[gateway][web]") {
  CHECK(call_in("services", "web") == "deploy web");
  CHECK(
      problem_with("services?check=1", "My Shop").starts_with("the service's name is \"My Shop\""));
  CHECK(call_in("services", "nightly") == "set_schedule nightly");
  CHECK(change_in("jobs", "nightly").job->schedule.times == "0 2 * * *");
  CHECK(change_in("jobs", "nightly").respond(R"({"name":"nightly"})") ==
        R"({"schedule":"nightly"})");
  CHECK(call_in("jobs", "My Shop") == "submit My Shop");  // Jobs may have any name.
  CHECK(call_in("services/web/scale", R"({"instances": 5})") ==
        R"(scale {"instances":5,"name":"web"})");
  CHECK(change_in("services/web/scale?force=1", R"({"instances": 5})").options.force);
  CHECK(call_in("jobs/web-1/scale", R"({"instances": 0})") ==
        R"(scale {"instances":0,"name":"web-1"})");
  CHECK(call_in("services/web/rollback") == R"(rollback {"name":"web","version":0})");
  CHECK(call_in("services/web/rollback", R"({"version": 3})") ==
        R"(rollback {"name":"web","version":3})");
  CHECK(call_in("services/web/remove") == R"(remove_service {"name":"web"})");
  CHECK(
      record_from_json<PlanOptions>(change_in("plan?drain=rack%3D3,a-1").arguments).value().drain ==
      std::vector<std::string>{"rack=3", "a-1"});
  CHECK(call_in("plan", "web") == "plan web");
}

TEST_CASE("web requests about batches and schedules are calls of Client", "[gateway][web]") {
  CHECK(call_in("jobs/etl-1/retry") == R"(retry_job {"name":"etl-1","stage":""})");
  CHECK(call_in("jobs/etl-1/retry", R"({"stage": "load"})") ==
        R"(retry_job {"name":"etl-1","stage":"load"})");
  CHECK(problem_with("jobs/etl-1/retry", R"({"stages": ["load"]})") ==
        "stages: there is no such field; did you mean stage?");
  CHECK(call_in("schedules/report/run") == R"(run_schedule {"name":"report"})");
  CHECK(problem_with("schedules/report/start")
            .ends_with("the actions are pause, resume, run, remove"));
}

TEST_CASE("a part of a path may contain a slash", "[gateway][web]") {
  CHECK(call_in("grants/alice%20role%3Dweb%2Ffront/remove") ==
        R"(remove_grant {"id":"alice role=web/front"})");
}

TEST_CASE("web requests about permissions are calls of Client", "[gateway][web]") {
  CHECK(call_in("grants", R"({"principal": "bob", "rights": ["run"], "job": "web-*"})") ==
        R"(set_grant {"job":"web-*","principal":"bob","rights":["run"],"role":"","users":[]})");
  const auto own =
      record_from_json<TokenOptions>(change_in("tokens", R"({"lifetime": "2h"})").arguments)
          .value();
  CHECK(own.principal == "alice");
  CHECK(own.lifetime == std::chrono::hours(2));
  CHECK(call_in("roles/web/weight", R"({"weight": 2.5})") ==
        R"(set_weight {"role":"web","weight":2.5})");
}

TEST_CASE("web requests set the guarantee of a role, its limit, or both", "[gateway][web]") {
  using Json = nlohmann::json;
  Json both = json_from<Json>(
      change_in("roles/eng%2Fads/quota", R"({"guarantee": "mem:1GiB", "limit": "gpus:0"})")
          .arguments);
  CHECK(both["role"] == "eng/ads");
  CHECK(both["quota"]["guarantee"] == Json{{"mem", 1024}});
  CHECK(both["quota"]["limit"] == Json{{"gpus", 0}});
  const WebChange one = change_in("roles/eng/quota", R"({"guarantee": "cpus:9", "force": true})");
  CHECK(json_from<Json>(one.arguments)["quota"]["limit"].is_null());
  CHECK(one.options.force);
  CHECK(problem_with("roles/eng/quota").starts_with(R"(write {"guarantee")"));
  CHECK(problem_with("roles/eng/quota", R"({"limit": "cpus"})").starts_with("limit: resources"));
}

TEST_CASE("a job file can be checked without a change", "[gateway][web]") {
  const auto checked = read_change(post("jobs?check=1", "web"), read_any_file);
  REQUIRE(checked);
  CHECK(checked->only_checks);
  CHECK(checked->job->id == JobId("web-1"));
  CHECK(problem_with("jobs", "bad") == "job:1:1: it is bad");
  CHECK(read_change(post("jobs", "web"), {}).error().code == Errc::unsupported);
}

TEST_CASE("the parameters of a job file are those of the request", "[gateway][web]") {
  CHECK(call_in("jobs?param.date=2026-01-31&param.note=a%20b&check=", "web") ==
        "submit web date=2026-01-31 note=a b");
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
