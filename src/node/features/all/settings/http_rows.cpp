// The settings of the HTTP gateways of a master and an agent.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "cluster/text.hpp"
#include "node/features/all/settings/conversion.hpp"

namespace cluster::node {
namespace {

void add_login_rows(SettingTable& table, SettingValues& values) {
  OidcProvider& oidc = values.oidc;
  table.begin(NodeSetting::Part::master, "Single sign-on");
  table.add("oidc-issuer", &oidc.issuer,
            "URL of an OpenID Connect provider, with which people log in to the web UI");
  table.add("oidc-client", &oidc.client_id, "The OAuth client id");
  table.add("oidc-secret-file", &values.oidc_secret_file, "A file with the client's secret").path();
  table.add("oidc-scopes", &oidc.scopes,
            "Default: those of \"openid email profile groups\" that the provider lists, or all if "
            "it has no list");
  table.add("oidc-name", &oidc.name_claim, "The claim with the user's unique name; default: email");
  table.add("oidc-trust-email", &oidc.trusts_email,
            "Accept an address that comes without the claim email_verified");
  table.add("oidc-local-users", &oidc.local_users,
            "Local users whose names logins may have: \"alice bob\", or \"*\" for all");
  table.add("oidc-groups", &oidc.groups_claim, "The claim with the user's groups; default: groups");
  table.add("oidc-callback", &oidc.callback,
            "The redirect URL: https://HOST/cluster/v1/login/callback; default: the address that "
            "the browser used");
  table
      .add("oidc-ca", &oidc.authorities_file,
           "The provider's CA certificate (PEM); default: those that the system trusts")
      .path();
  table.add("oidc-session", &oidc.session, "The session lifetime")
      .at_least(std::chrono::minutes(1));
}

Result<void> set_login(const SettingValues& values, GatewayOptions& gateway) {
  for (const std::string& name : values.given) {
    if (!name.starts_with("oidc-") || name == "oidc-client" || name == "oidc-session") continue;
    const char* needed = name == "oidc-issuer" ? "oidc-client" : "oidc-issuer";
    if (!values.given.contains(needed))
      return wrong_settings(fmt::format("--{} requires --{}", name, needed));
  }
  if (values.oidc.issuer.empty()) return {};
  OidcProvider& oidc = gateway.oidc.emplace(values.oidc);
  if (oidc.name_claim.empty()) oidc.name_claim = OidcProvider().name_claim;
  if (oidc.groups_claim.empty()) oidc.groups_claim = OidcProvider().groups_claim;
  if (values.oidc_secret_file.empty()) return {};
  auto secret = read_secret_file(values.oidc_secret_file);
  if (!secret) return wrong_setting("oidc-secret-file", secret.error().context);
  oidc.client_secret = *std::move(secret);
  return {};
}

Result<void> set_http_security(const SettingValues& values, const NodePlace& place,
                               GatewayOptions& gateway) {
  bool uses_tls = values.http_tls;
  if (values.is_machine()) {
    if (!values.given.contains("http-tls")) uses_tls = !values.http_plain;
    if (uses_tls && values.http_plain)
      return wrong_settings("--http-tls and --http-plain exclude each other; choose one");
    if (!uses_tls && !values.http_login)
      return wrong_settings(
          "--http-login=false requires certificates, and so HTTPS; leave --http-plain out");
  }
  if (uses_tls && place.is_insecure)
    return wrong_settings("--http-tls needs certificates: leave --insecure out");
  if (uses_tls) gateway.tls = Tls{};
  if (uses_tls || values.is_machine()) gateway.needs_certificate = !values.http_login;
  if (uses_tls || is_loopback(gateway.listen) || values.http_plain) return {};
  if (values.is_machine())
    return wrong_settings(
        "without TLS, tokens can be read on the way; write --http-plain if the network is "
        "protected");
  return wrong_settings("--http " + to_string(gateway.listen) +
                        " would be plain text for other machines; add --http-tls to admit only "
                        "owners of certificates, or --http-plain if the network is protected");
}

// On a node without a master, --http and its companions describe the agent's gateway.
HttpAddressValues agent_http_of(const SettingValues& values, bool has_master) {
  HttpAddressValues address = values.agent_http;
  if (has_master) return address;
  if (address.listen.empty()) address.listen = values.http.listen;
  if (address.advertise.empty()) address.advertise = values.http.advertise;
  address.is_optional |= values.http.is_optional;
  return address;
}

bool uses_port(const ConfiguredNode& configured, std::uint16_t port) {
  std::vector<std::optional<Endpoint>> used;
  if (const auto& ingress = configured.node.ingress)
    used = {ingress->http, ingress->https, ingress->metrics};
  for (const auto& listener : configured.listeners) used.emplace_back(listener.second);
  return std::ranges::any_of(used, [port](const auto& one) { return one && one->port == port; });
}

Result<void> configure_gateway(const SettingValues& values, const NodePlace& place,
                               bool is_for_agent, ConfiguredNode& configured) {
  const HttpAddressValues address =
      is_for_agent ? agent_http_of(values, configured.node.is_member) : values.http;
  const std::string port_name = is_for_agent ? "agent-http-port" : "http-port";
  const auto name_of = [&](const std::string& name) {
    return is_for_agent && values.given.contains("agent-" + name) ? "agent-" + name : name;
  };
  if (address.listen == "off" || (address.port == "off" && address.listen.empty())) return {};
  const bool has_port = values.given.contains(port_name);
  GatewayOptions gateway;
  if (address.listen.empty()) {
    const auto port = parse_whole_number(address.port, 0, 65'535);
    if (!port) return wrong_setting(port_name, port.error().context + ", or off");
    gateway.listen = {values.is_machine() ? machine_listen_host(values, place) : "127.0.0.1",
                      static_cast<std::uint16_t>(*port)};
    gateway.may_be_taken = !has_port && (is_for_agent || !values.is_machine());
    // The gateway opens early, so its default must give way to the node's other ports.
    if (gateway.may_be_taken && values.is_machine() && uses_port(configured, gateway.listen.port)) {
      configured.warnings.push_back(fmt::format(
          "the agent serves no HTTP, because this node uses the port {} otherwise; set --{}", *port,
          port_name));
      return {};
    }
  } else if (has_port) {
    return wrong_settings(fmt::format(
        "--{0} and --{1} both name a port; an empty value removes one: --{1}=", name_of("http"),
        port_name));
  } else {
    auto listen = parse_endpoint(address.listen);
    if (!listen) return wrong_setting(name_of("http"), listen.error().context);
    gateway.listen = *std::move(listen);
  }
  gateway.may_be_taken |= address.is_optional;
  if (!address.advertise.empty()) {
    auto advertise = parse_endpoint(address.advertise);
    if (!advertise) return wrong_setting(name_of("http-advertise"), advertise.error().context);
    gateway.advertise = *std::move(advertise);
  } else if (values.is_machine() &&
             (address.listen.empty() || is_wildcard_host(gateway.listen.host))) {
    // Both follow the node's address by themselves, but ZooKeeper is told before that is known.
    if (is_for_agent) {
      gateway.advertise.host = values.advertise;
    } else if (!values.zookeeper.empty()) {
      gateway.advertise.host = machine_address(values, place);
    }
  }
  if (auto secured = set_http_security(values, place, gateway); !secured) return secured;
  configured
      .listeners["--" + (address.listen.empty() ? port_name + " or --listen" : name_of("http"))] =
      gateway.listen;
  (is_for_agent ? configured.agent_http : configured.http) = std::move(gateway);
  return {};
}

}  // namespace

void add_http_rows(SettingTable& table, SettingValues& values) {
  constexpr const char* in_http = "--http and its companions describe its only gateway";
  const bool is_machine = values.is_machine();
  values.http_login = is_machine;
  const std::string usual =
      is_machine
          ? "--listen and --http-port. Without a master, the same as --agent-http"
          : fmt::format("127.0.0.1:{}, if it is free",
                        (values.kind == NodeKind::master ? values.http : values.agent_http).port);
  table.begin(NodeSetting::Part::node, "HTTP");
  table.add("http", &values.http.listen,
            "HOST:PORT for HTTP: the web UI, metrics, and frameworks and tools of Apache Mesos; or "
            "`off`; default: " +
                usual);
  table.add("http-advertise", &values.http.advertise,
            "HOST:PORT at which others reach --http, if it is another address");
  table.add("http-optional", &values.http.is_optional,
            "Continue without HTTP if another process has the port of --http");
  SettingRow& tls = table.add(
      "http-tls", &values.http_tls,
      is_machine ? "Serve HTTPS with the node's certificates; default: true without --http-plain"
                 : "Serve --http with TLS and the certificates");
  if (is_machine) tls.has_computed_default();
  table.add("http-plain", &values.http_plain,
            is_machine ? "Serve HTTP without TLS; the same on all nodes. Clients need tokens, "
                         "which can be read on the way"
                       : "Serve --http without authentication to other machines");
  table.add("http-login", &values.http_login,
            is_machine ? "Admit clients with a token or a login, as by default; --http-login=false "
                         "requires client certificates"
                       : "With --http-tls: also admit clients without a certificate, which need a "
                         "token or a login");

  table.begin(NodeSetting::Part::master, "HTTP");
  table
      .add("http-port", &values.http.port, "The master's port for HTTPS; 0: any free one; or `off`")
      .shows_default()
      .only_for(NodeKind::machine, in_http);
  table
      .add("zk", &values.zookeeper,
           "Register the masters in ZooKeeper too, for frameworks that look there: "
           "zk://HOST:PORT,HOST:PORT/PATH")
      .secret(SettingRow::Secret::in_url);

  table.begin(NodeSetting::Part::agent, "HTTP");
  table
      .add("agent-http-port", &values.agent_http.port,
           "The agent's port for HTTPS: metrics and Mesos' agent API; 0: any free one; or `off`. "
           "If the default is taken, the node runs without it")
      .shows_default()
      .only_for(NodeKind::machine, in_http);
  table
      .add("agent-http", &values.agent_http.listen,
           "HOST:PORT instead of --listen and --agent-http-port; or `off`")
      .only_for(NodeKind::machine, in_http);
  table
      .add("agent-http-advertise", &values.agent_http.advertise,
           "HOST:PORT at which others reach the agent's HTTP; default: the node's address")
      .only_for(NodeKind::machine, in_http);
  table
      .add("agent-http-optional", &values.agent_http.is_optional,
           "Continue without the agent's HTTP if another process has the port that is set")
      .only_for(NodeKind::machine, in_http);
  add_login_rows(table, values);
}

Result<void> configure_http(const SettingValues& values, const NodePlace& place,
                            ConfiguredNode& configured) {
  Result<void> done;
  if (configured.node.is_member)
    done = configure_gateway(values, place, /*is_for_agent=*/false, configured);
  if (done && configured.node.agent)
    done = configure_gateway(values, place, /*is_for_agent=*/true, configured);
  if (!done || !configured.http) return done;
  GatewayOptions& gateway = *configured.http;
  gateway.zookeeper = values.zookeeper;
  return set_login(values, gateway);
}

}  // namespace cluster::node
