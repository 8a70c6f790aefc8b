// A cache whose shards are distributed over its copies. Two copies have each shard.
//
// The cluster assigns each shard to one copy, its owner. A write is done when the owner and a
// second copy have it. The registry's row "shard/NUMBER" names the two copies that have the whole
// shard, and only the newest owner can change it. The next owner therefore knows whom to ask. Once
// asked, these copies refuse writes of an earlier owner, which may not know that it was replaced.
// So the loss of any one copy loses no confirmed write.
//
// The copies call each other (cluster/calls.hpp): the handler "owner" takes a client's request at
// the owner of its key, and "second" takes an owner's request at the other copy of its shard.
#pragma once

#include <cluster/work.hpp>

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "items.hpp"
#include "request.hpp"

class Cache {
 public:
  static constexpr std::uint32_t shard_count = 64;

  // `name` is this copy's name in `work`. The cache serves until the process ends.
  Cache(cluster::Registry& registry, cluster::Work& work, std::string name);

  Answer ask(const Request& request);  // A client's request, at any copy.
  std::vector<std::pair<std::string, std::uint64_t>> stats();

 private:
  struct Shard {
    // Held while the shard is changed, moved or copied. `mutex` is held only briefly.
    std::mutex writing;
    std::mutex mutex;  // Guards all members below.
    // Set while this copy must own the shard; it has the owner's token.
    std::optional<cluster::Piece> piece;
    std::uint64_t open = 0;    // The token with which it serves.
    std::uint64_t whole = 0;   // The last owner whose writes are all here. 0: something is missing.
    std::uint64_t newest = 0;  // The newest known owner. Older ones cannot change anything here.
    std::uint64_t version = 0;  // The version of the last change.
    Items items;
    std::string second;  // The other copy that has the whole shard.
    // The revision of the shard's row, as the owner knows it.
    cluster::Revision row;
    // How long to wait for silent copies that may have the shard.
    std::chrono::steady_clock::time_point patience;

    bool serves() const { return open != 0 && open == newest && piece && piece->is_held(); }
  };

  // For the owner of a shard.
  cluster::Op<cluster::Bytes> on_client_request(const cluster::IncomingCall& call);
  Answer read(const Request& request);
  Answer write(const Request& request);
  Answer ask_copy(const std::string& copy, const Request& request);
  // For both copies that have the shard.
  Answer on_owner_request(const cluster::IncomingCall& call);
  Answer give(Shard& shard, const Request& request);
  bool keep(Shard& shard, const Request& all);
  bool apply(Shard& shard, const Request& change);

  // Changes of owners and copies are in cache_moves.cpp.
  void tend_shards(std::uint32_t first);
  void tend(std::uint32_t number, bool asks_second);
  bool take_over(std::uint32_t number, std::uint64_t token);
  bool copy_to_second(std::uint32_t number, std::uint64_t token);
  void tell_news();
  bool has_all(const std::string& copy, std::uint32_t number, std::uint64_t token);
  bool is_up(const std::string& copy) const;  // According to the cluster.

  cluster::Registry& registry_;
  cluster::Work& work_;
  const std::string name_;
  std::array<Shard, shard_count> shards_;
  std::atomic<std::uint64_t> gets_ = 0, hits_ = 0, sets_ = 0, lost_ = 0;

  std::mutex mutex_;
  std::condition_variable news_;
  std::uint64_t news_count_ = 0;  // Guarded by `mutex_`.
  std::optional<cluster::WorkKind> owners_;
};
