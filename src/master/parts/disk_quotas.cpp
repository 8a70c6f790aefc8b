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

std::vector<wire::DiskOwner> owners_of_held_images(const ClusterState& state) {
  std::vector<wire::DiskOwner> images;
  for (const DocumentRecord* hold : documents_under(state, held_image_documents)) {
    const std::string path = hold->name.substr(held_image_documents.size());
    const std::size_t slash = path.find('/');
    const auto project = documents::projects.find(state, path.substr(0, slash));
    if (project && !project->role.empty() && hold->value.view() == "id " + project->id)
      images.push_back({path.substr(slash + 1), project->role});
  }
  return images;
}

}  // namespace

void DiskQuotas::start(Timestamp at) {
  for (const auto& [id, job] : parts_.state.jobs()) note_images(id);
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
  std::set<std::string> roles;
  const auto unmarked = roles_of_unmarked_copies(parts_.state, parts_.agents.volumes().of(agent));
  for (const wire::RoleDiskUse& use : report.uses) {
    if (!rules::problem_of_role(use.role).empty()) continue;
    const JobRecord* job = use.job.empty() ? nullptr : parts_.state.find(JobId(use.job));
    if (!use.job.empty() && (job == nullptr || is_terminal(job->state))) continue;
    counted.emplace_back(use).set_aside =
        unmarked.contains(use.role) ? use.volumes : std::min(use.set_aside, use.volumes);
    for (std::string_view role = use.role; !role.empty(); role = rules::role_around(role))
      roles.emplace(role);
  }
  replace_uses(agent, std::move(counted));
  wire::DiskVerdict verdict{.number = report.number};
  for (const std::string& role : roles) {
    store_standing(at, role, effects);  // The log has this before the end of a stopped task.
    if (is_clearly_within(role) && !arriving_.contains(role)) continue;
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
  if (event.kind == Kind::agent_lost) replace_uses(event.agent, {});
  if (event.kind == Kind::role_changed) unsettled_.insert(event.role);
  if (event.kind == Kind::job_submitted ||
      (event.kind == Kind::job_changed && !list_.roles.empty()) || job_images_.contains(event.job))
    note_images(event.job);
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
        StoredData& total = totals_[std::string(role)];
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

void DiskQuotas::note_images(const JobId& id) {
  const JobRecord* job = parts_.state.find(id);
  if (job == nullptr || is_terminal(job->state)) {
    is_list_stale_ |= job_images_.erase(id) > 0;
    return;
  }
  if (job_images_.contains(id)) return;
  for (const StageSpec& stage : job->spec.stages) {
    const auto add = [&](const std::string& image) {
      const auto built = parse_built_image(image);
      if (!built) return;
      job_images_[id].push_back({built->digest, role_of(stage)});
      is_list_stale_ = true;
    };
    add(stage.settings.image);
    for (const TaskContainer& container : stage.settings.containers) add(container.image);
  }
}

wire::DiskWatchList DiskQuotas::current_list() const {
  wire::DiskWatchList list;
  for (const auto& [name, role] : parts_.state.roles()) {
    if (role.limit.contains("disk")) list.roles.push_back(name);
  }
  if (list.roles.empty()) return list;
  for (const auto& [id, framework] : parts_.state.frameworks()) {
    if (framework.state != FrameworkRecord::State::removed)
      list.frameworks.push_back({id.value(), framework.role});
  }
  list.images = owners_of_held_images(parts_.state);
  std::set<std::pair<std::string, std::string>> running;
  for (const auto& [job, images] : job_images_) {
    for (const wire::DiskOwner& image : images) running.emplace(image.name, image.role);
  }
  for (const auto& [digest, role] : running) list.images.push_back({digest, role});
  for (const ProjectRecord& project : registry::all_projects(parts_.state.tables()))
    list.projects.push_back({project.name, project.role});
  const auto is_unlimited = [&](const wire::DiskOwner& owner) {
    return std::ranges::none_of(list.roles, [&](const std::string& limited) {
      return rules::is_role_within(owner.role, limited);
    });
  };
  std::erase_if(list.frameworks, is_unlimited);
  std::erase_if(list.images, is_unlimited);
  std::erase_if(list.projects, is_unlimited);
  return list;
}

void DiskQuotas::send_list(const AgentId& agent, Effects& effects) const {
  const SessionId session = parts_.agents.session_of(agent);
  if (session && unmet_need({wire::feature_disk_reports}, parts_.agents.features(agent)).empty())
    effects.send(session, wire::AgentMessage(list_));
}

void DiskQuotas::replace_uses(const AgentId& agent, std::vector<wire::RoleDiskUse> uses) {
  const auto apply = [this](const wire::RoleDiskUse& use, auto operation) {
    for (std::string_view role = use.role; !role.empty(); role = rules::role_around(role)) {
      const std::string& name = *unsettled_.insert(std::string(role)).first;
      StoredData& total = totals_[name];
      total.volume_bytes = operation(total.volume_bytes, use.volumes);
      total.image_bytes = operation(total.image_bytes, use.images);
      total.sandbox_bytes = operation(total.sandbox_bytes, use.sandboxes);
      total.set_aside_bytes = operation(total.set_aside_bytes, use.set_aside);
      if (total == StoredData()) totals_.erase(name);
      if (use.arriving == 0) continue;
      std::uint64_t& arriving = arriving_[name];
      arriving = operation(arriving, use.arriving);
      if (arriving == 0) arriving_.erase(name);
    }
  };
  std::vector<wire::RoleDiskUse>& known = uses_[agent];
  for (const wire::RoleDiskUse& use : known) apply(use, std::minus());
  for (const wire::RoleDiskUse& use : uses) apply(use, std::plus());
  known = std::move(uses);
  if (known.empty()) uses_.erase(agent);
}

StoredData DiskQuotas::stored_by(const std::string& role) const {
  const auto found = totals_.find(role);
  StoredData data = found == totals_.end() ? StoredData() : found->second;
  data.is_enforced = parts_.state.documents().contains(registry::disk_quota_documents + role) ||
                     registry::enforces_host_privileges(parts_.state.tables());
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
  const double limit = configured_disk_limit(parts_.state, role);
  return working_bytes(total->second, limit) <= limit &&
         static_cast<double>(total->second.set_aside_bytes) <= limit;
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
  if (storing_.contains(role) || (was_over && !unreported_.empty())) {
    unsettled_.insert(role);
    return;
  }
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
