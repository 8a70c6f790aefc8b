// The routes that pause a container and list its processes.
#include <fmt/format.h>

#include <chrono>

#include "adapters/docker/engine/container_runs.hpp"
#include "adapters/docker/engine/routes.hpp"

namespace cluster::docker {
namespace {

template <bool pauses>
Result<Reply> post_container_pause(Request& request, const Container& container) {
  const auto done = set_container_paused(request, container, pauses);
  if (!done) return done.error();
  return empty_reply();
}

Result<Reply> get_container_processes(Request& request) {
  const std::string options = query_text(request.query, "ps_args");
  if (options.find_first_not_of("-aefuwxA ") != options.npos)
    return Error{Errc::invalid_argument,
                 "top always lists all processes with the same columns; for " + options +
                     ", use `docker exec CONTAINER ps`"};
  const auto container = find_running_container(request, request.name);
  if (!container) return container.error();
  const auto processes = request.client.task_api().processes(container->task()).get();
  if (!processes) return processes.error();
  Json rows = Json::array();
  for (const ProcessInfo& one : *processes) {
    const auto seconds = one.cpu_time / std::chrono::seconds(1);
    rows.push_back(
        {std::to_string(one.user), std::to_string(one.pid), std::to_string(one.parent),
         fmt::format("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60),
         std::string(one.command.view())});
  }
  return json_reply({{"Titles", {"UID", "PID", "PPID", "TIME", "CMD"}}, {"Processes", rows}});
}

}  // namespace

Result<Container> set_container_paused(Request& request, const Container& container, bool pauses) {
  if (auto allowed = request.exchange.require(Right::run); !allowed) return allowed.error();
  const Client client = lasting_client(request);
  return change_container(request, container, [&](Container& now, Writes& writes) -> Result<void> {
    if (now.phase != ContainerPhase::running)
      return Error{Errc::conflict, "container " + now.id + " is not running"};
    // This comes first, because an interrupted request may have left the record behind.
    if (auto set =
            (pauses ? client.task_api().pause(now.task()) : client.task_api().resume(now.task()))
                .get();
        !set)
      return set;
    if (now.is_paused == pauses)
      return Error{Errc::conflict,
                   "container " + now.id + (pauses ? " is already paused" : " is not paused")};
    now.is_paused = pauses;
    writes.push_back(container_event(now, pauses ? "pause" : "unpause"));
    return {};
  });
}

Routes process_routes() {
  return {{"POST", "/containers/*/pause", on_container<post_container_pause<true>>},
          {"POST", "/containers/*/unpause", on_container<post_container_pause<false>>},
          {"GET", "/containers/*/top", get_container_processes}};
}

}  // namespace cluster::docker
