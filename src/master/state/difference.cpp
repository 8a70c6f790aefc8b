#include "master/state/difference.hpp"

#include <algorithm>
#include <cstddef>
#include <vector>

namespace cluster::registry {
namespace {

std::string told(const std::string& name, const std::string& here, const std::string& there) {
  return name + "\nhere:  " + here + "\nthere: " + there + "\n";
}

// The first row that differs, in each state. Both are null if there is none.
template <class Row>
struct Differing {
  const Row* here = nullptr;
  const Row* there = nullptr;
  std::string place{};  // For rows without a unique key.
};

template <class Row, class KeyOf>
Differing<Row> first_of(const Table<Row, KeyOf>& here, const Table<Row, KeyOf>& there) {
  auto ours = here.begin();
  auto theirs = there.begin();
  for (; ours != here.end() && theirs != there.end(); ++ours, ++theirs) {
    if (ours->first < theirs->first) return {&ours->second, nullptr};
    if (theirs->first < ours->first) return {nullptr, &theirs->second};
    if (!(ours->second == theirs->second)) return {&ours->second, &theirs->second};
  }
  if (ours != here.end()) return {&ours->second, nullptr};
  if (theirs != there.end()) return {nullptr, &theirs->second};
  return {};
}

template <class Row>
Differing<Row> first_of(const RowHistory<Row>& here, const RowHistory<Row>& there) {
  const std::size_t size = std::max(here.size(), there.size());
  for (std::size_t i = 0; i < size; ++i) {
    const Row* ours = i < here.size() ? &here[i] : nullptr;
    const Row* theirs = i < there.size() ? &there[i] : nullptr;
    if (ours != nullptr && theirs != nullptr && *ours == *theirs) continue;
    return {ours, theirs, " row " + std::to_string(i) + ","};
  }
  return {};
}

std::string itself(const ClusterState& state) {
  return "cluster " + std::to_string(state.cluster().value()) + ", frameworks made " +
         std::to_string(state.frameworks_made());
}

}  // namespace

std::string first_difference(const ClusterState& here, const ClusterState& there) {
  if (itself(here) != itself(there)) return told("the state", itself(here), itself(there));
  std::string found;
  RowsPart part;
  for_each_table(
      [&]<class Row>(const TableInfo& table, const auto& ours, const auto& theirs,
                     std::vector<const Row*>& shown) {
        if (!found.empty()) return;
        const Differing<Row> row = first_of(ours, theirs);
        if (row.here == nullptr && row.there == nullptr) return;
        const auto text_of = [&](const Row* one) {
          shown.assign(one != nullptr ? 1 : 0, one);
          return row_text(part);
        };
        std::string name(table.name);  // "agents", of which this is one.
        if (name.ends_with('s')) name.pop_back();
        found = told(name + row.place + " " + key_text(row.here ? *row.here : *row.there),
                     text_of(row.here), text_of(row.there));
      },
      here.tables(), there.tables(), part);
  return found;
}

}  // namespace cluster::registry
