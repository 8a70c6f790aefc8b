// The routes that create, change, describe and remove containers.
#include <algorithm>
#include <chrono>
#include <csignal>
#include <utility>

#include "adapters/docker/common/fields.hpp"
#include "adapters/docker/engine/container_config.hpp"
#include "adapters/docker/engine/container_json.hpp"
#include "adapters/docker/engine/container_runs.hpp"
#include "adapters/docker/engine/container_volumes.hpp"
#include "adapters/docker/engine/images.hpp"
#include "adapters/docker/engine/routes.hpp"
#include "adapters/docker/resources/resources.hpp"
#include "base/text/signal_name.hpp"
#include "cluster/text.hpp"

namespace cluster::docker {
namespace {

Result<std::string> container_name_in(const Query& query, const std::string& otherwise) {
  std::string name = query_text(query, "name");
  if (name.starts_with('/')) name.erase(0, 1);
  if (name.empty()) name = otherwise;
  if (is_object_name(name)) return name;
  return Error{Errc::invalid_argument,
               "Invalid container name (" + name + "), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed"};
}

hosting::RecordWrite container_name_claim(const Container& container) {
  return {container_name_key(container.name), marathon::printed({{"id", container.id}}), 0};
}

Error explain_name_conflict(const Scope& scope, const std::string& name, const Error& error) {
  if (error.code != Errc::conflict) return error;
  const auto owner = read_record(scope, container_name_key(name));
  return {Errc::conflict,
          "Conflict. The container name \"/" + name + "\" is already in use by container \"" +
              (owner ? text_at(*owner, "id") : "") +
              "\". You have to remove (or rename) that container to be able to reuse that name."};
}

Result<void> join_network(const Scope& scope, Container& container,
                          const ContainerNetwork& wanted) {
  const auto found = find_network(scope, wanted.name);
  if (!found) return found.error();
  auto known = std::ranges::find(container.networks, found->id, &ContainerNetwork::id);
  if (known == container.networks.end())
    known = container.networks.insert(known, {.id = found->id, .name = found->name});
  known->aliases = wanted.aliases;
  return {};
}

Result<Reply> post_container(Request& request) {
  Container container{.id = random_id(), .image = text_at(request.body, "Image")};
  const auto name = container_name_in(request.query, "container_" + container.short_id());
  if (!name) return name.error();
  const auto image = find_image(request, container.image);
  if (!image) return image.error();
  const Json body = with_image_defaults(request.body, json_at(*image, "config"), container.id);
  auto config = convert_container(body, container.id);
  if (!config) return config.error();
  if (!query_text(request.query, "platform").empty())
    config->warnings.emplace_back("platform has no effect: each agent pulls the image for its own");
  StageSpec& stage = config->job.stages.front();
  if (auto added =
          inherit_volumes(request, json_at(body, "HostConfig"), container.id, stage.settings);
      !added)
    return added.error();
  container.name = *name;
  container.image_id = text_at(*image, "digest");
  container.command = stage.command.argv;
  container.labels = labels_at(body, "Labels");
  container.created = stamp_of(wall_now());
  container.mounts = stage.settings.volumes;
  container.has_terminal = stage.settings.standard_input == StandardInput::open_terminal;
  container.auto_remove = config->auto_remove;
  container.has_layer = !config->auto_remove;
  for (const auto& [port, unused] : json_at(body, "ExposedPorts").items())
    container.exposed.push_back(port.find('/') == port.npos ? port + "/tcp" : port);
  for (const ContainerNetwork& network : config->networks) {
    if (auto joined = join_network(request, container, network); !joined) return joined.error();
  }
  JobSpec trial = config->job;
  auto done = complete_job(request, container, trial);
  if (done) done = trial.check();
  if (done) done = create_mounted_volumes(request, stage.settings, config->volumes);
  if (!done) return done.error();
  const auto written = request.records.write(
      {container_name_claim(container),
       {container_key(container.id), encode_container(container)},
       {container_config_key(container.id),
        marathon::printed({{"body", body}, {"image", text_at(*image, "source")}})},
       container_event(container, "create")});
  if (!written) return explain_name_conflict(request, container.name, written.error());
  return json_reply({{"Id", container.id}, {"Warnings", config->warnings}}, 201);
}

Result<Reply> get_containers(Request& request) {
  auto all = list_containers(request);
  if (!all) return all.error();
  const auto of_services = list_service_containers(request, query_flag(request.query, "all"));
  if (!of_services) return of_services.error();
  all->insert(all->end(), of_services->begin(), of_services->end());
  const auto rows = select_containers(*all, request.query);
  if (!rows) return rows.error();
  return Reply{.content_type = "application/json", .body = container_list_json(*rows, wall_now())};
}

Result<Reply> get_container(Request& request, const Container& container) {
  const auto stored = container.service_job.empty()
                          ? read_record(request, container_config_key(container.id))
                          : service_container_config(request, container);
  if (!stored) return stored.error();
  Json body = json_at(*stored, "body");
  // The environment of a task needs this right too.
  if (!request.exchange.require(Right::exec)) body["Env"] = Json::array();
  return json_reply(container_details(container, std::move(body)));
}

template <class T>
Result<Reply> no_content_after(const Result<T>& done) {
  if (!done) return done.error();
  return empty_reply();
}

Result<Reply> post_container_start(Request& request, const Container& container) {
  if (container.is_running()) return empty_reply(304);
  return no_content_after(start_container(request, container));
}

Result<std::optional<int>> signal_in(const Query& query) {
  const std::string name = query_text(query, "signal");
  if (name.empty()) return std::optional<int>();
  if (const auto number = signal_number(name)) return number;
  return Error{Errc::invalid_argument, "invalid signal: " + name};
}

Result<Reply> post_container_stop(Request& request, const Container& container) {
  if (!container.is_active()) return empty_reply(304);
  const auto signal = signal_in(request.query);
  if (!signal) return signal.error();
  std::optional<Duration> timeout;
  if (const std::string text = query_text(request.query, "t"); !text.empty()) {
    const auto seconds = parse_whole_number(text == "-1" ? "31536000" : text, 0, INT32_MAX);
    if (!seconds) return Error{Errc::invalid_argument, "t: " + seconds.error().context};
    timeout = std::chrono::seconds(*seconds);
  }
  if (auto stopped = stop_container(request, container, *signal, timeout); !stopped)
    return stopped.error();
  return no_content_after(request.records.write({container_event(container, "stop")}));
}

Result<Reply> post_container_restart(Request& request, const Container& container) {
  auto kept = change_container(request, container, [](Container& now, Writes&) -> Result<void> {
    if (now.auto_remove) now.kept_until = stamp_of(wall_now() + std::chrono::hours(1));
    return {};
  });
  if (!kept) return kept.error();
  if (auto stopped = post_container_stop(request, *kept); !stopped) return stopped;
  kept = find_container(request, container.id);
  if (!kept) return kept.error();
  if (auto started = post_container_start(request, *kept); !started) return started;
  return no_content_after(request.records.write({container_event(container, "restart")}));
}

Result<Reply> post_container_kill(Request& request, const Container& container) {
  const auto signal = signal_in(request.query);
  if (!signal) return signal.error();
  if (!container.is_active())
    return Error{Errc::conflict, "container " + container.id + " is not running"};
  const int number = signal->value_or(SIGKILL);
  if (number == SIGKILL || !container.is_running())
    return no_content_after(stop_container(request, container, SIGKILL, {}));
  const auto noted = request.records.write(
      {container_event(container, "kill", {{"signal", std::to_string(number)}})});
  if (!noted) return noted.error();
  return no_content_after(
      request.client.signal_task(container.task(), static_cast<std::uint32_t>(number)).get());
}

Result<Reply> post_container_rename(Request& request, const Container& container) {
  const auto name = container_name_in(request.query, "");
  if (!name) return name.error();
  const auto renamed =
      change_container(request, container, [&](Container& now, Writes& writes) -> Result<void> {
        const std::string old = std::exchange(now.name, *name);
        if (old == *name)
          return Error{Errc::invalid_argument, "the container has this name already"};
        writes = {{.key = container_name_key(old)},
                  container_name_claim(now),
                  container_event(now, "rename", {{"oldName", "/" + old}})};
        return {};
      });
  if (!renamed) return explain_name_conflict(request, *name, renamed.error());
  return empty_reply();
}

Result<Reply> delete_container(Request& request, const Container& found) {
  if (query_flag(request.query, "link"))
    return Error{Errc::invalid_argument, "links are not supported"};
  for (Result<Container> container = found;; container = find_container(request, found.id)) {
    if (!container)
      return container.error().code == Errc::not_found ? empty_reply()
                                                       : no_content_after(container);
    if (!container->is_active()) {
      const auto erased = erase_container(request, *container, query_flag(request.query, "v"));
      if (erased && !container->copy_job.empty()) abandon_job(request, container->copy_job);
      if (erased || erased.error().code != Errc::conflict) return no_content_after(erased);
    } else if (!query_flag(request.query, "force")) {
      return Error{
          Errc::conflict,
          "cannot remove container \"/" + found.name +
              "\": container is running: stop the container before removing or force remove"};
    } else if (auto stopped = stop_container(request, *container, SIGKILL, {}); !stopped) {
      return stopped.error();
    }
  }
}

Result<Reply> prune_containers(Request& request) {
  const auto filters = Filters::parse(request.query, {"label", "label!", "until"});
  if (!filters) return filters.error();
  const auto& limits = filters->values("until");
  const auto until =
      limits.empty() ? Result<WallTime>(WallTime::max()) : parse_time(limits.front(), wall_now());
  if (!until) return until.error();
  const auto all = list_containers(request);
  if (!all) return all.error();
  Json deleted = Json::array();
  for (const Container& one : *all) {
    if (one.is_active() || time_of(one.created) > *until || !filters->match_labels(one.labels))
      continue;
    const auto erased = erase_container(request, one, false);
    if (!erased && erased.error().code != Errc::conflict) return erased.error();
    if (erased) deleted.push_back(one.id);
  }
  return json_reply({{"ContainersDeleted", deleted}, {"SpaceReclaimed", 0}});
}

Result<Reply> change_connection(Request& request, bool connects) {
  Findings findings;
  ObjectReader in(request.body, "", findings);
  ContainerNetwork wanted = read_endpoint(in, "EndpointConfig");
  if (const auto valid = warnings_of(request.body, findings); !valid) return valid.error();
  const auto network = find_network(request, request.name);
  if (!network) return network.error();
  wanted.name = network->id;
  const auto container = find_container(request, in.text("Container"));
  if (!container) return container.error();
  const auto changed =
      change_container(request, *container, [&](Container& now, Writes& writes) -> Result<void> {
        if (now.is_active())
          return Error{Errc::unsupported,
                       "the networks of a running container cannot change; stop it first, or name "
                       "all networks when you create it"};
        writes.push_back(event_record("network", connects ? "connect" : "disconnect", network->id,
                                      {{"container", now.id}, {"name", network->name}}));
        if (connects) return join_network(request, now, wanted);
        if (std::erase_if(now.networks, [&](const auto& one) { return one.id == network->id; }) > 0)
          return {};
        return Error{Errc::invalid_argument,
                     "container " + now.id + " is not connected to the network " + network->name};
      });
  if (!changed) return changed.error();
  return empty_reply(200);
}

}  // namespace

Routes container_routes() {
  return {{"POST", "/containers/create", post_container},
          {"POST", "/containers/prune", prune_containers},
          {"GET", "/containers/json", get_containers},
          {"GET", "/containers/*/json", on_container<get_container>},
          {"POST", "/containers/*/start", on_container<post_container_start>},
          {"POST", "/containers/*/stop", on_container<post_container_stop>},
          {"POST", "/containers/*/restart", on_container<post_container_restart>},
          {"POST", "/containers/*/kill", on_container<post_container_kill>},
          {"POST", "/containers/*/rename", on_container<post_container_rename>},
          {"DELETE", "/containers/*", on_container<delete_container>},
          {"POST", "/networks/*/connect",
           [](Request& request) { return change_connection(request, true); }},
          {"POST", "/networks/*/disconnect",
           [](Request& request) { return change_connection(request, false); }}};
}

}  // namespace cluster::docker
