#include "agentlib/image/registry_login.hpp"

#include <sys/mman.h>

#include <cerrno>

#include "api/images/image_codec.hpp"

namespace cluster::agentlib {

Result<RegistryLogin> registry_login_for(const ImageName& name, std::string_view secret,
                                         const std::string& agents_file) {
  const std::string credentials =
      name.is_remote() && !secret.empty() ? find_credentials(secret, name) : "";
  if (credentials.empty()) return RegistryLogin{.auth_file = agents_file};
  auto memory = std::make_shared<OwnedFile>(::memfd_create("registry-auth", MFD_CLOEXEC));
  if (!*memory) return system_error("hold the registry's credentials", errno);
  // The rest of the secret could name credential helpers, which skopeo would run.
  if (auto done = write_whole(memory->get(), encode_credentials(credentials, name)); !done)
    return done.error();
  return RegistryLogin{
      "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(memory->get()), memory};
}

}  // namespace cluster::agentlib
