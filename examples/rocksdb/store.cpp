#include "store.hpp"

#include <fcntl.h>
#include <rocksdb/utilities/checkpoint.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <stdexcept>
#include <system_error>
#include <utility>

namespace kv {

using namespace cluster;
namespace fs = std::filesystem;

namespace {

// The first byte of a key names its table.
constexpr char data_table = 'd';
constexpr char session_table = 's';
constexpr const char* checkpoint_key = "p";

constexpr std::size_t value_bytes_max = 512 << 10;
constexpr std::size_t part_bytes = 1 << 20;

void check(const rocksdb::Status& status) {
  if (!status.ok()) throw std::runtime_error("RocksDB: " + status.ToString());
}

void sync_path(const fs::path& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const bool is_synced = ::fsync(file) == 0;
  if (::close(file) != 0 || !is_synced) throw std::runtime_error("cannot sync " + path.string());
}

std::string read_line(SnapshotReader& from) {
  std::string line;
  for (Bytes next; !(next = from.read(1).value()).empty() && next.view() != "\n";) {
    line += next.view();
  }
  return line;
}

}  // namespace

std::string take_word(ByteView& text) {
  std::string word(text.substr(0, text.find(' ')));
  text.remove_prefix(std::min(text.size(), word.size() + 1));
  return word;
}

Store::Store(const fs::path& directory) : root_(fs::absolute(directory)) {
  fs::create_directories(root_);
  sync_path(root_ / "..");
  open();
  fs::remove_all(root_ / "scratch");
  fs::create_directory(root_ / "scratch");
}

void Store::dump(std::ostream& to) const {
  scan(data_table, [&to](ByteView key, ByteView value) { to << key << ' ' << value << '\n'; });
}

// A wrong command gets a result, because an error would stop every replica.
Result<Bytes> Store::apply(const Entry& entry) {
  ByteView rest = entry.data.view();
  const std::string verb = take_word(rest);
  const std::string key = data_table + take_word(rest);
  if (verb != "put" && verb != "append") return Bytes("error the commands are put and append");
  std::string value = verb == "append" ? get(key) : "";
  value += rest;
  if (value.size() > value_bytes_max) return Bytes("error a value has at most 512 KiB");
  check(batch_.Put(key, value));
  return Bytes("ok " + std::to_string(value.size()));
}

Result<Bytes> Store::answer_query(ByteView key) {
  return Bytes("ok " + get(data_table + std::string(key)));
}

Result<void> Store::commit(const StateCheckpoint& at) {
  const std::string end = std::to_string(at.applied_end.value());
  check(batch_.Put(checkpoint_key, end + ' ' + std::string(at.log_state.view())));
  rocksdb::WriteOptions options;
  options.disableWAL = true;  // After a crash, the log applies again what was not flushed.
  check(db_->Write(options, batch_.GetWriteBatch()));
  batch_.Clear();
  return {};
}

Result<StateCheckpoint> Store::checkpoint() {
  const std::string stored = get(checkpoint_key);
  if (stored.empty()) return StateCheckpoint{};
  ByteView rest = stored;
  const Position end(std::stoull(take_word(rest)));
  return StateCheckpoint{.applied_end = end, .log_state = Bytes(rest)};
}

Result<void> Store::sync() {
  check(db_->Flush({}));
  return {};
}

Result<void> Store::put_session(ByteView key, ByteView value) {
  const std::string stored = session_table + std::string(key);
  check(value.empty() ? batch_.Delete(stored) : batch_.Put(stored, value));
  return {};
}

Result<std::vector<SessionRecord>> Store::load_sessions() {
  std::vector<SessionRecord> records;
  scan(session_table, [&records](ByteView key, ByteView value) {
    records.push_back({.key = Bytes(key), .value = Bytes(value)});
  });
  return records;
}

// RocksDB works in a sibling of its target, and a crash must not leave hard links there for ever.
Result<void> Store::link_files(const std::string& directory) {
  const auto links = make_scratch();
  rocksdb::Checkpoint* maker = nullptr;
  check(rocksdb::Checkpoint::Create(db_.get(), &maker));
  check(std::unique_ptr<rocksdb::Checkpoint>(maker)->CreateCheckpoint(*links));  // It flushes.
  fs::rename(*links, directory);
  return {};
}

// The caller has synced the files.
Result<void> Store::adopt_files(const std::string& directory) {
  db_.reset();
  batch_.Clear();
  fs::rename(directory, root_ / "next");  // This is the atomic step.
  open();
  return {};
}

std::uint64_t Store::estimate_state_bytes() {
  std::uint64_t bytes = 0;
  return db_->GetIntProperty("rocksdb.live-sst-files-size", &bytes) ? bytes : 0;
}

Result<void> Store::discard_outdated_state() {
  const auto empty = make_scratch();
  fs::create_directory(*empty);
  return adopt_files(*empty);
}

// Writes a line "NAME SIZE" and the bytes for each file. The job has hard links of its own, so the
// database may be compacted, replaced or discarded meanwhile.
Result<SnapshotJob> Store::begin_snapshot() {
  const auto links = make_scratch();
  link_files(*links).value();
  return SnapshotJob([links](SnapshotWriter& to) -> Result<void> {
    std::string part(part_bytes, '\0');
    for (const auto& entry : fs::directory_iterator(*links)) {
      const std::string name = entry.path().filename();
      to.write(name + ' ' + std::to_string(entry.file_size()) + '\n').value();
      std::ifstream file(entry.path(), std::ios::binary);
      while (file.read(part.data(), part_bytes).gcount() > 0) {
        to.write(ByteView(part.data(), static_cast<std::size_t>(file.gcount()))).value();
      }
      if (!file.eof()) return Error{Errc::storage, "cannot read " + entry.path().string()};
    }
    return {};
  });
}

// A stream may fail at any byte, so the database is replaced only after its end.
Result<void> Store::restore(SnapshotReader& from) {
  const auto files = make_scratch();
  fs::create_directory(*files);
  for (std::string line; !(line = read_line(from)).empty();) {
    ByteView rest = line;
    const fs::path path = *files / fs::path(take_word(rest)).filename();
    std::ofstream file(path, std::ios::binary);
    for (std::size_t left = std::stoull(take_word(rest)); left > 0 && file;) {
      const Bytes part = from.read(std::min(left, part_bytes)).value();
      if (part.empty()) return Error{Errc::corrupt, "the snapshot ends within " + path.string()};
      file << part.view();
      left -= part.size();
    }
    if (!file.flush()) return Error{Errc::storage, "cannot write " + path.string()};
    sync_path(path);
  }
  sync_path(*files);
  return adopt_files(*files);
}

void Store::open() {
  if (fs::exists(root_ / "next")) {
    sync_path(root_);
    fs::remove_all(root_ / "db");
    fs::rename(root_ / "next", root_ / "db");
  }
  rocksdb::Options options;
  options.create_if_missing = true;
  // Compactions need free space. A sixteenth of the default sizes suits a disk of 1 GiB.
  options.write_buffer_size /= 16;
  options.target_file_size_base /= 16;
  options.max_bytes_for_level_base /= 16;
  rocksdb::DB* opened = nullptr;
  check(rocksdb::DB::Open(options, root_ / "db", &opened));
  db_.reset(opened);
  sync_path(root_);
}

std::string Store::get(const std::string& key) {
  std::string value;
  const rocksdb::Status status = batch_.GetFromBatchAndDB(db_.get(), {}, key, &value);
  if (!status.IsNotFound()) check(status);
  return value;
}

void Store::scan(char table, const std::function<void(ByteView, ByteView)>& visit) const {
  const std::unique_ptr<rocksdb::Iterator> row(db_->NewIterator({}));
  for (row->Seek({&table, 1}); row->Valid() && row->key()[0] == table; row->Next()) {
    visit(row->key().ToStringView().substr(1), row->value().ToStringView());
  }
  check(row->status());
}

std::shared_ptr<const fs::path> Store::make_scratch() {
  struct Scratch {
    fs::path path;
    ~Scratch() {
      std::error_code ignored;
      fs::remove_all(path, ignored);
    }
  };
  const auto scratch = std::make_shared<Scratch>();
  scratch->path = root_ / "scratch" / std::to_string(++scratch_count_);
  return {scratch, &scratch->path};
}

}  // namespace kv
