// Stores a project's co-location entries in several small documents, so that a new group costs the
// same however many there are.
//
// Only the open page takes new entries, and only a write to that page opens another. Writes are
// conditional, so two proposals can never add the same name.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/colocation.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

using ColocationPage = TypedDocument<ColocationRecord>;
enum class ColocationEntry : char { group = 'g', volume = 'v', followed = 'f' };

std::string project_of_page(std::string_view key);  // Also the default project has its name.
std::vector<ColocationPage> pages_naming(const ClusterState&, const AgentId&);

class ColocationPages {
 public:
  using Change = std::function<void(ColocationRecord&)>;

  ColocationPages(const ClusterState&, std::string_view project);

  bool is_foreign() const;  // True if only newer versions understand one of the pages.
  // Returns the page with this entry, or an absent document.
  ColocationPage find(ColocationEntry, const std::string& name) const;
  std::vector<ColocationPage> all() const;
  std::vector<ColocationPage> with_volumes(std::size_t pages_max) const;
  ColocationRecord merged() const;

  std::string open_key() const;
  // Changes the open page, and opens another if it becomes full. `prune` removes the entries that
  // are no longer needed, which makes old pages available again. None: nothing changes.
  std::optional<SetDocument> add(const Change&, const Change& prune) const;

 private:
  std::vector<ColocationPage> lookup(char kind, const std::string& name, std::size_t limit) const;
  std::string key_of(std::uint64_t page) const;
  ColocationPage last_closed() const;
  std::uint64_t page_with_room(std::uint64_t turn, const Change& prune) const;

  const ClusterState& state_;
  const std::string project_;
};

}  // namespace cluster::jobs
