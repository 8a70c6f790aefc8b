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
  value_of(client.task(task));
  value_of(client.usage());
  value_of(client.usage_history());
  value_of(client.search_logs().next());
  value_of(client.logs(task).next());
  value_of(client.files(task, "."));
  value_of(client.read_file(task, "stdout").next());
  const ExecSession session = value_of(client.start_exec(task, {"sh", "-c", "echo up; sleep 600"}));
  value_of(client.write_exec(session, Bytes("x")));
  value_of(client.exec_output(session).next());
  value_of(client.signal_exec(session, 9));
  value_of(client.close_exec(session));
}

void call_for_services(const Client& client, const std::string& folder) {
  const JobSpec web = value_of(JobSpec::parse(R"(
      name = "web"
      kind = "service"
      ordered = true
      deployment = { healthy_for = "100ms" }
      volumes = [{ kind = "persistent", source = "data", target = "data" }]
      command = ["sh", "-c", "echo up; exec sleep 600"])"));
  value_of(client.plan(web));
  value_of(client.wait(value_of(client.deploy(web))));
  value_of(client.instances());
  value_of(client.why("web"));
  value_of(client.scale("web", 1));
  const std::string task = value_of(client.tasks()).at(0).id;
  call_for_tasks(client, task);
  value_of(client.task("web"));
  value_of(client.status());
  const std::string volume = value_of(client.volumes()).volumes.at(0).name;
  value_of(client.back_up_volumes("web", folder + "/dump", {.command = {"echo", "data"}}));
  value_of(client.volume_backups());
  value_of(client.volume_restores());
  CHECK(error_of(client.recover_volumes("saved")).code == Errc::not_found);
  CHECK(error_of(client.remove_recovery_points("saved")).code == Errc::not_found);
  value_of(client.copy_volume(volume, "copy"));
  value_of(client.assign_volume("copy", "eng"));
  value_of(client.remove_volume("copy"));
  value_of(client.kill_task(task, {.idempotency_key = "kill"}));
}

void call_for_jobs(const Client& client, const std::string& folder) {
  std::ofstream(folder + "/input") << "text";
  std::ofstream(folder + "/job.toml")
      << "name = 'sums'\ncommand = ['sleep', '600']\nuploads = ['input']\n";
  const JobHandle job = value_of(client.submit(value_of(JobSpec::read(folder + "/job.toml"))));
  value_of(client.stop_job("sums"));
  value_of(client.abort_job("sums"));
  value_of(client.wait(job));
  value_of(client.retry_job("sums"));
  value_of(client.throttle_job("sums", 1));
  CHECK(error_of(client.rerun_job("sums", {.indexes = {0}})).code == Errc::invalid_argument);
  CHECK(error_of(client.change_job_network(job.id, {})).code == Errc::invalid_argument);
  value_of(client.jobs());
  value_of(client.search_jobs());
  value_of(client.schedules());
  CHECK(error_of(client.remove_schedule("nightly")).code == Errc::not_found);
}

void call_for_resources(const Client& client) {
  value_of(client.frameworks());
  CHECK(error_of(client.remove_framework("spark")).code == Errc::not_found);
  value_of(client.set_weight("eng", 2));
  value_of(client.remove_quota("eng"));
  value_of(client.reservations());
  CHECK(error_of(client.remove_reservation("eng")).code == Errc::not_found);
  CHECK(error_of(client.unreserve_resources("host-0",
                                            {.holders = {{.role = "eng"}},
                                             .resources = value_of(Resources::parse("cpus:1"))}))
            .code == Errc::invalid_argument);
  value_of(client.deactivate_agent("host-0"));
  value_of(client.drain_status("host-0"));
  value_of(client.stop_agent("host-0", {.kill_tasks = true}));
}

void call_for_access(const Client& client) {
  value_of(client.set_secret("password", Bytes("x")));
  value_of(client.reseal_secrets());
  value_of(client.remove_secret("password"));
  CHECK(error_of(client.grant("alice", {"admin"})).code == Errc::unsupported);
  CHECK(error_of(client.revoke("alice", {})).code == Errc::not_found);
  CHECK(error_of(client.create_token({.principal = "alice"})).code == Errc::unsupported);
  CHECK(error_of(client.remove_token("1f0c9a3b")).code == Errc::not_found);
  value_of(client.who_am_i());
  value_of(client.host_privileges());
  value_of(client.lapsed_workloads());
  value_of(client.limits());
  value_of(client.set_shares({.reset = {"jobs"}}));
  value_of(client.audit());
  value_of(client.event_history());
  CHECK(error_of(client.diff_versions("web")).code == Errc::not_found);
}

void call_for_identities(const Client& client) {
  CHECK(error_of(client.create_join_token()).code == Errc::not_found);
  CHECK(error_of(client.remove_join_token("1f0c9a3b")).code == Errc::not_found);
  CHECK(error_of(client.revoke_identity("laptop")).code == Errc::not_found);
  CHECK(error_of(client.rotate_authority()).code == Errc::not_found);
  CHECK(error_of(client.import_authority("certificate", "key")).code == Errc::unsupported);
}

void call_for_masters(const Client& client, EmbeddedCluster& cluster) {
  value_of(client.metrics());
  value_of(client.events().next());
  value_of(cluster.nodes[0].registry().log().take_snapshot());
  const NewMember added = value_of(client.add_member({.host = "127.0.0.1", .port = free_port()}));
  value_of(client.change_members({.remove = {added.id}}));
  CHECK(error_of(client.transfer_leadership(added.id)).code == Errc::invalid_argument);
  value_of(client.back_up_masters(cluster.folder + "/backup"));
  value_of(client.set_backup_schedule(cluster.folder + "/backups"));
  value_of(client.backup_schedule());
  value_of(client.create_project("shop"));
  value_of(client.set_pool({.name = "p", .provider = "none", .types = {{"m", "cpus:1;mem:1"}}}));
  value_of(client.export_project("shop"));
  value_of(client.migrations());
  value_of(client.remove_backup_schedule());
  value_of(client.disable_api("docker"));
}

void call_for_images(const Client& client, const std::string& folder) {
  const image_test::TestImage image = image_test::make_image({image_test::tar_of({})}, "");
  image_test::write_layout(image, folder + "/layout");
  const BuiltImage stored = value_of(client.store_image("web", folder + "/layout", image.digest));
  CHECK(stored.agents.size() == 1);
  value_of(client.release_image(stored.image));

  // A disk limit refuses new layers, but not those that the agent has.
  QuotaChange quota;
  quota.limit.emplace()["disk"] = Scalar();
  value_of(client.set_quota("tight", quota));
  value_of(client.create_project("tight", {.role = "tight"}));
  const Client member = client.with_project("tight");
  const auto other = image_test::make_image({image_test::tar_of({{"file", "text"}})}, "");
  image_test::write_layout(other, folder + "/other");
  CHECK_THAT(error_of(member.store_image("web", folder + "/other", other.digest)).context,
             Catch::Contains("disk limit"));
  value_of(member.store_image("web", folder + "/layout", image.digest));
}

void call_for_migrations(const Client& client, const Client& target) {
  value_of(client.create_project("blog"));
  auto events = migrate_project(client, target, "blog");
  while (value_of(events.next())) continue;
  CHECK(value_of(target.project("blog")).name == "blog");
  value_of(client.remove_project("blog"));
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
  CHECK(error_of(client.recover_volumes("saved", {.dry_run = true})).code == Errc::not_found);
  CHECK(error_of(client.cancel_volume_restore("saved")).code == Errc::not_found);
  CHECK(error_of(client.replace_machine("lost")).code == Errc::not_found);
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
  value_of(client.wait(value_of(client.submit(job))));
  value_of(client.download_outputs("made", cluster.folder + "/made"));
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
    value_of(client.remove_team("crew"));
    call_for_migrations(client, intercepted_client(target, record_for_target));
    call_for_masters(client, cluster);
    call_for_resources(client);
    call_for_keys(cluster, sent);
    value_of(intercepted_client(cluster, record, unix_endpoint(cluster.folder + "/0/socket"))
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
