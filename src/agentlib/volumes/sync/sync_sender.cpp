#include "agentlib/volumes/sync/sync_sender.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <climits>
#include <ratio>
#include <thread>

#include "agentlib/container/ids.hpp"
#include "agentlib/files/file_capabilities.hpp"
#include "agentlib/volumes/file_stamps.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/worker.hpp"
#include "runtime/net/tls/block_hash.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t sync_batch_chunks = 32;
constexpr unsigned sync_threads_max = 4;

// Returns the nanoseconds of the last access; 0 if a record cannot hold them.
std::uint64_t access_time_of(const struct stat& info) {
  const auto seconds = static_cast<std::uint64_t>(info.st_atim.tv_sec);
  if (seconds > UINT32_MAX) return 0;
  return seconds * std::nano::den + static_cast<std::uint64_t>(info.st_atim.tv_nsec);
}

}  // namespace

SyncSender::SyncSender(std::string source, SyncSink& out, std::function<Result<void>()> check)
    : source_(std::move(source)),
      out_(out),
      check_(std::move(check)),
      buffers_(std::clamp(std::thread::hardware_concurrency(), 1u, sync_threads_max)) {}

Result<void> SyncSender::learn(ByteView message) {
  Decompressor decompressor;
  return read_sync_message(message, decompressor, [this](const SyncRecord& record) -> Result<void> {
    if (record.kind == SyncKind::key) {
      if (record.data.size() != net::block_hash_key_size || record.number < sync_page_size ||
          sync_chunk_size % record.number != 0)
        return damaged_sync_stream();
      key_ = record.data;
      sends_specials_ = record.path == sync_specials_word;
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
  choose_own_id(root.get());
  // The volume itself may be a link.
  Result<void> done = walk_tree(source_ + "/", {std::bind_front(&SyncSender::send_entry, this),
                                                std::bind_front(&SyncSender::on_unreadable, this)});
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
      done = out_.add({.kind = SyncKind::metadata,
                       .path = one->first,
                       .number = one->second.accessed,
                       .data = one->second.metadata});
  }
  return done ? out_.finish() : done;
}

std::string SyncSender::losses() const {
  std::string text;
  for (const auto& [kind, path] : losses_)
    text += (text.empty() ? "" : ", ") + kind + " (" + (path.empty() ? "/" : path) + ")";
  return text;
}

void SyncSender::choose_own_id(int root) {
  struct stat info {};
  if (!has_portable_owners_ || ::geteuid() == 0 || ::fstat(root, &info) != 0) return;
  const std::uint32_t id = portable_own_id(info.st_uid);
  if (std::exchange(own_id_, id) == id) return;
  for (auto& [path, entry] : entries_) entry.version = 0;  // Their owners are sent again.
}

std::string SyncSender::metadata_of(struct stat info, FileAttributes attributes) const {
  // The agent's user is the root of its containers.
  if (const auto found = attributes.find(capabilities_attribute);
      own_id_ != 0 && found != attributes.end() &&
      found->second == capabilities_for(found->second, ::geteuid()))
    found->second = capabilities_for(found->second, root_image_ids.outside);
  if (own_id_ != 0 && info.st_uid == ::geteuid()) info.st_uid = own_id_;
  if (own_id_ != 0 && info.st_gid == ::getegid()) info.st_gid = own_id_;
  return encode_metadata(info, attributes);
}

Result<void> SyncSender::send_entry(WalkedEntry& found) {
  if (auto wanted = check_(); !wanted) return wanted;
  const struct stat& info = found.info;
  const auto known = entries_.find(found.path);
  if (known != entries_.end() && known->second.version != 0 && info.st_nlink == 1 &&
      known->second.version == stamp_of(info, horizon_).version) {
    known->second.pass = pass_;
    return {};
  }
  if ((S_ISDIR(info.st_mode) || S_ISREG(info.st_mode)) && !found.open())
    return on_unreadable(found.path);
  if (S_ISCHR(info.st_mode) || S_ISBLK(info.st_mode)) losses_.try_emplace("devices", found.path);
  if (S_ISDIR(info.st_mode)) return send_directory(found);
  // Each pass links a further name again, because its file may have become another one.
  if (const std::string* first = find_first_name(info))
    return replace({.kind = SyncKind::link, .path = found.path, .data = *first});
  return S_ISREG(info.st_mode) ? send_file(found.file.get(), info, found.path)
                               : send_special(found);
}

Result<void> SyncSender::send_directory(const WalkedEntry& found) {
  const std::string& path = found.path;
  Result<void> done;
  if (!entries_.contains(path) || entries_[path].kind != SyncKind::directory)
    done = replace({.kind = SyncKind::directory, .path = path});
  entries_[path] = {.kind = SyncKind::directory,
                    .pass = pass_,
                    .metadata = metadata_of(found.info, volume_attributes(found.file.get())),
                    .accessed = access_time_of(found.info)};
  if (!done || is_last_ || path.empty()) return done;
  // An unfinished copy may be all that is left of a volume, so it gets the owners now.
  struct stat writable = found.info;
  writable.st_mode |= S_IRWXU;
  return out_.add({.kind = SyncKind::metadata, .path = path, .data = metadata_of(writable, {})});
}

Result<void> SyncSender::send_special(const WalkedEntry& found) {
  const struct stat& info = found.info;
  SyncRecord record{.kind = S_ISFIFO(info.st_mode) ? SyncKind::fifo : SyncKind::socket,
                    .path = found.path};
  std::string target(PATH_MAX, '\0');
  if (S_ISLNK(info.st_mode)) {
    const ssize_t size =
        ::readlinkat(found.parent, found.name.c_str(), target.data(), target.size());
    if (size < 0) return on_unreadable(found.path);
    record.kind = SyncKind::symlink;
    record.data = ByteView(target).substr(0, static_cast<std::size_t>(size));
  } else if (!S_ISFIFO(info.st_mode) && !(S_ISSOCK(info.st_mode) && sends_specials_)) {
    return {};
  }
  // Opening a FIFO would wake its writer.
  const FileAttributes attributes =
      volume_attributes("/proc/self/fd/" + std::to_string(found.parent) + "/" + found.name);
  if (auto done = replace(record); !done) return done;
  Entry& entry = entries_[found.path];
  entry.version = stamp_of(info, horizon_).version;
  if (sends_specials_) {
    entry.inode = {info.st_dev, info.st_ino};
    paths_[entry.inode] = found.path;
  }
  return out_.add({.kind = SyncKind::metadata,
                   .path = found.path,
                   .number = access_time_of(info),
                   .data = metadata_of(info, attributes)});
}

const std::string* SyncSender::find_first_name(const struct stat& info) const {
  const auto first = info.st_nlink > 1 ? paths_.find({info.st_dev, info.st_ino}) : paths_.end();
  const auto sent = first == paths_.end() ? entries_.end() : entries_.find(first->second);
  const bool is_sent =
      sent != entries_.end() && sent->second.pass == pass_ && sent->second.inode == first->first;
  return is_sent ? &sent->first : nullptr;
}

Result<void> SyncSender::replace(const SyncRecord& record) {
  const std::string path(record.path);
  const Result<void> removed = remove(path);
  entries_[path] = {.kind = record.kind, .pass = pass_};
  return removed ? out_.add(record) : removed;
}

Result<void> SyncSender::send_file(int file, const struct stat& info, const std::string& path) {
  const Inode inode{info.st_dev, info.st_ino};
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
  done = send_contents(file,
                       {.kind = SyncKind::file,
                        .path = path,
                        .number = static_cast<std::uint64_t>(info.st_size),
                        .data = stamp.is_allocated ? "allocated" : ""},
                       entry);
  if (!done) return done;
  return out_.add({.kind = SyncKind::metadata,
                   .path = path,
                   .number = access_time_of(info),
                   .data = metadata_of(info, volume_attributes(file))});
}

// Databases recycle their logs by renaming them. A wrong guess costs only time, because the blocks
// are compared anyway.
Result<void> SyncSender::follow_rename(const Inode& inode, const std::string& path) {
  const std::string before = std::exchange(paths_[inode], path);
  const auto known = entries_.find(before);
  if (before == path || known == entries_.end() || known->second.inode != inode ||
      known->second.pass == pass_ || known->second.kind != SyncKind::file)
    return {};
  entries_[path] = std::move(entries_.extract(known).mapped());
  return out_.add({.kind = SyncKind::rename, .path = path, .data = before});
}

Result<void> SyncSender::send_contents(int file, const SyncRecord& record, Entry& entry) {
  const Result<bool> is_clone = out_.clone(record, file);
  if (!is_clone) return is_clone.error();
  const bool was_clone = std::exchange(entry.is_clone, *is_clone);
  if (*is_clone) {
    entry.hashes.clear();
    return {};
  }
  Result<void> done;
  if (was_clone) done = out_.add({.kind = SyncKind::file, .path = record.path});  // Empties it.
  if (done) done = out_.add(record);
  return done ? send_blocks(file, static_cast<off_t>(record.number), entry) : done;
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
