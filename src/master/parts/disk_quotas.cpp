#include "master/parts/disk_quotas.hpp"

#include <algorithm>
#include <cmath>
#include <functional>
#include <limits>
#include <utility>

#include "api/model/built_images.hpp"
#include "api/model/volume_backups.hpp"
#include "api/rules/stored_data.hpp"
#include "master/parts/agents.hpp"
#include "master/state/access_control.hpp"
#include "master/state/disk_quota.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/projects.hpp"
#include "master/state/teams.hpp"

namespace cluster::master {
namespace {

using registry::disk_limit_error;
using registry::disk_limit_text;
using registry::working_bytes;

// Two backups and a draft of all volumes of a role must fit.
constexpr double backups_per_disk_limit = 3;

constexpr double no_disk_limit = std::numeric_limits<double>::infinity();

// Returns the role's own limit in bytes, even if it is not enforced.
double configured_disk_limit(const ClusterState& state, const std::string& role) {
  const RoleRecord* record = state.roles().get(role);
  if (record == nullptr) return no_disk_limit;
  const auto disk = record->limit.find("disk");
  return disk == record->limit.end() ? no_disk_limit : disk->second.to_double() * (1 << 20);
}

// Returns the roles of the copies that a restore has replaced, as long as their agent does not know
// that.
std::set<std::string> roles_of_unmarked_copies(const ClusterState& state,
                                               const VolumeReport* report) {
  std::set<std::string> roles;
  if (report == nullptr) return roles;
  for (const auto& [name, copy] : report->copies) {
    const auto history =
        documents::volume_backups.find(state, key_of_backups(name, copy.identity.id));
    if (copy.exists && copy.identity.superseded_by == 0 &&
        copy.identity.generation < history.or_empty().restored)
      roles.insert(copy.identity.role);
  }
  return roles;
}

}  // namespace

void DiskQuotas::start(Timestamp at) {
  for (const auto& [id, job] : parts_.state.jobs()) note_images(id, &job);
  list_ = current_list();
  for (const DocumentRecord* row : documents_under(parts_.state, registry::disk_quota_documents))
    unsettled_.insert(row->name.substr(row->name.find('/') + 1));
  if (list_.roles.empty()) return;
  for (const auto& [id, agent] : parts_.state.agents()) {
    if (agent.state == AgentRecord::State::registered) unreported_.insert(id);
  }
  awaits_until_ = at.now + parts_.options.agent_timeout;
}

void DiskQuotas::on_registered(const AgentId& agent, Effects& effects) const {
  if (!list_.roles.empty()) send_list(agent, effects);
}

void DiskQuotas::on(Timestamp at, const AgentId& agent, const wire::DiskReport& report,
                    Effects& effects) {
  const SessionId session = parts_.agents.session_of(agent);
  if (!session || list_.roles.empty()) return;
  unreported_.erase(agent);
  std::vector<wire::RoleDiskUse> counted;
  counted.reserve(report.uses.size());
  const auto unmarked = roles_of_unmarked_copies(parts_.state, parts_.agents.volumes().of(agent));
  for (const wire::RoleDiskUse& use : report.uses) {
    if (!rules::problem_of_role(use.role).empty()) continue;
    const JobRecord* job = use.job.empty() ? nullptr : parts_.state.find(JobId(use.job));
    if (!use.job.empty() && (job == nullptr || is_terminal(job->state))) continue;
    counted.emplace_back(use).set_aside =
        unmarked.contains(use.role) ? use.volumes : std::min(use.set_aside, use.volumes);
  }
  std::set<std::string> roles;
  for (const wire::RoleDiskUse& use : replace_uses(agent, std::move(counted))) {
    for (std::string_view role = use.role; !role.empty(); role = rules::role_around(role)) {
      const std::string name(role);
      if (!is_clearly_within(name) || unsettled_.contains(name) || arriving_.contains(name))
        roles.insert(name);
    }
  }
  wire::DiskVerdict verdict{.number = report.number};
  for (const std::string& role : roles) {
    store_standing(at, role, effects);  // The log has this before the end of a stopped task.
    if (std::string excess = excess_of(role); !excess.empty())
      verdict.exceeded.push_back({role, std::move(excess)});
    if (std::string clutter = clutter_of(role); !clutter.empty())
      verdict.cluttered.push_back({role, std::move(clutter)});
    if (!arriving_.contains(role)) continue;
    if (const auto fits = check_room(role, 0); !fits)
      verdict.overbooked.push_back({role, fits.error().context});
  }
  effects.send(session, wire::AgentMessage(std::move(verdict)));
}

void DiskQuotas::on(const ClusterEvent& event) {
  using Kind = ClusterEvent::Kind;
  if (event.kind == Kind::agent_lost) {
    replace_uses(event.agent, {});
    uses_.erase(event.agent);
  }
  if (event.kind == Kind::role_changed) {
    unsettled_.insert(event.role);
    if (const auto total = totals_.find(event.role); total != totals_.end())
      total->second.limit = configured_disk_limit(parts_.state, event.role);
  }
  if (event.kind == Kind::document_changed &&
      event.document.starts_with(registry::disk_quota_documents))
    unsettled_.insert(event.document.substr(event.document.find('/') + 1));
  if (event.kind == Kind::job_submitted ||
      (event.kind == Kind::job_changed && !list_.roles.empty()) || job_images_.contains(event.job))
    note_images(event.job, parts_.state.find(event.job));
  is_list_stale_ |=
      event.kind == Kind::role_changed || event.kind == Kind::framework_registered ||
      (event.kind == Kind::document_changed &&
       (event.document.starts_with(held_image_documents) || project_of_document(event.document)));
}

void DiskQuotas::check(Timestamp at, Effects& effects) {
  if (std::exchange(is_list_stale_, false)) {
    if (wire::DiskWatchList next = current_list(); next != list_) {
      list_ = std::move(next);
      for (const auto& [id, agent] : parts_.state.agents()) {
        if (list_.roles.empty()) replace_uses(id, {});
        send_list(id, effects);
      }
    }
  }
  if (at.now >= awaits_until_) unreported_.clear();
  for (const std::string& role : std::exchange(unsettled_, {})) store_standing(at, role, effects);
}

void DiskQuotas::add_to(LiveView& view) const {
  for (const auto& [name, role] : parts_.state.roles()) {
    if (role.limit.contains("disk")) view.stored[name] = stored_by(name);
  }
}

void DiskQuotas::set_backups(const std::string& volume,
                             std::map<std::string, std::uint64_t> bytes) {
  const auto apply = [this](const std::map<std::string, std::uint64_t>& amounts, auto operation) {
    for (const auto& [owner, amount] : amounts) {
      for (std::string_view role = owner; !role.empty(); role = rules::role_around(role)) {
        StoredData& total = total_of(std::string(role));
        total.backup_bytes = operation(total.backup_bytes, amount);
        if (total == StoredData()) totals_.erase(std::string(role));
      }
    }
  };
  apply(bytes, std::plus());
  if (const auto before = backups_.extract(volume)) apply(before.mapped(), std::minus());
  if (!bytes.empty()) backups_[volume] = std::move(bytes);
}

BackupPressure DiskQuotas::pressure_on_backups(const std::string& role, std::uint64_t more) const {
  BackupPressure pressure;
  for (std::string_view around = role; !around.empty(); around = rules::role_around(around)) {
    const std::string name(around);
    const double limit = limit_of(name);
    const StoredData data = stored_by(name);
    if (static_cast<double>(data.backup_bytes) > backups_per_disk_limit * limit) {
      return {name, "the backups of role " + name +
                        " are paused, because they take more than three times its disk limit of " +
                        disk_limit_text(limit) +
                        "; raise it, or delete some with `cluster volumes remove-backups VOLUME`"};
    }
    if (working_bytes(data, limit) + static_cast<double>(data.backup_bytes + more) > limit)
      pressure.role = name;
  }
  return pressure;
}

Result<void> DiskQuotas::check_set_aside(const std::string& role) const {
  for (std::string_view around = role; !around.empty(); around = rules::role_around(around)) {
    const std::string name(around);
    if (std::string why = clutter_of(name); !why.empty())
      return disk_limit_error(name, std::move(why));
  }
  return {};
}

Result<void> DiskQuotas::check_new_volume(
    const std::string& role, std::uint64_t bytes,
    const std::map<std::string, std::uint64_t>& restoring) const {
  for (std::string_view around = role; !around.empty(); around = rules::role_around(around)) {
    std::uint64_t more = bytes;
    for (const auto& [other, amount] : restoring) {
      if (rules::is_role_within(other, around)) more += amount;
    }
    if (auto fits = check_room(std::string(around), more); !fits) return fits;
  }
  return {};
}

bool DiskQuotas::is_limited(const std::string& role) const {
  for (std::string_view around = role; !around.empty(); around = rules::role_around(around)) {
    if (std::isfinite(limit_of(std::string(around)))) return true;
  }
  return false;
}

ImageAllowance DiskQuotas::image_allowance(const Caller& caller) const {
  const auto& tables = parts_.state.tables();
  const auto rights = registry::AccessControl(parts_.state).rights_of(caller);
  const std::string first = registry::team_of(tables, caller);
  if (first.empty() || rights.allows(Right::run, {})) return {};
  std::set<std::string> teams;
  for (const GrantRecord* grant : registry::personal_grants(tables, caller.name, caller.groups)) {
    if (rights.may_allow_jobs(Right::run, project_of_name(grant->job), grant->role))
      teams.insert(registry::team_of(tables, *grant));
  }
  teams.erase("");
  if (caller.workload || teams.empty()) teams = {first};
  ImageAllowance largest;
  for (const std::string& team : teams) {
    constexpr double unlimited = 0x1p63;
    double limit = unlimited;
    for (std::string_view role = team; !role.empty(); role = rules::role_around(role))
      limit = std::min(limit, limit_of(std::string(role)));
    if (limit >= unlimited) return {};
    if (const auto bytes = static_cast<std::uint64_t>(limit); bytes >= largest.bytes)
      largest = {team, bytes};
  }
  return largest;
}

Result<void> DiskQuotas::check_room(const std::string& role, std::uint64_t bytes) const {
  if (const auto found = arriving_.find(role); found != arriving_.end()) bytes += found->second;
  return registry::DiskBudget{role, limit_of(role), stored_by(role)}.check_room(bytes);
}

const DiskQuotas::Uses& DiskQuotas::replace_uses(const AgentId& agent, Uses uses) {
  Uses& known = uses_[agent];
  if (std::ranges::equal(known, uses, {}, &wire::RoleDiskUse::role, &wire::RoleDiskUse::role)) {
    for (std::size_t i = 0; i < uses.size(); ++i) replace_use(known[i], uses[i]);
  } else {
    for (const wire::RoleDiskUse& use : uses) replace_use({}, use);
    for (const wire::RoleDiskUse& use : known) replace_use(use, {.role = use.role});
  }
  return known = std::move(uses);
}

// A negative difference wraps around, and so does the sum.
void DiskQuotas::replace_use(const wire::RoleDiskUse& before, const wire::RoleDiskUse& use) {
  for (std::string_view role = use.role; !role.empty(); role = rules::role_around(role)) {
    const std::string name(role);
    StoredData& total = total_of(name);
    total.volume_bytes += use.volumes - before.volumes;
    total.image_bytes += use.images - before.images;
    total.sandbox_bytes += use.sandboxes - before.sandboxes;
    total.set_aside_bytes += use.set_aside - before.set_aside;
    if (total == StoredData()) totals_.erase(name);
    if (use.arriving == before.arriving) continue;
    arriving_[name] += use.arriving - before.arriving;
    if (arriving_[name] == 0) arriving_.erase(name);
  }
}

StoredData& DiskQuotas::total_of(const std::string& role) {
  const auto [total, is_new] = totals_.try_emplace(role);
  if (is_new) total->second.limit = configured_disk_limit(parts_.state, role);
  return total->second.data;
}

StoredData DiskQuotas::stored_by(const std::string& role) const {
  const auto found = totals_.find(role);
  StoredData data = found == totals_.end() ? StoredData() : found->second.data;
  data.is_enforced = parts_.state.documents().contains(registry::disk_quota_documents + role) ||
                     parts_.state.documents().contains(registry::host_policy_document);
  return data;
}

double DiskQuotas::limit_of(const std::string& role) const {
  const double limit = configured_disk_limit(parts_.state, role);
  if (std::isfinite(limit) && !stored_by(role).is_enforced) return no_disk_limit;
  return limit;
}

bool DiskQuotas::is_clearly_within(const std::string& role) const {
  const auto total = totals_.find(role);
  if (total == totals_.end()) return true;
  const auto& [data, limit] = total->second;
  return working_bytes(data, limit) <= limit && static_cast<double>(data.set_aside_bytes) <= limit;
}

std::string DiskQuotas::excess_of(const std::string& role) const {
  if (is_clearly_within(role)) return {};
  const double limit = limit_of(role);
  const StoredData data = stored_by(role);
  if (working_bytes(data, limit) <= limit) return {};
  return registry::disk_excess_text(role) + " of " + disk_limit_text(limit) + ": it stores " +
         registry::stored_text(data) + "; " + registry::disk_excess_advice();
}

std::string DiskQuotas::clutter_of(const std::string& role) const {
  const double limit = limit_of(role);
  if (static_cast<double>(stored_by(role).set_aside_bytes) <= limit) return {};
  return "the replaced and stale copies of role " + role + " take more than its disk limit of " +
         disk_limit_text(limit) +
         "; `cluster volumes` lists them, and `cluster volumes remove` deletes one";
}

void DiskQuotas::store_standing(Timestamp at, const std::string& role, Effects& effects) {
  const std::string name = registry::disk_quota_documents + role;
  const DocumentRecord* known = parts_.state.documents().get(name);
  const bool was_over = known != nullptr && known->value.view() == registry::disk_quota_exceeded;
  const bool is_over = !excess_of(role).empty();
  if (was_over || is_over || storing_.contains(role)) unsettled_.insert(role);
  if (storing_.contains(role) || (was_over && !unreported_.empty())) return;
  constexpr std::size_t document_name_max = 255;
  if (was_over == is_over || name.size() > document_name_max) return;
  parts_.logger.info(is_over ? "over its disk limit" : "within its disk limit", "role", role);
  storing_.insert(role);
  effects.propose(SetDocument{.name = name,
                              .value = Bytes(is_over ? registry::disk_quota_exceeded
                                                     : registry::disk_quota_within),
                              .replaces = known == nullptr ? 0 : known->revision,
                              .jobs = {},
                              .at = at.wall},
                  [this, role](Timestamp, const Result<void>&, Effects&) { storing_.erase(role); });
}

}  // namespace cluster::master
