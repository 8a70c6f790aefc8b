#include "agentlib/images/image/kept_layers.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>

#include <cerrno>
#include <cstdio>

#include "agentlib/container/ids.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/files/copy_layers.hpp"
#include "base/files/owned_file.hpp"

namespace cluster::agentlib {
namespace {

Result<void> copy_for_kept_ids(const KeptIds& kept, const std::string& layer, const std::string& to,
                               const std::stop_token& cancel) {
  const SubordinateIds& ids = subordinate_ids();
  const auto owner = [&, users = reverse_ids(ids.users),
                      groups = reverse_ids(ids.groups)](FileOwner old) {
    return FileOwner{
        .user = rootless_owner(ids.users, outside_id(users, old.user), kept.user),
        .group = rootless_owner(ids.groups, outside_id(groups, old.group), kept.group)};
  };
  const std::string draft = to + ".draft";
  remove_tree(draft);
  Result<void> done = copy_layer(layer, draft, owner, cancel);
  const OwnedFile disk(::open(layer.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (done && (::syncfs(disk.get()) != 0 || std::rename(draft.c_str(), to.c_str()) != 0))
    done = system_error("complete " + to, errno);
  remove_tree(draft);
  return done;
}

}  // namespace

std::string subordinate_layer_suffix() {
  if (!has_subordinate_ids()) return {};
  const SubordinateIds& ids = subordinate_ids();
  return fmt::format("-ids-{}-{}", ids.users[1].outside, ids.groups[1].outside);
}

bool has_subordinate_owners(const std::string& layer) {
  return has_subordinate_ids() && layer.ends_with(subordinate_layer_suffix() + "/root");
}

Result<std::string> layer_for(const KeptIds& kept, const std::string& layer,
                              const std::stop_token& cancel) {
  if (kept == KeptIds{} || !has_subordinate_owners(layer)) return layer;
  const std::string copy = fmt::format("{},{}-{}", layer, kept.user, kept.group);
  const auto exists = [&] { return ::access(copy.c_str(), F_OK) == 0; };
  if (exists()) return copy;
  const OwnedFile lock(::open(layer.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock || ::flock(lock.get(), LOCK_EX) != 0) return system_error("lock " + layer, errno);
  const auto done = exists() ? Result<void>() : copy_for_kept_ids(kept, layer, copy, cancel);
  ::flock(lock.get(), LOCK_UN);  // A fork of the host program may have the descriptor too.
  if (!done) return done.error();
  return copy;
}

}  // namespace cluster::agentlib
