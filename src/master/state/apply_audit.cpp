// Adds rows to the audit trail and evicts others: docs/PROTOCOL.md, "Audit log".
#include <algorithm>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"

namespace cluster {
namespace {

constexpr std::chrono::hours audit_age_max{24 * 365};  // Since format 8.

// Returns one name for all certificates, tokens, tasks and connections of a user.
std::string_view audit_author(std::string_view who) {
  constexpr std::string_view client = "cluster:client:";
  if (who.starts_with(client)) return who.substr(client.size());
  if (who.starts_with("task ")) {
    const std::size_t of = who.rfind(" of ");
    if (of != who.npos) who.remove_prefix(of + 4);
  }
  who = who.substr(0, who.find(' '));
  const std::size_t colon = who.find_last_not_of("0123456789");
  return colon != who.npos && who[colon] == ':' ? who.substr(0, colon) : who;
}

// The leader writes these words into each row that an agent reports.
bool is_reported_by_agent(std::string_view text) {
  return text.find(" on agent ") != text.npos || text.find(" on task ") != text.npos;
}

// Chooses, `count` times, the oldest row of the author who has the most. Of equal authors, the one
// with the older row loses, so the newest row of the trail comes last.
std::vector<bool> audit_rows_to_evict(const AuditTrail& trail, std::size_t count) {
  std::map<std::string_view, std::size_t> rows_of;
  std::vector<std::pair<std::size_t, std::size_t>> ranks;  // In the author's rows, and in all.
  for (std::size_t age = 0; age < trail.size(); ++age)
    ranks.emplace_back(rows_of[audit_author(trail[trail.size() - 1 - age].who)]++, age);
  std::sort(ranks.rbegin(), ranks.rend());
  std::vector<bool> chosen(trail.size());
  // An agent could name any author, so its rows go first while they fill more than half of the
  // trail.
  std::size_t reported = 0;
  for (const AuditRecord& row : trail) reported += is_reported_by_agent(row.what) ? 1 : 0;
  for (const bool takes_any : {false, true}) {
    for (const auto& [rank, age] : ranks) {
      const std::size_t i = trail.size() - 1 - age;
      if (count == 0 || (!takes_any && reported <= trail.size() / 2)) break;
      if (chosen[i] || (!takes_any && !is_reported_by_agent(trail[i].what))) continue;
      chosen[i] = true;
      --count;
      if (!takes_any) --reported;
    }
  }
  return chosen;
}

}  // namespace

void RegistryApply::add_audit(AuditRecord row) {
  row.last_evicted = 0;
  if (state_.format_ < registry::format_of_guards) row.receipt.reset();
  for (std::string* text : {&row.who, &row.what, &row.from, &row.refused}) {
    if (text->size() > state_.limits_.audit_text_max) text->resize(state_.limits_.audit_text_max);
  }
  AuditTrail& trail = tables_.audit;
  registry::add(state_.digest_, registry::row_of(row));
  trail.push_back(row);
  if (!row.refused.empty()) ++state_.audit_refusals_;
  if (has_format_8() && !row.refused.empty()) trim_refusals();
  const std::size_t kept = state_.limits_.audit_kept;
  // Many go at once, because choosing them reads all rows.
  if (trail.size() > kept && state_.format_ >= registry::format_of_audit_gaps)
    evict_audit(audit_rows_to_evict(trail, trail.size() - kept + kept / 20));
  while (trail.size() > kept) evict_oldest_audit();
  if (!has_format_8()) return;
  // At most two go for each that comes, so that one wrong clock does not empty the audit trail.
  for (int i = 0; i < 2 && trail.front().at + audit_age_max < row.at; ++i) evict_oldest_audit();
}

// Refusals are at most a fifth of the audit trail, so that nobody can push out the changes with
// them. Half of them go at once, because that reads all rows.
void RegistryApply::trim_refusals() {
  if (state_.audit_refusals_ <= std::max<std::size_t>(state_.limits_.audit_kept / 5, 1)) return;
  std::size_t left = (state_.audit_refusals_ + 1) / 2;
  std::vector<bool> chosen;
  for (const AuditRecord& row : tables_.audit) {
    chosen.push_back(left > 0 && !row.refused.empty());
    if (chosen.back()) --left;
  }
  evict_audit(chosen);
}

void RegistryApply::evict_audit(const std::vector<bool>& chosen) {
  AuditTrail kept;
  for (const bool is_chosen : chosen)
    is_chosen ? evict_oldest_audit() : tables_.audit.move_front_to(kept);
  tables_.audit = std::move(kept);
}

void RegistryApply::evict_oldest_audit() {
  const AuditRecord& oldest = tables_.audit.front();
  const std::uint64_t position = oldest.position;
  if (!oldest.refused.empty()) --state_.audit_refusals_;
  registry::subtract(state_.digest_, registry::row_of(oldest));
  tables_.audit.pop_front();
  mark_audit_gap(position);
}

void RegistryApply::mark_audit_gap(std::uint64_t evicted) {
  if (state_.format_ < registry::format_of_audit_gaps || tables_.audit.empty()) return;
  AuditRecord row = tables_.audit.front();
  registry::subtract(state_.digest_, registry::row_of(row));
  row.last_evicted = std::max(row.last_evicted, evicted);
  registry::add(state_.digest_, registry::row_of(row));
  tables_.audit.replace_front(std::move(row));
}

}  // namespace cluster
