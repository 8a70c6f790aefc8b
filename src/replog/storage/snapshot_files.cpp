#include "replog/storage/snapshot_files.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <functional>
#include <set>
#include <tuple>
#include <utility>

#include "base/bytes/crc32c.hpp"
#include "base/text/hex.hpp"
#include "replog/storage/disk_error.hpp"
#include "replog/storage/file_tree.hpp"
#include "replog/storage/snapshot_reserve.hpp"

namespace cluster::replog {
namespace {

namespace fs = std::filesystem;

// A file contains the payload, its description as an encoded message, a checksum of each block of
// the payload, and the trailer. Surplus checksums are padding.
constexpr std::size_t block_size = 256u << 10;
constexpr char snapshot_magic[8] = {'c', 'l', 's', 'n', 'a', 'p', '0', '1'};

struct Trailer {
  std::uint64_t payload_size;
  std::uint32_t head_size;
  std::uint32_t blocks;
  // Checksum of the description, the blocks' checksums and the fields above.
  std::uint32_t checksum;
  char snapshot_magic[8];
};

Error failed(const std::string& what, const std::string& path) {
  return disk_error(what + " " + path, errno);
}

class File {
 public:
  File(const std::string& path, int flags)
      : path_(path), fd_(::open(path.c_str(), flags | O_CLOEXEC, 0600)) {}
  File(const File&) = delete;
  File& operator=(const File&) = delete;
  ~File() {
    if (fd_ >= 0) ::close(fd_);
  }
  bool is_open() const { return fd_ >= 0; }
  int fd() const { return fd_; }

  Result<void> write(ByteView bytes) {
    while (!bytes.empty()) {
      ssize_t written = ::write(fd_, bytes.data(), bytes.size());
      if (written < 0 && errno == EINTR) continue;
      if (written < 0) return failed("write", path_);
      bytes.remove_prefix(static_cast<std::size_t>(written));
    }
    return {};
  }
  // Returns fewer bytes at the end of the file.
  Result<std::string> read(std::uint64_t offset, std::size_t size) const {
    std::string bytes(size, '\0');
    std::size_t got = 0;
    while (got < size) {
      ssize_t read = ::pread(fd_, bytes.data() + got, size - got, static_cast<off_t>(offset + got));
      if (read < 0 && errno == EINTR) continue;
      if (read < 0) return failed("read", path_);
      if (read == 0) break;
      got += static_cast<std::size_t>(read);
    }
    bytes.resize(got);
    return bytes;
  }

 private:
  std::string path_;
  int fd_;
};

// Makes the names in a directory durable.
Result<void> sync_directory(const std::string& directory) {
  File file(directory, O_RDONLY | O_DIRECTORY);
  if (!file.is_open() || ::fsync(file.fd()) != 0) return failed("sync", directory);
  return {};
}

template <class T>
ByteView raw(const T& value) {
  return ByteView(reinterpret_cast<const char*>(&value), sizeof(value));
}

std::uint32_t checksum_of(ByteView head, const std::vector<std::uint32_t>& blocks,
                          const Trailer& trailer) {
  std::uint32_t sum = crc32c(head);
  sum = crc32c(ByteView(reinterpret_cast<const char*>(blocks.data()), blocks.size() * 4), sum);
  return crc32c(raw(trailer).substr(0, offsetof(Trailer, checksum)), sum);
}

// The description and the blocks' checksums at a file's end.
struct Contents {
  SnapshotOffered about;
  std::vector<std::uint32_t> blocks;
};

Result<Contents> read_contents(const File& file, const std::string& path) {
  auto damaged = [&] { return Error{Errc::corrupt, path + " is not a whole snapshot"}; };
  off_t size = ::lseek(file.fd(), 0, SEEK_END);
  Trailer trailer;
  if (size < static_cast<off_t>(sizeof(trailer))) return damaged();
  auto all = static_cast<std::uint64_t>(size);
  auto bytes = file.read(all - sizeof(trailer), sizeof(trailer));
  if (!bytes) return std::move(bytes).error();
  if (bytes->size() != sizeof(trailer)) return damaged();
  std::memcpy(&trailer, bytes->data(), sizeof(trailer));
  std::uint64_t tail = trailer.head_size + std::uint64_t{trailer.blocks} * 4 + sizeof(trailer);
  bool is_ours = std::memcmp(trailer.snapshot_magic, snapshot_magic, sizeof(snapshot_magic)) == 0;
  if (!is_ours || tail > all || trailer.payload_size != all - tail) return damaged();
  auto rest = file.read(trailer.payload_size, static_cast<std::size_t>(tail) - sizeof(trailer));
  if (!rest) return std::move(rest).error();
  ByteView head = ByteView(*rest).substr(0, trailer.head_size);
  Contents contents;
  contents.blocks.resize(trailer.blocks);
  if (trailer.blocks != 0) {
    std::memcpy(contents.blocks.data(), rest->data() + trailer.head_size, trailer.blocks * 4u);
  }
  if (trailer.checksum != checksum_of(head, contents.blocks, trailer)) return damaged();
  auto envelope = decode_envelope(Bytes(head));
  if (!envelope) return std::move(envelope).error();
  auto* about = std::get_if<SnapshotOffered>(&envelope->message);
  if (about == nullptr || about->size != trailer.payload_size) return damaged();
  contents.about = std::move(*about);
  return contents;
}

Result<Bytes> read_payload(const File& file, const std::string& path, const Contents& contents,
                           std::uint64_t offset, std::size_t bytes_max) {
  std::uint64_t size = contents.about.size;
  if (offset >= size) return Bytes{};
  std::uint64_t end = offset + std::min<std::uint64_t>(size - offset, bytes_max);
  std::uint64_t first_block = offset / block_size;
  std::uint64_t begin = first_block * block_size;
  std::uint64_t blocks_end = (end + block_size - 1) / block_size;
  auto found =
      file.read(begin, static_cast<std::size_t>(std::min(size, blocks_end * block_size) - begin));
  if (!found) return std::move(found).error();
  for (std::uint64_t block = first_block; block < blocks_end; ++block) {
    std::size_t at = static_cast<std::size_t>((block - first_block) * block_size);
    bool is_there = block < contents.blocks.size() && at < found->size();
    if (!is_there || crc32c(ByteView(*found).substr(at, block_size)) != contents.blocks[block]) {
      return Error{Errc::corrupt, path + " is damaged in its block " + std::to_string(block)};
    }
  }
  found->resize(static_cast<std::size_t>(end - begin));
  return Bytes(*std::move(found))
      .slice(static_cast<std::size_t>(offset - begin), static_cast<std::size_t>(end - offset));
}

class Sink final : public SnapshotSink {
 public:
  Sink(std::string directory, std::string path, SnapshotOffered about, SnapshotReserve reserve)
      : directory_(std::move(directory)),
        path_(std::move(path)),
        writing_(path_ + ".writing"),
        about_(std::move(about)),
        reserve_(std::move(reserve)),
        file_(writing_, reserve_.take(writing_) ? O_WRONLY : O_WRONLY | O_CREAT | O_TRUNC) {}
  ~Sink() override {
    if (!is_finished_) reserve_.give_back(writing_);
  }

  bool is_open() const { return file_.is_open(); }
  const std::string& writing() const { return writing_; }
  std::uint64_t allocated_bytes() const override {
    struct stat info {};
    return ::fstat(file_.fd(), &info) == 0 ? static_cast<std::uint64_t>(info.st_blocks) * 512 : 0;
  }

  Result<void> write(ByteView bytes) override {
    checksum_ = crc32c(bytes, checksum_);
    size_ += bytes.size();
    for (ByteView rest = bytes; !rest.empty();) {
      ByteView part = rest.substr(0, block_size - in_block_);
      block_ = crc32c(part, block_);
      in_block_ += part.size();
      rest.remove_prefix(part.size());
      if (in_block_ == block_size) end_block();
    }
    return file_.write(bytes);
  }

  Result<SnapshotOffered> finish() override {
    bool is_given = about_.size != 0 || about_.checksum != 0;
    if (is_given && (about_.size != size_ || about_.checksum != checksum_)) {
      return Error{Errc::corrupt, "a snapshot to position " + std::to_string(about_.end.value()) +
                                      " came out other than it was offered"};
    }
    about_.size = size_;
    about_.checksum = checksum_;
    if (in_block_ != 0) end_block();
    Bytes head = encode(Envelope{.cluster = ClusterUid(1), .from = NodeId(1), .message = about_});
    const std::uint64_t end = size_ + head.size() + blocks_.size() * 4 + sizeof(Trailer);
    if (auto fitted = fit_file_to(end); !fitted) return std::move(fitted).error();
    Trailer trailer{.payload_size = size_,
                    .head_size = static_cast<std::uint32_t>(head.size()),
                    .blocks = static_cast<std::uint32_t>(blocks_.size()),
                    .checksum = 0,
                    .snapshot_magic = {}};
    std::memcpy(trailer.snapshot_magic, snapshot_magic, sizeof(snapshot_magic));
    trailer.checksum = checksum_of(head.view(), blocks_, trailer);
    ByteView blocks(reinterpret_cast<const char*>(blocks_.data()), blocks_.size() * 4);
    for (ByteView part : {head.view(), blocks, raw(trailer)}) {
      if (auto written = file_.write(part); !written) return std::move(written).error();
    }
    if (::fdatasync(file_.fd()) != 0) {
      Error error = failed("sync", writing_);
      ::unlink(writing_.c_str());  // A file whose sync has failed is never reused.
      return error;
    }
    if (::rename(writing_.c_str(), path_.c_str()) != 0) return failed("rename", writing_);
    is_finished_ = true;
    if (auto synced = sync_directory(directory_); !synced) return std::move(synced).error();
    return about_;
  }

 private:
  // The trailer must end the file, and a reused file may be longer. Truncation releases its
  // reserve, so the snapshot is padded if space is short.
  Result<void> fit_file_to(std::uint64_t end) {
    struct stat info {};
    if (::fstat(file_.fd(), &info) != 0) return failed("examine", writing_);
    const auto size = static_cast<std::uint64_t>(info.st_size);
    if (size <= end) return {};
    // Each read of a snapshot also reads its padding.
    constexpr std::uint64_t padding_max = 16 << 20;
    if (size - end <= padding_max && !reserve_.has_free_space()) {
      blocks_.resize(blocks_.size() + (size - end + 3) / 4);
    } else if (::ftruncate(file_.fd(), static_cast<off_t>(end)) != 0) {
      return failed("truncate", writing_);
    }
    return {};
  }

  void end_block() {
    blocks_.push_back(std::exchange(block_, 0));
    in_block_ = 0;
  }

  std::string directory_;
  std::string path_;
  std::string writing_;
  SnapshotOffered about_;
  SnapshotReserve reserve_;
  File file_;
  std::uint64_t size_ = 0;
  std::uint32_t checksum_ = 0;
  std::uint32_t block_ = 0;
  std::size_t in_block_ = 0;
  std::vector<std::uint32_t> blocks_;
  bool is_finished_ = false;
};

class FileReader final : public SnapshotReader {
 public:
  explicit FileReader(const std::string& path) : path_(path), file_(path, O_RDONLY) {}
  Result<void> open() {
    if (!file_.is_open()) return failed("open", path_);
    ::flock(file_.fd(), LOCK_SH);  // The reserve reuses no file that is being read.
    auto contents = read_contents(file_, path_);
    if (!contents) return std::move(contents).error();
    contents_ = *std::move(contents);
    return {};
  }
  Result<Bytes> read(std::size_t bytes_max) override {
    // Each read of the file verifies whole blocks, so small reads share one.
    const std::size_t size = std::min<std::uint64_t>(bytes_max, contents_.about.size - offset_);
    if (ahead_.size() < size) {
      const std::size_t padding = (block_size - (offset_ + size) % block_size) % block_size;
      auto blocks = read_payload(file_, path_, contents_, offset_, size + padding);
      if (!blocks) return blocks;
      ahead_ = *std::move(blocks);
    }
    Bytes bytes = ahead_.slice(0, size);
    ahead_ = ahead_.slice(size, ahead_.size() - size);
    offset_ += size;
    return bytes;
  }
  const SnapshotOffered& about() const { return contents_.about; }

 private:
  std::string path_;
  File file_;
  Contents contents_;
  std::uint64_t offset_ = 0;
  Bytes ahead_;  // Verified bytes from `offset_` on.
};

class DirectoryFiles final : public SnapshotFiles {
 public:
  explicit DirectoryFiles(std::string directory, std::uint64_t reserved_bytes = 0)
      : directory_(std::move(directory)), reserve_(directory_, reserved_bytes) {}

  Result<std::vector<SnapshotOffered>> recover() override {
    remove_unfinished();
    return list();
  }

  Result<std::vector<SnapshotOffered>> recover_unread() override {
    remove_unfinished();
    return list(false);
  }

  void remove_unfinished() {
    std::error_code ignored;
    for (const auto& entry : fs::directory_iterator(directory_, ignored)) {
      if (entry.path() == incomplete_mark()) continue;
      if (entry.path().extension() != ".snapshot") reserve_.give_back(entry.path().string());
    }
    reserve_.fill();
  }

  std::vector<SnapshotOffered> list(bool verifies = true) {
    std::vector<SnapshotOffered> found;
    std::error_code ignored;
    for (const auto& entry : fs::directory_iterator(directory_, ignored)) {
      if (entry.path().extension() != ".snapshot") continue;
      // Read all of it, because a state machine cannot go back after it has restored half of a
      // snapshot.
      FileReader reader(entry.path().string());
      if (!reader.open()) continue;
      Result<Bytes> part = verifies ? reader.read(block_size) : Bytes{};
      while (part && !part->empty()) part = reader.read(block_size);
      if (!part) damaged_.push_back(reader.about().id);
      if (part && path_of(reader.about().id) == entry.path().string()) {
        const auto is_older = [&](const auto& one) { return one.end < reader.about().end; };
        found.insert(std::ranges::find_if(found, is_older), reader.about());
      }
    }
    return found;
  }

  Result<std::unique_ptr<SnapshotSink>> create(const SnapshotOffered& about) override {
    std::erase(damaged_, about.id);
    auto sink = std::make_unique<Sink>(directory_, path_of(about.id), about, reserve_);
    if (!sink->is_open()) return failed("create", sink->writing());
    return std::unique_ptr<SnapshotSink>(std::move(sink));
  }

  Result<std::unique_ptr<SnapshotReader>> open(std::uint64_t id) const override {
    auto reader = std::make_unique<FileReader>(path_of(id));
    if (auto opened = reader->open(); !opened) return std::move(opened).error();
    return std::unique_ptr<SnapshotReader>(std::move(reader));
  }

  Result<Bytes> read(std::uint64_t id, std::uint64_t offset, std::size_t bytes_max) const override {
    std::string path = path_of(id);
    File file(path, O_RDONLY);
    if (!file.is_open()) return Error{Errc::not_found, "there is no snapshot " + path};
    auto contents = read_contents(file, path);
    if (!contents) return std::move(contents).error();
    return read_payload(file, path, *contents, offset, bytes_max);
  }

  DiskSpace space() const override { return disk_space(directory_); }

  Result<void> mark_state_incomplete(bool is_incomplete) override {
    if (!is_incomplete && !is_state_incomplete()) return {};
    FileTree& tree = system_file_tree();
    auto done =
        is_incomplete ? tree.append(incomplete_mark(), {}) : tree.remove_all(incomplete_mark());
    return done ? sync_directory(directory_) : done;
  }
  bool is_state_incomplete() const override {
    return ::access(incomplete_mark().c_str(), F_OK) == 0;
  }

  void keep_newest(std::size_t count, const std::vector<std::uint64_t>& wanted) override {
    // If several snapshots reach equally far, the one that was made last is the one that is
    // offered. So sort by time too.
    std::set<std::tuple<Position, fs::file_time_type, std::string>, std::greater<>> all;
    std::error_code ignored;
    for (const auto& entry : fs::directory_iterator(directory_, ignored)) {
      if (entry.path().extension() != ".snapshot") continue;
      FileReader reader(entry.path().string());
      Position end = reader.open() && std::ranges::count(damaged_, reader.about().id) == 0
                         ? reader.about().end
                         : Position{};
      all.emplace(end, fs::last_write_time(entry.path(), ignored), entry.path().string());
    }
    std::vector<std::string> kept;
    for (std::uint64_t id : wanted) kept.push_back(path_of(id));
    for (std::size_t newer = 0; const auto& [end, time, path] : all) {
      if (newer++ < count) continue;
      if (std::find(kept.begin(), kept.end(), path) == kept.end()) reserve_.give_back(path);
    }
    reserve_.fill();
  }

 private:
  std::string incomplete_mark() const { return directory_ + "/state.incomplete"; }
  std::string path_of(std::uint64_t id) const {
    return directory_ + "/" + hex_of(id) + ".snapshot";
  }

  std::string directory_;
  SnapshotReserve reserve_;
  std::vector<std::uint64_t> damaged_;  // They must not displace an older, sound snapshot.
};

}  // namespace

Result<std::unique_ptr<SnapshotFiles>> open_snapshot_files(const std::string& directory,
                                                           std::uint64_t reserved_bytes) {
  std::error_code failure;
  const fs::path parent = fs::absolute(fs::path(directory)).parent_path();
  const bool is_parent_new = !fs::exists(parent, failure);
  bool is_new = fs::create_directories(directory, failure);
  if (failure) {
    return Error{Errc::storage,
                 "cannot make the directory " + directory + ": " + failure.message()};
  }
  // A log that begins after a snapshot also depends on the name of the snapshots' directory.
  if (is_new) {
    auto synced = sync_directory(parent.string());
    if (synced && is_parent_new) synced = sync_directory(parent.parent_path().string());
    if (!synced) return std::move(synced).error();
  }
  return std::unique_ptr<SnapshotFiles>(
      std::make_unique<DirectoryFiles>(directory, reserved_bytes));
}

Result<std::vector<SnapshotOffered>> list_snapshots(const std::string& directory) {
  return DirectoryFiles(directory).list();
}

}  // namespace cluster::replog
