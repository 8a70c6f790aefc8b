#include "agentlib/copied_directory.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <map>
#include <vector>

#include "agentlib/agent_setup.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/service_names.hpp"
#include "agentlib/guard/guard.hpp"
#include "agentlib/lmdb_checkpoint.hpp"
#include "agentlib/process/run_files.hpp"
#include "agentlib/process/task_directory.hpp"
#include "base/files/spawn.hpp"
#include "base/random.hpp"
#include "base/task/spec_rules.hpp"
#include "base/text/hex.hpp"
#include "runtime/private_descriptor.hpp"

namespace cluster::agentlib {
namespace {

namespace fs = std::filesystem;

constexpr const char* copy_suffix_file = "copy";

Result<void> remove_runtime_files(const std::string& directory) {
  std::vector<fs::path> paths{
      directory + "/images",      directory + "/downloads",
      directory + "/removed",     directory + ".unshared",
      guard_directory(directory), fs::path(service_names_file(directory)).parent_path()};
  std::error_code ignored;
  for (const auto& framework : fs::directory_iterator(tasks_directory(directory), ignored)) {
    for (const auto& task : fs::directory_iterator(framework.path(), ignored))
      paths.push_back(task.path() / "run");
  }
  for (const fs::path& path : paths) {
    if (fs::exists(path, ignored) && !remove_tree(path))
      return Error{Errc::storage, "cannot remove " + path.string()};
  }
  return {};
}

// True if a file has a hard link outside the directory, as after `cp -al`.
bool shares_files(const std::string& directory) {
  std::map<std::pair<dev_t, ino_t>, nlink_t> unseen_links;
  std::error_code error;
  for (fs::recursive_directory_iterator
           at(directory, fs::directory_options::skip_permission_denied, error),
       end;
       !error && at != end; at.increment(error)) {
    struct stat file {};
    if (::lstat(at->path().c_str(), &file) != 0 || !S_ISREG(file.st_mode) || file.st_nlink == 1)
      continue;
    --unseen_links.try_emplace({file.st_dev, file.st_ino}, file.st_nlink).first->second;
  }
  return error || std::ranges::any_of(unseen_links, [](const auto& one) { return one.second > 0; });
}

// Replaces the directory atomically by a real copy. cp preserves owners, attributes and holes.
Result<void> unshare_files(const std::string& directory) {
  const std::string draft = directory + ".unshared";
  const Spawn cp{.arguments = {"cp", "-a", "--reflink=auto", "--", directory + "/.", draft},
                 .searches_path = true};
  const pid_t child = cp.start();
  const bool is_copied = child > 0 && reap_child(child) == 0;
  const runtime::PrivateDescriptor copy(
      [&] { return ::open(draft.c_str(), O_RDONLY | O_CLOEXEC); });
  const bool is_done =
      is_copied && ::syncfs(copy.get()) == 0 &&
      ::renameat2(AT_FDCWD, draft.c_str(), AT_FDCWD, directory.c_str(), RENAME_EXCHANGE) == 0;
  remove_tree(draft);
  if (is_done) return {};
  return Error{Errc::storage,
               directory +
                   " shares hard-linked files with another directory, and copying them has failed; "
                   "free disk space, or make the copy with `cp -a`"};
}

Result<void> forget_copied_tasks(const std::string& directory) {
  auto opened = open_lmdb_checkpoint(directory, make_agent_id());
  if (!opened) return std::move(opened).error();
  Identity identity = opened->saved.identity;
  identity.term = 0;  // The masters may have been copied in an earlier term.
  std::vector<Change> changes{PutIdentity{identity}};
  for (const TaskRow& task : opened->saved.tasks) changes.emplace_back(RemoveTask{task.key});
  return opened->checkpoint->commit(changes);
}

}  // namespace

Result<void> detach_copied_directory(const std::string& directory) {
  std::error_code ignored;
  if (!fs::exists(directory, ignored)) return {};
  auto done = remove_runtime_files(directory);
  if (done && shares_files(directory)) done = unshare_files(directory);
  if (done) done = forget_copied_tasks(directory);
  if (!done) return done;
  const int code =
      write_file(directory, copy_suffix_file, hex_of(system_random()), {.durable = true});
  if (code == 0) return {};
  return Error{Errc::storage, "cannot write to " + directory + ": " + std::strerror(code)};
}

std::string local_name_of(const std::string& directory, const AgentId& agent) {
  const std::string suffix = read_file(directory + "/" + copy_suffix_file).value_or("");
  return rules::is_id(suffix) ? agent.value() + "_" + suffix : agent.value();
}

}  // namespace cluster::agentlib
