#include "client/migration/certificates.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>

#include "api/admin/client.hpp"
#include "api/model/service.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/acme_names.hpp"
#include "base/text/lower_case.hpp"
#include "runtime/net/tls/certificates.hpp"

namespace cluster::calls {
namespace {

using AcmeNames = std::set<std::string>;

std::set<std::string> routed_hosts_of(const operators::ProjectWorkloads& workloads) {
  std::set<std::string> hosts;
  for (const operators::Workload& one : workloads.all) {
    for (const ExposeSettings& route : ingress_routes(one.settings)) {
      for (const std::string& host : route.hosts) hosts.insert(lower_case(host));
    }
  }
  return hosts;
}

Result<AcmeNames> list_acme_secrets(MigrationSite& site) {
  const auto secrets = admin::expect<wire::SecretRows>(site.ask(wire::GetSecrets(), false));
  if (!secrets) return secrets.error();
  const std::string_view prefix = wire::acme_secrets;
  AcmeNames names;
  for (const auto& row : secrets->rows) {
    if (row.name.starts_with(prefix)) names.insert(row.name.substr(prefix.size()));
  }
  return names;
}

// A list leaves out what the user may not see, so an empty one proves nothing.
Result<bool> may_use_certificates(MigrationSite& site, const AcmeNames& seen) {
  if (!seen.empty()) return true;
  const auto answer = admin::expect<wire::AccessAnswer>(
      site.ask(wire::CheckAccess{.right = Right::ingress}, false));
  if (!answer) return answer.error();
  return answer->refusal.empty();
}

WallTime expiry_of_acme_secret(const wire::AcmeSecret& secret) {
  const auto facts = net::describe_certificate(std::string(secret.value.view()));
  return facts ? facts->validity.end : WallTime();
}

// The target keeps a certificate that lasts at least as long.
Result<void> copy_certificate(MigrationSite& source, MigrationSite& target,
                              const AcmeNames& present, const std::string& name) {
  const wire::GetAcmeSecret request{name};
  const auto wanted = admin::expect<wire::AcmeSecret>(source.ask(request, false));
  if (!wanted) return wanted.error();
  if (present.contains(name)) {
    const auto known = admin::expect<wire::AcmeSecret>(target.ask(request, false));
    if (!known) return known.error();
    if (expiry_of_acme_secret(*known) >= expiry_of_acme_secret(*wanted)) return {};
  }
  const auto stored = target.ask(
      wire::SetSecretRequest{.name = wire::acme_secrets + name, .value = wanted->value}, false);
  return stored ? Result<void>() : stored.error();
}

// Returns the names of this kind that belong to one of the hosts.
AcmeNames select_acme_names(AcmeNames names, const char* kind, const std::set<std::string>& hosts) {
  std::erase_if(names, [&](const std::string& name) {
    const std::string host = name.substr(name.rfind('/') + 1);
    return !hosts.contains(host) || name.substr(name.find('/') + 1) != kind + host;
  });
  return names;
}

Result<std::vector<MigrationEvent>> copy_certificates_of(const std::set<std::string>& hosts,
                                                         MigrationSite& source,
                                                         MigrationSite& target, bool is_plan) {
  const auto offered = list_acme_secrets(source);
  const auto present = offered ? list_acme_secrets(target) : offered;
  if (!present) return present.error();
  const AcmeNames wanted = select_acme_names(*offered, wire::acme_certificates, hosts);
  const auto is_allowed = wanted.empty() ? may_use_certificates(source, *offered)
                                         : may_use_certificates(target, *present);
  if (!is_allowed) return is_allowed.error();
  if (!*is_allowed) return Error{Errc::permission, "that needs `ingress` in both clusters"};
  std::vector<MigrationEvent> lines;
  for (const std::string& name : wanted) {
    const std::string what = "certificate of " + name.substr(name.rfind('/') + 1);
    lines.push_back({.text = what});
    if (!present->contains(name.substr(0, name.find('/')) + "/account")) {
      lines.push_back({.text = "the " + what +
                               " needs an ingress in the target with --acme and the "
                               "source's --acme-server",
                       .is_warning = true});
    }
    if (is_plan) continue;
    if (auto copied = copy_certificate(source, target, *present, name); !copied)
      return copied.error();
  }
  if (is_plan) return lines;
  // These orders have failed while the hosts led to the source, and would delay the next ones.
  for (const std::string& name : select_acme_names(*present, wire::acme_orders, hosts))
    static_cast<void>(target.ask(wire::RemoveSecretRequest{wire::acme_secrets + name}, false));
  return lines;
}

}  // namespace

Result<std::vector<MigrationEvent>> copy_certificates(MigrationSite& source, MigrationSite& target,
                                                      const operators::ProjectWorkloads& workloads,
                                                      bool is_plan) {
  const std::set<std::string> hosts = routed_hosts_of(workloads);
  if (hosts.empty()) return std::vector<MigrationEvent>();
  auto lines = copy_certificates_of(hosts, source, target, is_plan);
  const auto is_refused = [](Errc code) {
    return code == Errc::permission || code == Errc::invalid_argument || code == Errc::unsupported;
  };
  if (lines || !is_refused(lines.error().code)) return lines;
  return std::vector<MigrationEvent>{
      {.text = "ACME certificates are not copied, so the target orders its own after the start: " +
               lines.error().context,
       .is_warning = true}};
}

}  // namespace cluster::calls
