// The routes about the engine as a whole, and those that it rejects with advice.
#include <algorithm>
#include <chrono>
#include <set>
#include <thread>
#include <utility>

#include "adapters/docker/common/attached_streams.hpp"
#include "adapters/docker/engine/container_store.hpp"
#include "adapters/docker/engine/engine_resources.hpp"
#include "adapters/docker/engine/images.hpp"
#include "adapters/docker/engine/routes.hpp"
#include "adapters/docker/swarm/routes.hpp"

namespace cluster::docker {
namespace {

constexpr const char* engine_version = "25.0.0";  // This release of Docker introduced the API 1.44.
constexpr std::size_t events_kept = 1000;

Result<Reply> get_engine_info(Request& request) {
  const auto containers = list_containers(request);
  if (!containers) return containers.error();
  const auto swarm = swarm_info(request);
  if (!swarm) return swarm.error();
  const auto images = stored_images(request);
  if (!images) return images.error();
  Scalar cpus;
  Scalar memory;
  bool has_limits = true;
  if (const auto agents = request.client.agent_api().list().get()) {
    for (const AgentInfo& agent : *agents) {
      if (agent.state != AgentPresence::registered) continue;
      has_limits = has_limits && enforces_limits(agent);
      cpus = cpus + agent.total.cpus();
      memory = memory + agent.total.mem();
    }
  }
  const auto running = std::ranges::count_if(*containers, &Container::is_running);
  const auto paused = std::ranges::count_if(*containers, &Container::is_paused);
  Json info = {
      {"ID", request.project},
      {"Name", "cluster"},
      {"ServerVersion", engine_version},
      {"OperatingSystem", "libcluster"},
      {"OSType", "linux"},
      {"Architecture", engine_architecture == std::string_view("arm64") ? "aarch64" : "x86_64"},
      {"Containers", containers->size()},
      {"ContainersRunning", running - paused},
      {"ContainersPaused", paused},
      {"ContainersStopped", std::ssize(*containers) - running},
      {"Images", images->size()},
      {"NCPU", cpus.in_thousandths() / 1000},
      {"MemTotal", memory.in_thousandths() / 1000 << 20},
      {"Driver", "overlay"},
      {"LoggingDriver", "json-file"},
      {"IndexServerAddress", "https://index.docker.io/v1/"},
      {"SystemTime", time_text(wall_now())},
      {"Labels", Json::array()},
      {"SecurityOptions", Json::array()},
      {"Debug", false},
      {"ExperimentalBuild", false},
      {"IPv4Forwarding", true},
      {"DefaultRuntime", "runc"},
      {"Swarm", *swarm}};
  for (const char* name : {"MemoryLimit", "CpuCfsPeriod", "CpuCfsQuota", "CPUSet", "PidsLimit"})
    info[name] = has_limits;
  return json_reply(info);
}

bool is_wanted_event(const Json& event, const Filters& filters) {
  const std::string action = text_in(event, "Action");
  const std::string id = text_in(field_in(event, "Actor"), "ID");
  Labels attributes = map_in(field_in(event, "Actor"), "Attributes");
  if (!filters.match_labels(attributes)) return false;
  for (const char* type : {"container", "network", "volume", "service", "node", "secret", "config",
                           "daemon", "plugin"}) {
    if (!filters.is_prefix_of(type, id) && !filters.equals(type, attributes["name"])) return false;
  }
  const std::string image = attributes[text_in(event, "Type") == "image" ? "name" : "image"];
  return filters.equals("type", text_in(event, "Type")) &&
         filters.equals("scope", text_in(event, "scope")) &&
         (filters.equals("event", action) ||
          filters.equals("event", action.substr(0, action.find(':')))) &&
         (filters.equals("image", image) ||
          filters.equals("image", image.substr(0, image.rfind(':'))));
}

// Records what the tasks of containers do at once. The leader's cleanup would take seconds.
void follow_container_tasks(const Scope& request, const std::stop_token& stop) {
  constexpr std::string_view prefix = "docker-";
  auto batches = request.client.with({.cancel = stop}).monitoring_api().events({.cursor = "now"});
  for (auto batch = batches.next().get(); batch && *batch; batch = batches.next().get()) {
    std::set<std::string> ids;
    for (const RowChange& row : (*batch)->rows) {
      const std::string_view name =
          unqualified_name(std::string_view(row.key).substr(row.key.find('/') + 1));
      if (name.starts_with(prefix) && !row.row.empty()) ids.emplace(name.substr(prefix.size(), 12));
    }
    for (const std::string& id : ids) static_cast<void>(find_container(request, id));
  }
}

// The streams of an active run stay open, also through a restart in place.
void await_attached_output(Request& request, const std::string& id) {
  if (!request.attached.has_any(id)) return;
  const auto container = find_container(request, id);
  const std::uint32_t last_ended =
      container ? container->run - (container->is_active() ? 1 : 0) : UINT32_MAX;
  request.attached.await_end(id, last_ended, request.stop);
}

Result<Reply> get_engine_events(Request& request) {
  const auto filters = Filters::parse(
      request.query, {"config", "container", "daemon", "event", "image", "label", "network", "node",
                      "plugin", "scope", "secret", "service", "type", "volume"});
  if (!filters) return filters.error();
  const auto since = parse_time(query_text(request.query, "since"), wall_now());
  const auto until = parse_time(query_text(request.query, "until"), wall_now());
  if (!since || !until) return since ? until.error() : since.error();
  const WallTime end = *until == WallTime() ? WallTime::max() : *until;
  if (*since > end) return Error{Errc::invalid_argument, "since cannot be after until"};
  auto past = request.records.list(event_records);
  if (!past) return past.error();
  request.exchange.begin_stream({.content_type = "application/json"});
  const auto send = [&](const std::string& text) {
    const auto event = parse_json(text);
    if (!event || !is_wanted_event(*event, *filters)) return;
    const WallTime at{std::chrono::milliseconds(number_in(*event, "timeNano") / 1'000'000)};
    if (at < *since || end < at) return;
    if (text_in(*event, "Action") == "die")
      await_attached_output(request, text_in(field_in(*event, "Actor"), "ID"));
    request.exchange.write(text + "\n");
  };
  if (!query_text(request.query, "since").empty() || *until != WallTime()) {
    std::ranges::stable_sort(past->records, {}, &hosting::Record::revision);
    for (const hosting::Record& record : past->records) send(record.value);
  }
  const std::jthread follower(
      [&](const std::stop_token& stop) { follow_container_tasks(request, stop); });
  for (std::uint64_t revision = past->revision; wall_now() < end;) {
    const auto wait = std::clamp<std::chrono::milliseconds>(
        end - wall_now(), std::chrono::milliseconds(1), std::chrono::seconds(30));
    const auto more = request.records.changes(event_records, revision, wait);
    if (!more) {
      request.exchange.abort();
      break;
    }
    revision = more->revision;
    for (const hosting::RecordChange& change : more->changes) {
      if (change.after) send(*change.after);
    }
  }
  return streamed_reply();
}

Route rejected_route(std::string_view method, std::string_view path, const char* advice) {
  return {method, path, [advice](Request& request) -> Result<Reply> {
            if (request.exchange.request().has_header("upgrade")) return error_reply(501, advice);
            discard_body(request);
            return error_reply(501, advice);
          }};
}

}  // namespace

Reply version_reply() {
  Json version = {{"Version", engine_version},
                  {"ApiVersion", api_version},
                  {"MinAPIVersion", "1.24"},
                  {"GoVersion", ""},  // Clients expect the key.
                  {"Os", "linux"},
                  {"Arch", engine_architecture}};
  const Json engine = {{"Name", "Engine"}, {"Version", engine_version}, {"Details", version}};
  version["Components"] = Json::array({engine});
  version["Platform"] = {{"Name", "libcluster"}};
  return json_reply(version);
}

Routes system_routes() {
  constexpr const char* build =
      "this cluster has no BuildKit; set DOCKER_BUILDKIT=0, or use `cluster deploy compose.yaml` "
      "or `cluster build`";
  const auto nothing_to_prune = [](Request&) -> Result<Reply> {
    return json_reply({{"SpaceReclaimed", 0}});
  };
  return {{"GET", "/info", get_engine_info},
          {"GET", "/events", get_engine_events},
          {"GET", "/system/df", get_disk_usage},
          {"POST", "/build/prune", nothing_to_prune},
          {"POST", "/build", post_build},
          rejected_route("POST", "/session", build),
          rejected_route("POST", "/grpc", build),
          rejected_route("POST", "/images/*/push",
                         "this cluster only pulls images; copy them with skopeo"),
          rejected_route("POST", "/auth",
                         "agents log in to registries with the secret cluster/registry-auth; set "
                         "it with `cluster secrets set`"),
          rejected_route("GET", "/images/*/history",
                         "agents do not keep the history of images; use `skopeo inspect --config`"),
          rejected_route("GET", "/images/search",
                         "this cluster does not search registries; use `skopeo list-tags`"),
          rejected_route("GET", "/containers/*/attach/ws",
                         "WebSockets are not served; use POST /containers/ID/attach"),
          rejected_route("GET", "/plugins",
                         "Docker's plug-ins are not supported; agents use those of CSI and CNI")};
}

void clean_up_events(const Scope& scope) {
  const auto all = scope.records.list(event_records);
  Writes writes;
  for (std::size_t i = 0; all && i + events_kept < all->records.size(); ++i) {
    writes.push_back({.key = all->records[i].key});
    if (writes.size() == 100 && !scope.records.write(std::exchange(writes, {}))) return;
  }
}

}  // namespace cluster::docker
