// Tests that an idempotency key covers a whole call, and that a change yields its own result.
#include <set>

#include "api/wire/admin_messages.hpp"
#include "cluster/client/json.hpp"
#include "tests/unit/client/intercepted_client.hpp"

namespace cluster::test {
namespace {

ChangeOptions with_key(std::string key) { return {.idempotency_key = std::move(key)}; }

JobSpec sleeper(const std::string& name, const std::string& more = "") {
  return value_of(JobSpec::parse("name = '" + name + "'\nshell = 'exec sleep 600'\n" + more));
}

void deploy_database(const Client& client) {
  value_of(client.service_api().wait(value_of(client.service_api().deploy(sleeper("db", R"(
      kind = "service"
      ordered = true
      volumes = ["data:data"]
      deployment = { healthy_for = "100ms" })")))));
}

// Leaves the removed project "shop" with one volume and one secret.
void fill_and_close_shop(const Client& client) {
  value_of(client.project_api().create("shop"));
  deploy_database(client.with_project("shop"));
  value_of(client.secret_api().set("shop~password", Bytes("x")));
  value_of(client.project_api().remove("shop"));
}

std::size_t volumes_and_secrets(const Client& client) {
  return value_of(client.volume_api().list()).volumes.size() +
         value_of(client.secret_api().list()).size();
}

// Returns a client whose calls are interrupted before their first request of this kind.
template <class Request>
Client interrupted_at(EmbeddedCluster& cluster) {
  return intercepted_client(cluster, [](admin::Envelope request, calls::Backend& network) {
    if (!request.body.is<Request>()) return network.send(std::move(request));
    return Op<wire::AdminBody>::ready(Error{Errc::unreachable, "the connection has ended"});
  });
}

// Makes the leader store only the response, as the formats before 11 did.
Op<wire::AdminBody> send_without_receipts(admin::Envelope request, calls::Backend& network) {
  if (request.guard) request.guard->wish.reset();
  return network.send(std::move(request));
}

TEST_CASE("a repeated removal leaves a later project of that name alone", "[client][keys]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  const Client older = intercepted_client(cluster, send_without_receipts);
  const auto remove = [](const Client& by, const char* key) {
    return by.project_api().remove("shop", {.volumes = true}, with_key(key));
  };
  value_of(client.project_api().create("shop"));
  value_of(remove(client, "finished"));
  value_of(client.project_api().create("shop"));
  value_of(remove(older, "before the upgrade"));
  value_of(client.project_api().create("shop"));
  error_of(remove(interrupted_at<wire::GetSecrets>(cluster), "interrupted"));
  const std::array keys{"finished", "before the upgrade", "interrupted"};

  SECTION("if that is active") {
    const ProjectInfo later = value_of(client.project_api().create("shop"));
    for (const char* key : keys) value_of(remove(client, key));
    CHECK(value_of(client.project_api().get("shop")) == later);
    CHECK(error_of(client.project_api().remove("shop", {}, with_key("finished"))).code ==
          Errc::invalid_argument);
  }
  SECTION("if that was removed with its data kept") {
    fill_and_close_shop(client);
    for (const char* key : keys) value_of(remove(client, key));
    CHECK(volumes_and_secrets(client) == 2);

    error_of(remove(interrupted_at<wire::RemoveVolume>(cluster), "continued"));
    value_of(remove(client, "continued"));
    CHECK(volumes_and_secrets(client) == 0);
  }
}

TEST_CASE("concurrent changes of one object yield their own results", "[client][keys]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  value_of(client.project_api().create("shop"));
  std::vector<Op<SecretInfo>> secrets;
  std::vector<Op<RoleInfo>> roles;
  std::vector<Op<AgentInfo>> agents;
  std::vector<Op<ProjectInfo>> projects;
  constexpr std::size_t writers = 8;

  for (std::size_t i = 1; i <= writers; ++i) {
    secrets.push_back(client.secret_api().set("password", Bytes(std::string(i, 'x'))));
    roles.push_back(client.role_api().set_weight("eng", static_cast<double>(i)));
    agents.push_back(client.agent_api().label("host-0", {.labels = {{"by", std::to_string(i)}}}));
    projects.push_back(client.project_api().change("shop", {.notes = {{"by", std::to_string(i)}}}));
  }

  std::set<std::uint64_t> revisions;
  for (std::size_t i = 1; i <= writers; ++i) {
    const SecretInfo secret = value_of(secrets[i - 1].get());
    CHECK(secret.size == i);
    CHECK(revisions.insert(secret.revision).second);
    CHECK(value_of(roles[i - 1].get()).weight == Scalar::from_double(static_cast<double>(i)));
    CHECK(value_of(agents[i - 1].get()).labels.at("by") == std::to_string(i));
    CHECK(value_of(projects[i - 1].get()).notes.at("by") == std::to_string(i));
  }
  CHECK(error_of(client.secret_api().remove("password", {.expected_revision = *revisions.begin()}))
            .code == Errc::conflict);
}

TEST_CASE("a later leader yields the first results for objects that are gone", "[client][keys]") {
  EmbeddedCluster cluster(3, 0);
  const Client client = cluster.connect();
  JobSpec yearly = sleeper("yearly");
  yearly.schedule.times = "0 0 1 1 *";
  const PoolSpec pool{.name = "p", .provider = "none", .types = {{"m", "cpus:1;mem:1"}}};
  const auto program = [&] {
    return std::vector{
        record_to_json(
            value_of(client.secret_api().set("password", Bytes("abc"), with_key("secret")))),
        record_to_json(value_of(client.role_api().set_weight("eng", 3, with_key("weight")))),
        record_to_json(value_of(client.project_api().create("shop", {}, with_key("project")))),
        record_to_json(value_of(client.schedule_api().set(yearly, with_key("schedule")))),
        std::to_string(value_of(client.pool_api().set(pool, with_key("pool"))).revision)};
  };
  const auto first = program();
  value_of(client.secret_api().remove("password"));
  value_of(client.role_api().remove("eng"));
  value_of(client.project_api().remove("shop"));
  value_of(client.schedule_api().remove("yearly"));
  value_of(client.pool_api().remove("p", {.force = true}));

  cluster.nodes[cluster.leader()].close();

  CHECK(program() == first);
  CHECK(value_of(client.secret_api().list()).empty());
  CHECK(value_of(client.schedule_api().list()).empty());
}

TEST_CASE("a repetition means the objects that its names meant first", "[client][keys]") {
  EmbeddedCluster cluster(1, 0);
  const Client client = cluster.connect();
  const JobHandle job = value_of(client.job_api().submit(sleeper("sums")));
  const JobSpec report = sleeper("report", "after_jobs = ['sums']");
  const JobHandle follower = value_of(client.job_api().submit(report, with_key("follow")));
  value_of(client.job_api().wait(value_of(client.job_api().stop("sums", with_key("stop")))));
  value_of(client.job_api().stop("sums", with_key("nothing to stop")));
  value_of(client.job_api().retry("sums", {}, with_key("retry")));
  value_of(client.role_api().remove("eng", with_key("no weight")));
  const JobHandle later = value_of(client.job_api().submit(sleeper("sums")));
  value_of(client.role_api().set_weight("eng", 3));

  CHECK(value_of(client.job_api().submit(report, with_key("follow"))).id == follower.id);
  CHECK(value_of(client.job_api().stop("sums", with_key("stop"))).id == job.id);
  CHECK(value_of(client.job_api().stop("sums", with_key("nothing to stop"))).id == job.id);
  CHECK(value_of(client.job_api().retry("sums", {}, with_key("retry"))).id == job.id);
  value_of(client.role_api().remove("eng", with_key("no weight")));

  CHECK_FALSE(is_terminal(value_of(client.job_api().get(later.id)).state));
  CHECK(value_of(client.role_api().get("eng")).weight == Scalar::whole(3));
  CHECK(error_of(client.job_api().stop("report", with_key("stop"))).code == Errc::invalid_argument);
}

TEST_CASE("a program that waits for its deployments can run again", "[client][keys]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  const JobSpec web = sleeper("web", "kind = 'service'\ndeployment = { healthy_for = '300ms' }");
  const auto program = [&] {
    const Deployment deployed = value_of(client.service_api().deploy(web, with_key("deploy")));
    value_of(client.service_api().wait(deployed));
    Deployment scaled = value_of(client.service_api().scale("web", 2, with_key("up")));
    value_of(client.service_api().wait(scaled));
    value_of(client.service_api().wait(
        value_of(client.service_api().scale("web", 1, with_key("down")))));
    return scaled;
  };
  const Deployment first = program();
  CHECK_FALSE(first.is_superseded);
  CHECK(program().is_superseded);

  // The steps of a deployment are no conflict, but another change is.
  const Deployment restart = value_of(client.service_api().restart("web"));
  const ChangeOptions as_read{.expected_revision =
                                  value_of(client.service_api().get("web")).revision};
  value_of(client.service_api().wait(restart));
  value_of(client.service_api().scale("web", 0, as_read));
  CHECK(error_of(client.service_api().scale("web", 3, as_read)).code == Errc::conflict);

  value_of(client.service_api().wait(value_of(client.service_api().remove("web"))));
  CHECK(program() == first);
  CHECK(value_of(client.service_api().list()).empty());
}

TEST_CASE("a repeated growth, move or choice of a volume changes nothing", "[client][keys]") {
  EmbeddedCluster cluster(1, 2);
  const Client client = cluster.connect();
  const std::string volume = "db.0.data";
  deploy_database(client);

  const auto grow = [&](std::uint64_t bytes) {
    return client.volume_api().grow(volume, bytes, {}, with_key("grow"));
  };
  const Deployment grown = value_of(grow(20 << 20));
  value_of(client.service_api().wait(grown));
  value_of(client.service_api().wait(value_of(client.volume_api().grow(volume, 30 << 20))));
  CHECK(value_of(grow(20 << 20)).version == grown.version);
  CHECK(error_of(grow(40 << 20)).code == Errc::invalid_argument);

  // A second move would begin at the other agent.
  const VolumeMoveInfo move = value_of(client.volume_api().move(volume, {}, with_key("move")));
  const std::string home = value_of(client.volume_api().wait(move)).to;
  CHECK(record_to_json(value_of(client.volume_api().move(volume, {}, with_key("move")))) ==
        record_to_json(move));

  const auto empty = [&] {
    return client.volume_api().use(volume, {.empty = true}, with_key("use"));
  };
  const VolumeRef emptied = value_of(empty());
  CHECK(record_to_json(value_of(empty())) == record_to_json(emptied));
  // This client could not send the change again.
  const Client reader = interrupted_at<wire::ChangeServiceRequest>(cluster);
  CHECK(record_to_json(value_of(reader.volume_api().use(
            volume, {.empty = true}, with_key("use")))) == record_to_json(emptied));
  CHECK(error_of(client.volume_api().use(volume, {.agent = home}, with_key("use"))).code ==
        Errc::invalid_argument);
}

TEST_CASE("a repeated change of volumes leaves later data alone", "[client][keys]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  const std::string file = cluster.folder + "/backup";
  const auto remove = [](const Client& by, const char* key) {
    return by.volume_api().remove("db.0.data", {.idempotency_key = key});
  };
  deploy_database(client);
  const std::string task = value_of(client.task_api().list()).at(0).id;
  const auto program = [&] {
    std::string results = record_to_json(value_of(client.task_api().kill(task, with_key("kill"))));
    value_of(
        client.service_api().wait(value_of(client.service_api().remove("db", with_key("stop")))));
    for (const VolumeResult& result :
         {value_of(client.volume_api().back_up("db.0.data", file, {.idempotency_key = "back up"})),
          value_of(client.volume_api().snapshot("db.0.data", {.idempotency_key = "snapshot"})),
          value_of(client.volume_api().copy("db.0.data", "copy", {.idempotency_key = "copy"})),
          value_of(client.volume_api().restore("db.0.data", file,
                                               {.force = true, .idempotency_key = "restore"}))})
      results += record_to_json(result.volumes) + record_to_json(result.files);
    return results + record_to_json(
                         value_of(client.volume_api().share("copy", {.idempotency_key = "share"})));
  };
  const std::string first = program();
  const VolumeRestoreOptions again{.force = true, .idempotency_key = "interrupted restore"};
  error_of(interrupted_at<wire::StartVolumeOperation>(cluster).volume_api().restore("db.0.data",
                                                                                    file, again));
  error_of(remove(interrupted_at<wire::RemoveVolume>(cluster), "interrupted"));
  error_of(remove(interrupted_at<wire::RemoveVolume>(cluster), "continued"));
  value_of(remove(client, "continued"));
  deploy_database(client);
  value_of(client.exec_api().run("db.0", {"sh", "-c", "echo later >data/f"}));
  value_of(client.service_api().wait(value_of(client.service_api().remove("db"))));
  const std::size_t volumes = volumes_and_secrets(client);

  CHECK(program() == first);
  CHECK(value_of(remove(client, "continued")).size() == 1);
  CHECK(value_of(remove(client, "interrupted")).size() == 1);
  CHECK(error_of(client.volume_api().restore("db.0.data", file, again)).code == Errc::conflict);
  CHECK(error_of(remove(client, "stop")).code == Errc::invalid_argument);

  CHECK(volumes_and_secrets(client) == volumes);
  deploy_database(client);
  CHECK(value_of(client.exec_api().run("db.0", {"cat", "data/f"})).output.view() == "later\n");
}

TEST_CASE("a repeated drain concerns only the agents of its first attempt", "[client][keys]") {
  EmbeddedCluster cluster(1, 2);
  const Client client = cluster.connect();
  const DrainAgentsOptions drain{.idempotency_key = "leave"};
  value_of(client.agent_api().label("host-0", {.labels = {{"cloud", "a"}}}));
  error_of(interrupted_at<wire::ChangeAgentRequest>(cluster).agent_api().drain_matching("cloud=a",
                                                                                        drain));
  value_of(client.agent_api().label("host-1", {.labels = {{"cloud", "a"}}}));

  const auto first = value_of(client.agent_api().drain_matching("cloud=a", drain));
  CHECK(first.size() == 1);
  CHECK(value_of(client.agent_api().get("host-0")).mode != AgentMode::active);
  CHECK(value_of(client.agent_api().get("host-1")).mode == AgentMode::active);

  value_of(client.agent_api().activate_matching("cloud=a"));
  CHECK(record_to_json(value_of(client.agent_api().drain_matching("cloud=a", drain))) ==
        record_to_json(first));
  CHECK(value_of(client.agent_api().get("host-0")).mode == AgentMode::active);
}

TEST_CASE("a key works whose receipt has only the response", "[client][keys]") {
  EmbeddedCluster cluster(1, 0);
  const Client older = intercepted_client(cluster, send_without_receipts);
  const JobHandle job = value_of(older.job_api().submit(sleeper("sums")));

  for (const Client& client : {older, cluster.connect()}) {
    CHECK(value_of(client.secret_api().set("password", Bytes("abc"), with_key("secret"))).size ==
          3);
    CHECK(value_of(client.job_api().stop("sums", with_key("stop"))).id == job.id);
  }
}

}  // namespace
}  // namespace cluster::test
