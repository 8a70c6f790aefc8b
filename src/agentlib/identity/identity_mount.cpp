#include "agentlib/identity/identity_mount.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "agentlib/container/translate.hpp"
#include "base/files/confined_directory.hpp"
#include "base/task/task_identity.hpp"

namespace cluster::agentlib {
namespace {

void set_identity_variable(LaunchOrder& order, const std::string& path) {
  const std::string begin = std::string(identity_variable) + "=";
  std::erase_if(order.environment, [&](const std::string& one) { return one.starts_with(begin); });
  order.environment.push_back(begin + path);
}

bool is_closed_to_others(std::string directory) {
  for (; !directory.empty(); directory.erase(directory.rfind('/'))) {
    struct stat info {};
    if (::stat(directory.c_str(), &info) != 0 || (info.st_mode & S_IXOTH) == 0) return true;
  }
  return false;
}

}  // namespace

Result<void> add_identity_variable(const std::string& agent_directory, const TaskSpec& task,
                                   LaunchOrder& order) {
  if (!task.settings.identity) return {};
  const std::string path = identities_directory(agent_directory) + "/" + task.id.value();
  if (::access((path + "/" + identity_token_file).c_str(), F_OK) != 0)
    return Error{Errc::not_found, "the agent has no token for its identity; its disk may be full"};
  set_identity_variable(order, path);
  return {};
}

Result<void> add_identity_mount(const std::string& agent_directory, const TaskSpec& task,
                                LaunchOrder& order, std::vector<MountPlan>& mounts) {
  const TaskSettings& settings = task.settings;
  const bool is_hidden = !settings.image.empty() || settings.confined || !settings.user.empty() ||
                         (::geteuid() == 0 && (needs_container(settings) || !mounts.empty()));
  if (!settings.identity || !is_hidden) return {};
  std::string target = identity_mount_target;
  // Below a directory such as /root, the task's user cannot use the path of its sandbox.
  const bool has_target =
      !settings.image.empty() ||
      (!settings.confined && ::geteuid() == 0 && is_closed_to_others(agent_directory + "/tasks") &&
       (::mkdir(target.c_str(), 0755) == 0 || errno == EEXIST));
  if (!has_target) {
    constexpr const char* name = ".identity";
    auto sandbox = ConfinedDirectory::open(order.sandbox);
    if (!sandbox) return sandbox.error();
    if (auto made = sandbox->open_directory(name); !made) return made.error();
    target = order.sandbox + "/" + name;
  }
  mounts.push_back({.target = target,
                    .source = identities_directory(agent_directory) + "/" + task.id.value(),
                    .read_only = true});
  set_identity_variable(order, target);
  return {};
}

}  // namespace cluster::agentlib
