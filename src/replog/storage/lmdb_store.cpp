#include "replog/storage/lmdb_store.hpp"

#include <lmdb.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/bytes/crc32c.hpp"
#include "replog/storage/lmdb_environment.hpp"

namespace cluster::replog {
namespace {

constexpr std::uint32_t format = 2;
constexpr std::uint64_t commits_per_reader_check = 1024;

// The records on the disk. Integers have the machine's byte order (little endian on all supported
// platforms).
struct EntryHeader {
  std::uint32_t checksum;  // crc32c of everything after it, including the position.
  std::uint16_t kind;
  std::uint16_t is_payload_omitted;
  std::uint64_t position;
  std::uint64_t round;
  std::uint64_t member;
  std::uint64_t term;
};
// Records of the table "meta" begin with `checksum` and `format`, which `put_record` sets.
struct StoredBallot {
  std::uint32_t checksum = 0;
  std::uint32_t format = 0;
  std::uint64_t round = 0;
  std::uint64_t member = 0;
};
// A position, and the term of the last entry before it.
struct StoredPosition {
  std::uint32_t checksum = 0;
  std::uint32_t format = 0;
  std::uint64_t position = 0;
  std::uint64_t term = 0;
};
// The encoded configuration follows this header.
struct StoredConfiguration {
  std::uint32_t checksum = 0;
  std::uint32_t format = 0;
  std::uint64_t since = 0;
};

template <class Record>
std::uint32_t checksum_of(const Record& record, ByteView data = {}) {
  const char* at = reinterpret_cast<const char*>(&record) + sizeof(record.checksum);
  std::uint32_t crc = crc32c(ByteView(at, sizeof(Record) - sizeof(record.checksum)));
  return crc32c(data, crc);
}

// Aborts the transaction at the end of its scope unless it was committed.
class Transaction {
 public:
  static Result<Transaction> begin(MDB_env* env, unsigned flags) {
    MDB_txn* txn = nullptr;
    if (int rc = mdb_txn_begin(env, nullptr, flags, &txn)) {
      return lmdb_error("begin a transaction", rc);
    }
    return Transaction(txn);
  }
  Transaction(Transaction&& other) noexcept : txn_(std::exchange(other.txn_, nullptr)) {}
  Transaction& operator=(Transaction&&) = delete;
  ~Transaction() {
    if (txn_ != nullptr) mdb_txn_abort(txn_);
  }
  MDB_txn* get() const { return txn_; }
  Result<void> commit() {
    int rc = mdb_txn_commit(std::exchange(txn_, nullptr));
    if (rc != 0) return lmdb_error("commit", rc);
    return {};
  }

 private:
  explicit Transaction(MDB_txn* txn) : txn_(txn) {}
  MDB_txn* txn_;
};

class Cursor {
 public:
  Cursor(MDB_txn* txn, MDB_dbi dbi) { failure_ = mdb_cursor_open(txn, dbi, &cursor_); }
  Cursor(const Cursor&) = delete;
  Cursor& operator=(const Cursor&) = delete;
  ~Cursor() {
    if (failure_ == 0) mdb_cursor_close(cursor_);
  }
  // Returns 0, MDB_NOTFOUND, or another error.
  int get(Position& at, ByteView& value, MDB_cursor_op op) {
    if (failure_ != 0) return failure_;
    std::uint64_t number = at.value();
    MDB_val key{sizeof(number), &number};
    MDB_val data{};
    int rc = mdb_cursor_get(cursor_, &key, &data, op);
    if (rc != 0) return rc;
    std::memcpy(&number, key.mv_data, sizeof(number));
    at = Position(number);
    value = ByteView(static_cast<const char*>(data.mv_data), data.mv_size);
    return 0;
  }

 private:
  MDB_cursor* cursor_ = nullptr;
  int failure_ = 0;
};

Result<LogEntry> decode_entry(Position at, ByteView stored) {
  auto damaged = [&](const char* how) {
    return Error{Errc::corrupt, "log entry " + std::to_string(at.value()) + ": " + how};
  };
  EntryHeader header;
  if (stored.size() < sizeof(header)) return damaged("too short");
  std::memcpy(&header, stored.data(), sizeof(header));
  ByteView data = stored.substr(sizeof(header));
  if (header.checksum != checksum_of(header, data)) return damaged("its checksum does not match");
  if (header.position != at.value()) return damaged("it is another position's");
  if (header.kind > kind_max) return damaged("its kind is unknown");
  return LogEntry{.position = at,
                  .ballot = {.round = header.round, .member = NodeId(header.member)},
                  .value = {static_cast<Kind>(header.kind), Bytes(data), header.term,
                            header.is_payload_omitted != 0}};
}

class LmdbStore final : public Store {
 public:
  LmdbStore(std::unique_ptr<Directory> directory, std::uint64_t bytes_max)
      : owner_(std::move(directory)),
        directory_(owner_->path()),
        identity_(owner_->identity()),
        bytes_max_(bytes_max) {}
  // For reading only.
  LmdbStore(std::string directory, const Identity& identity)
      : directory_(std::move(directory)), identity_(identity), bytes_max_(0) {}

  const Identity& identity() const override { return identity_; }

  Result<void> open() {
    auto opened = open_lmdb(directory_, bytes_max_);
    if (!opened) return std::move(opened).error();
    use(*std::move(opened));
    auto txn = Transaction::begin(env_, 0);
    if (!txn) return std::move(txn).error();
    if (auto marked = check_mark(txn->get()); !marked) return marked;
    if (auto committed = txn->commit(); !committed) return committed;
    return owner_->is_new() ? owner_->make_identity() : Result<void>{};
  }

  Result<void> open_view() {
    auto opened = look_at_lmdb(directory_);
    if (!opened) return std::move(opened).error();
    use(*std::move(opened));
    return {};
  }

  Result<void> commit(const std::vector<Change>& changes) override {
    if (owner_ == nullptr) return Error{Errc::unsupported, "the store is only looked at"};
    // Frees the pages of readers that were killed.
    if (++commits_ % commits_per_reader_check == 0) mdb_reader_check(env_, nullptr);
    auto txn = Transaction::begin(env_, 0);
    if (!txn) return std::move(txn).error();
    for (const Change& change : changes) {
      int rc = std::visit([&](const auto& c) { return put(txn->get(), c); }, change);
      if (rc != 0) return lmdb_error("write to the log in " + directory_, rc);
    }
    return txn->commit();
  }

  Result<StoredEntries> read(Position first, Position end, std::size_t bytes_max) const override {
    auto txn = Transaction::begin(env_, MDB_RDONLY);
    if (!txn) return std::move(txn).error();
    StoredEntries found;
    Cursor cursor(txn->get(), entries_);
    std::size_t bytes = 0;
    ByteView stored;
    Position at = first;
    int rc = cursor.get(at, stored, MDB_SET_RANGE);
    for (; rc == 0 && at < end && bytes < bytes_max; rc = cursor.get(at, stored, MDB_NEXT)) {
      auto entry = decode_entry(at, stored);
      if (!entry) {
        found.damaged = at;
        return found;
      }
      bytes += entry->value.cost();
      found.entries.push_back(*std::move(entry));
    }
    if (rc != 0 && rc != MDB_NOTFOUND) return lmdb_error("read the log", rc);
    return found;
  }

  Result<RangeCheck> check(Position first, Position end, std::size_t bytes_max) const override {
    auto txn = Transaction::begin(env_, MDB_RDONLY);
    if (!txn) return std::move(txn).error();
    RangeCheck checked{.end = end, .damaged = {}, .missing = {}};
    Cursor cursor(txn->get(), entries_);
    std::uint64_t& bytes = checked.bytes;
    Position expected = first;
    ByteView stored;
    Position at = first;
    int rc = cursor.get(at, stored, MDB_SET_RANGE);
    for (; rc == 0 && at < end; rc = cursor.get(at, stored, MDB_NEXT)) {
      if (bytes >= bytes_max) {
        checked.end = at;
        break;
      }
      if (expected < at) checked.missing.push_back({expected, at});
      expected = at.next();
      bytes += stored.size();
      auto entry = decode_entry(at, stored);
      if (entry) {
        checked.checksum = checksum_value(checked.checksum, *entry);
      } else {
        checked.damaged.push_back(at);
      }
    }
    if (rc != 0 && rc != MDB_NOTFOUND) return lmdb_error("read the log", rc);
    if (expected < checked.end) checked.missing.push_back({expected, checked.end});
    return checked;
  }

  LogSpace log_space(Position first, Position end) const override {
    auto txn = Transaction::begin(env_, MDB_RDONLY);
    MDB_stat stat{};
    if (!txn || mdb_stat(txn->get(), entries_, &stat) != 0 || stat.ms_entries == 0) return {};
    const std::uint64_t pages = stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages;
    return {.held = pages * stat.ms_psize / stat.ms_entries *
                    std::min<std::uint64_t>(distance(first, end), stat.ms_entries),
            .share = bytes_max_ / 2};
  }

  StoreUsage usage() const override {
    MDB_envinfo info{};
    MDB_stat stat{};
    if (mdb_env_info(env_, &info) != 0 || mdb_env_stat(env_, &stat) != 0) return {};
    return {.bytes = (info.me_last_pgno + 1) * stat.ms_psize, .bytes_max = info.me_mapsize};
  }

  Result<Recovered> recover(std::size_t window_bytes) override {
    auto txn = Transaction::begin(env_, MDB_RDONLY);
    if (!txn) return std::move(txn).error();
    Recovered recovered;
    StoredBallot promise;
    StoredPosition chosen;
    StoredPosition base;
    StoredConfiguration members;
    auto read = get_record(txn->get(), "promise", promise);
    if (read) read = get_record(txn->get(), "chosen_end", chosen);
    if (read) read = get_record(txn->get(), "base", base);
    if (read) read = get_record(txn->get(), "members", members);
    if (!read) return std::move(read).error();
    if (!read->empty()) {
      auto decoded = decode_configuration(*read, Position(members.since));
      if (!decoded) return std::move(decoded).error();
      recovered.configuration = *std::move(decoded);
    }
    recovered.promised = Ballot{.round = promise.round, .member = NodeId(promise.member)};
    recovered.kept_term = base.term;
    recovered.chosen_term = chosen.term;
    if (chosen.position != 0) recovered.chosen_end = Position(chosen.position);
    if (base.position != 0) recovered.kept_from = Position(base.position);
    recovered.chosen_term = std::max(recovered.chosen_term, recovered.kept_term);
    recovered.chosen_end = std::max(recovered.chosen_end, recovered.kept_from);

    Cursor cursor(txn->get(), entries_);
    Position at = recovered.chosen_end;
    recovered.first = at;
    ByteView stored;
    std::size_t bytes = 0;
    int rc = cursor.get(at, stored, MDB_SET_RANGE);
    rc = rc == 0 ? cursor.get(at, stored, MDB_PREV) : cursor.get(at, stored, MDB_LAST);
    for (;
         rc == 0 && at >= recovered.kept_from && at < recovered.chosen_end && bytes < window_bytes;
         rc = cursor.get(at, stored, MDB_PREV)) {
      bytes += stored.size() + 64;
      recovered.first = at;
    }
    if (rc != 0 && rc != MDB_NOTFOUND) return lmdb_error("read the log", rc);
    at = recovered.first;
    Position expected = at;
    rc = cursor.get(at, stored, MDB_SET_RANGE);
    for (; rc == 0; rc = cursor.get(at, stored, MDB_NEXT)) {
      // Chosen entries have no gaps.
      Position gap_end = std::min(at, recovered.chosen_end);
      if (expected < gap_end) recovered.damaged.push_back({expected, gap_end});
      expected = at.next();
      auto entry = decode_entry(at, stored);
      if (entry) {
        recovered.entries.push_back(*std::move(entry));
      } else {
        recovered.damaged.push_back({at, at.next()});
      }
    }
    if (rc != MDB_NOTFOUND) return lmdb_error("read the log", rc);
    if (expected < recovered.chosen_end) {
      recovered.damaged.push_back({expected, recovered.chosen_end});
    }
    return recovered;
  }

 private:
  void use(std::shared_ptr<LmdbEnvironment> environment) {
    environment_ = std::move(environment);
    env_ = environment_->env;
    entries_ = environment_->entries;
    meta_ = environment_->meta;
  }

  // The environment and the identity were made together. If one of them is missing, it was lost,
  // and the other must not be used.
  Result<void> check_mark(MDB_txn* txn) {
    auto mark = get_meta(txn, "made");
    if (!mark) return std::move(mark).error();
    const std::string remedy =
        ", so it is not known what this replica promised, and it must not vote: remove the member "
        "and add a new one with an empty directory";
    if (!owner_->is_new()) {
      if (!mark->empty()) return {};
      return Error{Errc::corrupt, directory_ + "/data.mdb was lost" + remedy};
    }
    MDB_stat entries{};
    int rc = mdb_stat(txn, entries_, &entries);
    if (rc == 0 && entries.ms_entries > 0) {
      return Error{Errc::corrupt, directory_ + "/identity was lost" + remedy};
    }
    std::uint32_t version = format;
    if (rc == 0) rc = put_meta(txn, "made", &version, sizeof(version));
    return rc == 0 ? Result<void>{} : lmdb_error("write to " + directory_, rc);
  }

  int put(MDB_txn* txn, const SetPromise& change) {
    return put_record(
        txn, "promise",
        StoredBallot{.round = change.ballot.round, .member = change.ballot.member.value()});
  }

  int put(MDB_txn* txn, const SetChosenEnd& change) {
    return put_record(txn, "chosen_end",
                      StoredPosition{.position = change.end.value(), .term = change.term});
  }

  int put(MDB_txn* txn, const SetConfiguration& change) {
    return put_record(txn, "members",
                      StoredConfiguration{.since = change.configuration.since().value()},
                      encode(change.configuration).view());
  }

  int put(MDB_txn* txn, const TruncatePrefix& change) {
    int rc = put_record(txn, "base",
                        StoredPosition{.position = change.first.value(), .term = change.term});
    MDB_cursor* cursor = nullptr;
    if (rc == 0) rc = mdb_cursor_open(txn, entries_, &cursor);
    if (rc != 0) return rc;
    for (;;) {
      MDB_val key{};
      MDB_val value{};
      rc = mdb_cursor_get(cursor, &key, &value, MDB_FIRST);
      std::uint64_t at = 0;
      if (rc == 0) std::memcpy(&at, key.mv_data, sizeof(at));
      if (rc != 0 || Position(at) >= change.first) break;
      if ((rc = mdb_cursor_del(cursor, 0)) != 0) break;
    }
    mdb_cursor_close(cursor);
    return rc == MDB_NOTFOUND ? 0 : rc;
  }

  int put(MDB_txn* txn, const PutGroup& change) {
    for (Position at = change.group.first; at < change.group.end(); at = at.next()) {
      if (int rc = put(txn, PutEntry{change.group.entry(at)}); rc != 0) return rc;
    }
    return 0;
  }

  int put(MDB_txn* txn, const PutEntry& change) {
    const LogEntry& entry = change.entry;
    ByteView data = entry.value.data.view();
    EntryHeader header{.checksum = 0,
                       .kind = static_cast<std::uint16_t>(entry.value.kind),
                       .is_payload_omitted = entry.value.is_payload_omitted,
                       .position = entry.position.value(),
                       .round = entry.ballot.round,
                       .member = entry.ballot.member.value(),
                       .term = entry.value.term};
    header.checksum = checksum_of(header, data);
    std::uint64_t number = entry.position.value();
    MDB_val key{sizeof(number), &number};
    MDB_val value{sizeof(header) + data.size(), nullptr};
    int rc = mdb_put(txn, entries_, &key, &value, MDB_RESERVE);
    if (rc != 0) return rc;
    std::memcpy(value.mv_data, &header, sizeof(header));
    if (!data.empty()) {
      std::memcpy(static_cast<char*>(value.mv_data) + sizeof(header), data.data(), data.size());
    }
    return 0;
  }

  template <class Record>
  int put_record(MDB_txn* txn, const char* name, Record record, ByteView data = {}) {
    record.format = format;
    record.checksum = checksum_of(record, data);
    std::string stored(reinterpret_cast<const char*>(&record), sizeof(record));
    stored += data;
    return put_meta(txn, name, stored.data(), stored.size());
  }

  int put_meta(MDB_txn* txn, const char* name, const void* data, std::size_t size) {
    MDB_val key{std::strlen(name), const_cast<char*>(name)};
    MDB_val value{size, const_cast<void*>(data)};
    return mdb_put(txn, meta_, &key, &value, 0);
  }

  // Returns an empty view if there is no such record.
  Result<ByteView> get_meta(MDB_txn* txn, const char* name) const {
    MDB_val key{std::strlen(name), const_cast<char*>(name)};
    MDB_val value{};
    int rc = mdb_get(txn, meta_, &key, &value);
    if (rc == MDB_NOTFOUND) return ByteView{};
    if (rc != 0) return lmdb_error("read the log's state", rc);
    return ByteView(static_cast<const char*>(value.mv_data), value.mv_size);
  }

  // Reads a record and returns the data that follows it. If there is none, `record` stays as it is.
  template <class Record>
  Result<ByteView> get_record(MDB_txn* txn, const char* name, Record& record) const {
    auto found = get_meta(txn, name);
    if (!found || found->empty()) return found;
    Record stored;
    ByteView data;
    if (found->size() >= sizeof(stored)) {
      std::memcpy(&stored, found->data(), sizeof(stored));
      data = found->substr(sizeof(stored));
    }
    if (found->size() < sizeof(stored) || stored.checksum != checksum_of(stored, data)) {
      return Error{Errc::corrupt,
                   directory_ + ": the stored " + name +
                       " is damaged; this replica must not vote with it. Remove the member, and "
                       "add a new one with an empty directory"};
    }
    record = stored;
    return data;
  }

  std::unique_ptr<Directory> owner_;  // Null if the store is only read.
  std::string directory_;
  Identity identity_;
  std::uint64_t bytes_max_;
  std::uint64_t commits_ = 0;
  std::shared_ptr<LmdbEnvironment> environment_;
  MDB_env* env_ = nullptr;
  MDB_dbi entries_ = 0;
  MDB_dbi meta_ = 0;
};

}  // namespace

Result<std::unique_ptr<Store>> open_lmdb_store(std::unique_ptr<Directory> directory,
                                               std::uint64_t bytes_max) {
  auto store = std::make_unique<LmdbStore>(std::move(directory), bytes_max);
  if (auto opened = store->open(); !opened) return std::move(opened).error();
  return std::unique_ptr<Store>(std::move(store));
}

Result<std::unique_ptr<Store>> view_lmdb_store(const std::string& directory,
                                               const Identity& identity) {
  auto store = std::make_unique<LmdbStore>(directory, identity);
  if (auto opened = store->open_view(); !opened) return std::move(opened).error();
  return std::unique_ptr<Store>(std::move(store));
}

}  // namespace cluster::replog
