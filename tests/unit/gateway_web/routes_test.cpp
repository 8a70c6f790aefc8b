#include "node/gateway/web/routes.hpp"

#include <algorithm>
#include <set>
#include "cluster/gateway.hpp"
#include "node/gateway/web/calls/arguments.hpp"
#include "node/gateway/web/calls/by_name.hpp"
#include "runtime/http/target.hpp"
#include "tests/catch.hpp"

namespace cluster::gateway {
namespace {

// Returns the arguments of the method that the request calls, or its error.
std::string arguments_for(const char* method, const char* target, const char* body = "",
                          HttpHeaders headers = {}) {
  WebCall call;
  call.request = {.method = method, .target = target, .headers = std::move(headers), .body = body};
  http::split_target(call.request);
  call.path = http::parts_of_path(target);
  const auto route = find_route(call);
  if (!route) return route.error().context;
  const bool is_by_name = (*route)->handler == WebHandler::by_name;
  const auto chosen = is_by_name ? route_of_named_method(**route, call) : Result<WebRoute>(**route);
  if (!chosen) return chosen.error().context;
  const auto arguments =
      is_by_name ? arguments_of_named_method(*chosen, call) : arguments_of(*chosen, call);
  return arguments ? *arguments : arguments.error().context;
}

}  // namespace

TEST_CASE("every request of an operator has a route", "[gateway][routes]") {
  for (const wire::AdminBody& request : wire::all_requests()) {
    const std::string_view name = wire::message_name(request);
    const wire::RequestDescriptor descriptor = wire::describe_request(request);
    INFO("the descriptor of " << name << " needs `routes`, `part_of` or `no_route`");
    const bool has_route = std::ranges::count(web_routes(), name, &WebRoute::request) > 0 ||
                           std::ranges::count(web_routes(), descriptor.part_of, &WebRoute::id) > 0;
    CHECK(has_route == descriptor.no_route.empty());
  }
}

TEST_CASE("each route is one operation of OpenAPI, and agrees with its method",
          "[gateway][routes]") {
  std::set<std::string> ids;
  for (const WebRoute& route : web_routes()) {
    const std::string id(route.id);
    CAPTURE(id);
    CHECK(ids.insert(id).second);
    CHECK(openapi_document().find("\"operationId\":\"" + id + '"') != std::string::npos);
    const ApiMethod* method = method_of(route);
    if (method == nullptr) continue;
    const bool has_key =
        std::ranges::count(method->parameters, "idempotency_key", &ApiParameter::name) == 1;
    CHECK(route.guards.key == (has_key && route.method != "GET"));
    const auto inputs = inputs_of(route);
    std::vector<std::string> names = route_words(route.options);
    for (const std::string& segment : route_words(route.path, '/')) {
      if (segment.starts_with('{')) names.push_back(segment.substr(1, segment.size() - 2));
    }
    for (const std::string& name : names) {
      CAPTURE(name);
      CHECK(std::ranges::count(inputs, name, &RouteInput::name) == 1);
    }
  }
}

TEST_CASE("no route lets a caller name a file of the master", "[gateway][routes]") {
  const std::set<std::string> local = {"path",        "place",       "directory",
                                       "directories", "destination", "spec"};
  for (const WebRoute& route : web_routes()) {
    if (route.id == "set_backup_schedule") continue;   // Its `place` must be in S3.
    if (route.id == "forget_volume_backup") continue;  // Its `place` only selects a record.
    CAPTURE(route.id);
    for (const RouteInput& input : inputs_of(route)) CHECK_FALSE(local.contains(input.name));
  }
  CHECK_THAT(arguments_for("GET", "doctor?directories=data"), Catch::Contains("no parameter"));
  CHECK(arguments_for("GET", "doctor", R"({"directories": ["data"]})") == "{}");
}

TEST_CASE("no method that is called by name uses a file of the master", "[gateway][routes]") {
  using Catch::Contains;
  CHECK_THAT(arguments_for("POST", "calls/back_up_masters"), Contains("not available over HTTP"));
  CHECK_THAT(arguments_for("POST", "calls/paint"), Contains("no method"));
  CHECK_THAT(arguments_for("POST", "calls/diagnose", R"({"directories": ["a"]})"),
             Contains("names files"));
  CHECK_THAT(arguments_for("POST", "calls/export_project", R"({"directory": "a"})"),
             Contains("names files"));
  CHECK(arguments_for("POST", "calls/export_project", R"({"directory": ""})") ==
        R"({"directory":""})");
  const char* spec = R"({"spec": {"stages": [{"settings": {"uploads": [{"source": "a"}]}}]}})";
  for (const char* target : {"calls/submit", "calls/deploy", "calls/plan", "calls/set_schedule"})
    CHECK_THAT(arguments_for("POST", target, spec), Contains("needs a digest"));
  CHECK(arguments_for("POST", "calls/exec", R"({"output_size_max": 99999999})") ==
        R"({"output_size_max":8388608})");
}

TEST_CASE("path, query, body and headers become the arguments of a method", "[gateway][routes]") {
  CHECK(arguments_for("GET", "logs/web?follow&tail=3&timeout=1s") ==
        R"({"follow":true,"name":"web","tail":"3"})");
  CHECK(arguments_for("GET", "services/web/wait?goal=version&version=2") ==
        R"({"deployment":{"goal":"version","service":"web","version":"2"}})");
  CHECK(arguments_for("POST", "secrets/a%2Fb", R"({"value": "eA=="})",
                      {{"if-match", "\"7\""}, {"idempotency-key", "k"}}) ==
        R"({"expected_revision":7,"idempotency_key":"k","name":"a/b","value":"eA=="})");
}

TEST_CASE("an unknown parameter is ignored, unless it would have limited a change",
          "[gateway][routes]") {
  const auto with = [](const std::string& name) {
    return arguments_for("POST", ("volumes/a/remove?_=1&" + name + "=2").c_str());
  };
  for (const char* name : {"_", "t", "utm_source", "api-version", "iface", "checksum"}) {
    CAPTURE(name);
    CHECK(with(name) == R"({"volume":"a"})");
  }
  for (const char* name : {"dry-run", "dryRun", "DRYRUN", "validateOnly", "If-Match",
                           "expected_revision", "idempotency_key", "version", "project", "agent"})
    CHECK_THAT(with(name), Catch::Contains("has no parameter '" + std::string(name)));
  CHECK(arguments_for("POST", "services/web/scale?_=1") == "{}");
  CHECK_THAT(arguments_for("POST", "jobs/a/retry?stage=b"), Catch::Contains("no parameter"));
}

TEST_CASE("a change obeys or refuses the options of all calls", "[gateway][routes]") {
  std::set<std::string> names{"deadline", "keep-volumes", "keepVolumes",
                              "Force",    "wait",         "param.a"};
  for (const ApiMethod& method : api_description().methods) {
    for (const ApiParameter& parameter : method.parameters) names.insert(parameter.name);
  }
  for (const std::string& name : names) {
    CHECK_THAT(arguments_for("POST", ("agents/a/drain?" + name + "=1").c_str()),
               Catch::Contains("has no parameter '" + name + "'"));
  }
  for (const WebRoute& route : web_routes()) {
    if (route.method == "GET") continue;
    CAPTURE(route.id);
    const std::string target = std::string(route.path) + "?job=a&grace=1h";
    CHECK_THAT(arguments_for(std::string(route.method).c_str(), target.c_str()),
               Catch::Contains("has no parameter") || Catch::Contains("needs the parameter"));
  }
}

TEST_CASE("a query refuses the options that it lacks, and warns of other names",
          "[gateway][routes]") {
  for (const WebRoute& route : web_routes()) {
    if (route.method != "GET" || route.is_list || route.response == "redirect") continue;
    CAPTURE(route.id);
    std::string target = std::string(route.path) + "?";
    for (const RouteParameter& one : route.parameters) {
      if (one.is_required) target += std::string(one.name) + "=1&";
    }
    std::string warning;
    const auto route_for = [&](const char* query) {
      WebCall call{.path = route_words(route.path, '/')};
      call.request = {.method = "GET", .target = target + query};
      http::split_target(call.request);
      return find_route(call, &warning);
    };

    const auto refused = route_for("witness=1");
    REQUIRE_FALSE(refused);
    CHECK_THAT(refused.error().context, Catch::Contains("has no parameter 'witness'"));
    CHECK(route_for("_=1&json&nocache=2&t=3"));
    CHECK(warning == "unknown parameters are ignored: _, json, nocache, t");
  }
}

TEST_CASE("a warning names the ignored parameters", "[gateway][routes]") {
  const auto warning_for = [](const std::string& query) {
    WebCall call{.path = {"services", "web", "scale"}};
    call.request = {.method = "POST", .target = "services/web/scale?" + query};
    http::split_target(call.request);
    std::string warning;
    REQUIRE(find_route(call, &warning));
    return warning;
  };
  CHECK(warning_for("force&&check=1").empty());
  CHECK(warning_for("force&t=1&_wait") == "unknown parameters are ignored: _wait, t");
  CHECK(warning_for(std::string(5000, 'x')).size() < 300);
}

TEST_CASE("a route rejects what it would ignore", "[gateway][routes]") {
  using Catch::Contains;
  CHECK(arguments_for("GET", "services/web/wait?version=2") == "goal is required");
  CHECK(arguments_for("POST", "secrets/a", R"({"name": "b"})") ==
        "name: there is no such field; this request takes value");
  CHECK_THAT(arguments_for("POST", "exec/a", R"({"output_size_max": 1})"),
             Contains("no such field"));
  CHECK_THAT(arguments_for("POST", "volumes/a/remove?check=1"), Contains("no parameter 'check'"));
  CHECK_THAT(arguments_for("POST", "volumes/a/remove", "", {{"if-match", "1"}}),
             Contains("does not support the header If-Match"));
  CHECK_THAT(arguments_for("POST", "exec/a", "", {{"idempotency-key", "k"}}),
             Contains("does not support the header Idempotency-Key"));
  for (const char* revision : {"", "*", "\"1-2-3\"", "-1", "1, 2"}) {
    CHECK_THAT(arguments_for("POST", "secrets/a", "", {{"if-match", revision}}),
               Contains("If-Match takes"));
  }
}

}  // namespace cluster::gateway
