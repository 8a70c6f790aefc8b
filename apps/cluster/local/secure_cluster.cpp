#include "secure_cluster.hpp"

#include <utility>

#include "cluster/certificates.hpp"

namespace cluster::app {

Result<void> secure_cluster(const LocalCluster& cluster) {
  // Without TLS, the processes of this machine can use secrets all the same.
  if (auto made = ensure_secrets_key(cluster.secrets_directory()); !made) return made;
  if (cluster.insecure) return {};
  const CertificateAuthority authority(cluster.certificates());
  if (auto valid = authority.replace_if_invalid(); !valid) return valid;
  auto give = [&](CertificateOwner owner) -> Result<void> {
    auto folder = authority.ensure_issued(owner);
    return folder ? Result<void>() : Result<void>(folder.error());
  };
  const std::vector<std::string> hosts{"127.0.0.1", "localhost"};
  for (const auto& [kind, daemons] : {std::pair{CertificateOwner::Kind::member, &cluster.masters},
                                      std::pair{CertificateOwner::Kind::agent, &cluster.agents}}) {
    for (const LocalDaemon& daemon : *daemons) {
      auto given = give({.kind = kind, .name = std::to_string(daemon.number), .hosts = hosts});
      if (!given) return given;
    }
  }
  return give({.kind = CertificateOwner::Kind::client, .name = "local", .hosts = {}});
}

}  // namespace cluster::app
