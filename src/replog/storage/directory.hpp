// The directory of one replica: identifies the member, keeps other processes out, and detects
// copies.
//
// Each member has one vote. A copy of its directory (cp, rsync, a restored backup) contains the
// original's promises up to some moment and none after it, so it must never vote. The file
// `identity` therefore contains the inode numbers and times of birth of itself and of its
// directory, which no copy has both of, not even a hard-linked one. (A copy of the whole block
// device has them all, and nothing inside it can tell.)
#pragma once

#include <memory>
#include <string>

#include "cluster/log.hpp"
#include "replog/storage/store.hpp"
#include "runtime/file_lock.hpp"

namespace cluster::replog {

// The directory of a LogHost. Not a value for `LogOptions::store`.
inline constexpr StoreKind shared_journal = static_cast<StoreKind>(2);

// Creates the directory if it is missing, and keeps other processes out of it during its lifetime.
class DirectoryLock {
 public:
  // Fails with `address_in_use` if another process has it open, or with `permission` or `storage`.
  static Result<DirectoryLock> take(const std::string& path);

 private:
  runtime::FileLock file_;
};

class Directory {
 public:
  // Creates the directory if it is missing, locks it, and reads its identity. Fields of `expected`
  // that are 0 match anything, but a directory without an identity needs them all. Fails with
  // `wrong_cluster` if it belongs to another cluster, member or kind of store, or is a copy; with
  // `address_in_use` if another process has it open; or with `invalid_argument`, `permission`,
  // `storage` or `corrupt`.
  static Result<std::unique_ptr<Directory>> open(const std::string& path, const Identity& expected,
                                                 StoreKind);
  Directory(const Directory&) = delete;
  Directory& operator=(const Directory&) = delete;

  const std::string& path() const { return path_; }
  const Identity& identity() const { return identity_; }
  // Returns true if it has no identity yet: nothing in it was ever durable.
  bool is_new() const { return is_new_; }
  // Makes it a member's directory. Call this after the store has created its own files. The
  // identity is durable when this returns.
  Result<void> make_identity();

 private:
  Directory(std::string path, DirectoryLock lock, StoreKind kind)
      : path_(std::move(path)), lock_(std::move(lock)), kind_(kind) {}
  Result<void> check(const Identity& expected);

  std::string path_;
  DirectoryLock lock_;
  StoreKind kind_;
  Identity identity_;
  bool is_new_ = false;
};

struct DirectoryInfo {
  Identity identity;
  StoreKind kind = StoreKind::journal;
  bool is_copy = false;  // It is a copy of another directory.
};

// Reads a directory's identity without changing or locking anything. Fails with `not_found` if it
// has none.
Result<DirectoryInfo> read_directory(const std::string& path);

// Says how to get a replica, after `what` has said that there is none.
Error no_replica_error(const std::string& what);

// Fails with `wrong_cluster` if `what`, a directory or a token, belongs to a log with other
// content.
Result<void> check_content(const std::string& what, LogContent is, LogContent wanted);

// Fails with `unsupported` if the directory holds several logs, for operations that need a single
// one.
Result<void> check_one_log(const std::string& path, StoreKind);

// A directory has one of these while its log is being replaced (recovery/in_place.hpp).
inline constexpr const char* recovery_ready = "/recovery.ready";
inline constexpr const char* recovery_arriving = "/recovery.arriving";
Result<void> check_not_recovering(const std::string& path);  // Fails with `conflict`.
// Gives `to` the identity of `from`, atomically and durably. The caller moves the log along.
Result<void> copy_identity(const std::string& from, const std::string& to);

bool has_directory(const std::string& path);
Result<void> sync_parent_of(const std::string& path);
// Creates a directory and syncs its parent, without which it may be lost.
Result<void> make_directory(const std::string& path);
// Removes a directory with all its content, durably. A missing one is no error.
Result<void> remove_directory(const std::string& path);

// Returns whether a process has the directory open. Changes nothing, and does not keep others from
// opening it.
bool is_directory_in_use(const std::string& path);

// Makes a copy the member's directory. Only do this if the original is gone for good and this is
// its very last state. Otherwise promises that the original gave after the copy was taken are
// forgotten, and two leaders may decide differently. Only the operator can know this.
Result<Identity> adopt_directory(const std::string& path);

}  // namespace cluster::replog
