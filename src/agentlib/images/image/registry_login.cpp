#include "agentlib/images/image/registry_login.hpp"

#include <sys/mman.h>

#include <algorithm>
#include <cerrno>

#include "api/images/image_codec.hpp"
#include "api/model/project_logins.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

ImageUser user_of_image(const ImageName& name, std::string_view secret, std::string_view registry) {
  if (secret.empty()) return {};
  const ProjectLogins logins = project_logins_in(secret);
  const auto is_same_repository = [&](const std::string& image) {
    const auto shared = parse_image_name(image, registry);
    return shared && shared->host == name.host && shared->path == name.path;
  };
  ImageUser user;
  if (name.is_remote() && !find_credentials(logins.file, name).empty()) user.owner = logins.owner;
  if (logins.is_of_team && std::ranges::none_of(logins.shared_images, is_same_repository)) {
    user.finds =
        logins.cluster_has_logins ? ImageUser::Finds::only_open : ImageUser::Finds::not_closed;
  } else {
    // Logins for another registry count too, because that may be a mirror.
    user.has_cluster_logins = name.is_remote() && has_logins(secret);
  }
  return user;
}

Result<RegistryLogin> registry_login_for(const ImageName& name, std::string_view secret,
                                         const std::string& agents_file,
                                         std::string_view registry) {
  const ImageUser user = user_of_image(name, secret, registry);
  if (user.owner.empty() && !user.has_cluster_logins)
    return RegistryLogin{.auth_file = agents_file, .user = user};
  const std::string own = agents_file.empty() ? "{}" : read_file(agents_file).value_or("");
  // A merged file would hide what is wrong with the agent's, which skopeo reports.
  if (!is_auth_file(own) && user.owner.empty() && find_credentials(secret, name).empty())
    return RegistryLogin{.auth_file = agents_file, .user = user};
  auto memory = std::make_shared<OwnedFile>(::memfd_create("registry-auth", MFD_CLOEXEC));
  if (!*memory) return system_error("hold the registry's credentials", errno);
  std::string merged = merge_logins(user.has_cluster_logins ? secret : "{}", own, name);
  if (!user.owner.empty()) merged = merge_logins(project_logins_in(secret).file, merged, name);
  if (auto done = write_whole(memory->get(), merged); !done) return done.error();
  return RegistryLogin{
      "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(memory->get()), memory, user};
}

}  // namespace cluster::agentlib
