// The environment variables by which frameworks and tools of Mesos find the cluster.
#include <map>
#include <string>
#include <vector>

#include "agentlib/process/mesos_variables.hpp"
#include "cluster/mesos_proxy.hpp"
#include "cluster/text.hpp"
#include "node/gateway/forwarding/master_origins.hpp"
#include "runtime/net/resolver.hpp"

namespace cluster {
namespace {

// Executors connect to their framework at this address.
std::string framework_host_for(const Endpoint& master) {
  const auto addresses = net::system_resolver()->resolve(master.host);
  if (!addresses || addresses->empty()) return {};
  return gateway::local_host_towards({net::to_endpoint(addresses->front()).host, master.port});
}

}  // namespace

Result<std::map<std::string, std::string>> mesos_environment(
    const Client& client, const MesosEnvironmentOptions& options) {
  const auto masters = gateway::find_master_origins(client, !options.proxy).get();
  if (!masters) return masters.error();
  std::vector<gateway::HttpOrigin> used = *masters;
  if (options.proxy) used.assign(1, {.endpoint = *options.proxy});
  const bool is_https = used.front().is_https;
  std::map<std::string, std::string> variables{
      {"LIBPROCESS_IP", framework_host_for(masters->front().endpoint)},
      {"LIBPROCESS_SSL_ENABLED", is_https ? "true" : "false"},
      {"MESOS_NATIVE_JAVA_LIBRARY", agentlib::find_mesos_library()}};
  std::erase_if(variables, [](const auto& variable) { return variable.second.empty(); });
  for (const char* name : {"MESOS_URL", "MARATHON_URL", "CHRONOS_URL"})
    variables[name] = used.front().url();
  std::string& list = variables["MESOS_MASTER"];
  for (const gateway::HttpOrigin& origin : used) {
    if (origin.is_https == is_https) list += (list.empty() ? "" : ",") + to_string(origin.endpoint);
  }
  if (!is_https) return variables;
  if (options.certificates.authorities.empty())
    return Error{Errc::invalid_argument,
                 "the masters serve HTTPS, so their clients need the CA; use a context from "
                 "`cluster login`"};
  // Empty values replace the certificate of an earlier call in the same shell.
  variables["LIBPROCESS_SSL_CA_FILE"] = options.certificates.authorities;
  variables["LIBPROCESS_SSL_CERT_FILE"] = options.certificates.chain;
  variables["LIBPROCESS_SSL_KEY_FILE"] = options.certificates.key;
  return variables;
}

}  // namespace cluster
