// The routes that create, change, describe and remove containers.
#include <algorithm>
#include <chrono>
#include <csignal>
#include <utility>

#include "adapters/docker/common/fields.hpp"
#include "adapters/docker/engine/bind_grants.hpp"
#include "adapters/docker/engine/connections.hpp"
#include "adapters/docker/engine/container_config.hpp"
#include "adapters/docker/engine/container_json.hpp"
#include "adapters/docker/engine/container_runs.hpp"
#include "adapters/docker/engine/container_volumes.hpp"
#include "adapters/docker/engine/engine_resources.hpp"
#include "adapters/docker/engine/images.hpp"
#include "adapters/docker/engine/routes.hpp"
#include "adapters/docker/resources/resources.hpp"
#include "base/task/permitted_host_users.hpp"
#include "base/text/json_text.hpp"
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
  return {container_name_key(container.name), printed(Json{{"id", container.id}}), 0};
}

Error explain_name_conflict(const Scope& scope, const std::string& name, const Error& error) {
  if (error.code != Errc::conflict) return error;
  const auto owner = read_record(scope, container_name_key(name));
  return {Errc::conflict,
          "Conflict. The container name \"/" + name + "\" is already in use by container \"" +
              (owner ? text_in(*owner, "id") : "") +
              "\". You have to remove (or rename) that container to be able to reuse that name."};
}

// A container whose name is taken must not leave volumes behind.
Result<void> check_name_is_free(const Scope& scope, const std::string& name) {
  const auto owner = read_record(scope, container_name_key(name));
  if (!owner) return owner.error();
  if (owner->is_null()) return {};
  return explain_name_conflict(scope, name, {Errc::conflict, ""});
}

Result<void> check_host_config(Request& request, const Json& host) {
  const std::string driver = text_in(field_in(host, "LogConfig"), "Type");
  if (!driver.empty() &&
      !has_word("none local json-file syslog journald gelf fluentd awslogs splunk gcplogs", driver))
    return Error{Errc::invalid_argument,
                 "logger: no log driver named '" + driver + "' is registered"};
  // A link shows the variables of another container.
  return is_really_set(field_in(host, "Links")) ? request.exchange.require(Right::exec)
                                                : Result<void>();
}

Result<void> join_first_networks(const Scope& scope, Container& container,
                                 ContainerConfig& config) {
  container.mac_address = config.job.stages.front().settings.network.mac_address;
  bool has_subnets = false;
  for (const EndpointConfig& network : config.networks) {
    const auto joined = join_network(scope, container, network);
    if (!joined) return joined.error();
    has_subnets = has_subnets || joined->has_subnets;
  }
  // Clients print the warnings of containers, but not those of networks.
  if (has_subnets)
    config.warnings.emplace_back(
        "its address is from the subnet of its agent, not that of its network");
  return {};
}

Result<Reply> post_container(Request& request) {
  Container container{.id = random_id(), .image = text_in(request.body, "Image")};
  const auto name = container_name_in(request.query, "container_" + container.short_id());
  if (!name) return name.error();
  const auto image = find_image(request, container.image);
  if (!image) return image.error();
  const Json body = with_image_defaults(request.body, field_in(*image, "config"), container.id);
  auto config = convert_container(body, container.id);
  if (!config) return config.error();
  if (auto fits = check_platform(request.query, *image); !fits) return fits.error();
  StageSpec& stage = config->job.stages.front();
  if (auto added =
          inherit_volumes(request, field_in(body, "HostConfig"), container.id, stage.settings);
      !added)
    return added.error();
  container.name = *name;
  container.image_id = text_in(*image, "digest");
  container.command = stage.command.argv;
  container.labels = map_in(body, "Labels");
  container.created = stamp_of(wall_now());
  container.mounts = stage.settings.volumes;
  container.has_terminal = stage.settings.standard_input == StandardInput::open_terminal;
  container.auto_remove = config->auto_remove;
  container.has_layer = true;
  for (const auto& [port, unused] : field_in(body, "ExposedPorts").items())
    container.exposed.push_back(port.find('/') == port.npos ? port + "/tcp" : port);
  if (auto valid = check_host_config(request, field_in(body, "HostConfig")); !valid)
    return valid.error();
  if (auto joined = join_first_networks(request, container, *config); !joined)
    return joined.error();
  warn_about_limits(request, stage, config->warnings);
  JobSpec trial = config->job;
  auto done = complete_job(request, container, trial);
  if (done) done = trial.check();
  if (done && !container.mounts.empty()) done = check_name_is_free(request, container.name);
  if (done) done = create_mounted_volumes(request, stage.settings, config->volumes);
  if (!done) return done.error();
  const auto grant = plan_bind_grant(request, stage.settings);
  if (!grant) return grant.error();
  const auto dropped = drop_forbidden_host_users(request.client, trial);
  if (!dropped) return dropped.error();
  if (!dropped->empty()) config->warnings.push_back("the container " + *dropped);
  const auto written = request.records.write(
      {container_name_claim(container),
       {container_key(container.id), encode_container(container)},
       {container_config_key(container.id),
        printed(Json{{"body", body},
                     {"image", text_in(*image, "source")},
                     {"image_user", text_in(field_in(*image, "config"), "User")}})},
       container_event(container, "create")});
  if (!written) return explain_name_conflict(request, container.name, written.error());
  if (const auto stored = store_bind_grant(request, container, *grant); !stored)
    config->warnings.push_back("its bind mounts are not allowed: " + stored.error().context);
  return json_reply({{"Id", container.id}, {"Warnings", config->warnings}}, 201);
}

Result<Reply> get_containers(Request& request) {
  auto all = list_containers(request);
  if (!all) return all.error();
  const auto of_services = list_service_containers(request, query_flag(request.query, "all"));
  if (!of_services) return of_services.error();
  all->insert(all->end(), of_services->begin(), of_services->end());
  const bool has_sizes = query_flag(request.query, "size");
  const bool needs_images =
      has_sizes || query_text(request.query, "filters").find("ancestor") != std::string::npos;
  const auto images = needs_images ? stored_images(request) : ImagesByDigest();
  if (!images) return images.error();
  const auto rows = select_containers(*all, request.query, *images);
  if (!rows) return rows.error();
  const WallTime now = wall_now();
  Json list = Json::array();
  for (const Container* row : *rows) list.push_back(container_summary(*row, now));
  if (!has_sizes) return Reply{.content_type = "application/json", .body = printed(list)};
  const auto sizes = volume_sizes(request);
  for (std::size_t i = 0; i < rows->size(); ++i)
    add_container_sizes(*(*rows)[i], sizes, *images, list[i]);
  return json_reply(list);
}

Result<Reply> get_container(Request& request, const Container& container) {
  const auto stored = container.service_job.empty()
                          ? read_record(request, container_config_key(container.id))
                          : service_container_config(request, container);
  if (!stored) return stored.error();
  Json body = field_in(*stored, "body");
  // The environment of a task needs this right too.
  if (!request.exchange.require(Right::exec)) body["Env"] = Json::array();
  Json details = container_details(container, std::move(body));
  if (query_flag(request.query, "size")) {
    const auto images = stored_images(request);
    if (!images) return images.error();
    add_container_sizes(container, volume_sizes(request), *images, details);
  }
  return json_reply(details);
}

template <class T>
Result<Reply> no_content_after(const Result<T>& done) {
  if (!done) return done.error();
  return empty_reply();
}

Result<Reply> post_container_start(Request& request, const Container& container) {
  if (container.is_paused)
    return Error{Errc::conflict, "cannot start a paused container, try unpause instead"};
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
    const bool is_negative = text.starts_with('-');
    const auto seconds = parse_whole_number(text.substr(is_negative ? 1 : 0), 0, INT32_MAX);
    if (!seconds) return Error{Errc::invalid_argument, "t: " + seconds.error().context};
    timeout = is_negative ? std::chrono::years(1) : std::chrono::seconds(*seconds);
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
  return signal_container(request, container, number);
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
  const auto has_names = [](const ContainerNetwork& one) { return one.name != "bridge"; };
  if (std::ranges::none_of(renamed->networks, has_names)) return empty_reply();
  return no_content_after(apply_container_networks(request, *renamed));
}

Result<Reply> delete_container(Request& request, const Container& found) {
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
  const auto until = filters->until(wall_now());
  if (!until) return until.error();
  const auto all = list_containers(request);
  if (!all) return all.error();
  Json deleted = Json::array();
  auto sizes = volume_sizes(request);
  std::uint64_t reclaimed = 0;
  for (const Container& one : *all) {
    if (one.is_active() || time_of(one.created) > *until || !filters->match_labels(one.labels))
      continue;
    const auto erased = erase_container(request, one, false);
    if (!erased && erased.error().code != Errc::conflict) return erased.error();
    if (!erased) continue;
    deleted.push_back(one.id);
    reclaimed += sizes[one.layer()];
  }
  return json_reply({{"ContainersDeleted", deleted}, {"SpaceReclaimed", reclaimed}});
}

Result<Reply> update_container(Request& request, const Container& container) {
  std::vector<std::string> warnings;
  const auto update = [&](const Container& now, Json& body) -> Result<void> {
    const auto before = convert_container(body, now.id);
    for (const auto& item : request.body.items()) {
      if (is_really_set(item.value())) body["HostConfig"][item.key()] = item.value();
    }
    const auto after = convert_container(body, now.id);
    if (!after) return after.error();
    if (now.is_active() && (!before || before->job != after->job))
      return Error{Errc::conflict,
                   "the limits and the restart policy of a running container cannot change; stop "
                   "it, update it and start it, which keeps its files"};
    warnings = after->warnings;
    warn_about_limits(request, after->job.stages.front(), warnings);
    return {};
  };
  if (auto done = change_container_body(request, container, update); !done) return done.error();
  return json_reply({{"Warnings", warnings}});
}

Result<Reply> delete_container_or_link(Request& request) {
  return query_flag(request.query, "link") ? remove_link(request)
                                           : on_container<delete_container>(request);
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
          {"POST", "/containers/*/update", on_container<update_container>},
          {"DELETE", "/containers/*", delete_container_or_link}};
}

}  // namespace cluster::docker
