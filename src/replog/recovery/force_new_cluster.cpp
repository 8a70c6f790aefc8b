#include "replog/recovery/force_new_cluster.hpp"

#include "replog/journal/stores.hpp"
#include "replog/recovery/new_cluster.hpp"
#include "replog/recovery/successor_round.hpp"
#include "replog/storage/directory.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t window_bytes = 8u << 20;

}  // namespace

Result<ForcedCluster> force_new_cluster(const std::string& from, const std::string& to,
                                        ClusterUid cluster, const Endpoint& endpoint,
                                        std::uint64_t seed, std::uint64_t store_bytes_max,
                                        WallTime now) {
  auto info = read_directory(from);
  if (!info) return std::move(info).error();
  auto old = open_store(from, Identity{}, info->kind, store_bytes_max);
  if (!old) return std::move(old).error();
  auto recovered = (*old)->recover(window_bytes);
  if (!recovered) return std::move(recovered).error();
  if (auto checked = check_source(from, **old, *recovered); !checked) {
    return std::move(checked).error();
  }
  auto needs_state = has_state_elsewhere(from, **old, *recovered);
  if (!needs_state) return std::move(needs_state).error();
  auto made = NewCluster::begin({.directory = to,
                                 .cluster = cluster,
                                 .member = info->identity.member,
                                 .endpoint = endpoint,
                                 .kind = info->kind,
                                 .content = info->identity.content,
                                 .seed = seed,
                                 .store_bytes_max = store_bytes_max},
                                info->identity.cluster);
  if (!made) return std::move(made).error();
  const Ballot ballot{
      .round = successor_round(recovered->promised.round, info->identity.content, now),
      .member = info->identity.member};
  auto open = settle_open({{ballot.member, recovered->entries}}, recovered->chosen_end,
                          recovered->chosen_term, ballot);
  if (!open) return std::move(open).error();
  append_revision_floor(*open, info->identity.content, now);

  auto copied = made->copy(from, **old, *recovered, *open, {made->self()});
  if (!copied) return std::move(copied).error();
  return ForcedCluster{made->identity(), recovered->chosen_end, open->end, *needs_state};
}

}  // namespace cluster::replog
