#include "agentlib/volumes/sync/sync_sender.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <climits>
#include <thread>

#include "agentlib/volumes/file_stamps.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/worker.hpp"
#include "runtime/net/tls/block_hash.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t sync_batch_chunks = 32;
constexpr unsigned sync_threads_max = 4;

bool has_only_zeros(ByteView block) {
  return block.front() == '\0' && block.substr(1) == block.substr(0, block.size() - 1);
}

}  // namespace

SyncSender::SyncSender(std::string source, SyncWriter& out, std::function<Result<void>()> check)
    : source_(std::move(source)),
      out_(out),
      check_(std::move(check)),
      buffers_(std::clamp(std::thread::hardware_concurrency(), 1u, sync_threads_max)) {}

Result<void> SyncSender::learn(ByteView message) {
  Decompressor decompressor;
  return read_sync_message(message, decompressor, [this](const SyncRecord& record) -> Result<void> {
    if (record.kind == SyncKind::key) {
      if (record.data.size() != net::block_hash_key_size || record.number < sync_block_size_min ||
          sync_chunk_size % record.number != 0)
        return damaged_sync_stream();
      key_ = record.data;
      block_size_ = record.number;
    } else if (record.kind == SyncKind::hashes) {
      entries_[listed_file_].hashes[static_cast<off_t>(record.number)] = record.data;
    } else {
      listed_file_ = record.path;
      entries_[listed_file_].kind = record.kind;
    }
    return {};
  });
}

Result<void> SyncSender::pass(bool is_last) {
  if (key_.empty()) return damaged_sync_stream();
  ++pass_;
  is_last_ = is_last;
  read_bytes_ = changed_bytes_ = 0;
  if (!is_last) horizon_ = stamp_horizon(source_);
  const OwnedFile root(::open(source_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!root || (!is_last && ::syncfs(root.get()) != 0))
    return system_error("read " + source_, errno);
  Result<void> done = send_directory(root.get(), "", 0);
  // Removals come late, because a missing file may turn up under another name.
  std::vector<std::string> missing;
  for (const auto& [path, entry] : entries_) {
    if (entry.pass != pass_) missing.push_back(path);
  }
  for (const std::string& path : missing) {
    if (done) done = remove(path);
  }
  for (auto one = entries_.rbegin(); done && is_last && one != entries_.rend(); ++one) {
    if (one->second.kind == SyncKind::directory)
      done =
          out_.add({.kind = SyncKind::metadata, .path = one->first, .data = one->second.metadata});
  }
  return done ? out_.finish() : done;
}

Result<void> SyncSender::send_directory(int directory, const std::string& path, int depth) {
  if (depth > mirror_depth_max) return system_error("read " + source_ + path, ENAMETOOLONG);
  struct stat info {};
  const auto names = entry_names_of(directory);
  if (!names || ::fstat(directory, &info) != 0) return on_unreadable(path);
  Result<void> done;
  if (!entries_.contains(path) || entries_[path].kind != SyncKind::directory) {
    done = remove(path);
    if (done) done = out_.add({.kind = SyncKind::directory, .path = path});
  }
  entries_[path] = {.kind = SyncKind::directory,
                    .pass = pass_,
                    .metadata = encode_metadata(info, portable_attributes(directory))};
  for (auto name = names->begin(); done && name != names->end(); ++name) {
    done = check_();
    if (done) done = send_entry(directory, *name, path + "/" + *name, depth);
  }
  return done;
}

Result<void> SyncSender::send_entry(int directory, const std::string& name, const std::string& path,
                                    int depth) {
  struct stat info {};
  if (::fstatat(directory, name.c_str(), &info, AT_SYMLINK_NOFOLLOW) != 0)
    return on_unreadable(path);
  const auto known = entries_.find(path);
  if (known != entries_.end() && known->second.version != 0 && info.st_nlink == 1 &&
      known->second.version == stamp_of(info, horizon_).version) {
    known->second.pass = pass_;
    return {};
  }
  if (S_ISFIFO(info.st_mode)) return send_special({.kind = SyncKind::fifo, .path = path}, info);
  if (S_ISLNK(info.st_mode)) {
    std::string target(PATH_MAX, '\0');
    const ssize_t size = ::readlinkat(directory, name.c_str(), target.data(), target.size());
    if (size < 0) return on_unreadable(path);
    target.resize(static_cast<std::size_t>(size));
    return send_special({.kind = SyncKind::symlink, .path = path, .data = target}, info);
  }
  if (!S_ISDIR(info.st_mode) && !S_ISREG(info.st_mode)) return {};
  const OwnedFile file(::openat(directory, name.c_str(), mirror_read_flags));
  if (!file || ::fstat(file.get(), &info) != 0) return on_unreadable(path);
  if (S_ISDIR(info.st_mode)) return send_directory(file.get(), path, depth + 1);
  return S_ISREG(info.st_mode) ? send_file(file.get(), info, path) : Result<void>();
}

Result<void> SyncSender::send_special(const SyncRecord& record, const struct stat& info) {
  const std::string path(record.path);
  Result<void> done = remove(path);
  if (done) done = out_.add(record);
  entries_[path] = {.kind = record.kind, .pass = pass_};
  // Each pass links a further name again, because its file may have become another one.
  if (!done || record.kind == SyncKind::link) return done;
  entries_[path].version = stamp_of(info, horizon_).version;
  return out_.add({.kind = SyncKind::metadata, .path = path, .data = encode_metadata(info, {})});
}

Result<void> SyncSender::send_file(int file, const struct stat& info, const std::string& path) {
  const Inode inode{info.st_dev, info.st_ino};
  if (const auto first = paths_.find(inode); info.st_nlink > 1 && first != paths_.end()) {
    const auto sent = entries_.find(first->second);
    if (sent != entries_.end() && sent->second.pass == pass_ && sent->second.inode == inode)
      return send_special({.kind = SyncKind::link, .path = path, .data = sent->first}, info);
  }
  Result<void> done;
  if (entries_.contains(path) && entries_[path].kind != SyncKind::file) done = remove(path);
  if (done) done = follow_rename(inode, path);
  const FileStamp stamp = stamp_of(info, horizon_);
  Entry& entry = entries_[path];
  entry.kind = SyncKind::file;
  entry.pass = pass_;
  entry.inode = inode;
  if (!done || (std::exchange(entry.version, stamp.version) == stamp.version && stamp.version != 0))
    return done;
  done = out_.add({.kind = SyncKind::file,
                   .path = path,
                   .number = static_cast<std::uint64_t>(info.st_size),
                   .data = stamp.is_allocated ? "allocated" : ""});
  if (done) done = send_blocks(file, info.st_size, entry);
  if (!done) return done;
  return out_.add({.kind = SyncKind::metadata,
                   .path = path,
                   .data = encode_metadata(info, portable_attributes(file))});
}

// Databases recycle their logs by renaming them. A wrong guess costs only time, because the blocks
// are compared anyway.
Result<void> SyncSender::follow_rename(const Inode& inode, const std::string& path) {
  const std::string before = std::exchange(paths_[inode], path);
  const auto known = entries_.find(before);
  if (before == path || known == entries_.end() || known->second.inode != inode ||
      known->second.pass == pass_)
    return {};
  entries_[path] = std::move(entries_.extract(known).mapped());
  return out_.add({.kind = SyncKind::rename, .path = path, .data = before});
}

Result<void> SyncSender::send_blocks(int file, off_t size, Entry& entry) {
  constexpr auto step = static_cast<off_t>(sync_chunk_size);
  entry.hashes.erase(entry.hashes.lower_bound(size), entry.hashes.end());
  std::vector<Chunk> batch;
  std::vector<Chunk> compared;
  for (off_t offset = 0; offset < size; offset += step) {
    // A hole is skipped as far as the receiver has no data there either.
    const auto known = entry.hashes.lower_bound(offset);
    const off_t next = known == entry.hashes.end() ? size : known->first;
    if (next != offset) offset = std::min(next, end_of_hole(file, offset, size));
    if (offset >= size) break;
    offset -= offset % step;
    batch.push_back({.offset = offset,
                     .size = static_cast<std::size_t>(std::min(step, size - offset)),
                     .hashes = &entry.hashes[offset]});
    if (batch.size() < sync_batch_chunks) continue;
    if (auto sent = compare_and_send(file, batch, compared); !sent) return sent;
    compared = std::exchange(batch, {});
  }
  const Result<void> sent = compare_and_send(file, batch, compared);
  return sent ? send_chunks(batch) : sent;
}

// Only the last pass uses several threads, because the others compete with running tasks.
Result<void> SyncSender::compare_and_send(int file, std::span<Chunk> chunks,
                                          std::span<const Chunk> earlier) {
  std::atomic<std::size_t> next{0};
  const auto work = [&](std::size_t thread) {
    for (std::size_t i = next++; i < chunks.size(); i = next++)
      chunks[i].result = compare(file, chunks[i], buffers_[thread]);
  };
  std::vector<std::jthread> workers;
  for (std::size_t i = 1; is_last_ && i < std::min(buffers_.size(), chunks.size()); ++i)
    workers.push_back(start_worker([&work, i] { work(i); }));
  Result<void> sent = send_chunks(earlier);
  if (sent) work(0);
  return sent;
}

Result<void> SyncSender::send_chunks(std::span<const Chunk> chunks) {
  for (const Chunk& chunk : chunks) {
    if (!chunk.result) return chunk.result;
    read_bytes_ += chunk.size;
    for (const auto& [at, data] : chunk.changes) {
      changed_bytes_ += data.size();
      const std::uint64_t offset = static_cast<std::uint64_t>(chunk.offset) + at;
      if (auto sent = out_.add({.kind = SyncKind::data, .number = offset, .data = data}); !sent)
        return sent;
    }
  }
  return check_();
}

// The hashes are those of the bytes that are sent, even if a task writes at the same time.
Result<void> SyncSender::compare(int file, Chunk& chunk, std::string& buffer) const {
  constexpr std::size_t width = net::block_hash_size;
  buffer.resize(chunk.size);
  if (!read_padded(file, chunk.offset, buffer)) return system_error("read " + source_, errno);
  auto hashes = net::hash_blocks(key_, buffer, block_size_);
  if (!hashes) return hashes.error();
  std::string& known = *chunk.hashes;
  if (known == *hashes) return {};
  bool continues = false;
  for (std::size_t i = 0; i * block_size_ < chunk.size; ++i) {
    const ByteView block = ByteView(buffer).substr(i * block_size_, block_size_);
    const bool differs = i * width < known.size()
                             ? known.compare(i * width, width, *hashes, i * width, width) != 0
                             : !has_only_zeros(block);
    if (differs && !continues) chunk.changes.emplace_back(i * block_size_, "");
    if (differs) chunk.changes.back().second += block;
    continues = differs;
  }
  known = *std::move(hashes);
  return {};
}

Result<void> SyncSender::remove(const std::string& path) {
  if (entries_.erase(path) == 0) return {};
  // The character '0' follows '/'.
  entries_.erase(entries_.lower_bound(path + "/"), entries_.lower_bound(path + "0"));
  return out_.add({.kind = SyncKind::remove, .path = path});
}

Result<void> SyncSender::on_unreadable(const std::string& path) const {
  const int code = errno;
  const bool has_changed = code == ENOENT || code == ELOOP || code == EINVAL || code == ENXIO;
  return has_changed && !is_last_ ? Result<void>() : system_error("read " + source_ + path, code);
}

}  // namespace cluster::agentlib
