#include "bindings/c/web.hpp"

#include "bindings/c/handles.hpp"
#include "cluster/text.hpp"

namespace cluster::c {
namespace {

Error invalid_web(const std::string& why) {
  return {Errc::invalid_argument, "the options of the web UI: " + why};
}

OidcProvider provider_of(const cluster_web_options& given) {
  OidcProvider provider{.issuer = text(given.oidc_issuer),
                        .client_id = text(given.oidc_client_id),
                        .client_secret = text(given.oidc_client_secret),
                        .scopes = text(given.oidc_scopes),
                        .callback = text(given.oidc_callback),
                        .authorities_file = text(given.oidc_authorities),
                        .trusts_email = given.oidc_trusts_email != 0,
                        .local_users = text(given.oidc_local_users)};
  if (given.oidc_name_claim != nullptr) provider.name_claim = given.oidc_name_claim;
  if (given.oidc_groups_claim != nullptr) provider.groups_claim = given.oidc_groups_claim;
  return provider;
}

}  // namespace

Result<GatewayOptions> taken_web(const cluster_web_options* given, bool is_managed) {
  auto known = taken(given, cluster_web_options CLUSTER_WEB_OPTIONS_INIT, "cluster_web_options");
  if (!known) return std::move(known).error();
  GatewayOptions options{.needs_certificate = known->allows_logins == 0,
                         .cluster_name = text(known->cluster_name)};
  for (const auto& [address, to] : {std::pair(known->listen, &options.listen),
                                    std::pair(known->advertise, &options.advertise)}) {
    if (address == nullptr) continue;
    const auto endpoint = parse_endpoint(address);
    if (!endpoint) return invalid_web(endpoint.error().context);
    *to = *endpoint;
  }

  const CertificateFiles files{text(known->certificate), text(known->key),
                               text(known->authorities)};
  const bool is_plain = files.chain.empty();
  if (files.key.empty() != is_plain || files.authorities.empty() != is_plain) {
    return invalid_web("name all three of certificate, key and authorities");
  }
  if (!is_plain) options.tls = Tls{certificate_files(files)};
  if (is_plain && is_managed && known->insecure == 0) {
    options.tls = Tls{};
    options.needs_certificate = false;
  }
  if (!options.tls && known->insecure == 0 && !is_loopback(options.listen)) {
    return invalid_web(
        "everybody who reaches " + to_string(options.listen) +
        " could run programs; name certificates, or set `insecure` if the network is protected");
  }

  const OidcProvider provider = provider_of(*known);
  if (provider.issuer.empty() != provider.client_id.empty()) {
    return invalid_web("OpenID Connect needs both an issuer and a client id");
  }
  if (!provider.issuer.empty()) options.oidc = provider;
  return options;
}

}  // namespace cluster::c
