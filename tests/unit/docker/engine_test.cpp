#include <string>
#include <vector>

#include "adapters/docker/common/body_schema.hpp"
#include "adapters/docker/engine/container_config.hpp"
#include "adapters/docker/engine/container_json.hpp"
#include "adapters/docker/engine/image_changes.hpp"
#include "adapters/docker/engine/image_selection.hpp"
#include "adapters/docker/engine/images.hpp"
#include "adapters/docker/engine/port_choice.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::docker;

namespace {

using EngineWords = std::vector<std::string>;

Result<ContainerConfig> engine_config(const std::string& body) {
  const std::string id(64, 'a');
  const Json image = json::parse_json(R"({"Entrypoint": ["init"], "Cmd": ["serve"],
      "Env": ["A=image", "B=image"], "Volumes": {"/data": {}}})")
                         .value();
  return convert_container(with_image_defaults(json::parse_json(body).value(), image, id), id);
}

StageSpec engine_stage(const std::string& body) {
  return engine_config(body).value().job.stages.front();
}

}  // namespace

TEST_CASE("a container inherits from its image as in Docker", "[engine]") {
  CHECK(engine_stage("{}").command.argv == EngineWords{"init", "serve"});
  CHECK(engine_stage(R"({"Cmd": "x"})").command.argv == EngineWords{"init", "x"});
  CHECK(engine_stage(R"({"Entrypoint": ["x"]})").command.argv == EngineWords{"x"});
  CHECK(engine_stage(R"({"Entrypoint": [""], "Cmd": ["x"]})").command.argv == EngineWords{"x"});
  CHECK(engine_stage(R"({"Env": ["A=own"]})").command.environment ==
        Labels{{"A", "own"}, {"B", "image"}});
  CHECK(engine_stage("{}").settings.volumes.size() == 1);
}

TEST_CASE("only fields that are really set cause an error or a warning", "[engine]") {
  CHECK(engine_config(R"({"Domainname": "", "HostConfig": {"MemorySwappiness": -1, "Links": null,
      "CpuCount": 0, "BlkioDeviceReadBps": [], "Future": {"On": false}}})")
            .value()
            .warnings.empty());
  CHECK(engine_config(R"({"HostConfig": {"CpuShares": 2}})").value().warnings.size() == 1);
  CHECK(engine_config(R"({"HostConfig": {"StorageOpt": {"a": "1"}}})").error().context ==
        "HostConfig.StorageOpt is not supported");
  CHECK_FALSE(engine_config(R"({"HostConfig": 5})"));
}

TEST_CASE("a container needs no limits", "[engine]") {
  const StageSpec stage = engine_stage("{}");
  CHECK(stage.settings.cpu_burst);
  CHECK(stage.resources.mem() == Scalar());
  CHECK_FALSE(engine_stage(R"({"HostConfig": {"NanoCpus": 500000000}})").settings.cpu_burst);
}

TEST_CASE("a container reserves its memory reservation, and may grow to its limit", "[engine]") {
  const StageSpec stage =
      engine_stage(R"({"HostConfig": {"MemoryReservation": 67108864, "Memory": 268435456}})");
  CHECK(stage.resources.mem() == Scalar::whole(64));
  CHECK(stage.settings.mem_max == 256);
  CHECK(engine_stage(R"({"HostConfig": {"MemoryReservation": 67108864}})").settings.mem_burst);
}

TEST_CASE("a path in both Volumes and Binds is one mount", "[engine]") {
  const StageSpec stage =
      engine_stage(R"({"Volumes": {"/data/": {}}, "HostConfig": {"Binds": ["db:/data:rw"]}})");
  REQUIRE(stage.settings.volumes.size() == 1);
  CHECK(stage.settings.volumes.front().source == "db");
}

TEST_CASE("a quick exit yields both events once", "[engine]") {
  Container container{.phase = ContainerPhase::starting};
  const TaskInfo task{.id = "t",
                      .state = TaskState::failed,
                      .exit = TaskExit{.signal = 9},
                      .reason = "memory_limit"};
  CHECK(follow_task(container, task) == EngineWords{"start", "oom", "die"});
  CHECK(follow_task(container, task).empty());
  CHECK(container.exit_code == 137);
}

TEST_CASE("a container keeps running while a new leader has not heard its agent", "[engine]") {
  Container container{.phase = ContainerPhase::starting};
  CHECK(follow_task(container, {.id = "t", .state = TaskState::running, .ready = true}) ==
        EngineWords{"start", "health_status: healthy"});
  const Container before = container;
  CHECK(follow_task(container, {.id = "t", .state = TaskState::staging}).empty());
  CHECK(container == before);
}

TEST_CASE("a container's record keeps the fields of newer versions", "[engine]") {
  const std::string text = R"({"future":[1],"id":"a","phase":"exited"})";
  CHECK(encode_container(decode_container(text, 1).value()) == text);
}

TEST_CASE("containers need all labels of a filter and one of its other values", "[engine]") {
  const std::vector<Container> all{
      {.name = "web", .labels = {{"a", "b"}, {"c", "d"}}, .phase = ContainerPhase::running},
      {.name = "web2", .labels = {{"a", "b"}}}};
  const auto count = [&](const std::string& filters) {
    return select_containers(all, {{"all", "True"}, {"filters", filters}}).value().size();
  };
  CHECK(count(R"({"label": {"a=b": true}})") == 2);
  CHECK(count(R"({"label": ["a=b", "c"]})") == 1);
  CHECK(count(R"({"name": ["^/web$"]})") == 1);
  CHECK(count(R"({"status": ["created", "dead", "paused", "removing", "restarting"]})") == 1);
  CHECK(select_containers(all, {}).value().size() == 1);
  for (const char* bad : {R"({"status": ["up"]})", R"({"colour": []})", R"({"id": 1})", "[",
                          R"({"health": ["well"]})", R"({"exited": ["x"]})"})
    CHECK(select_containers(all, {{"filters", bad}}).error().code == Errc::invalid_argument);
}

TEST_CASE("paths may have any version and images any spelling", "[engine]") {
  CHECK(without_version("/v1.24/volumes") == "/volumes");
  CHECK(without_version("/volumes/a") == "/volumes/a");
  CHECK(match_path("/images/*/json", "/images/a/b:1/json") == "a/b:1");
  CHECK_FALSE(match_path("/images/*/json", "/images/json"));
  CHECK(familiar_image_name("docker.io/library/alpine") == "alpine:latest");
  CHECK(familiar_image_name("host:5000/a") == "host:5000/a:latest");
  CHECK(familiar_image_name("a:1@sha256:00") == "a@sha256:00");
}

TEST_CASE("Docker's keys match in any case, and those of users keep theirs", "[engine]") {
  const auto given = json::parse_json(R"({"version": 3, "labels": {"name": "a"},
      "RollbackConfig": {"order": "stop-first"}, "networks": [{"TARGET": "b", "Image": "c"}]})");
  CHECK(printed(canonical_body("/services/*/update", given.value())) ==
        R"({"Labels":{"name":"a"},"Networks":[{"Target":"b"}],)"
        R"("RollbackConfig":{"Order":"stop-first"}})");
  CHECK_FALSE(engine_config(R"({"hostconfig": {"maskedpaths": ["/a"]}})"));
}

TEST_CASE("a container of an earlier version stays usable and gains no privileges", "[engine]") {
  Json record = json::parse_json(R"({"body": {"Image": "a", "Cmd": ["sh"], "name": "b",
      "HostConfig": {"NetworkMode": "host", "DnsSearch": ["test"], "Init": false,
                     "Tmpfs": {"/run": "unheard-of"}}}})")
                    .value();

  const TaskSettings settings =
      convert_stored_container(record, "c").value().job.stages.front().settings;

  CHECK(settings.init);
  CHECK_FALSE(settings.host_users);
  CHECK_FALSE(settings.new_privileges);
  CHECK(problem_of(settings).empty());
  record["image_user"] = "";
  CHECK_FALSE(convert_stored_container(record, "c"));
}

TEST_CASE("a container of an earlier version gains no options that were ignored", "[engine]") {
  const auto stage_of = [](const std::string& fields) {
    const std::string body = R"({"Image": "a", "Cmd": ["sh"], )" + fields + "}";
    const Json record = json::parse_json(R"({"body": )" + body + "}").value();
    return convert_stored_container(record, "c").value().job.stages.front();
  };
  const std::string on_host = R"("NetworkingConfig": {"EndpointsConfig": {"host": {}}})";
  const std::string search = R"("HostConfig": {"DnsSearch": ["test"]})";
  const StageSpec plain = stage_of(R"("HostConfig": null)");

  CHECK(plain.settings.init);
  CHECK(stage_of(R"("domainname": "d", "hostconfig": {"dnsoptions": ["ndots:2"]})") == plain);
  CHECK(stage_of(on_host + ", " + search) == stage_of(on_host));
  CHECK_FALSE(stage_of(search) == plain);
}

TEST_CASE("changes of an image are read as in a Dockerfile", "[engine]") {
  const auto config = with_image_changes({}, {"ENV A one two\nenv B=\"${A}!\" C='$A'", "CMD a b"});
  CHECK(texts_in(config.value(), "Env") == EngineWords{"A=one two", "B=one two!", "C=$A"});
  CHECK(texts_in(config.value(), "Cmd") == EngineWords{"/bin/sh", "-c", "a b"});
  for (const char* bad : {"RUN x", "ENV A", "ENV A=\"", "ENV A=${B:-c}", "EXPOSE x", "USER"})
    CHECK_FALSE(with_image_changes({}, {bad}));
}

TEST_CASE("a range of host ports yields each of its unused ports once", "[engine]") {
  const ContainerConfig config = engine_config(R"({"HostConfig": {"PortBindings": {
      "80/tcp": [{"HostPort": "65533-65535"}], "81/tcp": [{"HostPort": "65533-65535"}]}}})")
                                     .value();
  PortChoice ports(config.job.stages.front().settings.network.publish, config.port_ranges);

  CHECK(ports.avoid("65533/tcp"));

  CHECK(ports.chosen() ==
        std::vector<PublishedPort>{{.port = 65535, .target = 80}, {.port = 65534, .target = 81}});
  CHECK_FALSE(ports.avoid("65535/tcp"));
  CHECK_FALSE(engine_config(R"({"HostConfig": {"PortBindings": {"80": [{"HostPort": "9-8"}]}}})"));
}

TEST_CASE("named GPUs count as their number", "[engine]") {
  CHECK(engine_stage(R"({"HostConfig": {"Runtime": "nvidia", "DeviceRequests": [
      {"Driver": "cdi", "DeviceIDs": ["nvidia.com/gpu=all"]}, {"DeviceIDs": ["0", "2"]}]}})")
            .resources.scalar("gpus") == Scalar::whole(3));
  for (const char* bad : {R"({"HostConfig": {"Runtime": "nvidia"}})",
                          R"({"HostConfig": {"DeviceRequests": [{"DeviceIDs": ["a.b/nic=0"]}]}})"})
    CHECK(engine_config(bad).error().context.ends_with("--gpus N"));
}

TEST_CASE("filters select images by age and name, and containers by ancestor", "[engine]") {
  ImagesByDigest images;
  const auto id = [](char digit) { return "sha256:" + std::string(64, digit); };
  for (const char digit : {'1', '2', '3'})
    images[id(digit)].push_back({{"name", std::string("app:") + digit},
                                 {"digest", id(digit)},
                                 {"pulled", (digit - '0') * 1000}});
  images[id('1')].front()["origin"]["Parent"] = id('2');
  const auto tags = [&](const Query& query) {
    const auto rows = select_images(images, query, {});
    if (!rows) return std::to_string(status_of(rows.error()));
    std::string found;
    for (const Json& row : *rows) found += text_in(row, "Id").back();
    return found;
  };
  CHECK(tags({{"filters", R"({"before": ["app:3"], "dangling": ["0"]})"}}) == "21");
  CHECK(tags({{"filters", R"({"since": ["111111"], "until": ["9", "3"]})"}}) == "2");
  CHECK(tags({{"filter", "a?p:[13]"}}) == "31");
  CHECK(tags({{"filters", R"({"before": ["other"]})"}}) == "404");
  CHECK(tags({{"filters", R"({"dangling": ["flase"]})"}}) == "400");

  const std::vector<Container> all{{.image = "app:3", .image_id = id('1')},
                                   {.image_id = id('2'), .ports = {{.port = 80}}}};
  const auto count = [&](const std::string& filters) {
    return select_containers(all, {{"all", "1"}, {"filters", filters}}, images).value().size();
  };
  CHECK(count(R"({"ancestor": ["222222222222"]})") == 2);
  CHECK(count(R"({"ancestor": ["docker.io/library/app:1"]})") == 1);
  CHECK(count(R"({"ancestor": ["app:3", "other"]})") == 0);
  CHECK(count(R"({"publish": ["80"]})") == 0);
}
