#include "master/controllers/volume_backups/scheduler.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/model/project.hpp"
#include "api/wire/monitor_messages.hpp"
#include "base/metrics/metrics.hpp"
#include "base/task/backup_policy.hpp"
#include "cluster/project_names.hpp"
#include "master/controllers/volume_backups/chosen_copies.hpp"
#include "master/controllers/volume_backups/dead_moves.hpp"
#include "master/controllers/volume_backups/holders.hpp"
#include "master/controllers/volume_backups/retention.hpp"
#include "master/controllers/volume_backups/stale_copies.hpp"
#include "master/core.hpp"
#include "master/parts/disk_quotas.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/document_index.hpp"

namespace cluster::protection {
namespace {

// A holder reports a change of its backups within this time.
constexpr Duration backup_report_time = std::chrono::seconds(10);
// Reports of volumes wake a key only if its backups have changed, or a copy is removed.
constexpr Duration review_interval = std::chrono::minutes(1);

// An agent that registers or changes may have a stale copy of these, or be able to hold their
// backups. A changed quota may let them continue.
IndexTerms agent_interest_terms(const VolumeBackupHistory& history) {
  const bool is_hindered = !history.problem.empty() || !history.notes.limited_role.empty();
  return history.identity.generation > 1 || is_hindered ? IndexTerms{""} : IndexTerms();
}
constexpr DocumentIndex<documents::volume_backups, agent_interest_terms> awaiting_agents{
    "backups that await agents"};

// The bucket forbids it, or the secret is missing or wrong.
bool is_refusal_of_s3(const Error& error) {
  return error.code == Errc::permission || error.code == Errc::not_found ||
         error.code == Errc::invalid_argument;
}

void thin_for_quota(VolumeBackupHistory& history, const BackupFacts& facts,
                    const master::DiskQuotas& quotas) {
  std::string& limited = history.notes.limited_role;
  if (history.backups.empty() || backup_space_of(facts, history).empty()) return limited.clear();
  const std::string role = charged_role(facts.state, history.volume, history.identity);
  const master::BackupPressure pressure = quotas.pressure_on_backups(role);
  // The second backup helps if the newest one turns out to be damaged.
  if (!pressure.role.empty() && thin_backups(history, facts, pressure.pause.empty() ? 2 : 1))
    limited = pressure.role;
  // Thinning itself makes room for up to two backups, which must not end the notice.
  if (history.backups.size() >= history.notes.keep ||
      quotas.pressure_on_backups(role, 2 * history.backups.front().bytes).role.empty())
    limited.clear();
}

void apply_retention(VolumeBackupHistory& history, const BackupFacts& facts,
                     const master::DiskQuotas& quotas, const LiveVolume* live) {
  std::uint32_t keep = UINT32_MAX;
  if (live != nullptr && takes_backups(live->policy.settings)) {
    note_keep(history, live->policy.settings.keep);
    keep = backups_to_keep(facts.state, history, live->policy.settings.keep);
    if (awaits_archives(facts.state, history)) keep = listed_archives_max;
  } else {
    if (live != nullptr) note_problem(history, VolumeBackupObstacle::none, "");
    if (history.backups.empty() || history.agent.empty()) change_holder(history, "");
  }
  expire_backups(history, facts, keep);
  thin_for_quota(history, facts, quotas);
  thin_for_room(history, facts, live,
                quotas.is_limited(charged_role(facts.state, history.volume, history.identity)));
  std::erase_if(history.expired, [&](const StoredVolumeBackup& one) {
    return !one.holder.empty() && facts.is_gone(AgentId(one.holder));
  });
}

}  // namespace

VolumeBackupScheduler::VolumeBackupScheduler(master::ControllerContext& context)
    : context_(context), began_at_(context.host.now()), runs_(context), archives_(context) {
  for (const std::string& volume : scheduled_volumes_in(context.state, std::nullopt))
    wake_soon(volume);
  for (const auto& history : documents::volume_backups.all(context.state))
    wake_soon(history->volume);
  context.master.act(context.guard([this](master::Timestamp, master::Core* core, master::Effects&) {
    if (core == nullptr) return;
    master::VolumeReports& reports = core->volume_reports();
    reports.set_backup_observer(
        context_.guard([this](const AgentId&, const std::set<std::string>& volumes) {
          for (const std::string& volume : volumes) context_.keys.wake(volume);
        }));
    for (const auto& [agent, report] : reports.all()) {
      for (const auto& [key, held] : report->backups) context_.keys.wake(held.volume);
    }
  }));
}

bool VolumeBackupScheduler::update(const std::string& volume, const std::string& key,
                                   const std::function<void(History&)>& change) {
  auto command =
      documents::volume_backups.update(context_.state, key, change, context_.host.wall_now());
  if (!command) return false;
  context_.commit(volume, *std::move(command));
  return true;
}

void VolumeBackupScheduler::wake_soon(const std::string& volume) {
  expected_[volume] = context_.host.now() + reconnect_time;
  context_.keys.wake(volume, context_.host.now() + settle_time);
}

void VolumeBackupScheduler::await_report(const std::string& volume,
                                         const StoredVolumeBackup& backup) {
  if (!backup.holder.empty())
    unsettled_[volume][backup.number] = context_.host.now() + backup_report_time;
}

std::set<std::uint64_t> VolumeBackupScheduler::unsettled_of(const std::string& volume) {
  const auto found = unsettled_.find(volume);
  if (found == unsettled_.end()) return {};
  std::erase_if(found->second, [&](const auto& one) { return one.second <= context_.host.now(); });
  std::set<std::uint64_t> numbers;
  for (const auto& [number, until] : found->second) {
    numbers.insert(number);
    context_.keys.wake(volume, until);
  }
  if (numbers.empty()) unsettled_.erase(found);
  return numbers;
}

void VolumeBackupScheduler::on_applied(const std::vector<ClusterEvent>& events) {
  using enum ClusterEvent::Kind;
  const ClusterState& state = context_.state;
  for (const ClusterEvent& event : events) {
    archives_.on_event(event);
    record_chosen_copies(context_, event);
    if (event.kind == agent_lost) runs_.cancel_on(event.agent);
    if (event.kind == agent_lost || event.kind == agent_changed || event.kind == agent_registered) {
      for (const auto& history : registry::backup_histories_on(state, event.agent))
        wake_soon(history->volume);
    }
    if (event.kind == agent_registered || event.kind == agent_changed ||
        event.kind == role_changed) {
      for (const auto& history : awaiting_agents.lookup(state)) wake_soon(history->volume);
    } else if (event.kind != document_changed) {
      continue;
    } else if (const auto project = documents::projects.key_of(event.document)) {
      for (const std::string& volume : scheduled_volumes_in(state, project)) wake_soon(volume);
    } else if (const auto key = documents::volume_backups.key_of(event.document)) {
      const auto history = documents::volume_backups.find(state, *key);
      if (!history) continue;
      context_.keys.wake(history->volume);
      if (history->backups.empty()) continue;
      for (const std::string& companion : history->backups.front().with) {
        if (const auto other = documents::volume_backups.find(state, companion))
          context_.keys.wake(other->volume);
      }
    }
  }
}

void VolumeBackupScheduler::on_report(const TaskKey& key, const TaskStatus&) {
  const TaskRecord* task = context_.state.find(key);
  const JobRecord* job =
      task != nullptr && task->job ? context_.state.find(task->job->job) : nullptr;
  if (job == nullptr) return;
  for (const std::string& volume :
       scheduled_volumes_of(context_.state, job->spec, task->job->stage, task->job->index))
    wake_soon(volume);
}

void VolumeBackupScheduler::reconcile(const std::string& volume,
                                      const master::ControllerTurn& turn) {
  const ClusterState& state = context_.state;
  const BackupFacts facts{state, turn.master.volume_reports()};
  const std::vector<LiveVolume> lives = live_volumes(state, facts.reports, volume);
  std::map<std::string, const LiveVolume*> histories;
  for (const auto& history : registry::backup_histories_of(state, volume))
    histories[history.key()] = find_live(lives, history->identity.id);
  measure(facts, volume, turn.master.disk_quotas());
  for (const LiveVolume& live : lives) {
    if (takes_backups(live.policy.settings)) histories[live.key()] = &live;
  }
  if (turn.at.now >= expected_[volume]) expected_.erase(volume);
  const bool is_restored = !registry::recoveries_of(state, volume).empty();
  if (is_restored || expected_.contains(volume))
    context_.keys.wake(volume, turn.at.now + 2 * settle_time);
  if (!histories.empty() ||
      (lives.empty() && takes_backups(policy_of(state, uses_of(state, volume, "")).settings)))
    context_.keys.wake(volume, turn.at.now + review_interval);
  if (adopt(facts, volume, lives) || archives_.advance(facts, volume)) return;
  // Volumes of one name take turns, so the one that has waited longest comes first.
  std::multimap<std::uint64_t, std::string> by_age;
  for (const auto& [key, live] : histories) {
    const auto history = documents::volume_backups.find(state, key);
    by_age.emplace(history.or_empty().backups.empty() ? 0 : history->backups.front().number, key);
  }
  for (const auto& [number, key] : by_age) {
    if (advance(facts, turn.master, key, histories[key])) return;
  }
}

// Updates the metrics, and the space that counts towards disk limits.
void VolumeBackupScheduler::measure(const BackupFacts& facts, const std::string& volume,
                                    master::DiskQuotas& quotas) {
  gauges_.erase(volume);
  std::map<std::string, std::uint64_t> charged;
  for (const auto& stored : registry::backup_histories_of(facts.state, volume)) {
    History history = *stored;
    follow_states(history, facts);
    Gauges& sum = gauges_[volume];
    for (const auto& [holder, bytes] : backup_space_of(facts, history)) {
      sum.bytes += bytes;
      if (facts.can_serve(AgentId(holder)))
        charged[charged_role(facts.state, volume, history.identity)] += bytes;
    }
    sum.damaged +=
        std::ranges::count(history.backups, VolumeBackupState::damaged, &StoredVolumeBackup::state);
    sum.leftovers += std::ranges::count_if(history.expired, &StoredVolumeBackup::is_left_over);
    const VolumeBackupPolicy policy =
        policy_of(facts.state, uses_of(facts.state, volume, history.identity.role)).settings;
    if (!takes_backups(policy) || facts.is_gone(AgentId(history.agent))) continue;
    sum.backed_up_at = std::min(sum.backed_up_at, backed_up_at(facts, history));
    sum.every = policy.every;
    sum.is_failing |= !history.problem.empty();
    sum.is_thinned |= !history.notes.limited_role.empty();
  }
  quotas.set_backups(volume, std::move(charged));
}

// Begins the history of a volume that has backups, and that the masters have forgotten.
bool VolumeBackupScheduler::adopt(const BackupFacts& facts, const std::string& volume,
                                  const std::vector<LiveVolume>& lives) {
  const std::set<std::uint64_t> unsettled = unsettled_of(volume);
  std::map<std::string, History> found = histories_of_holders(facts, volume);
  for (const LiveVolume& live : lives) locate(found[live.key()], facts, &live);
  for (auto& entry : found) {
    if (documents::volume_backups.find(facts.state, entry.first).revision() != 0) continue;
    follow_holders(entry.second, facts, unsettled);
    if (entry.second.backups.empty()) continue;
    return protect({}, entry.second) ||
           update(volume, entry.first, [&](History& next) { next = entry.second; });
  }
  return false;
}

bool VolumeBackupScheduler::protect(const History& known, const History& followed) {
  auto command = protect_adopted(context_.state, known, followed);
  if (!command) return false;
  context_.commit(followed.volume, *std::move(command));
  return true;
}

bool VolumeBackupScheduler::advance(const BackupFacts& facts, master::Core& core,
                                    const std::string& key, const LiveVolume* live) {
  const auto stored = documents::volume_backups.find(facts.state, key);
  if (stored.is_foreign()) return false;
  const std::string& volume = live != nullptr ? live->name : stored->volume;
  const auto restores = registry::recoveries_of(facts.state, volume);
  const bool is_read = !restores.empty();
  const bool is_replaced =
      std::ranges::any_of(restores, [](const auto& one) { return !one->has_new_name; });
  if (is_replaced && !stored) return false;
  const bool is_scheduled = live != nullptr && takes_backups(live->policy.settings);
  History followed = stored.or_empty();
  if (!is_replaced) locate(followed, facts, live);
  follow_holders(followed, facts, unsettled_of(volume));
  note_forgotten_forks(followed, facts);
  if (protect(stored.or_empty(), followed)) return true;
  if (!is_read) apply_retention(followed, facts, core.disk_quotas(), live);
  if (!followed.expired.empty() && followed.expired != stored.or_empty().expired)
    retries_[key].has_new_expiry = true;
  if (update(volume, key, [&](History& history) { history = followed; })) return true;
  if (is_replaced) return false;
  // A restore may have chosen a backup while its expiry was being committed. After one more entry,
  // that restore is in the state.
  if (std::exchange(retries_[key].has_new_expiry, false)) {
    context_.commit(volume, documents::volume_backups.write(key, *stored, stored.revision()));
    return true;
  }
  if (!is_read) mark_stale_copies(facts, *stored);
  if (!is_read && remove_expired(facts, key, *stored)) return true;
  if (is_scheduled) return back_up(facts, core, *live, followed);
  if (!stored->backups.empty() || !stored->expired.empty()) return false;
  if (expects_archives(facts.state, *stored) || remembers_conflicts(facts, *stored)) return false;
  // The missing backups of a lost volume may return with their disk.
  if (stored->notes.missing_at != WallTime() && !facts.is_gone(AgentId(stored->agent)))
    return false;
  retries_.erase(key);
  context_.commit(stored->volume,
                  RemoveDocument{documents::volume_backups.name_of(key), stored.revision()});
  return true;
}

// The machine whose loss has led to a restore may return.
void VolumeBackupScheduler::mark_stale_copies(const BackupFacts& facts, const History& history) {
  const auto send = [&](const AgentId& agent, const wire::ChangeVolume& change) {
    context_.surroundings.ask_agent(
        {.body = change,
         .timeout = admin::answer_time_max(change),
         .agent = admin::AgentTarget{agent, facts.state.find(agent)->endpoint}},
        [](const Result<wire::AdminBody>&) {});
  };
  for (const auto& [agent, discard] : discards_of_dead_moves(facts, history)) send(agent, discard);
  for (const auto& [agent, mark] : marks_of_stale_copies(facts, history)) send(agent, mark);
}

bool VolumeBackupScheduler::remove_expired(const BackupFacts& facts, const std::string& key,
                                           const History& history) {
  const auto found = std::ranges::find_if(history.expired, [&](const StoredVolumeBackup& one) {
    return one.holder.empty() ? !one.is_refused : facts.can_serve(AgentId(one.holder));
  });
  if (found == history.expired.end()) return false;
  const AgentId holder(found->holder);
  const Time now = context_.host.now();
  if (now < retries_[key].removal_at || !runs_.has_room(holder)) {
    context_.keys.wake(history.volume, std::max<Time>(retries_[key].removal_at, now + settle_time));
    return false;
  }
  admin::VolumeBackupPart part{
      .volume = history.volume, .identity = history.identity, .backup = *found};
  const auto done = [this, key, volume = history.volume,
                     backup = *found](const Result<TaskRuns::Records>& result) {
    if (!result)
      context_.logger.warning("cannot delete a backup", "volume", volume, "at",
                              backup.holder + backup.file, "why", result.error().context);
    const bool is_refused = !result && backup.holder.empty() && is_refusal_of_s3(result.error());
    Retry& retry = retries_[key];
    retry.removal_pause = result || is_refused ? Duration()
                                               : std::clamp(2 * retry.removal_pause,
                                                            retry_pause_min, retry_pause_max);
    retry.removal_at = context_.host.now() + retry.removal_pause;
    if (result) await_report(volume, backup);
    update(volume, key, [&](History& next) {
      note_removal(next, backup, result ? "" : problem_text(result.error()), is_refused);
    });
  };
  runs_.start({.kind = admin::VolumeBackupTask::Kind::remove,
               .agent = {holder, {}},
               .parts = {std::move(part)}},
              {history.volume}, done);
  return true;
}

Metrics VolumeBackupScheduler::metrics() const {
  using Seconds = std::chrono::duration<double>;
  Metrics all;
  const auto add = [&](const char* name, const char* help, auto value_of,
                       bool needs_policy = true) {
    for (const auto& [volume, one] : gauges_) {
      if (!needs_policy || one.every > Duration::zero())
        all.push_back(gauge(labelled(name, "volume", volume), help, value_of(one)));
    }
  };
  add("cluster_volume_backup_last_success_timestamp_seconds",
      "When the last good backup of a volume was taken; 0 if there is none.",
      [](const Gauges& one) { return Seconds(one.backed_up_at.time_since_epoch()).count(); });
  add("cluster_volume_backup_interval_seconds", "The scheduled time between backups of a volume.",
      [](const Gauges& one) { return Seconds(one.every).count(); });
  add("cluster_volume_backup_failing", "1 if the latest scheduled backup of a volume has failed.",
      [](const Gauges& one) { return one.is_failing; });
  add("cluster_volume_backup_thinned",
      "1 if a disk limit leaves a volume fewer backups than it asks for.",
      [](const Gauges& one) { return one.is_thinned; });
  add(
      "cluster_volume_backup_bytes", "The disk space that the backups of a volume take on agents.",
      [](const Gauges& one) { return static_cast<double>(one.bytes); }, false);
  add(
      "cluster_volume_backups_damaged", "The backups of a volume that differ from their checksums.",
      [](const Gauges& one) { return static_cast<double>(one.damaged); }, false);
  add(
      "cluster_volume_backups_left_over",
      "The expired backups of a volume that could not be deleted.",
      [](const Gauges& one) { return static_cast<double>(one.leftovers); }, false);
  return all;
}

}  // namespace cluster::protection
