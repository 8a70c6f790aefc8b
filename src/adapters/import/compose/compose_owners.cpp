// Gives the services of Docker Compose that share files one id map on rootless agents. An agent
// cannot choose it, because it starts the first service before it knows the others.
#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "adapters/import/compose/compose_parts.hpp"
#include "base/task/shared_files.hpp"

namespace cluster::importing::compose {
namespace {

// Takes the first stage, and those that share files with it, also through others.
std::vector<StageSpec*> take_sharing_group(std::vector<StageSpec*>& stages) {
  std::vector<StageSpec*> group{stages.front()};
  stages.erase(stages.begin());
  for (std::size_t next = 0; next < group.size();) {
    const std::vector<VolumeMount>& mounts = group[next++]->settings.volumes;
    for (StageSpec* other : std::exchange(stages, {})) {
      const auto shared =
          std::ranges::find_first_of(mounts, other->settings.volumes, mounts_share_files);
      (shared == mounts.end() ? stages : group).push_back(other);
    }
  }
  return group;
}

// Returns the first user with a bind mount, or else the only one besides root; empty: none.
std::string file_owner_of(const std::vector<StageSpec*>& group) {
  std::set<std::string> users;
  for (const StageSpec* stage : group) {
    const std::string& user = stage->settings.user;
    if (account_besides_root(user).empty()) continue;
    if (std::ranges::any_of(stage->settings.volumes, is_bind_of_files)) return user;
    users.insert(user);
  }
  return users.size() == 1 ? *users.begin() : "";
}

}  // namespace

void name_file_owners(const std::vector<JobSpec*>& jobs) {
  std::vector<StageSpec*> stages;
  for (JobSpec* job : jobs) {
    if (!job->stages.front().settings.volumes.empty()) stages.push_back(&job->stages.front());
  }
  while (!stages.empty()) {
    const std::vector<StageSpec*> group = take_sharing_group(stages);
    const std::string owner = file_owner_of(group);
    const auto is_owner = [&](const StageSpec* one) { return one->settings.user == owner; };
    if (owner.empty() || std::ranges::all_of(group, is_owner)) continue;
    for (StageSpec* stage : group) {
      if (stage->settings.file_owner.empty()) stage->settings.file_owner = owner;
    }
  }
}

}  // namespace cluster::importing::compose
