#include "node/gateway/option_names.hpp"

#include <set>
#include <string>

#include "base/field_json.hpp"
#include "base/text/lower_case.hpp"
#include "node/gateway/web/calls/arguments.hpp"
#include "node/gateway/web/routes.hpp"

namespace cluster::gateway {
namespace {

// The long options of the program `cluster`, which the library cannot ask. A test in
// tests/unit/app/grammar_test.cpp names those that are missing here.
constexpr std::string_view command_options =
    "abort accept-losses access-log acme acme-ca acme-eab acme-server address adopt adopt-copy "
    "advertise after agent agent-cpus agent-gone-after agent-mem agent-port agent-timeout agents "
    "agent-http agent-http-advertise agent-http-optional agent-http-port detect-resources "
    "agent-loss-burst allow-empty-for allow-older copy-from not-before outrank-others replicas "
    "all all-roles all-tasks allow allow-empty as at attempts attribute aws backup-every "
    "backup-keep backup-secret backup-to backups blocked-range bridge-range build-arg bytes ca "
    "cached-images-on-auth-error cancel cdi-dir cert certificate-lifetime certs check check-http "
    "check-tcp class class-max cluster-ca cluster-cert cluster-certs cluster-id cluster-key "
    "confined-path container context count cpus credentials-secret csi-plugin days deadline "
    "default-resources deliver-to description detach diff digest-interval dir directory disallow "
    "direct "
    "disconnect discover dns domain download download-cache drain drain-timeout dry-run "
    "election-timeout empty env env-file expect expect-revision features fence-after "
    "file follow followers no-cleanup "
    "follow-links for force force-new-cluster foreground format found-only from grace grep group "
    "guarantee "
    "help history host host-path hostname http http-advertise http-login http-optional http-plain "
    "http-port http-tls https id idempotency-key identity identity-right if-absent if-version "
    "ignore-case image image-cache in in-place ingress ingress-access-log ingress-acme "
    "ingress-acme-ca ingress-acme-eab ingress-acme-server ingress-certs ingress-drain-timeout "
    "ingress-group ingress-http ingress-https ingress-metrics ingress-tcp ingress-trusted-proxy "
    "insecure insecure-registry instance instances interactive interval isolate job job-age "
    "job-history "
    "jobs join json json-lines keep keep-volumes key keys keys-only kill-grace kind lease "
    "lifetime limit listen log-age log-level log-reserve logs-max master master-addresses masters "
    "max-agents "
    "max-instances max-job-mib max-jobs max-services max-tasks mem mem-max member members metrics "
    "move-volumes name namespace network network-backend network-mtu network-range "
    "network-router-dir network-site network-subnet-bits new-seeds no-agent no-backups no-cache "
    "no-cgroups no-cpu-quota no-override no-reclaim off offer-timeout offer-unused oidc-ca "
    "oidc-callback oidc-client oidc-groups oidc-issuer oidc-local-users oidc-name oidc-scopes "
    "oidc-secret-file oidc-session oidc-trust-email on once open option output output-files "
    "output-max packages param partition-timeout pem ping-interval plan platform port prefix "
    "previous print priority-max profile project pull raw ready-timeout reclaim-after refused "
    "registry registry-auth remove remove-orphans resources respect-firewall restarts revision "
    "rights role run-aurora sandbox-age sandboxes-max schedule secret-file secrets-key seeds "
    "service service-addresses set severity shared show-values since snapshot snapshot-entries "
    "socket sort stage state stderr stdout step stop stopped supervisor tail take-over target tcp "
    "time-max time-zone timeout timestamps to token trusted-proxy ttl tty unlimited until upload "
    "user uses no-deps renew-anon-volumes "
    "value var var-file verbose version volume volumes voters vxlan-port wait weight who "
    "index team wireguard-port witness workload wrap-docker yes zk ";

// The text after a dot is the key of a value, as in "param.date".
std::string plain_option_name(std::string_view name) {
  std::string plain = lower_case(name.substr(0, name.find('.')));
  std::erase_if(plain, [](char one) { return one == '-' || one == '_'; });
  return plain;
}

std::set<std::string> all_option_names() {
  std::set<std::string> names;
  const auto add = [&](std::string_view name) { names.insert(plain_option_name(name)); };
  for (const std::string& name : route_words(command_options)) add(name);
  for (const ApiMethod& method : api_description().methods) {
    for (const ApiParameter& parameter : method.parameters) add(parameter.name);
  }
  for (const WebRoute& route : web_routes()) {
    for (const RouteParameter& parameter : route.parameters) add(parameter.name);
    for (const RouteInput& input : inputs_of(route)) add(input.name);
    if (route.body == nullptr) continue;
    for (const std::string& name : fields::names_of(*route.body)) add(name);
  }
  return names;
}

}  // namespace

bool is_option_name(std::string_view name) {
  if (name.starts_with('_')) return false;
  static const std::set<std::string> names = all_option_names();
  return names.contains(plain_option_name(name));
}

bool is_query_option_name(std::string_view name) {
  static const std::set<std::string> harmless{"format",  "json",  "nocache",
                                              "timeout", "token", "verbose"};
  return is_option_name(name) && !harmless.contains(plain_option_name(name));
}

}  // namespace cluster::gateway
