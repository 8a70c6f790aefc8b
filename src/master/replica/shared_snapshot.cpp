#include "master/replica/shared_snapshot.hpp"

#include <algorithm>
#include <utility>

#include "master/state/difference.hpp"

namespace cluster::registry {
namespace {

constexpr ByteView pair_magic = "clboth01";
constexpr std::size_t block_size = 256u << 10;
constexpr std::size_t head_size = 5;

enum class Part : std::uint8_t { end = 0, cluster = 1, keys = 2 };

Error damaged_pair(const std::string& what) {
  return {Errc::corrupt, "a snapshot of the masters' state " + what};
}

class PartWriter final : public SnapshotWriter {
 public:
  PartWriter(SnapshotWriter& out, Part part) : out_(out), part_(part) {}

  Result<void> write(ByteView more) override {
    while (!more.empty()) {
      const std::size_t taken = std::min(more.size(), block_size - block_.size());
      block_ += more.substr(0, taken);
      more.remove_prefix(taken);
      if (block_.size() < block_size) continue;
      if (auto put = flush(); !put) return put;
    }
    return {};
  }
  Result<void> finish() { return block_.empty() ? Result<void>{} : flush(); }
  // Writes the block, even if it is empty.
  Result<void> flush() {
    std::string head(1, static_cast<char>(part_));
    for (int i = 0; i < 4; ++i) head += static_cast<char>(block_.size() >> (8 * i));
    auto put = out_.write(head);
    if (put && !block_.empty()) put = out_.write(block_);
    block_.clear();
    return put;
  }

 private:
  SnapshotWriter& out_;
  const Part part_;
  std::string block_;
};

// A byte stream that supports looking ahead.
class Stream {
 public:
  explicit Stream(SnapshotReader& in) : in_(in) {}

  Result<ByteView> peek(std::size_t size) {
    while (buffer_.size() - at_ < size && !is_over_) {
      buffer_.erase(0, std::exchange(at_, 0));
      auto more = in_.read(block_size);
      if (!more) return std::move(more).error();
      is_over_ = more->empty();
      buffer_ += more->view();
    }
    return ByteView(buffer_).substr(at_, size);
  }
  void skip(std::size_t size) { at_ += size; }
  // Returns the bytes that were read ahead, then further ones as they arrive.
  Result<Bytes> take(std::size_t size_max) {
    if (at_ == buffer_.size()) return in_.read(size_max);
    Bytes taken(ByteView(buffer_).substr(at_, size_max));
    skip(taken.size());
    return taken;
  }

 private:
  SnapshotReader& in_;
  std::string buffer_;
  std::size_t at_ = 0;
  bool is_over_ = false;
};

// Reads the whole stream, including the bytes that were read ahead.
class WholeReader final : public SnapshotReader {
 public:
  explicit WholeReader(Stream& in) : in_(in) {}
  Result<Bytes> read(std::size_t bytes_max) override { return in_.take(bytes_max); }

 private:
  Stream& in_;
};

// Reads the blocks of one part, up to the first block of another.
class PartReader final : public SnapshotReader {
 public:
  PartReader(Stream& in, Part part) : in_(in), part_(part) {}

  Result<Bytes> read(std::size_t bytes_max) override {
    if (left_ == 0) {
      auto begun = begin_block();
      if (!begun) return std::move(begun).error();
      if (!*begun) return Bytes();
    }
    auto some = in_.peek(std::min(bytes_max, left_));
    if (!some) return std::move(some).error();
    if (some->empty()) return damaged_pair("ends in the middle");
    Bytes taken(*some);
    in_.skip(taken.size());
    left_ -= taken.size();
    return taken;
  }

 private:
  // Returns false if the next block belongs to another part.
  Result<bool> begin_block() {
    auto head = in_.peek(head_size);
    if (!head) return std::move(head).error();
    if (head->size() < head_size) return damaged_pair("ends in the middle");
    if (static_cast<std::uint8_t>((*head)[0]) != static_cast<std::uint8_t>(part_)) return false;
    for (std::size_t i = 0; i < 4; ++i) {
      left_ |= std::size_t{static_cast<unsigned char>((*head)[1 + i])} << (8 * i);
    }
    if (left_ == 0 || left_ > block_size) {
      return damaged_pair("has a block of " + std::to_string(left_) + " bytes");
    }
    in_.skip(head_size);
    return true;
  }

  Stream& in_;
  const Part part_;
  std::size_t left_ = 0;
};

Result<void> read_end(Stream& in) {
  auto rest = in.peek(head_size + 1);
  if (!rest) return std::move(rest).error();
  if (*rest == ByteView("\0\0\0\0\0", head_size)) return {};
  if (rest->size() < head_size) return damaged_pair("ends in the middle");
  if ((*rest)[0] > static_cast<char>(Part::keys)) {
    return {Errc::unsupported,
            "a snapshot of the masters' state has a part that this version does "
            "not know"};
  }
  return damaged_pair("goes on after its end");
}

}  // namespace

SnapshotJob join_snapshots(SnapshotJob cluster, std::optional<SnapshotJob> keys) {
  if (!keys) return cluster;
  return [cluster = std::move(cluster), keys = *std::move(keys)](SnapshotWriter& out) {
    auto put = out.write(pair_magic);
    for (auto [part, job] : {std::pair{Part::cluster, &cluster}, {Part::keys, &keys}}) {
      PartWriter to(out, part);
      if (put) put = (*job)(to);
      if (put) put = to.finish();
    }
    return put ? PartWriter(out, Part::end).flush() : put;
  };
}

Result<SharedState> restore_shared(SnapshotReader& from, RegistryLimits limits) {
  Stream in(from);
  auto start = in.peek(pair_magic.size());
  if (!start) return std::move(start).error();
  if (*start != pair_magic) {
    WholeReader whole(in);
    auto cluster = ClusterState::restore(whole, limits);
    if (!cluster) return std::move(cluster).error();
    return SharedState{.cluster = *std::move(cluster)};
  }
  in.skip(pair_magic.size());
  PartReader of_cluster(in, Part::cluster);
  auto cluster = ClusterState::restore(of_cluster, limits);
  if (!cluster) return std::move(cluster).error();
  PartReader of_keys(in, Part::keys);
  auto keys = KeysState::restore(of_keys);
  if (!keys) return std::move(keys).error();
  if (auto ended = read_end(in); !ended) return std::move(ended).error();
  return SharedState{.cluster = *std::move(cluster), .keys = *std::move(keys)};
}

std::string first_difference(const SharedState& here, const SharedState& there) {
  std::string found = first_difference(here.cluster, there.cluster);
  return found.empty() ? first_difference(here.keys, there.keys) : found;
}

}  // namespace cluster::registry
