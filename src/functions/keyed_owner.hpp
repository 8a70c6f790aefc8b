// Owns the keyed calls of this copy's pieces. A call is stored before it runs, and its result
// before anybody gets it, both through the piece's fence. The next owner of a piece runs its open
// calls.
//
// Each loss is stored before the next attempt, so a call that crashes its process comes to an end.
// The loss of the owner counts too, unless it has left a row with an empty key to hand its calls
// over.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cluster/recipes.hpp"
#include "cluster/work.hpp"
#include "functions/future_state.hpp"
#include "functions/rows.hpp"

namespace cluster::functions {

class KeyedOwner {
 public:
  explicit KeyedOwner(Parts& parts) : parts_(parts) {}

  Result<void> provide();
  void on(LinkId, const Keyed&);
  void on_lost(LinkId);
  void begin_leaving();
  bool delays_leaving() const;  // True while a call from before `begin_leaving` is open.

 private:
  using Asker = std::pair<LinkId, CallNumber>;
  struct OpenCall {
    RecipeRef recipe;
    std::string digest;
    std::map<Asker, std::string> askers{};  // With their digests.
    FutureRef future{};                     // Null until the call is stored.
    bool is_cancelled = false;
    bool has_run = false;
    bool delays_leaving = false;
  };
  struct Shard {
    Piece piece;
    std::optional<Fence> fence{};
    bool is_ready = false;
    std::map<std::string, OpenCall> calls{};
  };
  using ShardRef = std::shared_ptr<Shard>;

  template <class Ask, class Then>
  void persist(const ShardRef&, Ask, Then);
  void start(const Piece&);
  void adopt(const ShardRef&, const KeyRange&, bool was_handed_over);
  void stop(const Piece&, bool hands_over = false);
  void look_up(const ShardRef&, const std::string& key);
  void store(const ShardRef&, const std::string& key);
  void run(const ShardRef&, const std::string& key);
  void retry(const ShardRef&, const std::string& key, const Error& why);
  void on_ended(const ShardRef&, const std::string& key);
  void store_result(const ShardRef&, const std::string& key, Result<Bytes>);
  void answer(Shard&, const std::string& key, const ResultRow&);

  Parts& parts_;
  std::map<std::uint32_t, ShardRef> shards_;
};

}  // namespace cluster::functions
