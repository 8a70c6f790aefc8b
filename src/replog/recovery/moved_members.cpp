#include "replog/recovery/moved_members.hpp"

#include <algorithm>

#include "replog/journal/stores.hpp"
#include "replog/storage/directory.hpp"

namespace cluster::replog {

Result<void> move_members(const std::string& directory, const std::vector<Peer>& moved) {
  auto info = read_directory(directory);
  if (!info && info.error().code == Errc::not_found) return {};
  if (!info) return std::move(info).error();
  auto store = open_store(directory, Identity{}, info->kind, LogOptions{}.store_bytes_max);
  if (!store) return std::move(store).error();
  auto recovered = (*store)->recover(0);
  if (!recovered) return std::move(recovered).error();
  const Configuration& known = recovered->configuration;
  if (known.is_empty()) return {};
  std::vector<Member> members = known.all();
  for (Member& member : members) {
    auto at = std::find_if(moved.begin(), moved.end(),
                           [&](const Peer& peer) { return peer.id == member.id; });
    if (at != moved.end()) member.endpoint = at->endpoint;
  }
  return (*store)->commit(
      {SetConfiguration{Configuration(known.since(), std::move(members), known.ids_end())
                            .with_record(known.record())}});
}

}  // namespace cluster::replog
