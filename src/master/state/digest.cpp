#include "master/state/digest.hpp"

namespace cluster::registry {

Digest recompute_digest(const ClusterState& state) {
  Digest digest = frameworks_made_row_of(state.frameworks_made());
  for_each_table(
      [&](const TableInfo&, const auto& table) {
        for_each_row(table, [&](const auto& row) { add(digest, row_in(table, row)); });
      },
      state.tables());
  return digest;
}

}  // namespace cluster::registry
