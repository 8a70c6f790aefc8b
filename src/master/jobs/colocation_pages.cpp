#include "master/jobs/colocation_pages.hpp"

#include "cluster/project_names.hpp"

namespace cluster::jobs {
namespace {

constexpr std::size_t page_entries_max = 16;
constexpr std::uint64_t pages_examined = 4;  // For reuse, whenever one becomes full.

// Kinds of terms, beside those of `ColocationEntry`.
constexpr char any_page = 'p';
constexpr char foreign_page = 'x';
constexpr char page_with_volumes = 'w';
constexpr char closed_page = 't';
constexpr char page_of_agent = 'a';

std::string page_term(auto kind, const std::string& project, const std::string& name = {}) {
  return static_cast<char>(kind) + project + '/' + name;
}

IndexTerms page_terms(const DocumentRecord& row) {
  const ColocationPage page = documents::colocations.read(&row);
  const std::string project = project_of_page(page.key());
  IndexTerms terms{page_term(any_page, project)};
  if (page.is_foreign()) {
    terms.push_back(page_term(foreign_page, project));
    return terms;
  }
  const auto add = [&](ColocationEntry kind, const std::string& name, const std::string& agent) {
    terms.push_back(page_term(kind, project, name));
    terms.push_back(page_term(page_of_agent, "", agent));
  };
  for (const auto& [name, agent] : page->groups) add(ColocationEntry::group, name, agent);
  for (const auto& [name, agent] : page->volumes) add(ColocationEntry::volume, name, agent);
  for (const auto& [name, place] : page->followed)
    add(ColocationEntry::followed, name, place.agent);
  if (!page->volumes.empty()) terms.push_back(page_term(page_with_volumes, project));
  // The highest turn sorts first.
  if (page->turn > 0) terms.push_back(page_term(closed_page, project, number_term(~page->turn)));
  return terms;
}
constexpr TableIndex<DocumentRecord> page_index{"co-location pages", page_terms,
                                                colocation_documents};

std::size_t entries_in(const ColocationRecord& page) {
  return page.groups.size() + page.volumes.size() + page.followed.size();
}

}  // namespace

std::string project_of_page(std::string_view key) {
  return std::string(key.substr(0, key.find('/')));
}

std::vector<ColocationPage> pages_naming(const ClusterState& state, const AgentId& agent) {
  std::vector<ColocationPage> pages;
  for (const auto* row :
       state.documents().lookup(page_index, page_term(page_of_agent, "", agent.value())))
    pages.push_back(documents::colocations.read(row));
  return pages;
}

ColocationPages::ColocationPages(const ClusterState& state, std::string_view project)
    : state_(state), project_(project.empty() ? default_project : project) {}

bool ColocationPages::is_foreign() const { return !lookup(foreign_page, "", 1).empty(); }

ColocationPage ColocationPages::find(ColocationEntry kind, const std::string& name) const {
  const std::vector<ColocationPage> found = lookup(static_cast<char>(kind), name, 1);
  return found.empty() ? ColocationPage() : found.front();
}

std::vector<ColocationPage> ColocationPages::all() const { return lookup(any_page, "", SIZE_MAX); }

std::vector<ColocationPage> ColocationPages::with_volumes(std::size_t pages_max) const {
  return lookup(page_with_volumes, "", pages_max);
}

ColocationRecord ColocationPages::merged() const {
  ColocationRecord whole;
  for (const ColocationPage& page : all()) {
    ColocationRecord part = page.or_empty();
    whole.groups.merge(part.groups);
    whole.volumes.merge(part.volumes);
    whole.followed.merge(part.followed);
  }
  return whole;
}

std::string ColocationPages::open_key() const { return key_of(last_closed().or_empty().next_page); }

std::optional<SetDocument> ColocationPages::add(const Change& change, const Change& prune) const {
  if (is_foreign()) return std::nullopt;
  return documents::colocations.update(state_, open_key(), [&](ColocationRecord& next) {
    const ColocationRecord before = next;
    change(next);
    if (next == before) return;
    if (entries_in(next) >= page_entries_max) prune(next);
    if (entries_in(next) < page_entries_max) return;
    next.turn = last_closed().or_empty().turn + 1;
    next.next_page = page_with_room(next.turn, prune);
  });
}

std::vector<ColocationPage> ColocationPages::lookup(char kind, const std::string& name,
                                                    std::size_t limit) const {
  std::vector<ColocationPage> pages;
  const auto& terms = state_.documents().terms(page_index);
  const auto found = terms.find(page_term(kind, project_, name));
  if (found == terms.end()) return pages;
  for (const std::string& document : found->second) {
    if (pages.size() == limit) break;
    pages.push_back(documents::colocations.read(state_.documents().get(document)));
  }
  return pages;
}

std::string ColocationPages::key_of(std::uint64_t page) const {
  return page == 0 ? project_ : project_ + '/' + std::to_string(page);
}

ColocationPage ColocationPages::last_closed() const {
  const auto& terms = state_.documents().terms(page_index);
  const std::string start = page_term(closed_page, project_);
  const auto found = terms.lower_bound(start);
  if (found == terms.end() || !found->first.starts_with(start)) return {};
  return documents::colocations.read(state_.documents().get(*found->second.begin()));
}

// Returns a page other than the open one that is at most half full. It may not exist yet.
std::uint64_t ColocationPages::page_with_room(std::uint64_t turn, const Change& prune) const {
  const auto has_room = [&](std::uint64_t page) {
    if (key_of(page) == open_key()) return false;
    ColocationRecord rest = documents::colocations.find(state_, key_of(page)).or_empty();
    prune(rest);
    return entries_in(rest) <= page_entries_max / 2;
  };
  const auto& terms = state_.documents().terms(page_index);
  const auto pages = terms.find(page_term(any_page, project_));
  std::uint64_t count = pages == terms.end() ? 1 : pages->second.size();
  // The count may grow with each turn, so a plain rotation would examine the same pages for ever.
  const std::uint64_t first = (turn * 0x9e3779b97f4a7c15U) >> 32;
  for (std::uint64_t i = first; i < first + pages_examined; ++i) {
    if (has_room(i % count)) return i % count;
  }
  while (!has_room(count)) ++count;
  return count;
}

}  // namespace cluster::jobs
