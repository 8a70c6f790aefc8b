#include "agentlib/container/rootless_ids.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <map>

#include "agentlib/container/ids.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/process/task_directory.hpp"

namespace cluster::agentlib {
namespace {

// Returns a permutation of `all` that takes `kept` to 0. Root goes to an id that images do not use,
// so a file with the usual id of `kept` never comes from such a container.
std::vector<IdRange> keeping_permutation(const IdRange& all, std::uint32_t kept) {
  if (kept == 0) return {all};
  const std::uint32_t place = outside_id(all, kept);
  // `unshare --map-auto`, with which users reach these files, omits the last id of a range.
  const std::uint32_t spare = std::min(all.count - 1, 65520u);
  std::map<std::uint32_t, std::uint32_t> moved{{0, spare}, {spare, place}};
  moved[place] = 0;
  std::vector<IdRange> ranges;
  std::uint32_t next = 0;
  for (const auto& [from, to] : moved) {
    if (from > next) ranges.push_back({.inside = next, .outside = next, .count = from - next});
    ranges.push_back({.inside = from, .outside = to});
    next = from + 1;
  }
  if (next < all.count)
    ranges.push_back({.inside = next, .outside = next, .count = all.count - next});
  return ranges;
}

}  // namespace

std::uint32_t rootless_owner(const std::vector<IdRange>& available, std::uint64_t id,
                             std::uint32_t kept) {
  const IdRange all{.count = count_ids(available)};
  return outside_id(available, outside_id(keeping_permutation(all, kept), outside_id(all, id)));
}

std::vector<IdRange> map_rootless_ids(const std::vector<IdRange>& available, std::uint32_t kept,
                                      std::vector<std::uint32_t> needed) {
  const IdRange all{.count = count_ids(available)};
  needed.insert(needed.begin(), kept);
  std::vector<IdRange> ranges = compose_ids(
      compose_ids(map_image_ids(needed, all), keeping_permutation(all, kept)), available);
  std::ranges::stable_partition(ranges, [&](const IdRange& one) { return one.inside == kept; });
  return ranges;
}

void plan_rootless_ids(ContainerPlan& plan, const TaskSettings& settings, const TaskUser& user,
                       KeptIds kept) {
  const bool has_image = !settings.image.empty();
  // The namespaces of further containers are nested in this one.
  const bool holds_images = std::ranges::any_of(
      settings.containers, [](const TaskContainer& one) { return !one.image.empty(); });
  if (!has_subordinate_ids() || (!has_image && !holds_images)) {
    plan.users = {{.inside = user.user, .outside = ::geteuid()}};
    plan.groups = {{.inside = user.group, .outside = ::getegid()}};
    return;
  }
  if (!has_image) kept = {.user = user.user, .group = user.group};
  std::vector<std::uint32_t> groups = user.more_groups;
  groups.insert(groups.begin(), user.group);
  plan.users = map_rootless_ids(subordinate_ids().users, kept.user, {user.user});
  plan.groups = map_rootless_ids(subordinate_ids().groups, kept.group, groups);
  // Groups of the machine, such as "video", cannot be mapped, but can be inherited.
  const bool has_binds =
      std::ranges::count(settings.volumes, VolumeKind::host, &VolumeMount::kind) > 0;
  plan.keeps_groups =
      !has_image || (settings.groups.empty() &&
                     (!settings.devices.empty() || (has_binds && !settings.own_system_files)));
}

int share_sandbox(const std::string& sandbox, std::uint32_t user, std::uint32_t group) {
  // Other users of the machine cannot enter the directory around it.
  if (::chmod(sandbox.c_str(), 0777) != 0) return errno;
  std::error_code error;
  for (std::filesystem::directory_iterator at(sandbox, error), last; !error && at != last;
       at.increment(error)) {
    if (is_output_name(at->path().filename().string())) continue;
    if (const int code = give_tree(at->path().string(), user, group)) return code;
  }
  return error.value();
}

}  // namespace cluster::agentlib
