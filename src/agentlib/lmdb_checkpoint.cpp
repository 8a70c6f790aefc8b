#include "agentlib/lmdb_checkpoint.hpp"

#include <fcntl.h>
#include <lmdb.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <type_traits>
#include <utility>

#include "agentlib/checkpoint_damage.hpp"
#include "base/bytes/crc32c.hpp"
#include "base/files/checkpoint_names.hpp"
#include "base/text/parse.hpp"
#include "runtime/file_lock.hpp"

namespace cluster::agentlib {

namespace {

// This is address space, not disk space: a task takes some KiB.
constexpr std::size_t map_size = std::size_t{1} << 30;
constexpr std::size_t room_min = std::size_t{1} << 20;
constexpr std::uint32_t row_version = 1;
constexpr std::uint32_t flag_kill_requested = 1;
constexpr std::uint32_t flag_ends_with_agent = 2;
constexpr std::uint32_t flag_is_restarting = 4;
constexpr std::uint32_t flag_has_run = 8;  // A RunRecord precedes the spec.
// The update's size in one byte and its id precede the spec, after the RunRecord.
constexpr std::uint32_t flag_has_executor_update = 16;
constexpr std::string_view identity_key = "identity";
constexpr char task_prefix = 't';

// A row's value is this header, the latest status as an AgentUpdate message, and the spec.
struct RowHeader {
  std::uint32_t version = row_version;
  std::uint32_t checksum = 0;  // Covers everything after the header.
  std::uint32_t flags = 0;
  std::uint32_t update_size = 0;
};

// Only tasks with restarts or a time limit have one.
struct RunRecord {
  std::uint32_t restarts = 0;
  std::uint32_t unused = 0;
  std::int64_t started_at = 0;  // Milliseconds since 1970.
};

struct IdentityRow {
  std::uint32_t version = row_version;
  std::uint32_t checksum = 0;
  std::uint64_t cluster = 0;  // Followed by the agent's id, a space and the term.
};

std::string task_key(const TaskKey& key) {
  return task_prefix + key.framework.value() + "/" + key.task.value();
}

template <class Header>
std::string with_header(Header header, std::string body) {
  header.checksum = crc32c(body);
  std::string value(reinterpret_cast<const char*>(&header), sizeof header);
  return value += body;
}

// Returns false if the value is too short or damaged.
template <class Header>
bool split_header(std::string_view value, Header& header, std::string_view& body) {
  if (value.size() < sizeof header) return false;
  std::memcpy(&header, value.data(), sizeof header);
  body = value.substr(sizeof header);
  return header.version == row_version && header.checksum == crc32c(body);
}

std::string encode_row(const TaskRow& row) {
  Bytes update = wire::encode(
      wire::AgentMessage(wire::AgentUpdate{.framework = row.key.framework, .status = row.status}));
  const bool has_run = row.restarts > 0 || row.started_at != WallTime{};
  RowHeader header{.flags = (row.kill_requested ? flag_kill_requested : 0) |
                            (row.ends_with_agent ? flag_ends_with_agent : 0) |
                            (row.is_restarting ? flag_is_restarting : 0) |
                            (has_run ? flag_has_run : 0) |
                            (row.executor_update.empty() ? 0 : flag_has_executor_update),
                   .update_size = static_cast<std::uint32_t>(update.size())};
  std::string body(update.view());
  if (has_run) {
    const RunRecord run{.restarts = row.restarts,
                        .started_at = row.started_at.time_since_epoch().count()};
    body.append(reinterpret_cast<const char*>(&run), sizeof run);
  }
  if (!row.executor_update.empty()) {
    body += static_cast<char>(row.executor_update.size());
    body += row.executor_update;
  }
  return with_header(header, body.append(row.spec.view()));
}

std::optional<TaskRow> decode_row(std::string_view value) {
  RowHeader header;
  std::string_view body;
  if (!split_header(value, header, body) || header.update_size > body.size()) return std::nullopt;
  auto message = wire::decode_agent_message(body.substr(0, header.update_size));
  if (!message) return std::nullopt;
  auto* update = message->get_if<wire::AgentUpdate>();
  if (update == nullptr) return std::nullopt;
  std::string_view spec = body.substr(header.update_size);
  RunRecord run;
  if ((header.flags & flag_has_run) != 0) {
    if (spec.size() < sizeof run) return std::nullopt;
    std::memcpy(&run, spec.data(), sizeof run);
    spec.remove_prefix(sizeof run);
  }
  std::string executor_update;
  if ((header.flags & flag_has_executor_update) != 0) {
    const std::size_t size = spec.empty() ? 0 : static_cast<unsigned char>(spec.front());
    if (size == 0 || spec.size() <= size) return std::nullopt;
    executor_update = spec.substr(1, size);
    spec.remove_prefix(1 + size);
  }
  return TaskRow{.key = {update->framework, update->status.task},
                 .spec = Bytes(spec),
                 .status = std::move(update->status),
                 .kill_requested = (header.flags & flag_kill_requested) != 0,
                 .ends_with_agent = (header.flags & flag_ends_with_agent) != 0,
                 .restarts = run.restarts,
                 .is_restarting = (header.flags & flag_is_restarting) != 0,
                 .started_at = WallTime(std::chrono::milliseconds(run.started_at)),
                 .executor_update = std::move(executor_update)};
}

std::string encode_identity(const Identity& identity) {
  return with_header(IdentityRow{.cluster = identity.cluster.value()},
                     identity.agent.value() + " " + std::to_string(identity.term));
}

std::optional<Identity> decode_identity(std::string_view value) {
  IdentityRow header;
  std::string_view body;
  if (!split_header(value, header, body)) return std::nullopt;
  const std::size_t space = body.find(' ');
  Identity identity{.agent = AgentId(std::string(body.substr(0, space))),
                    .cluster = ClusterUid(header.cluster)};
  if (!identity.agent || space == std::string_view::npos) return std::nullopt;
  const auto term = to_number<std::uint64_t>(body.substr(space + 1));
  if (!term) return std::nullopt;
  identity.term = *term;
  return identity;
}

MDB_val to_value(std::string_view bytes) { return {bytes.size(), const_cast<char*>(bytes.data())}; }

std::string_view to_view(const MDB_val& value) {
  return {static_cast<const char*>(value.mv_data), value.mv_size};
}

Error lmdb_error(const std::string& directory, int code) {
  if (code == MDB_INVALID || code == MDB_CORRUPTED || code == MDB_PAGE_NOTFOUND)
    return {Errc::corrupt, "the checkpoint in " + directory + " is damaged: " + mdb_strerror(code)};
  bool is_full = code == ENOSPC || code == EDQUOT || code == MDB_MAP_FULL;
  return {is_full ? Errc::disk_full : Errc::storage,
          "the checkpoint in " + directory + " failed: " + mdb_strerror(code)};
}

// These file systems write to new blocks also where a file has some already.
bool copies_on_write(int file) {
  constexpr std::uint32_t btrfs = 0x9123683e, zfs = 0x2fc12fc1, bcachefs = 0xca451a4e;
  struct statfs info {};
  if (::fstatfs(file, &info) != 0) return false;
  const auto type = static_cast<std::uint32_t>(info.f_type);
  return type == btrfs || type == zfs || type == bcachefs;
}

// The lock is held while the directory is open; the system releases it when the process ends.
Result<void> take_lock(runtime::FileLock& lock, const std::string& directory) {
  const std::string path = directory + "/lock";
  const int error = lock.take(path, 0644);
  if (error == 0) return {};
  if (error == EWOULDBLOCK) {
    return Error{Errc::already_exists,
                 "the directory " + directory + " is in use by another agent; each needs its own"};
  }
  Errc code = error == EROFS ? Errc::read_only : Errc::storage;
  if (error == EACCES || error == EPERM) code = Errc::permission;
  if (error == ENOSPC || error == EDQUOT) code = Errc::disk_full;
  return Error{code, "cannot lock " + path + ": " + std::strerror(error)};
}

class LmdbCheckpoint final : public Checkpoint {
 public:
  explicit LmdbCheckpoint(std::string directory) : directory_(std::move(directory)) {}
  ~LmdbCheckpoint() override { close_environment(); }

  Result<Saved> open(const AgentId& fresh);
  Result<void> commit(const std::vector<Change>& changes) override;
  Result<Saved> reload() override;
  bool has_reserve() const override { return has_reserve_; }

 private:
  Result<void> open_environment();
  void close_environment();
  int take_room(const std::vector<Change>& changes);
  int reserve(std::size_t added);
  Result<Saved> load();
  static int apply(MDB_txn* transaction, MDB_dbi table, const Change& change);

  std::string directory_;
  runtime::FileLock lock_;  // Released after the environment is closed.
  MDB_env* environment_ = nullptr;
  MDB_dbi table_ = 0;
  std::size_t room_end_ = 0;  // The data file's blocks are allocated up to here.
  std::atomic<bool> has_reserve_ = false;
};

Result<Saved> LmdbCheckpoint::open(const AgentId& fresh) {
  if (auto locked = take_lock(lock_, directory_); !locked) return std::move(locked).error();
  if (auto opened = open_environment(); !opened) return std::move(opened).error();
  auto saved = load();
  if (!saved) return saved;
  if (saved->identity.agent) {
    // Earlier versions may have reserved nothing. Without room, the agent still finds its tasks.
    static_cast<void>(reserve(0));
    return saved;
  }
  if (!saved->tasks.empty()) {
    return Error{Errc::corrupt, "the checkpoint in " + directory_ + " has tasks and no identity"};
  }
  saved->identity.agent = fresh;
  if (auto written = commit({PutIdentity{saved->identity}}); !written) {
    return std::move(written).error();
  }
  return saved;
}

Result<void> LmdbCheckpoint::open_environment() {
  std::string place = directory_ + checkpoint_folder;
  if (::mkdir(place.c_str(), 0755) != 0 && errno != EEXIST) {
    return Error{Errc::storage, "cannot make " + place + ": " + std::strerror(errno)};
  }
  ::chmod(place.c_str(), 0700);  // It has the commands and environments of all tasks.
  int code = mdb_env_create(&environment_);
  if (code == 0) code = mdb_env_set_mapsize(environment_, map_size);
  // The directory's own lock excludes other processes, so LMDB's lock is not needed.
  if (code == 0) code = mdb_env_open(environment_, place.c_str(), MDB_NOLOCK | MDB_NOTLS, 0644);
  MDB_txn* transaction = nullptr;
  if (code == 0) code = mdb_txn_begin(environment_, nullptr, 0, &transaction);
  if (code == 0) {
    code = mdb_dbi_open(transaction, nullptr, 0, &table_);
    if (code == 0) {
      code = mdb_txn_commit(transaction);
    } else {
      mdb_txn_abort(transaction);
    }
  }
  if (code != 0) return lmdb_error(directory_, code);
  return {};
}

void LmdbCheckpoint::close_environment() {
  if (environment_ != nullptr) mdb_env_close(std::exchange(environment_, nullptr));
}

Result<Saved> LmdbCheckpoint::reload() {
  close_environment();
  if (auto opened = open_environment(); !opened) return std::move(opened).error();
  return load();
}

Result<Saved> LmdbCheckpoint::load() {
  MDB_txn* transaction = nullptr;
  if (int code = mdb_txn_begin(environment_, nullptr, MDB_RDONLY, &transaction)) {
    return lmdb_error(directory_, code);
  }
  Saved saved;
  bool is_damaged = false;
  MDB_cursor* cursor = nullptr;
  int code = mdb_cursor_open(transaction, table_, &cursor);
  MDB_val key{};
  MDB_val value{};
  while (code == 0 && !is_damaged) {
    code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    if (code != 0) break;
    if (to_view(key) == identity_key) {
      auto identity = decode_identity(to_view(value));
      is_damaged = !identity;
      if (identity) saved.identity = *std::move(identity);
      continue;
    }
    auto row = decode_row(to_view(value));
    is_damaged = !row || task_key(row->key) != to_view(key);
    if (!is_damaged) saved.tasks.push_back(std::move(*row));
  }
  if (cursor != nullptr) mdb_cursor_close(cursor);
  mdb_txn_abort(transaction);
  if (is_damaged) {
    return Error{Errc::corrupt, "the checkpoint in " + directory_ + " holds a damaged row"};
  }
  if (code != MDB_NOTFOUND) return lmdb_error(directory_, code);
  return saved;
}

Result<void> LmdbCheckpoint::commit(const std::vector<Change>& changes) {
  MDB_txn* transaction = nullptr;
  int code = mdb_txn_begin(environment_, nullptr, 0, &transaction);
  if (code != 0) return lmdb_error(directory_, code);
  code = take_room(changes);
  for (std::size_t i = 0; code == 0 && i < changes.size(); ++i) {
    code = apply(transaction, table_, changes[i]);
  }
  if (code != 0) {
    mdb_txn_abort(transaction);
    return lmdb_error(directory_, code);
  }
  code = mdb_txn_commit(transaction);
  if (code != 0) return lmdb_error(directory_, code);
  return {};
}

// A task may fill the disk, but its end must still be written, and so must the term of a new
// leader. So before a new task is written, enough blocks are allocated to write every task once
// more: LMDB writes a changed row to free pages and reuses the old pages two transactions later.
int LmdbCheckpoint::take_room(const std::vector<Change>& changes) {
  std::size_t added = 0;
  for (const Change& change : changes) {
    const auto* put = std::get_if<PutTask>(&change);
    if (put != nullptr && put->row.status.sequence <= 1) added += put->row.spec.size() + 4096;
  }
  if (added > 0) return reserve(added);
  // An identity needs no more than the room that there is already, except in a new checkpoint.
  if (room_end_ == 0) static_cast<void>(reserve(0));
  return 0;
}

// Allocates blocks for a further write of everything, and for `added` bytes of new rows.
int LmdbCheckpoint::reserve(std::size_t added) {
  MDB_stat stat{};
  MDB_envinfo info{};
  int code = mdb_env_stat(environment_, &stat);
  if (code == 0) code = mdb_env_info(environment_, &info);
  if (code != 0) return code;
  const std::size_t pages = stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages;
  const std::size_t end = (info.me_last_pgno + 1 + 2 * pages) * stat.ms_psize + 3 * added;
  if (end <= room_end_) return 0;
  const std::size_t wanted = (end / room_min + 2) * room_min;
  mdb_filehandle_t file = -1;
  code = mdb_env_get_fd(environment_, &file);
  if (code != 0) return code;
  if (::fallocate(file, FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(wanted)) != 0) {
    // If the file system can't allocate blocks in advance, the disk may become full at any time.
    return errno == EOPNOTSUPP || errno == ENOSYS ? 0 : errno;
  }
  room_end_ = wanted;
  has_reserve_ = !copies_on_write(file);
  return 0;
}

int LmdbCheckpoint::apply(MDB_txn* transaction, MDB_dbi table, const Change& change) {
  if (const auto* remove = std::get_if<RemoveTask>(&change)) {
    std::string name = task_key(remove->key);
    MDB_val key = to_value(name);
    int code = mdb_del(transaction, table, &key, nullptr);
    return code == MDB_NOTFOUND ? 0 : code;
  }
  std::string name(identity_key);
  std::string bytes;
  if (const auto* identity = std::get_if<PutIdentity>(&change)) {
    bytes = encode_identity(identity->identity);
  } else {
    const TaskRow& row = std::get<PutTask>(change).row;
    name = task_key(row.key);
    bytes = encode_row(row);
  }
  MDB_val key = to_value(name);
  MDB_val value = to_value(bytes);
  return mdb_put(transaction, table, &key, &value, 0);
}

}  // namespace

Result<OpenedCheckpoint> open_lmdb_checkpoint(const std::string& directory, const AgentId& fresh) {
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (error) {
    return Error{error == std::errc::permission_denied ? Errc::permission : Errc::storage,
                 "cannot make the directory " + directory + ": " + error.message()};
  }
  auto checkpoint = std::make_unique<LmdbCheckpoint>(directory);
  auto saved = checkpoint->open(fresh);
  if (!saved) return report_checkpoint_error(directory, std::move(saved).error());
  clear_checkpoint_damage(directory);
  return OpenedCheckpoint{.checkpoint = std::move(checkpoint), .saved = std::move(*saved)};
}

}  // namespace cluster::agentlib
