#include "sim/copies/memory_tree.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace cluster::sim {

void MemoryTree::mount_on(SnapshotDisk& disk) {
  disk_ = &disk;
  disk.other_bytes = [this] { return used_bytes() + foreign_bytes; };
}

void MemoryTree::lose_power() {
  for (const auto& [path, file] : files_) {
    if (!std::exchange(file->is_flushed, true) && !file->bytes.empty()) file->bytes.back() = '\0';
  }
}

std::uint64_t MemoryTree::used_bytes() const {
  std::set<const File*> seen;
  std::uint64_t bytes = 0;
  for (const auto& [path, file] : files_) {
    if (file.use_count() == 1 || seen.insert(file.get()).second) bytes += file->bytes.size();
  }
  return bytes;
}

Result<std::vector<replog::TreeEntry>> MemoryTree::list(const std::string& directory) {
  const std::string prefix = directory + '/';
  std::vector<replog::TreeEntry> found;
  for (auto at = files_.upper_bound(prefix); at != files_.end() && at->first.starts_with(prefix);
       ++at) {
    const auto& [path, file] = *at;
    found.push_back({path.substr(prefix.size()), file->bytes.size(), std::to_string(file->version),
                     file.use_count() > 1});
  }
  return found;
}

Result<Bytes> MemoryTree::read(const std::string& path, std::uint64_t offset, std::size_t size) {
  const auto at = files_.find(path);
  if (at == files_.end() || offset + size > at->second->bytes.size())
    return Error{Errc::storage, "cannot read " + path};
  read_bytes += size;
  return Bytes(ByteView(at->second->bytes).substr(offset, size));
}

Result<void> MemoryTree::append(const std::string& path, ByteView bytes) {
  const std::uint64_t free = disk_->space().free;
  free_min = std::min(free_min, free - std::min<std::uint64_t>(free, bytes.size()));
  if (bytes.size() > free) return Error{Errc::disk_full, "the simulated disk is full"};
  auto& file = files_[path];
  if (!file) file = std::make_shared<File>();
  file->bytes += bytes;
  file->version = ++writes_;
  file->is_flushed = false;
  return {};
}

Result<void> MemoryTree::make_directories(const std::string& path) {
  files_[path.ends_with('/') ? path : path + '/'] = std::make_shared<File>();
  return {};
}

Result<void> MemoryTree::rename(const std::string& from, const std::string& to) {
  for (const auto& [path, file] : std::exchange(files_, {})) {
    const bool moves = path == from || path.starts_with(from + '/');
    files_[moves ? to + path.substr(from.size()) : path] = file;
  }
  return {};
}

Result<void> MemoryTree::flush(const std::string& path) {
  if (const auto at = files_.find(path); at != files_.end()) at->second->is_flushed = true;
  return {};
}

Result<void> MemoryTree::remove_all(const std::string& path) {
  const std::string prefix = path + '/';
  std::erase_if(
      files_, [&](const auto& one) { return one.first == path || one.first.starts_with(prefix); });
  return {};
}

}  // namespace cluster::sim
