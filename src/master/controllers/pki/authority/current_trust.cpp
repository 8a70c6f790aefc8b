#include "master/controllers/pki/authority/current_trust.hpp"

#include <string>
#include <utility>

#include "replog/open.hpp"

namespace cluster::pki {

const Trust& CurrentTrust::get() {
  const auto authority = documents::authority.find(state_);
  if (!authority) return trust_;
  const auto revocations = documents::revocations.find(state_);
  const Members members = log_.members();
  std::string version = std::to_string(replog::cluster_of(log_).value());
  for (const auto part : {authority.revision(), revocations.revision(), members.since.value()})
    version += "." + std::to_string(part);
  if (version == trust_.version) return trust_;
  trust_ = {.authorities = authority->trusted(),
            .signer = authority->signer().certificate,
            .signing_key = authority->signing_key,
            .revoked = revocations.or_empty().revoked,
            .lifetime = authority->settings.certificate_lifetime,
            .step = authority->step,
            .epoch = authority->epoch,
            .version = std::move(version)};
  for (const MemberInfo& member : members.members) {
    if (member.has_joined && member.role != MemberRole::witness)
      trust_.masters.push_back(to_string(member.endpoint));
  }
  return trust_;
}

}  // namespace cluster::pki
