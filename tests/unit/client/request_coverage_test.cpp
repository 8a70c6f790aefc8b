// Fails if an operator request has no public call. It makes the calls and records what they send.
// For a new request, add its call here.
#include <set>

#include "api/model/pool.hpp"
#include "api/wire/admin_messages.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/migration.hpp"
#include "cluster/registry.hpp"
#include "cluster/text.hpp"
#include "master/operator/request_listener.hpp"
#include "tests/unit/client/intercepted_client.hpp"
#include "tests/unit/client/team_founder.hpp"
#include "tests/unit/images/archives.hpp"

namespace cluster::test {
namespace {

using RequestNames = std::set<std::string_view>;

const RequestNames sent_only_by_daemons = {
    "readTaskInput",      // An agent fetches the uploads and inputs of its task.
    "getAcmeSecret",      // An ingress fetches a certificate.
    "resolveImage",       // The leader asks an agent for the digest of an image.
    "fetchJobFiles",      // The leader moves files away from a drained agent.
    "readImageBlob",      // An agent copies a built image.
    "changeMaintenance",  // The gateway translates the maintenance calls of Mesos.
    "getJobs",            // The gateway lists jobs for the web UI.
    "getTasks",           // It does the same with tasks.
};

void call_for_tasks(const Client& client, const std::string& task) {
  value_of(client.task_api().get(task));
  value_of(client.monitoring_api().usage());
  value_of(client.monitoring_api().usage_history());
  value_of(client.task_api().search_logs().next());
  value_of(client.task_api().logs(task).next());
  value_of(client.task_api().files(task, "."));
  value_of(client.task_api().read_file(task, "stdout").next());
  const ExecSession session =
      value_of(client.exec_api().start(task, {"sh", "-c", "echo up; sleep 600"}));
  value_of(client.exec_api().write(session, Bytes("x")));
  value_of(client.exec_api().output(session).next());
  value_of(client.exec_api().signal(session, 9));
  value_of(client.exec_api().close(session));
}

void call_for_services(const Client& client, const std::string& folder) {
  const JobSpec web = value_of(JobSpec::parse(R"(
      name = "web"
      kind = "service"
      ordered = true
      deployment = { healthy_for = "100ms" }
      volumes = [{ kind = "persistent", source = "data", target = "data" }]
      command = ["sh", "-c", "echo up; exec sleep 600"])"));
  value_of(client.job_api().plan(web));
  value_of(client.service_api().wait(value_of(client.service_api().deploy(web))));
  value_of(client.service_api().list_instances());
  value_of(client.job_api().why("web"));
  value_of(client.service_api().scale("web", 1));
  const std::string task = value_of(client.task_api().list()).at(0).id;
  call_for_tasks(client, task);
  value_of(client.task_api().get("web"));
  value_of(client.monitoring_api().status());
  const std::string volume = value_of(client.volume_api().list()).volumes.at(0).name;
  value_of(client.volume_api().back_up("web", folder + "/dump", {.command = {"echo", "data"}}));
  value_of(client.volume_api().list_backups());
  value_of(client.volume_api().list_restores());
  CHECK(error_of(client.volume_api().recover("saved")).code == Errc::not_found);
  CHECK(error_of(client.volume_api().remove_recovery_points("saved")).code == Errc::not_found);
  value_of(client.volume_api().copy(volume, "copy"));
  value_of(client.volume_api().assign("copy", "eng"));
  value_of(client.volume_api().remove("copy"));
  value_of(client.task_api().kill(task, {.idempotency_key = "kill"}));
}

void call_for_jobs(const Client& client, const std::string& folder) {
  std::ofstream(folder + "/input") << "text";
  std::ofstream(folder + "/job.toml")
      << "name = 'sums'\ncommand = ['sleep', '600']\nuploads = ['input']\n";
  const JobHandle job =
      value_of(client.job_api().submit(value_of(JobSpec::read(folder + "/job.toml"))));
  value_of(client.job_api().stop("sums"));
  value_of(client.job_api().abort("sums"));
  value_of(client.job_api().wait(job));
  value_of(client.job_api().retry("sums"));
  value_of(client.job_api().throttle("sums", 1));
  CHECK(error_of(client.job_api().rerun("sums", {.indexes = {0}})).code == Errc::invalid_argument);
  CHECK(error_of(client.job_api().change_network(job.id, {})).code == Errc::invalid_argument);
  value_of(client.job_api().list());
  value_of(client.job_api().search());
  value_of(client.schedule_api().list());
  CHECK(error_of(client.schedule_api().remove("nightly")).code == Errc::not_found);
}

void call_for_resources(const Client& client) {
  value_of(client.framework_api().list());
  CHECK(error_of(client.framework_api().remove("spark")).code == Errc::not_found);
  value_of(client.role_api().set_weight("eng", 2));
  value_of(client.role_api().remove_quota("eng"));
  value_of(client.role_api().list_reservations());
  CHECK(error_of(client.role_api().remove_reservation("eng")).code == Errc::not_found);
  CHECK(error_of(client.role_api().unreserve_resources(
                     "host-0", {.holders = {{.role = "eng"}},
                                .resources = value_of(Resources::parse("cpus:1"))}))
            .code == Errc::invalid_argument);
  value_of(client.agent_api().deactivate("host-0"));
  value_of(client.agent_api().drain_status("host-0"));
  value_of(client.agent_api().stop("host-0", {.kill_tasks = true}));
}

void call_for_access(const Client& client) {
  value_of(client.secret_api().set("password", Bytes("x")));
  value_of(client.secret_api().reseal());
  value_of(client.secret_api().remove("password"));
  CHECK(error_of(client.access_api().grant("alice", {"admin"})).code == Errc::unsupported);
  CHECK(error_of(client.access_api().revoke("alice", {})).code == Errc::not_found);
  CHECK(error_of(client.access_api().create_token({.principal = "alice"})).code ==
        Errc::unsupported);
  CHECK(error_of(client.access_api().remove_token("1f0c9a3b")).code == Errc::not_found);
  value_of(client.access_api().who_am_i());
  value_of(client.access_api().host_privileges());
  value_of(client.access_api().lapsed_workloads());
  value_of(client.project_api().limits());
  value_of(client.project_api().set_shares({.reset = {"jobs"}}));
  value_of(client.access_api().audit());
  value_of(client.monitoring_api().event_history());
  CHECK(error_of(client.service_api().diff_versions("web")).code == Errc::not_found);
}

void call_for_identities(const Client& client) {
  CHECK(error_of(client.authority_api().create_join_token()).code == Errc::not_found);
  CHECK(error_of(client.authority_api().remove_join_token("1f0c9a3b")).code == Errc::not_found);
  CHECK(error_of(client.authority_api().revoke_identity("laptop")).code == Errc::not_found);
  CHECK(error_of(client.authority_api().rotate()).code == Errc::not_found);
  CHECK(error_of(client.authority_api().import_existing("certificate", "key")).code ==
        Errc::unsupported);
}

void call_for_masters(const Client& client, EmbeddedCluster& cluster) {
  value_of(client.monitoring_api().metrics());
  value_of(client.monitoring_api().events().next());
  value_of(cluster.nodes[0].registry().log().take_snapshot());
  const NewMember added =
      value_of(client.master_api().add_member({.host = "127.0.0.1", .port = free_port()}));
  value_of(client.master_api().change_members({.remove = {added.id}}));
  CHECK(error_of(client.master_api().transfer_leadership(added.id)).code == Errc::invalid_argument);
  value_of(client.backup_api().create(cluster.folder + "/backup"));
  value_of(client.backup_api().set_schedule(cluster.folder + "/backups"));
  value_of(client.backup_api().get_schedule());
  value_of(client.project_api().create("shop"));
  value_of(
      client.pool_api().set({.name = "p", .provider = "none", .types = {{"m", "cpus:1;mem:1"}}}));
  value_of(client.migration_api().export_project("shop"));
  value_of(client.migration_api().list());
  value_of(client.backup_api().remove_schedule());
  value_of(client.master_api().disable_api("docker"));
}

void call_for_images(const Client& client, const std::string& folder) {
  const image_test::TestImage image = image_test::make_image({image_test::tar_of({})}, "");
  image_test::write_layout(image, folder + "/layout");
  const BuiltImage stored =
      value_of(client.image_api().store("web", folder + "/layout", image.digest));
  CHECK(stored.agents.size() == 1);
  value_of(client.image_api().release(stored.image));

  // A disk limit refuses new layers, but not those that the agent has.
  QuotaChange quota;
  quota.limit.emplace()["disk"] = Scalar();
  value_of(client.role_api().set_quota("tight", quota));
  value_of(client.project_api().create("tight", {.role = "tight"}));
  const Client member = client.with_project("tight");
  const auto other = image_test::make_image({image_test::tar_of({{"file", "text"}})}, "");
  image_test::write_layout(other, folder + "/other");
  CHECK_THAT(error_of(member.image_api().store("web", folder + "/other", other.digest)).context,
             Catch::Contains("disk limit"));
  value_of(member.image_api().store("web", folder + "/layout", image.digest));
}

void call_for_migrations(const Client& client, const Client& target) {
  value_of(client.project_api().create("blog"));
  auto events = migrate_project(client, target, "blog");
  while (value_of(events.next())) continue;
  CHECK(value_of(target.project_api().get("blog")).name == "blog");
  value_of(client.project_api().remove("blog"));
}

// Any agent can store images and name its host paths, but clients ask only those that can also run
// containers. This makes them ask on every machine.
Op<wire::AdminBody> send_as_if_with_containers(admin::Envelope request, calls::Backend* network) {
  Op<wire::AdminBody> sent = network->send(request);
  auto response = co_await sent;
  if (!response) co_return response;
  if (auto* agents = response->get_if<wire::AgentRows>()) {
    for (wire::AgentRow& row : agents->rows) {
      for (AgentFeature& feature : row.features) {
        if (feature.name == need_of_bind_options) feature = {need_of_bind_options, ""};
      }
    }
  }
  if (auto* images = response->get_if<wire::ImageLocations>()) {
    request.body = wire::GetAgents();
    Op<wire::AdminBody> listed = network->send(request);
    const auto agents = co_await listed;
    if (!agents) co_return agents;
    const AgentRecord& agent = agents->get<wire::AgentRows>().rows.at(0).record;
    images->rows.at(0).agents = {{agent.id, agent.endpoint}};
  }
  co_return response;
}

// `Registry` has its own connection, so a proxy records its requests.
void call_for_keys(EmbeddedCluster& cluster, RequestNames& sent) {
  runtime::Host& host = cluster.runtime.host();
  const Endpoint address{.host = "127.0.0.1", .port = free_port()};
  admin::Client masters(host, cluster.endpoints);
  const auto forward = [&](const operators::Request& request, operators::Reply reply) {
    sent.insert(wire::message_name(request.body));
    masters.ask(request.body, std::chrono::minutes(1))
        .then([done = std::move(reply)](Result<wire::AdminBody> body) {
          if (body) done(*std::move(body));
        });
  };
  std::optional<operators::RequestListener> proxy;
  runtime::run_on_node(
      host, [&] { proxy.emplace(host, host.transport().listen(address).value(), forward); });
  {
    Registry keys = value_of(Registry::connect(cluster.runtime, {.members = {address}}));
    const Revision written = value_of(keys.put("key", Bytes("value")));
    value_of(value_of(keys.watch(KeyRange::prefix("key"), {.from = written})).next());
  }
  runtime::run_on_node(host, [&] { proxy.reset(); });
}

// The lists show a lost agent and its restore, which the leader does not know.
void call_for_restores(EmbeddedCluster& cluster, const Interceptor& record) {
  const Client client = intercepted_client(cluster, [&](admin::Envelope request,
                                                        calls::Backend& network) {
    if (request.body.is<wire::GetVolumeRestores>())
      return Op<wire::AdminBody>::ready(wire::AdminBody(VolumeRestoreList{{{.key = "saved/"}}}));
    if (!request.body.is<wire::GetAgents>()) return record(std::move(request), network);
    wire::AgentRow lost;
    lost.record.id = AgentId("lost");
    lost.record.state = AgentRecord::State::unreachable;
    return Op<wire::AdminBody>::ready(wire::AdminBody(wire::AgentRows{{lost}}));
  });
  CHECK(error_of(client.volume_api().recover("saved", {.dry_run = true})).code == Errc::not_found);
  CHECK(error_of(client.volume_api().cancel_restore("saved")).code == Errc::not_found);
  CHECK(error_of(client.agent_api().replace_machine("lost")).code == Errc::not_found);
}

Op<wire::AdminBody> as_if_in_pool(Op<wire::AdminBody> sent) {
  auto response = co_await sent;
  if (auto* agents = response ? response->get_if<wire::AgentRows>() : nullptr) {
    for (wire::AgentRow& row : agents->rows) row.record.attributes[pool_machine_attribute] = "m1";
  }
  co_return response;
}

void call_for_outputs(EmbeddedCluster& cluster, const Interceptor& record) {
  const Client client =
      intercepted_client(cluster, [&](admin::Envelope request, calls::Backend& network) {
        return as_if_in_pool(record(std::move(request), network));
      });
  const JobSpec job = value_of(JobSpec::parse("name = 'made'\nshell = 'touch a'\noutputs = ['a']"));
  value_of(client.job_api().wait(value_of(client.job_api().submit(job))));
  value_of(client.job_api().download_outputs("made", cluster.folder + "/made"));
}

TEST_CASE("every operator request is sent by a public call", "[client][coverage]") {
  RequestNames sent;  // The node threads write these.
  RequestNames sent_to_target;
  {
    EmbeddedCluster target(1, 1, ClusterUid(8));
    const Interceptor record_for_target = [&](admin::Envelope request, calls::Backend& network) {
      sent_to_target.insert(wire::message_name(request.body));
      return network.send(std::move(request));
    };
    EmbeddedCluster cluster;
    const Interceptor record = [&](admin::Envelope request, calls::Backend& network) {
      sent.insert(wire::message_name(request.body));
      // This cluster has no CA, without which the calls for identities would end early.
      if (request.body.is<wire::GetAuthority>()) {
        return Op<wire::AdminBody>::ready(wire::AdminBody(wire::AuthorityAnswer{
            .authority = {.fingerprint = std::string(64, 'a')}, .identities = {{.id = "laptop"}}}));
      }
      // Nor has it a second agent, which scheduled backups need.
      if (request.body.is<wire::GetVolumeProtection>()) {
        const VolumeProtection saved{.name = "saved", .points = {{.place = "other"}}};
        return Op<wire::AdminBody>::ready(wire::AdminBody(VolumeProtectionList{{saved}}));
      }
      if (request.body.is<wire::RecoverVolumeRequest>())
        return Op<wire::AdminBody>::ready(wire::AdminBody(wire::RecoveryStatus()));
      return send_as_if_with_containers(std::move(request), &network);
    };
    const Client client =
        intercepted_client(cluster, record).with({.timeout = std::chrono::minutes(1)});
    call_for_access(client);
    call_for_identities(client);
    call_for_services(client, cluster.folder);
    call_for_restores(cluster, record);
    call_for_jobs(client, cluster.folder);
    call_for_outputs(cluster, record);
    call_for_images(client, cluster.folder);
    value_of(found_team(cluster, "crew"));
    value_of(client.project_api().remove_team("crew"));
    call_for_migrations(client, intercepted_client(target, record_for_target));
    call_for_masters(client, cluster);
    call_for_resources(client);
    call_for_keys(cluster, sent);
    value_of(intercepted_client(cluster, record, unix_endpoint(cluster.folder + "/0/socket"))
                 .monitoring_api()
                 .node_status());
  }

  RequestNames without_call;
  for (const auto name : JoinedTypes<wire::MasterRequests, wire::AgentRequests>::names) {
    if (!sent.contains(name) && !sent_to_target.contains(name)) without_call.insert(name);
  }
  CHECK(without_call == sent_only_by_daemons);
}

}  // namespace
}  // namespace cluster::test
