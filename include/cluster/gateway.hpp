// Serves the web UI with its API, the metrics for Prometheus, and the HTTP APIs of Apache Mesos, so
// that its frameworks and tools can use the cluster.
//
//   auto node = Node::open(runtime, {.directory = "data", .listen = {"10.0.0.1", 7400},
//                                    .gateway = mesos_gateway({.listen = {"127.0.0.1", 5050}})});
//
// Programs that use this header link `cluster::gateway`, and with it libprotobuf.
// docs/applications/ui.md and docs/reference/mesos.md describe what is supported. Where libcluster
// was built with CLUSTER_ADAPTERS=OFF, the web UI and the metrics are all that is served, and
// libprotobuf is not needed.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "cluster/types.hpp"

namespace cluster {

class Gateway;  // Internal: what a node does with it.
class AgentGateway;

namespace wire {
struct DeployRequest;  // Internal, too.
}

// A provider of OpenID Connect, with which people log in to the web UI. A login gives the rights of
// the name and the groups that the provider tells.
struct OidcProvider {
  std::string issuer{};  // "https://login.example.com/realms/main", as the provider writes it.
  std::string client_id{};
  std::string client_secret{};  // Empty: the provider knows a public client.
  // Scopes to request: "openid email". Empty: those of openid, email, profile and groups that the
  // provider lists, or all of them if it has no list.
  std::string scopes{};
  std::string name_claim = "email";  // Must be unique, and no user may choose it freely.
  std::string groups_claim = "groups";
  // The provider sends browsers back to this address: "https://HOST/cluster/v1/login/callback".
  // Empty: to the one that the browser used.
  std::string callback{};
  std::string authorities_file{};  // PEM. Empty: the authorities that the system trusts.
  Duration session = std::chrono::hours(12);
  // For the claim "email": accepts an address if the provider sends no `email_verified`.
  bool trusts_email = false;
  // A login may not have the name of a user with a certificate or token of the cluster, except for
  // these: "alice bob", or "*" for all.
  std::string local_users{};
};

struct GatewayOptions {
  Endpoint listen{"127.0.0.1", 5050};  // Port 0 selects a free port.
  // The address that other masters and clients are told. Empty host: that of `listen`, or the
  // machine's name if that is every address. Port 0: that of `listen`.
  Endpoint advertise{};
  // None: plain text, so tokens can be read on the way, and only this account needs none, on
  // loopback, unless the runtime is insecure. With TLS, clients must show a certificate of the
  // cluster's authority. `Tls{}` uses the runtime's certificates, such as those of an enrolled
  // node.
  std::optional<Tls> tls{};
  // With TLS: false also admits clients without a certificate, such as browsers. They need a token
  // or a login, and permissions.
  bool needs_certificate = true;
  std::string cluster_name{};  // Shown by Mesos' tools.
  // Masters only: "zk://HOST:PORT,HOST:PORT/PATH", where clients look for the leading master.
  std::string zookeeper{};
  // If another process listens there, the node works without a gateway and logs a warning.
  bool may_be_taken = false;
  std::optional<OidcProvider> oidc{};  // Masters only.
  // Masters only: replaces the library's parser for job files that arrive over HTTP. It is
  // called on a background thread, for one file at a time.
  std::function<Result<wire::DeployRequest>(std::string_view text)> read_job{};
  // Replaces `read_job` for files whose parameters get values, by name.
  std::function<Result<wire::DeployRequest>(std::string_view text,
                                            const std::map<std::string, std::string>& parameters)>
      read_job_with{};
};

// For `NodeOptions::gateway` of one node, which is a member.
std::shared_ptr<Gateway> mesos_gateway(GatewayOptions options = {});
// The same with only the web UI, its API and the metrics. A program that needs no more may link
// `cluster::gateway_base`, which does not use libprotobuf.
std::shared_ptr<Gateway> web_gateway(GatewayOptions options = {});
// Returns where the gateway listens while its node is open, with the port that 0 has selected.
Endpoint gateway_endpoint(const Gateway&);
// For `NodeOptions::agent_gateway` of one node with an agent. Mesos' clients expect port 5051.
// With `.listen = {}` it opens no port, and serves only the executors of this agent.
std::shared_ptr<AgentGateway> mesos_agent_gateway(GatewayOptions options);

// Returns the OpenAPI 3.1 document that a master's gateway serves at /cluster/v1/openapi.json.
const std::string& openapi_document();

}  // namespace cluster
