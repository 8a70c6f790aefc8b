#include "replog/copy/transfer_directory.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/bytes/sha256.hpp"
#include "replog/state/guarded_call.hpp"
#include "replog/storage/space_guard.hpp"

namespace cluster::replog {
namespace {

constexpr std::uint64_t hashed_bytes_max = 1u << 20;
// Small files are written anew for each copy, and may get the same inode and time again.
constexpr std::uint64_t cached_file_bytes_min = 1u << 20;

}  // namespace

Result<std::shared_ptr<TransferDirectory>> TransferDirectory::open(
    DurableState& state, const StateOwner& owner, std::optional<std::uint64_t> free_min) {
  return guarded_call([&]() -> Result<std::shared_ptr<TransferDirectory>> {
    StateFiles* files = state.as_state_files();
    if (files == nullptr) return std::shared_ptr<TransferDirectory>();
    std::string root = files->transfer_directory();
    if (root.empty()) {
      return Error{
          Errc::invalid_argument,
          "transfer_directory is empty; it must name a directory on the state's file system"};
    }
    auto* simulated = dynamic_cast<FileTreeUser*>(files);
    auto made = std::make_shared<TransferDirectory>(
        simulated != nullptr ? simulated->file_tree() : system_file_tree(), std::move(root), owner,
        free_min);
    for (const char* name : {"outgoing", "held", "next"}) made->remove(made->prefix_ + name);
    return made;
  });
}

TransferDirectory::TransferDirectory(FileTree& tree, std::string root, const StateOwner& owner,
                                     std::optional<std::uint64_t> free_min)
    : tree_(tree),
      root_(std::move(root)),
      prefix_(root_ + '/' + std::to_string(owner.cluster.value()) + '-' +
              std::to_string(owner.log.value()) + '.'),
      free_min_(free_min) {}

Result<void> TransferDirectory::clear(const std::string& directory) const {
  auto removed = tree_.remove_all(top_of(directory));
  return removed ? tree_.make_directories(directory.substr(0, directory.rfind('/'))) : removed;
}

// A failure is reported by the `clear` before the directory's next use.
void TransferDirectory::remove(const std::string& directory) const {
  static_cast<void>(tree_.remove_all(top_of(directory)));
}

Result<void> TransferDirectory::send(CopyHead head, ByteView held_files, ChunkWriter& writer) {
  const auto theirs = decode_held_files(held_files);
  if (!theirs) return theirs.error();
  const auto entries = tree_.list(outgoing());
  if (!entries) return entries.error();
  forget_digests(outgoing(), *entries);
  if (auto matched = match(*entries, *theirs, head, [&] { return writer.note_work(); }); !matched)
    return matched;
  const Bytes encoded = encode_copy_head(head);
  if (encoded.size() > copy_list_bytes_max) {
    return Error{Errc::too_large,
                 "the names of the state's files take more than 16 MiB; use larger files"};
  }
  if (auto written = writer.write_chunk(encoded); !written) return written;
  for (const CopiedFile& file : head.files) {
    for (std::uint64_t at = file.held == 0 ? 0 : (*theirs)[file.held - 1].size; at < file.size;) {
      auto part = tree_.read(outgoing() + '/' + file.name, at,
                             std::min<std::uint64_t>(file.size - at, writer.chunk_bytes()));
      if (!part) return std::move(part).error();
      at += part->size();
      auto written = part->size() == writer.chunk_bytes() ? writer.write_chunk(*part)
                                                          : writer.write(part->view());
      if (!written) return written;
    }
  }
  return {};
}

// Reads only files that the receiver may have. Each held file is used once, because the state may
// later append to one of two equal files.
Result<void> TransferDirectory::match(const std::vector<TreeEntry>& entries,
                                      const std::vector<HeldFile>& theirs, CopyHead& head,
                                      const Progress& progress) {
  std::set<std::uint64_t> sizes;
  std::multimap<std::string, std::size_t> unused;  // By digest.
  std::map<std::string, std::uint64_t> partial;    // Sizes by name.
  for (std::size_t i = 0; i < theirs.size(); ++i) {
    sizes.insert(theirs[i].size);
    unused.emplace(theirs[i].digest, i);
    if (theirs[i].is_partial) partial[theirs[i].name] = theirs[i].size;
  }
  for (const TreeEntry& entry : entries) {
    head.files.push_back({entry.name, entry.size});
    std::vector<std::uint64_t> lengths;
    if (sizes.contains(entry.size)) lengths.push_back(entry.size);
    const auto begun = partial.find(entry.name);
    if (begun != partial.end() && begun->second < entry.size) lengths.push_back(begun->second);
    for (const std::uint64_t length : lengths) {
      const auto sum = digest(outgoing(), entry, length, progress);
      if (!sum) return sum.error();
      const auto [first, end] = unused.equal_range(*sum);
      const auto found = std::find_if(first, end, [&](const auto& one) {
        return length == entry.size || theirs[one.second].is_partial;
      });
      if (found == end) continue;
      head.files.back().held = found->second + 1;
      unused.erase(found);
      break;
    }
  }
  return {};
}

// The files are read, so one that a crash has torn matches nothing. Unreadable ones are left out.
Bytes TransferDirectory::survey(const Progress& progress) {
  held_.clear();
  held_in_.clear();
  for (const std::string& directory : {held(), incoming()}) {
    const auto entries = tree_.list(directory);
    if (!entries) continue;
    forget_digests(directory, *entries);
    for (const TreeEntry& entry : *entries) {
      const auto sum = digest(directory, entry, entry.size, progress);
      if (!sum || entry.size == 0) continue;
      held_.push_back({entry.name, entry.size, *sum, directory == incoming() && !entry.is_shared});
      held_in_.push_back(directory);
    }
  }
  return encode_held_files(held_);
}

Result<TransferDirectory::Plan> TransferDirectory::arrange(const std::vector<CopiedFile>& files) {
  const std::string next = prefix_ + "next";
  Plan plan;
  gaps_.clear();
  expected_ = files;
  const auto place = [&](const CopiedFile& file) -> Result<void> {
    const std::string path = next + '/' + file.name;
    if (file.name.back() == '/') return tree_.make_directories(path);
    if (file.held == 0) return tree_.append(path, {});
    const std::uint64_t i = file.held - 1;
    if (i >= held_.size() || held_in_[i].empty() || held_[i].size > file.size ||
        (held_[i].size < file.size && !held_[i].is_partial)) {
      return Error{Errc::protocol, "the copy takes " + file.name + " from a file that is not here"};
    }
    return tree_.rename(std::exchange(held_in_[i], {}) + '/' + held_[i].name, path);
  };
  auto done = clear(next);
  if (done) done = tree_.make_directories(next);
  for (const CopiedFile& file : files) {
    if (done) done = place(file);
    if (!done) break;
    const std::uint64_t reused = file.held == 0 ? 0 : held_[file.held - 1].size;
    plan.reused += reused;
    plan.missing += file.size - reused;
    if (reused < file.size) gaps_.push_back({incoming() + '/' + file.name, file.size - reused});
  }
  for (std::size_t i = 0; i < held_.size(); ++i) {
    if (held_in_[i] == held()) plan.outdated += held_[i].size;
  }
  if (done) done = clear(held());
  if (done) done = clear(incoming());
  if (done) done = tree_.rename(next, incoming());
  if (done) return plan;
  remove(next);
  return std::move(done).error();
}

Result<void> TransferDirectory::receive(ByteView bytes) {
  if (const std::uint64_t room = spare(); bytes.size() > room)
    return no_room_error(bytes.size(), room);
  while (!bytes.empty()) {
    if (gaps_.empty()) return Error{Errc::protocol, "the copy is longer than its files"};
    const ByteView part = bytes.substr(0, gaps_.front().bytes);
    if (auto written = tree_.append(gaps_.front().path, part); !written) return written;
    bytes.remove_prefix(part.size());
    gaps_.front().bytes -= part.size();
    if (gaps_.front().bytes == 0) gaps_.pop_front();
  }
  return {};
}

Result<void> TransferDirectory::finish(const Progress& progress) {
  if (!gaps_.empty()) return Error{Errc::protocol, "the copy ends inside " + gaps_.front().path};
  const auto entries = tree_.list(incoming());
  if (!entries) return entries.error();
  const auto is_same = [](const TreeEntry& found, const CopiedFile& file) {
    return found.name == file.name && found.size == file.size;
  };
  if (!std::ranges::equal(*entries, expected_, is_same))
    return Error{Errc::conflict, "another program has changed the files in " + incoming()};
  for (const TreeEntry& entry : *entries) {
    if (auto wanted = progress(); !wanted) return wanted;
    const std::string path = incoming() + '/' + entry.name;
    auto flushed = tree_.flush(path);
    if (flushed) continue;
    // Its cached pages would pass the next survey, and the next sync would succeed.
    static_cast<void>(tree_.remove_all(path));
    return flushed;
  }
  auto flushed = tree_.flush(incoming());
  return flushed ? tree_.flush(root_) : flushed;
}

Result<std::string> TransferDirectory::digest(const std::string& directory, const TreeEntry& entry,
                                              std::uint64_t size, const Progress& progress) {
  const std::string version = entry.version + ' ' + std::to_string(size);
  auto& cache = digests_[directory];
  const auto known = cache.find(entry.name);
  if (known != cache.end() && known->second.version == version) return known->second.value;
  Sha256 sum;
  for (std::uint64_t at = 0; at < size; at += hashed_bytes_max) {
    if (auto wanted = progress(); !wanted) return std::move(wanted).error();
    const auto part =
        tree_.read(directory + '/' + entry.name, at, std::min(size - at, hashed_bytes_max));
    if (!part) return part.error();
    sum.add(part->view());
  }
  const auto bytes = sum.bytes();
  std::string value(bytes.begin(), bytes.end());
  if (size >= cached_file_bytes_min) cache[entry.name] = {version, value};
  return value;
}

void TransferDirectory::forget_digests(const std::string& directory,
                                       const std::vector<TreeEntry>& present) {
  std::erase_if(digests_[directory], [&](const auto& one) {
    return !std::ranges::binary_search(present, one.first, {}, &TreeEntry::name);
  });
}

}  // namespace cluster::replog
