// Fails if an operator request has no public call. It makes the calls and records what they send;
// other tests check their results. For a new request, add its call here.
#include <set>

#include "api/wire/admin_messages.hpp"
#include "cluster/key_registry.hpp"
#include "cluster/text.hpp"
#include "master/operator/request_listener.hpp"
#include "tests/unit/client/intercepted_client.hpp"

namespace cluster::test {
namespace {

using RequestNames = std::set<std::string_view>;

const RequestNames sent_only_by_daemons = {
    "readTaskInput",  // An agent fetches the uploads and inputs of its task.
    "getAcmeSecret",  // An ingress fetches a certificate.
    "resolveImage",   // The leader asks an agent for the digest of an image.
    "readImageBlob",  // An agent copies a built image.
};

template <class T>
void send_only(Op<T> op) {
  static_cast<void>(op.get());
}

void call_for_tasks(const Client& client, const std::string& task) {
  value_of(client.task(task));
  value_of(client.usage());
  value_of(client.usage_history());
  value_of(client.search_logs().next());
  value_of(client.logs(task).next());
  value_of(client.files(task, "."));
  value_of(client.read_file(task, "stdout").next());
  const ExecSession session = value_of(client.start_exec(task, {"sh", "-c", "echo up; sleep 600"}));
  send_only(client.write_exec(session, Bytes("x")));
  value_of(client.exec_output(session).next());
  value_of(client.signal_exec(session, 9));
  send_only(client.close_exec(session));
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
  const std::string volume = value_of(client.volumes()).volumes.at(0).name;
  value_of(client.back_up_volumes("web", folder + "/dump", {.command = {"echo", "data"}}));
  value_of(client.volume_backups());
  value_of(client.copy_volume(volume, "copy"));
  send_only(client.assign_volume("copy", "eng"));
  send_only(client.remove_volume("copy"));
  value_of(client.kill_task(task, {.idempotency_key = "kill"}));
}

void call_for_jobs(const Client& client, const std::string& folder) {
  std::ofstream(folder + "/input") << "text";
  std::ofstream(folder + "/job.toml")
      << "name = 'sums'\ncommand = ['sleep', '600']\nuploads = ['input']\n";
  const JobHandle job = value_of(client.submit(value_of(JobSpec::read(folder + "/job.toml"))));
  value_of(client.stop_job("sums"));
  send_only(client.wait(job));
  send_only(client.retry_job("sums"));
  send_only(client.change_job_network(job.id, {}));
  send_only(client.release_image("cluster://web@sha256:" + std::string(64, '0')));
  value_of(client.jobs());
  value_of(client.schedules());
  send_only(client.remove_schedule("nightly"));
}

void call_for_resources(const Client& client) {
  value_of(client.frameworks());
  send_only(client.remove_framework("spark"));
  value_of(client.set_weight("eng", 2));
  value_of(client.remove_quota("eng"));
  value_of(client.reservations());
  send_only(client.remove_reservation("eng"));
  send_only(client.unreserve_resources(
      "host-0", {.holders = {{.role = "eng"}}, .resources = value_of(Resources::parse("cpus:1"))}));
  value_of(client.deactivate_agent("host-0"));
  send_only(client.stop_agent("host-0", {.kill_tasks = true}));
}

void call_for_access(const Client& client) {
  value_of(client.set_secret("password", Bytes("x")));
  value_of(client.reseal_secrets());
  value_of(client.remove_secret("password"));
  send_only(client.grant("alice", {"admin"}));
  send_only(client.revoke("alice", {}));
  send_only(client.create_token({.principal = "alice"}));
  send_only(client.remove_token("1f0c9a3b"));
  value_of(client.who_am_i());
  value_of(client.host_privileges());
  send_only(client.enforce_host_privileges(false));
  value_of(client.audit());
  value_of(client.event_history());
  send_only(client.diff_versions("web"));
}

void call_for_identities(const Client& client) {
  send_only(client.create_join_token());
  send_only(client.remove_join_token("1f0c9a3b"));
  send_only(client.revoke_identity("laptop"));
  send_only(client.rotate_authority());
  send_only(client.import_authority("certificate", "key"));
}

void call_for_masters(const Client& client, EmbeddedCluster& cluster) {
  value_of(client.metrics());
  value_of(client.events().next());
  value_of(cluster.nodes[0].registry().log().take_snapshot());
  const NewMember added = value_of(client.add_member({.host = "127.0.0.1", .port = free_port()}));
  value_of(client.change_members({.remove = {added.id}}));
  send_only(client.transfer_leadership(added.id));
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

// `Registry` has its own connection, so a proxy records its requests.
void call_for_keys(EmbeddedCluster& cluster, RequestNames& sent) {
  runtime::Host& host = cluster.runtime.host();
  const Endpoint address{.host = "127.0.0.1", .port = free_port()};
  admin::Client masters(host, cluster.endpoints);
  const auto forward = [&](const operators::Request& request, operators::Reply reply) {
    sent.insert(wire::AdminBodies::names[request.body.index()]);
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

TEST_CASE("every operator request is sent by a public call", "[client][coverage]") {
  RequestNames sent;  // The node thread writes it.
  {
    EmbeddedCluster cluster;
    const Interceptor record = [&](admin::Envelope request, calls::Backend& network) {
      sent.insert(wire::AdminBodies::names[request.body.index()]);
      // This cluster has no CA, without which the calls for identities would end early.
      if (request.body.is<wire::GetAuthority>()) {
        return Op<wire::AdminBody>::ready(wire::AdminBody(wire::AuthorityAnswer{
            .authority = {.fingerprint = std::string(64, 'a')}, .identities = {{.id = "laptop"}}}));
      }
      return network.send(std::move(request));
    };
    const Client client =
        intercepted_client(cluster, record).with({.timeout = std::chrono::minutes(1)});
    call_for_access(client);
    call_for_identities(client);
    call_for_services(client, cluster.folder);
    call_for_jobs(client, cluster.folder);
    call_for_masters(client, cluster);
    call_for_resources(client);
    call_for_keys(cluster, sent);
    value_of(intercepted_client(cluster, record, unix_endpoint(cluster.folder + "/0/socket"))
                 .node_status());
  }

  // These need buildah and root, so tests/system/test_mounts.py makes their calls.
  sent.insert({"locateImages", "putImageBlob", "keepImage", "getHostPaths"});
  // These need a second cluster, so tests/system/test_migration.py makes their calls.
  sent.insert({"planMigration", "changeMigration"});
  RequestNames without_call;
  for (const auto name : JoinedTypes<wire::MasterRequests, wire::AgentRequests>::names) {
    if (!sent.contains(name)) without_call.insert(name);
  }
  CHECK(without_call == sent_only_by_daemons);
}

}  // namespace
}  // namespace cluster::test
