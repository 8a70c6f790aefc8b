#include "tests/unit/import/imported.hpp"

namespace cluster::importing {
namespace {

using namespace std::chrono_literals;

constexpr const char* compose_file = R"yaml(services:
  web:
    image: "shop:${TAG:-1.2}"
    command: serve --name "my shop" $$HOME
    ports: ["8080:80", "127.0.0.1:9000-9001:9000-9001/udp"]
    environment:
      - DB=postgres://db:5432/shop
      - MODE=${MODE}
    env_file: web.env
    depends_on: {db: {condition: service_healthy}, migrate: {condition: service_completed_successfully}}
    healthcheck: {test: curl -f http://localhost, interval: 1m30s, retries: 5}
    deploy:
      replicas: 2
      resources: {limits: {cpus: "0.5", memory: 64M}}
    volumes: ["./html:/html:ro", "data:/data"]
    restart: unless-stopped
  db:
    image: postgres
    stop_grace_period: 1m
    volumes: ["data:/var/lib"]
    mem_limit: 1g
  migrate:
    extends: {service: web}
    entrypoint: ["/bin/migrate"]
    command: ["--all"]
    ports: []
    profiles: [tools]
volumes:
  data: {}
)yaml";

}  // namespace

TEST_CASE("services of Docker Compose become job files", "[import]") {
  const Converted shop = convert(ImportRequest{
      .files = {{.name = "compose.yaml", .bytes = compose_file, .directory = "/srv/shop"}},
      .variables = {{"TAG", "2.0"}},
      .read_file = [](const std::string&, const std::string& path) -> Result<std::string> {
        if (path == "web.env") return std::string("# a comment\nexport A='1 2'\nMODE=x\n");
        if (path == ".env") return std::string("MODE=fast\n");
        return Error{Errc::not_found, path};
      },
      .profiles = {"tools"}});
  CHECK(shop.imported.errors.empty());
  const jobfile::JobFile& web = shop.file("web");
  const StageSpec& stage = web.job.stages.front();
  CHECK(web.job.kind == JobKind::service);
  CHECK(stage.settings.image == "shop:2.0");
  CHECK(stage.command.argv == Lines{"serve", "--name", "my shop", "$HOME"});
  CHECK(stage.settings.image_entrypoint);
  CHECK(stage.command.environment ==
        std::map<std::string, std::string>{
            {"A", "1 2"}, {"DB", "postgres://db:5432/shop"}, {"MODE", "fast"}});
  CHECK(stage.settings.network.ports ==
        std::vector<PortMapping>{
            {.port = 80}, {.port = 9000, .protocol = "udp"}, {.port = 9001, .protocol = "udp"}});
  CHECK(stage.instances == 2);
  CHECK(stage.resources.to_string() == "cpus:0.01");
  CHECK(stage.settings.mem_max == 64);
  CHECK(stage.settings.checks.front().interval == 90s);
  CHECK(stage.settings.checks.front().purpose == CheckPurpose::readiness);
  CHECK(stage.settings.volumes ==
        std::vector<VolumeMount>{
            {.source = "/srv/shop/html",
             .target = "/html",
             .read_only = true,
             .map_ids = true,
             .create = true},
            {.kind = VolumeKind::persistent, .source = "data", .target = "/data"}});
  CHECK_FALSE(stage.settings.colocate.empty());
  CHECK(stage.settings.colocate == shop.stage("db").settings.colocate);
  CHECK(stage.settings.cpus_max == 0.5);
  CHECK(web.service.depends_on == Lines{"db"});
  // Other services reach this port without a word about it.
  CHECK(shop.stage("db").settings.network.ports == std::vector<PortMapping>{{.port = 5432}});
  CHECK(shop.stage("db").kill_grace == 60s);
  // Elsewhere it would begin without its data.
  CHECK(shop.stage("db").settings.unreachable_max == 8760h);
  CHECK(shop.stage("db").settings.mem_max == 1024);

  const jobfile::JobFile& migrate = shop.file("migrate");
  CHECK(migrate.job.kind == JobKind::batch);
  CHECK(migrate.job.stages.front().command.argv == Lines{"/bin/migrate", "--all"});
  CHECK_FALSE(migrate.job.stages.front().settings.image_entrypoint);
  CHECK(stage.settings.network.publish ==
        std::vector<PublishedPort>{
            {.port = 8080, .target = 80},
            {.address = "127.0.0.1", .port = 9000, .target = 9000, .protocol = "udp"},
            {.address = "127.0.0.1", .port = 9001, .target = 9001, .protocol = "udp"}});
  const auto imported_web = std::ranges::find_if(
      shop.imported.jobs, [](const ImportedJob& one) { return one.job.name == "web"; });
  REQUIRE(imported_web != shop.imported.jobs.end());
  CHECK(imported_web->starts_after == Lines{"db", "migrate"});
}

TEST_CASE("a small file of Docker Compose is a service", "[import]") {
  const Converted web = convert("services:\n  web:\n    image: nginx\n    ports: [\"8080:80\"]\n");
  CHECK(web.file("web").job.kind == JobKind::service);
  CHECK(web.only().settings.network.ports.front().port == 80);
  CHECK(web.only().resources.to_string() == "cpus:0.01");
  CHECK(web.only().settings.cpu_burst);
  CHECK(web.only().settings.unreachable_max == 0s);
  const Converted once = convert(
      "services:\n  a:\n    image: \"b:${X}1\"\n    restart: \"no\"\n    nonsense: "
      "1\n");
  CHECK(once.file("a").job.kind == JobKind::batch);
  CHECK(once.says("uses the variable X, which has no value"));
  CHECK(once.says("nonsense is not known"));
}

TEST_CASE("services of Docker Compose keep their names and their separation", "[import][compose]") {
  const Converted shop = convert(R"(services:
  db: {image: x, container_name: shop_db, networks: {back: {aliases: [sql]}}}
  web: {image: x, networks: [back, default], links: ["db:store"]}
networks: {back: {internal: true}}
)");
  const NetworkSettings& db = shop.stage("db").settings.network;
  CHECK(db.mode == NetworkMode::cluster);
  CHECK(db.aliases == std::vector<ServiceAlias>{{.name = "shop_db"}, {.name = "sql"}});
  CHECK(shop.stage("web").settings.network.links.at("store") == "db");
  CHECK(db.segments == Lines{"back"});
  CHECK(db.internal);
  CHECK_FALSE(shop.stage("web").settings.network.internal);
  CHECK(shop.imported.remarks.empty());
}

TEST_CASE("an alias of Docker Compose exists only in its networks", "[import][compose]") {
  const Converted shop = convert(R"(services:
  a: {image: x, container_name: a, networks: {one: {aliases: [DB, c]}, two: {}}}
  b: {image: x, container_name: db, networks: {two: {}, far: {aliases: [api]}}}
  c: {image: x, container_name: c, deploy: {endpoint_mode: dnsrr}}
networks: {one: {}, two: {}, far: {external: true}}
)");
  using Aliases = std::vector<ServiceAlias>;
  const auto network = [&](const char* name) { return shop.stage(name).settings.network; };
  CHECK(network("a").aliases == Aliases{{"c._one"}, {"db._one"}});
  CHECK(network("a").segments == Lines{"one", "two", "_one", "_two"});
  CHECK(network("b").aliases == Aliases{{"api"}, {"db._far"}, {"db._two"}});
  CHECK(network("c").aliases == Aliases{{"c", {}, true}, {"c._default", {}, true}});
  CHECK(network("c").segments == Lines{"default", "_default"});
}

TEST_CASE("services that share files name one owner of them", "[import][compose]") {
  const Converted shop = convert(R"(services:
  backup: {image: x, volumes: ["data:/data:ro"]}
  cron: {image: x, user: app, volumes: ["/srv/a:/a"]}
  other: {image: x, user: "7", volumes: ["/srv/ab:/a", "/srv/a/conf:/conf:ro"]}
  own: {image: x, volumes: ["data:/data"], x-cluster: {file_owner: 0}}
  web: {image: x, volumes: ["/srv/a/files:/a", "data:/data"]}
volumes: {data: {}}
)");
  for (const char* name : {"backup", "cron", "web"})
    CHECK(shop.stage(name).settings.file_owner == "app");
  CHECK(shop.stage("other").settings.file_owner.empty());
  CHECK(shop.stage("own").settings.file_owner == "0");
}

TEST_CASE("empty entrypoints, unlimited limits and anonymous volumes are converted",
          "[import][compose]") {
  const Converted shop = convert(R"(services:
  a: {image: x, entrypoint: [], ulimits: {memlock: -1}, volumes: [/data]}
  b: {image: x, volumes_from: ["a:ro"]}
)");
  const TaskSettings& settings = shop.stage("a").settings;
  CHECK_FALSE(settings.image_entrypoint);
  CHECK(settings.limits.at("memlock").soft == unlimited_process_limit);
  CHECK(settings.volumes.at(0).kind == VolumeKind::persistent);
  CHECK(shop.stage("b").settings.volumes.at(0).source == settings.volumes.at(0).source);
  CHECK(shop.stage("b").settings.volumes.at(0).read_only);
}

TEST_CASE("a service of Docker Compose has the restart policy of its file", "[import][compose]") {
  const auto policy = [](const std::string& field) {
    const Converted one =
        convert("services: {a: {image: x, command: y, expose: [80], " + field + "}}");
    CHECK(one.file("a").job.kind == JobKind::service);
    return std::pair(one.only().settings.restart_when, one.only().settings.restart_limit);
  };
  using enum RestartCondition;
  CHECK(policy("user: a") == std::pair(never, 0u));
  CHECK(policy("restart: no") == std::pair(never, 0u));
  CHECK(policy("restart: unless-stopped") == std::pair(always, 0u));
  CHECK(policy("restart: 'on-failure:3'") == std::pair(on_failure, 3u));
  CHECK(policy("restart: no, deploy: {restart_policy: {condition: any, max_attempts: 2}}") ==
        std::pair(always, 2u));
}

TEST_CASE("a file of Docker Compose can ask for more than Docker's defaults", "[import][compose]") {
  const auto job = [](const std::string& fields) {
    const std::string text = "services: {a: {" + fields + "}}";
    return import_files({.files = {{.name = "", .bytes = text}}}, true).jobs.at(0);
  };
  const ServiceSettings rolling =
      job("image: x, deploy: {update_config: {order: start-first}}").settings;
  CHECK(rolling.deployment.healthy_min == 100);
  CHECK(job("image: x").settings.deployment ==
        DeploymentSettings{.healthy_min = 0, .extra_max = 0, .failures_max = 7});
  const DeploymentSettings replicas = job("image: x, scale: 3").settings.deployment;
  CHECK(replicas ==
        DeploymentSettings{.healthy_min = 66, .extra_max = 0, .failures_max = 7, .in_place = true});
  CHECK(job("image: x, deploy: {mode: global}").settings.deployment.in_place);
  CHECK_FALSE(job("image: x, deploy: {update_config: {failure_action: pause}}")
                  .settings.deployment.rollback);
  CHECK(job("image: x, mem_limit: 1g, mem_reservation: 8m").job.stages.at(0).resources.mem() ==
        Scalar::whole(8));
  CHECK(job("image: 'oci:/x:1', pull_policy: never").keeps_image);
  CHECK_FALSE(job("image: 'oci:/x:1'").keeps_image);
  CHECK_FALSE(job("image: x, pull_policy: daily").keeps_image);
}

TEST_CASE("a one-time command becomes the job file of a batch, unless it serves others",
          "[import][compose]") {
  const auto kind = [](const std::string& fields, const std::string& other = "user: b") {
    const std::string text =
        "services: {a: {image: x, " + fields + "}, b: {image: x, " + other + "}}";
    INFO(text);
    // In an application it keeps its name and the volumes of its image.
    CHECK(import_files({.files = {{.name = "", .bytes = text}}}, true).jobs.at(0).job.kind ==
          JobKind::service);
    return convert(text).file("a").job.kind;
  };
  for (const char* fields :
       {"restart: 'no', command: y", "restart: no", "restart: on-failure, command: y",
        "deploy: {restart_policy: {condition: none}}",
        "restart: no, ports: [], healthcheck: {disable: true}"}) {
    CAPTURE(fields);
    CHECK(kind(fields) == JobKind::batch);
  }
  for (const char* fields :
       {"command: y", "restart: on-failure", "restart: always, command: y",
        "restart: no, ports: ['80:80']", "restart: no, network_mode: host, expose: [80]",
        "restart: no, healthcheck: {test: 'true'}"}) {
    CAPTURE(fields);
    CHECK(kind(fields) == JobKind::service);
  }
  for (const char* client : {"depends_on: [a]", "links: [a]", "environment: [DB_HOST=a]",
                             "environment: ['URL=http://a/']", "command: 'ping a:80'"}) {
    CAPTURE(client);
    CHECK(kind("restart: no", client) == JobKind::service);
  }
  CHECK(convert("services: {a: {image: x, command: y, restart: 'on-failure:2'}}")
            .only()
            .attempts_max == 3);
}

TEST_CASE("names that reach less than under Docker get a warning", "[import][compose]") {
  const Converted shop = convert(R"(name: shop
services:
  web: {image: x, scale: 2, hostname: w, volumes: ["a:/a", "b:/b"], command: "join shop-web-2:80"}
volumes: {a: {name: common}, b: {name: shop_b}}
networks: {default: {name: common}}
)");
  CHECK(shop.losses() == Lines{"3: services.web", "4: volumes.a.name", "5: networks.default.name"});
}

TEST_CASE("options that protect a network are obeyed or refused", "[import][compose]") {
  const std::string start =
      "services: {a: {image: x, ports: ['80:80']}}\n"
      "networks: {default: {driver_opts: {com.docker.network.bridge.";
  CHECK(convert(start + "host_binding_ipv4: 127.0.0.1}}}")
            .only()
            .settings.network.publish.at(0)
            .address == "127.0.0.1");
  CHECK(convert(start + "enable_icc: 'false'}}}").imported.remarks.at(0).is_fatal);
  CHECK(convert(start + "enable_icc: 'true'}}}").losses().empty());
}

TEST_CASE("NVIDIA's runtime is accepted for a reserved GPU", "[import][compose]") {
  const std::string start = "services: {a: {image: x, runtime: nvidia";
  CHECK(convert(start + "}}").imported.remarks.at(0).is_fatal);
  CHECK(
      convert(start + ", deploy: {resources: {reservations: {devices: [{capabilities: [gpu]}]}}}}}")
          .losses()
          .empty());
}

TEST_CASE("a config of Docker Compose keeps its mode", "[import][compose]") {
  const Converted one = convert(
      "services: {a: {image: x, configs: [{source: c, mode: 0550}]}}\nconfigs: {c: {content: y}}");
  CHECK(one.only().settings.secrets ==
        std::vector<SecretUse>{{.name = "c", .file = "/c", .mode = "0550"}});
}

TEST_CASE("the Docker socket of a Compose file is that of the cluster", "[import][compose]") {
  const Converted one =
      convert("services: {a: {image: x, volumes: ['/var/run/docker.sock:/s:ro']}}");
  CHECK(std::ranges::none_of(one.imported.remarks, &Remark::is_fatal));
  CHECK(one.only().settings.identity);
  CHECK(one.only().settings.volumes ==
        std::vector<VolumeMount>{
            {.kind = VolumeKind::sandbox, .source = ".identity/docker.sock", .target = "/s"}});
}

TEST_CASE("losses that break a service of Docker Compose are fatal", "[import][compose]") {
  for (const char* field :
       {"network_mode: 'service:vpn'", "volumes: ['undefined:/v']", "volumes: [':/v']",
        "env_file: missing", "ports: ['80:x']", "ports: ['1-2:3-9']", "secrets: [undefined]",
        "depends_on: [b]", "enviroment: [A=1]", "cap_drop: [NET_RAV]", "pid: host",
        "networks: {default: {ipv4_address: 10.0.0.2}}"}) {
    INFO(field);
    const Converted one = convert(std::string("services: {a: {image: x, ") + field + "}}");
    CHECK(std::ranges::any_of(one.imported.remarks, &Remark::is_fatal));
    CHECK(one.only().settings.network.mode == NetworkMode::cluster);
  }
}

TEST_CASE("values without which a service works do not stop its deployment", "[import][compose]") {
  const auto remarks = [](const std::string& field) {
    const std::string text = "services: {a: {image: x, " + field + "}}";
    return import_files({.files = {{.name = "", .bytes = text}}}, true).remarks;
  };
  for (const char* field :
       {"restart: alway", "sysctls: [vm.max_map_count=262144]", "userns_mode: keep-id",
        "network_mode: host, dns_search: a.org", "tmpfs: '/a:U'", "ports: ['3000-5000:80']",
        "pid: host, volumes: ['/proc:/host/proc:ro']",
        "scale: 2, mac_address: '02:42:ac:11:00:02'"}) {
    INFO(field);
    CHECK(std::ranges::any_of(remarks(field), &Remark::is_loss));
    CHECK(std::ranges::none_of(remarks(field), &Remark::is_fatal));
  }
  CHECK(remarks("shm_size: 1 gb, group_add: [''], mac_address: 02-42-AC-11-00-02").empty());
}

TEST_CASE("a migration need not pass the health check of its image", "[import][compose]") {
  const Converted shop = convert(R"(services:
  migrate: {image: x}
  web: {image: x, depends_on: {migrate: {condition: service_completed_successfully}}}
)");
  CHECK_FALSE(shop.stage("migrate").settings.image_check.enabled);
  CHECK(shop.stage("web").settings.image_check.enabled);
}

TEST_CASE("a worker need not pass the health check of its image", "[import][compose]") {
  const Converted shop = convert(R"(services:
  worker: {image: x, command: work}
  cron: {image: x, entrypoint: cron}
  checked: {image: x, command: work, healthcheck: {retries: 2}}
  db: {image: x, command: serve}
  web: {image: x, command: serve, ports: ["80:80"], depends_on: {db: {condition: service_healthy}}}
)");
  for (const char* name : {"worker", "cron"})
    CHECK_FALSE(shop.stage(name).settings.image_check.enabled);
  for (const char* name : {"checked", "db", "web"})
    CHECK(shop.stage(name).settings.image_check.enabled);
}

}  // namespace cluster::importing
