#include "replog/storage/directory.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <utility>

#include "base/bytes/crc32c.hpp"
#include "base/reasons/reasons.hpp"
#include "base/text/hex.hpp"
#include "cluster/text.hpp"
#include "replog/storage/disk_error.hpp"
#include "replog/storage/file_mark.hpp"

namespace cluster::replog {
namespace {

constexpr std::uint32_t identity_format = 1;
constexpr std::uint32_t identity_magic = 0x4449'4c43;  // "CLID"
constexpr std::uint32_t place_magic = 0x4c50'4c43;     // "CLPL"

struct StoredIdentity {
  std::uint32_t checksum = 0;  // crc32c of everything after it.
  std::uint32_t magic = identity_magic;
  std::uint32_t format = identity_format;
  std::uint32_t kind = 0;
  std::uint64_t cluster = 0;
  std::uint64_t member = 0;
  std::uint64_t incarnation = 0;
  std::uint64_t inode = 0;        // Inode of the file that contains this record.
  std::int64_t born_seconds = 0;  // Time of birth; 0 if the file system does not report it.
  std::uint32_t born_nanoseconds = 0;
  std::uint32_t content = 0;  // 0: not specified.
};

// Follows the identity in its file. Earlier versions neither write nor read it.
struct StoredPlace {
  std::uint32_t checksum = 0;  // crc32c of everything after it.
  std::uint32_t magic = place_magic;
  std::uint64_t inode = 0;        // Inode of the directory that contains the file.
  std::int64_t born_seconds = 0;  // The directory's time of birth, as above.
  std::uint32_t born_nanoseconds = 0;
  std::uint32_t subvolume = 0;  // 0: not on btrfs, or `add_place` has yet to add it.
  std::uint64_t volume = 0;     // 0: the file system has no volumes.
};

struct IdentityFile {
  StoredIdentity identity;
  StoredPlace place;
};
static_assert(sizeof(IdentityFile) == 64 + 40, "the format has no gaps");

template <class Stored>
std::uint32_t crc_of_record(const Stored& stored) {
  const char* at = reinterpret_cast<const char*>(&stored) + sizeof(stored.checksum);
  return crc32c(ByteView(at, sizeof(stored) - sizeof(stored.checksum)));
}

const char* name_of(std::uint32_t kind) {
  if (kind == static_cast<std::uint32_t>(shared_journal)) return "many logs in one journal";
  return kind == static_cast<std::uint32_t>(StoreKind::lmdb) ? "lmdb" : "journal";
}

// Closes the descriptor at the end of its scope.
struct Descriptor {
  int number;
  explicit Descriptor(int n) : number(n) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor() {
    if (number >= 0) ::close(number);
  }
};

Result<FoundPlace> place_at(const std::string& directory) {
  Descriptor folder(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (folder.number < 0) return disk_error("open " + directory, errno);
  return place_of(folder.number, directory);
}

StoredPlace stored_place_of(const PlaceMark& mark) {
  StoredPlace stored;
  stored.inode = mark.folder.inode;
  stored.born_seconds = mark.folder.born_seconds;
  stored.born_nanoseconds = mark.folder.born_nanoseconds;
  stored.subvolume = mark.subvolume;
  stored.volume = mark.volume;
  stored.checksum = crc_of_record(stored);
  return stored;
}

struct FoundIdentity {
  StoredIdentity stored;
  bool is_copy = false;    // The file is not the one that was written, or in another place.
  bool has_place = false;  // False if an earlier version wrote the file.
  InodeNumbers numbers = InodeNumbers::lasting;
};

Result<FoundIdentity> read_identity(const std::string& directory) {
  const std::string path = directory + "/identity";
  Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.number < 0) {
    if (errno == ENOENT) return Error{Errc::not_found, path + " does not exist"};
    return disk_error("open " + path, errno);
  }
  IdentityFile content;
  const ssize_t got = ::pread(file.number, &content, sizeof(content), 0);
  if (got < 0) return disk_error("read " + path, errno);
  const StoredIdentity& stored = content.identity;
  if (got < static_cast<ssize_t>(sizeof(stored)) || stored.magic != identity_magic ||
      stored.checksum != crc_of_record(stored)) {
    return Error{Errc::corrupt,
                 path +
                     " is damaged, so it is not known which member this is; it must not vote: "
                     "remove the member and add a new one with an empty directory"};
  }
  if (stored.format != identity_format) {
    return Error{Errc::unsupported, path + " is of format " + std::to_string(stored.format) +
                                        "; this program knows format " +
                                        std::to_string(identity_format)};
  }
  auto found = mark_of(file.number, path);
  if (!found) return std::move(found).error();
  const FileMark made{stored.inode, stored.born_seconds, stored.born_nanoseconds};
  const InodeNumbers numbers = numbers_of(file.number);
  FoundIdentity identity{
      .stored = stored, .is_copy = !is_same_file(made, *found, numbers), .numbers = numbers};
  // An incomplete place counts as none: `add_place` may have been interrupted.
  const StoredPlace& place = content.place;
  if (got != sizeof(content) || place.magic != place_magic ||
      place.checksum != crc_of_record(place)) {
    return identity;
  }
  auto here = place_at(directory);
  if (!here) return std::move(here).error();
  const PlaceMark there{.folder = {place.inode, place.born_seconds, place.born_nanoseconds},
                        .volume = place.volume,
                        .subvolume = place.subvolume};
  identity.has_place = place.subvolume != 0 || here->mark.subvolume == 0;
  identity.is_copy = identity.is_copy || !is_same_place(there, here->mark, here->numbers);
  return identity;
}

// Completes the identity that an earlier version wrote. The file is changed in place, so that
// hard-linked copies, which share it, are recognized from now on. If this fails, the directory
// still works.
void add_place(const std::string& directory) {
  auto place = place_at(directory);
  Descriptor file(::open((directory + "/identity").c_str(), O_WRONLY | O_CLOEXEC));
  if (!place || file.number < 0) return;
  const StoredPlace stored = stored_place_of(place->mark);
  static_cast<void>(!::pwrite(file.number, &stored, sizeof(stored), offsetof(IdentityFile, place)));
}

Identity identity_of(const StoredIdentity& stored) {
  return {.cluster = ClusterUid(stored.cluster),
          .member = NodeId(stored.member),
          .incarnation = stored.incarnation,
          .content = static_cast<LogContent>(stored.content)};
}

// Writes the file under a temporary name, and renames it when it is durable.
Result<void> write_identity(const std::string& directory, StoredIdentity stored) {
  const std::string path = directory + "/identity";
  const std::string draft = path + ".new";
  ::unlink(draft.c_str());
  Descriptor file(::open(draft.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600));
  if (file.number < 0) return disk_error("make " + draft, errno);
  auto mark = mark_of(file.number, draft);
  if (!mark) return std::move(mark).error();
  stored.inode = mark->inode;
  stored.born_seconds = mark->born_seconds;
  stored.born_nanoseconds = mark->born_nanoseconds;
  stored.checksum = crc_of_record(stored);
  auto place = place_at(directory);
  if (!place) return std::move(place).error();
  const IdentityFile content{.identity = stored, .place = stored_place_of(place->mark)};
  if (::pwrite(file.number, &content, sizeof(content), 0) != sizeof(content)) {
    return disk_error("write " + draft, errno == 0 ? ENOSPC : errno);
  }
  if (::fsync(file.number) != 0) return disk_error("sync " + draft, errno);
  if (::rename(draft.c_str(), path.c_str()) != 0) return disk_error("rename " + draft, errno);
  Descriptor folder(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (folder.number < 0 || ::fsync(folder.number) != 0) {
    return disk_error("sync the directory " + directory, errno);
  }
  return {};
}

constexpr int tries_max = 1000;
constexpr const char* renumbered =
    ". (Its file system may have given the files of the original other numbers, as FUSE, SMB and "
    "9P can at each mount: keep members on a local disk)";

Error lock_error(const std::string& path, int code) {
  Error error = disk_error("lock " + path, code);
  if (code == ENOLCK || code == EOPNOTSUPP || code == ENOSYS) {
    error.context += "; a member's directory must be on a file system that has locks (flock)";
  }
  return error;
}

}  // namespace

bool has_directory(const std::string& path) {
  std::error_code missing;
  return std::filesystem::is_directory(path, missing);
}

Result<void> sync_parent_of(const std::string& path) {
  std::error_code code;
  std::filesystem::path parent = std::filesystem::absolute(path, code).parent_path();
  Descriptor folder(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  // If the parent cannot be opened, it existed before.
  if (folder.number >= 0 && ::fsync(folder.number) != 0) {
    return disk_error("sync the directory " + parent.string(), errno);
  }
  return {};
}

Result<void> make_directory(const std::string& path) {
  std::error_code code;
  std::filesystem::create_directories(path, code);
  if (code) {
    return Error{Errc::storage, "cannot make the directory " + path + ": " + code.message()};
  }
  return sync_parent_of(path);
}

Result<DirectoryLock> DirectoryLock::take(const std::string& directory) {
  if (auto made = make_directory(directory); !made) return std::move(made).error();
  const std::string path = directory + "/lock";
  DirectoryLock lock;
  for (int tried = 0; tried < tries_max; ++tried) {
    const int code = lock.file_.take(path, 0600);
    if (code == 0) return lock;
    if (code != EWOULDBLOCK) return lock_error(path, code);
    // A killed owner's lock lives on for a moment in a child that it had just forked. A process
    // that only checks whether the directory is in use shares the lock just as briefly.
    ::usleep(1000);
  }
  return Error{Errc::address_in_use,
               directory + " is in use by another process; a directory serves one member"};
}

Result<std::unique_ptr<Directory>> Directory::open(const std::string& path,
                                                   const Identity& expected, StoreKind kind) {
  auto lock = DirectoryLock::take(path);
  if (!lock) return std::move(lock).error();
  std::unique_ptr<Directory> directory(new Directory(path, *std::move(lock), kind));
  if (auto checked = directory->check(expected); !checked) return std::move(checked).error();
  return directory;
}

Result<void> Directory::check(const Identity& expected) {
  if (auto whole = check_not_recovering(path_); !whole) return whole;
  auto found = read_identity(path_);
  if (!found && found.error().code != Errc::not_found) return std::move(found).error();
  if (!found) {
    if (!expected.cluster || !expected.member || expected.incarnation == 0) {
      return no_replica_error(path_ + " is no member's directory yet");
    }
    identity_ = expected;
    is_new_ = true;
    return {};
  }
  const StoredIdentity& stored = found->stored;
  auto wrong = [&](const std::string& how) { return Error{Errc::wrong_cluster, path_ + how}; };
  identity_ = identity_of(stored);
  if (expected.cluster && expected.cluster != identity_.cluster) {
    return wrong(" belongs to cluster " + hex_of(stored.cluster) + ", not to " +
                 hex_of(expected.cluster.value()) + "; use that cluster's id or another directory");
  }
  if (expected.member && expected.member != identity_.member) {
    return wrong(" is member " + std::to_string(stored.member) + "'s, not member " +
                 std::to_string(expected.member.value()) + "'s");
  }
  if (stored.kind != static_cast<std::uint32_t>(kind_)) {
    return wrong(std::string(" keeps its log as '") + name_of(stored.kind) + "', not as '" +
                 name_of(static_cast<std::uint32_t>(kind_)) +
                 "' (LogOptions::store); a directory stays what it was made as: to change, replace "
                 "the member by a new one");
  }
  if (auto fits = check_content(path_, identity_.content, expected.content); !fits) return fits;
  if (found->is_copy) {
    return wrong(" is a copy of the directory of member " + std::to_string(stored.member) +
                 " of cluster " + hex_of(stored.cluster) +
                 "; a copy never votes, since it does not know what the original promised after "
                 "it was taken. Remove the member and add a new one with an empty directory; or, "
                 "if the original is gone for good and this is its very last state, adopt it "
                 "(`cluster recover DIR --adopt-copy`)" +
                 (found->numbers == InodeNumbers::lasting ? "" : renumbered));
  }
  if (!found->has_place) add_place(path_);
  return {};
}

Result<void> Directory::make_identity() {
  StoredIdentity stored;
  stored.kind = static_cast<std::uint32_t>(kind_);
  stored.cluster = identity_.cluster.value();
  stored.member = identity_.member.value();
  stored.incarnation = identity_.incarnation;
  stored.content = static_cast<std::uint32_t>(identity_.content);
  auto written = write_identity(path_, stored);
  if (written) is_new_ = false;
  return written;
}

Result<DirectoryInfo> read_directory(const std::string& path) {
  auto found = read_identity(path);
  if (!found) return std::move(found).error();
  return DirectoryInfo{.identity = identity_of(found->stored),
                       .kind = static_cast<StoreKind>(found->stored.kind),
                       .is_copy = found->is_copy};
}

Error no_replica_error(const std::string& what) {
  return reasons::no_replica
      .of(what +
          ". If its log exists, as after the loss of a disk, add a member and give its join token "
          "as LogOptions::join. To found a new log, give LogOptions::cluster, self and members")
      .as(Errc::invalid_argument);
}

Result<void> check_content(const std::string& what, LogContent is, LogContent wanted) {
  if (is == wanted || is == LogContent::unknown || wanted == LogContent::unknown) return {};
  return Error{
      Errc::wrong_cluster,
      what + " is " + std::string(to_string(is)) + ", not " + std::string(to_string(wanted)) +
          ", and stays so: to change, begin with an empty directory and copy what you need"};
}

Result<void> check_one_log(const std::string& path, StoreKind kind) {
  if (kind != shared_journal) return {};
  return Error{Errc::unsupported,
               path +
                   " holds the logs of a LogHost; only directories of a single "
                   "log can be looked at, backed up or recovered offline: use Log::backup_local or "
                   "LogHost::recover_log"};
}

Result<void> remove_directory(const std::string& path) {
  std::error_code code;
  const auto removed = std::filesystem::remove_all(path, code);
  if (code) return disk_error("remove " + path, code.value());
  return removed == 0 ? Result<void>{} : sync_parent_of(path);
}

bool is_directory_in_use(const std::string& path) {
  Descriptor lock(::open((path + "/lock").c_str(), O_RDONLY | O_CLOEXEC));
  return lock.number >= 0 && ::flock(lock.number, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

Result<void> check_not_recovering(const std::string& path) {
  for (const char* stage : {recovery_ready, recovery_arriving}) {
    if (::access((path + stage).c_str(), F_OK) != 0) continue;
    return Error{
        Errc::conflict,
        "the recovery of the quorum was interrupted; finish it with `cluster recover --in-place " +
            shell_word(path) + "`"};
  }
  return {};
}

Result<void> copy_identity(const std::string& from, const std::string& to) {
  auto found = read_identity(from);
  if (!found) return std::move(found).error();
  auto made = make_directory(to);
  return made ? write_identity(to, found->stored) : made;
}

Result<Identity> adopt_directory(const std::string& path) {
  auto found = read_identity(path);
  if (!found) return std::move(found).error();
  auto lock = DirectoryLock::take(path);
  if (!lock) return std::move(lock).error();
  auto written = write_identity(path, found->stored);
  if (!written) return std::move(written).error();
  return identity_of(found->stored);
}

}  // namespace cluster::replog
