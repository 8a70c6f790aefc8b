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
      }});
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
  CHECK(stage.resources.to_string() == "cpus:0.5;mem:64");
  CHECK(stage.settings.checks.front().interval == 90s);
  CHECK(stage.settings.checks.front().purpose == CheckPurpose::readiness);
  CHECK(stage.settings.volumes ==
        std::vector<VolumeMount>{
            {.source = "/srv/shop/html", .target = "/html", .read_only = true},
            {.kind = VolumeKind::persistent, .source = "data", .target = "/data", .shared = true}});
  CHECK(web.service.depends_on == Lines{"db"});
  // Other services reach this port without a word about it.
  CHECK(shop.stage("db").settings.network.ports == std::vector<PortMapping>{{.port = 5432}});
  CHECK(shop.stage("db").kill_grace == 60s);
  // Elsewhere it would begin without its data.
  CHECK(shop.stage("db").settings.unreachable_max == 8760h);
  CHECK(shop.stage("db").resources.mem() == Scalar::whole(1024));

  const jobfile::JobFile& migrate = shop.file("migrate");
  CHECK(migrate.job.kind == JobKind::batch);
  CHECK(migrate.job.stages.front().command.argv == Lines{"/bin/migrate", "--all"});
  CHECK_FALSE(migrate.job.stages.front().settings.image_entrypoint);
  CHECK(shop.says("services.web.ports[0] offers port 8080"));
  CHECK(shop.says("services.migrate.profiles has tools"));
  CHECK(shop.says("cannot be waited for: start web after migrate has ended"));
  const auto imported_web = std::ranges::find_if(
      shop.imported.jobs, [](const ImportedJob& one) { return one.job.name == "web"; });
  REQUIRE(imported_web != shop.imported.jobs.end());
  CHECK(imported_web->starts_after == Lines{"db", "migrate"});
}

TEST_CASE("a small file of Docker Compose is a service", "[import]") {
  const Converted web = convert("services:\n  web:\n    image: nginx\n    ports: [\"8080:80\"]\n");
  CHECK(web.file("web").job.kind == JobKind::service);
  CHECK(web.only().settings.network.ports.front().port == 80);
  CHECK(web.only().resources.to_string() == "cpus:0.1");
  CHECK(web.says("has no limit of its memory"));
  CHECK(web.only().settings.unreachable_max == 0s);
  const Converted once = convert(
      "services:\n  a:\n    image: \"b:${X}${Y:?must be set}\"\n    restart: \"no\"\n    nonsense: "
      "1\n");
  CHECK(once.file("a").job.kind == JobKind::batch);
  CHECK(once.says("uses the variable X, which has no value"));
  CHECK(once.says("nonsense is not known"));
}

}  // namespace cluster::importing
