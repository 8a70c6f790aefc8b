// Adds Swarm's defaults to the spec of a service.
#include <cstddef>
#include <utility>

#include "adapters/docker/swarm/service_conversion.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::docker {
namespace {

void set_if_null(Json& object, const char* name, Json value) {
  if (object[name].is_null()) object[name] = std::move(value);
}

// Go ignores the case of keys, and docker-py relies on that here.
Result<Json> complete_mode(const Json& given) {
  Json mode = Json::object();
  std::size_t count = 0;
  for (const auto& entry : given.items()) {
    if (entry.value().is_null()) continue;
    ++count;
    for (const char* name : {"Replicated", "Global", "ReplicatedJob", "GlobalJob"}) {
      if (lower_case(name) == lower_case(entry.key()) && entry.value().is_object())
        mode[name] = entry.value();
    }
  }
  if (count > 1 || mode.size() != count)
    return Error{Errc::invalid_argument,
                 "Mode must have one of Replicated, Global, ReplicatedJob and GlobalJob"};
  if (mode.empty() || mode.contains("Replicated")) set_if_null(mode["Replicated"], "Replicas", 1);
  if (mode.contains("ReplicatedJob")) {
    Json& job = mode["ReplicatedJob"];
    set_if_null(job, "MaxConcurrent", 1);
    set_if_null(job, "TotalCompletions", job["MaxConcurrent"]);
  }
  return mode;
}

}  // namespace

Result<Json> complete_service_spec(Json spec) {
  if (!spec.is_object())
    return Error{Errc::invalid_argument, "the spec of a service must be an object"};
  for (const char* name : {"Labels", "TaskTemplate", "Mode", "EndpointSpec"}) {
    set_if_null(spec, name, Json::object());
    if (!spec[name].is_object())
      return Error{Errc::invalid_argument, std::string(name) + " must be an object"};
  }
  auto mode = complete_mode(spec["Mode"]);
  if (!mode) return mode;
  spec["Mode"] = *std::move(mode);
  set_if_null(spec["EndpointSpec"], "Mode", "vip");
  Json& task = spec["TaskTemplate"];
  set_if_null(task, "Runtime", "container");
  set_if_null(task, "ForceUpdate", 0);
  if (field_in(task, "Networks").empty() && !field_in(spec, "Networks").empty())
    task["Networks"] = spec["Networks"];
  if (field_in(spec, "Networks").empty() || spec["Networks"] != field_in(task, "Networks"))
    spec.erase("Networks");
  return spec;
}

std::string service_mode(const Json& spec) {
  const Json& mode = field_in(spec, "Mode");
  return mode.is_object() && !mode.empty() ? mode.begin().key() : "Replicated";
}

Json with_implied_defaults(Json spec) {
  constexpr std::int64_t second = 1'000'000'000;
  const auto fill = [](Json& object, const Json& defaults) {
    if (!object.is_object()) object = Json::object();
    for (const auto& entry : defaults.items())
      set_if_null(object, entry.key().c_str(), entry.value());
  };
  for (const char* name : {"UpdateConfig", "RollbackConfig"}) {
    set_if_null(spec, name, {{"Parallelism", 1}});
    fill(spec[name], {{"FailureAction", "pause"},
                      {"Monitor", 5 * second},
                      {"MaxFailureRatio", 0},
                      {"Order", "stop-first"}});
  }
  Json& task = spec["TaskTemplate"];
  fill(task["RestartPolicy"], {{"Condition", "any"}, {"Delay", 5 * second}, {"MaxAttempts", 0}});
  fill(task["ContainerSpec"], {{"StopGracePeriod", 10 * second}});
  return spec;
}

}  // namespace cluster::docker
