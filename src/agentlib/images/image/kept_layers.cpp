#include "agentlib/images/image/kept_layers.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <sstream>
#include <vector>

#include "agentlib/container/ids.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/files/copy_layers.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

constexpr const char* layer_ids_file = "ids";

OwnerChange change_of_kept_ids(const KeptIds& from, const KeptIds& to) {
  const SubordinateIds& ids = subordinate_ids();
  return [&ids, to, users = reverse_ids(map_rootless_ids(ids.users, from.user, {})),
          groups = reverse_ids(map_rootless_ids(ids.groups, from.group, {}))](FileOwner old) {
    return FileOwner{.user = rootless_owner(ids.users, outside_id(users, old.user), to.user),
                     .group = rootless_owner(ids.groups, outside_id(groups, old.group), to.group)};
  };
}

Result<void> record_layer_ids(const std::string& directory, const KeptIds& kept) {
  const int code = write_file(directory, layer_ids_file,
                              fmt::format("{} {}\n", kept.user, kept.group), {.durable = true});
  return code == 0 ? Result<void>() : system_error("write to " + directory, code);
}

// Returns the directories with the container's files. Without overlayfs, they are in "root".
std::vector<std::string> trees_of_layer(const std::string& directory) {
  std::vector<std::string> names;
  for (const char* name : {"/upper", "/root"}) {
    if (::access((directory + name).c_str(), F_OK) == 0 || errno != ENOENT)
      names.emplace_back(name);
  }
  return names;
}

Result<void> copy_writable_layer(const std::string& directory, const std::string& draft,
                                 const OwnerChange& change, const std::stop_token& cancel) {
  if (::mkdir(draft.c_str(), 0755) != 0 ||
      ::link((directory + "/origin").c_str(), (draft + "/origin").c_str()) != 0)
    return system_error("create " + draft, errno);
  for (const std::string& tree : trees_of_layer(directory)) {
    if (auto copied = copy_layer(directory + tree, draft + tree, change, cancel); !copied)
      return copied;
  }
  return {};
}

// After the exchange, the draft is the original. It goes only when no crash can undo the exchange.
Result<void> remove_layer_draft(const OwnedFile& disk, const std::string& draft) {
  if (::access(draft.c_str(), F_OK) != 0 && errno == ENOENT) return {};
  if (::syncfs(disk.get()) != 0) return system_error("sync " + draft, errno);
  remove_tree(draft);
  return {};
}

Result<void> copy_for_kept_ids(const KeptIds& kept, const std::string& layer, const std::string& to,
                               const std::stop_token& cancel) {
  const std::string draft = to + ".draft";
  remove_tree(draft);
  Result<void> done = copy_layer(layer, draft, change_of_kept_ids({}, kept), cancel);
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

Result<void> convert_writable_layer(const std::string& directory, const KeptIds& unrecorded,
                                    const KeptIds& kept, const std::stop_token& cancel) {
  const std::string draft = directory + ".draft";
  const OwnedFile disk(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!disk) return system_error("open " + directory, errno);
  if (auto removed = remove_layer_draft(disk, draft); !removed) return removed;
  const std::string path = directory + "/" + layer_ids_file;
  const auto text = read_file(path);
  if (!text && errno != ENOENT) return system_error("read " + path, errno);
  KeptIds old;
  std::istringstream record(text.value_or(""));
  const bool is_recorded = !(record >> old.user >> old.group).fail();
  if (is_recorded && old == kept) return {};
  if (!is_recorded) old = unrecorded;
  if (old == kept || trees_of_layer(directory).empty()) return record_layer_ids(directory, kept);
  Result<void> done = copy_writable_layer(directory, draft, change_of_kept_ids(old, kept), cancel);
  if (done) done = record_layer_ids(draft, kept);
  if (done && (::syncfs(disk.get()) != 0 || ::renameat2(AT_FDCWD, draft.c_str(), AT_FDCWD,
                                                        directory.c_str(), RENAME_EXCHANGE) != 0))
    done = system_error("change the owners in " + directory, errno);
  if (done) return remove_layer_draft(disk, draft);
  remove_tree(draft);
  return done;
}

}  // namespace cluster::agentlib
