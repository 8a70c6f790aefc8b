#include "agentlib/images/image/registry_login.hpp"

#include <sys/mman.h>

#include <cerrno>

#include "api/images/image_codec.hpp"
#include "api/model/project_logins.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

std::string private_owner_of(const ImageName& name, std::string_view secret) {
  if (!name.is_remote() || secret.empty()) return {};
  const ProjectLogins logins = project_logins_in(secret);
  return find_credentials(logins.file, name).empty() ? "" : logins.owner;
}

Result<RegistryLogin> registry_login_for(const ImageName& name, std::string_view secret,
                                         const std::string& agents_file) {
  if (!name.is_remote() || secret.empty()) return RegistryLogin{.auth_file = agents_file};
  const std::string own = agents_file.empty() ? "{}" : read_file(agents_file).value_or("");
  const std::string owner = private_owner_of(name, secret);
  // A merged file would hide what is wrong with the agent's, which skopeo reports.
  if (!is_auth_file(own) && owner.empty() && find_credentials(secret, name).empty())
    return RegistryLogin{.auth_file = agents_file};
  auto memory = std::make_shared<OwnedFile>(::memfd_create("registry-auth", MFD_CLOEXEC));
  if (!*memory) return system_error("hold the registry's credentials", errno);
  std::string merged = merge_logins(secret, own, name);
  if (!owner.empty()) merged = merge_logins(project_logins_in(secret).file, merged, name);
  if (auto done = write_whole(memory->get(), merged); !done) return done.error();
  return RegistryLogin{
      "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(memory->get()), memory,
      owner};
}

}  // namespace cluster::agentlib
