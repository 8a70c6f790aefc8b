#include "client/advice/replacement_rules.hpp"

#include <algorithm>
#include <utility>

#include "api/rules/recovery_requests.hpp"
#include "base/reasons/reasons.hpp"
#include "client/advice/lost_volumes.hpp"

namespace cluster::calls {
namespace {

bool takes_replica_data(const LostVolumeInfo& volume) {
  return volume.action == LostVolumeAction::rebuild || volume.action == LostVolumeAction::copy;
}

// True if the request has got no verdict of the leader.
bool is_lost_request(const Error& error) {
  return error.reason.empty() && (error.code == Errc::no_leader || error.code == Errc::overloaded ||
                                  error.code == Errc::timed_out || error.code == Errc::cancelled ||
                                  error.code == Errc::closed);
}

}  // namespace

ReplacementRules::ReplacementRules(std::string agent, ReplaceMachineOptions options)
    : agent_(std::move(agent)), options_(std::move(options)) {}

Result<ReplacementStep> ReplacementRules::next_step(const Result<wire::AdminBody>& response) {
  if (!response) return on_error(response.error());
  if (const auto* failure = response->get_if<wire::Failure>()) return on_error(failure->error);
  if (phase_ == Phase::removal) return ReplacementStep();
  if (const auto* agents = response->get_if<wire::AgentRows>()) return on_agents(*agents);
  if (const auto* all = response->get_if<VolumeProtectionList>()) return on_volumes(*all);
  if (const auto* list = response->get_if<VolumeRestoreList>()) return on_restores(*list);
  const auto* status = response->get_if<wire::RecoveryStatus>();
  if (status != nullptr && current_ < volumes_.size()) return on_status(*status);
  return Error{Errc::protocol, "the leader has sent an unexpected response"};
}

MachineReplacement ReplacementRules::plan() const {
  MachineReplacement result{.hostname = lost_.record.hostname,
                            .agent = agent_,
                            .is_fenced = lost_.record.fence_after > Duration()};
  for (const Volume& volume : volumes_) {
    result.volumes.push_back(volume.info);
    if (volume.info.action == LostVolumeAction::keep && !volume.row.points.empty()) {
      result.warnings.push_back("the volume " + volume.row.name +
                                " has begun anew, and is not restored; `cluster volumes recover " +
                                volume.row.name + " --id " + volume.row.id +
                                " --force --replicas alone` goes back to its backup");
    }
    if (volume.info.action == LostVolumeAction::give_up && volume.info.problem.empty())
      result.warnings.push_back("the volume " + volume.row.name +
                                " has no usable backup, so it starts empty");
  }
  result.volumes.insert(result.volumes.end(), rewound_.begin(), rewound_.end());
  for (ForfeitedBackup& one : backups_forfeited_with(agent_, all_, agents_, options_)) {
    if (one.info.problem.empty()) {
      result.warnings.push_back(std::move(one.warning));
    } else {
      result.volumes.push_back(std::move(one.info));
    }
  }
  return result;
}

// Each change is decided on fresh lists, because a restore can take hours.
ReplacementStep ReplacementRules::survey(std::string waits_for) {
  phase_ = Phase::survey;
  return {ReplacementStep::Kind::ask, wire::GetAgents(), std::move(waits_for)};
}

ReplacementRules::Next ReplacementRules::on_agents(const wire::AgentRows& agents) {
  const wire::AgentRow* agent = find_agent_row(agents, agent_);
  if (agent == nullptr) return reasons::not_found("agent", agent_, "there is no agent " + agent_);
  agents_ = agents;
  lost_ = *agent;
  if (lost_.connected && !options_.dry_run) {
    return reasons::source_returned
        .of(lost_.record.hostname + " has returned, so it is not replaced")
        .with("agent", agent_)
        .as(Errc::failed);
  }
  // After a failover or a restart, a healthy agent is disconnected for a moment.
  const bool is_lost = lost_.record.state == AgentRecord::State::gone || has_agent_timed_out(lost_);
  if (!is_lost && !options_.dry_run) return survey("the agent timeout of " + lost_.record.hostname);
  return ReplacementStep{ReplacementStep::Kind::ask, wire::GetVolumeProtection()};
}

ReplacementRules::Next ReplacementRules::on_volumes(const VolumeProtectionList& all) {
  all_ = all;
  std::erase_if(volumes_, [](const Volume& one) { return one.progress == Progress::unchecked; });
  for (Volume& volume : volumes_) {
    const bool is_left = std::ranges::any_of(all.volumes, [&](const VolumeProtection& row) {
      return volume.is(row) && row.agent == agent_;
    });
    if (!is_left) volume.progress = Progress::settled;
  }
  const auto is_pending = [this](const Volume& volume) {
    return volume.has_restore && std::ranges::any_of(volumes_, [&](const Volume& one) {
             return one.key == volume.key && one.is_requested && one.progress == Progress::checked;
           });
  };
  for (const VolumeProtection& row : all.volumes) {
    if (row.agent != agent_) continue;
    auto known = std::ranges::find_if(volumes_, [&](const Volume& one) { return one.is(row); });
    if (known == volumes_.end()) known = volumes_.insert(known, {.row = row});
    if (known->progress == Progress::settled || is_pending(*known)) continue;
    ReplaceMachineOptions bounded = options_;
    bounded.not_before = std::max(options_.not_before, known->not_before);
    known->row = row;
    known->info = plan_lost_volume(row, all, agents_, bounded);
    known->has_restore = false;
    known->progress = Progress::unchecked;
  }
  return proceed();
}

ReplacementRules::Next ReplacementRules::proceed() {
  using Kind = ReplacementStep::Kind;
  for (current_ = 0; current_ < volumes_.size(); ++current_) {
    Volume& volume = volumes_[current_];
    if (volume.progress != Progress::unchecked) continue;
    phase_ = Phase::check;
    if (!lost_.connected && volume.info.action != LostVolumeAction::keep)
      return ReplacementStep{Kind::ask, wire::PlanVolumeRecovery{request_for(volume)}};
    volume.progress = Progress::checked;
    volume.has_restore = volume.is_requested = volume.info.action == LostVolumeAction::restore;
    if (!options_.allow_older) volume.not_before = volume.info.backed_up_at;
  }
  if (options_.dry_run) return ReplacementStep();
  if (auto refused = refusal()) return *std::move(refused);
  for (current_ = 0; current_ < volumes_.size(); ++current_) {
    const Volume& volume = volumes_[current_];
    if (volume.progress != Progress::checked || !volume.is_requested) continue;
    phase_ = Phase::restore;
    has_begun_ = true;
    return ReplacementStep{Kind::change, request_for(volume)};
  }
  if (failure_) return *failure_;
  phase_ = Phase::survey;
  return ReplacementStep{Kind::ask, wire::GetVolumeRestores()};
}

std::optional<Error> ReplacementRules::refusal() const {
  std::optional<Error> all;
  std::vector<std::string> said;
  std::vector<Volume> affected = volumes_;
  for (ForfeitedBackup& one : backups_forfeited_with(agent_, all_, agents_, options_))
    affected.push_back({.info = std::move(one.info)});
  for (const Volume& volume : affected) {
    const std::string& problem = volume.info.problem;
    if (problem.empty() || volume.progress == Progress::settled ||
        std::ranges::count(said, problem) > 0)
      continue;
    said.push_back(problem);
    if (all) {
      all->context += ". Also, " + problem;
    } else {
      all = Error{volume.code, (has_begun_ ? "" : "nothing was changed, because ") + problem,
                  Outcome::not_applied, volume.info.detail};
    }
  }
  return all;
}

wire::RecoverVolumeRequest ReplacementRules::request_for(const Volume& volume) const {
  // An instance that has fetched the data of the others must not begin once more.
  return recovery_request(
      volume.row,
      {.to = options_.to,
       .allow_empty = options_.allow_empty || lost_.record.state == AgentRecord::State::gone,
       .force = !takes_replica_data(volume.info),
       .not_before = std::max(options_.not_before, volume.not_before),
       .allow_older = options_.allow_older,
       .allow_empty_for = options_.allow_empty_for,
       .replicas = options_.replicas,
       .copy_from = options_.copy_from},
      wire::ExpectedSource::lost);
}

bool ReplacementRules::gives_volumes_up() const {
  return lost_.record.state == AgentRecord::State::gone ||
         std::ranges::count(volumes_, false, &Volume::has_restore) > 0;
}

ReplacementRules::Next ReplacementRules::on_error(const Error& error) {
  if (phase_ == Phase::survey || is_lost_request(error)) return error;
  if (error.reason == reasons::backups_awaited) return survey(error.context);
  if (phase_ == Phase::check) return on_refused_check(error);
  if (phase_ == Phase::restore) return on_failed_restore(error);
  if (error.reason == reasons::source_not_fenced || error.reason == reasons::volume_in_use)
    return survey(error.context);
  return error;
}

ReplacementRules::Next ReplacementRules::on_refused_check(const Error& error) {
  Volume& volume = volumes_[current_];
  LostVolumeInfo& info = volume.info;
  const TypedReason& why = error.reason;
  if (why == reasons::source_returned) return error;
  if (why == reasons::volume_changed && ++surveys_ <= volumes_.size()) return survey(error.context);
  volume.progress = Progress::checked;
  if (why == reasons::volume_exists && takes_replica_data(info)) {
    info = {.name = info.name,
            .service = info.service,
            .id = info.id,
            .action = LostVolumeAction::keep,
            .successor = name_of_place(agents_, why.value("agent"))};
    return proceed();
  }
  // The leader plans no restore for a volume without a backup. The agent's removal gives it up.
  const bool lacks_backup = why == reasons::no_backup || why == reasons::backup_damaged ||
                            why == reasons::backup_holder_away;
  if (lacks_backup && takes_replica_data(info)) {
    ReplaceMachineOptions alone = options_;
    alone.replicas = ReplicaRestore::alone;
    if (why.value("volume") == info.name) info = plan_lost_volume(volume.row, all_, agents_, alone);
  }
  if (info.action != LostVolumeAction::give_up) {
    info.problem = error.context;
    info.detail = why;
    if (!lacks_backup && why != reasons::replicas_ahead) volume.code = error.code;
  }
  return proceed();
}

ReplacementRules::Next ReplacementRules::on_status(const wire::RecoveryStatus& status) {
  Volume& volume = volumes_[current_];
  if (phase_ == Phase::check) {
    adopt(status.restore, Progress::checked);
    volume.has_restore = volume.is_requested = true;
    return proceed();
  }
  if (const auto failure = failure_of_restore(status)) return on_failed_restore(*failure);
  if (!status.has_ended) {
    return ReplacementStep{ReplacementStep::Kind::ask, wire::GetVolumeRecovery{status.key},
                           "the restore of " + volume.row.name};
  }
  adopt(status.restore, Progress::settled);
  return survey();
}

// Replaces the client's estimate by the leader's plan or result, for all volumes of the restore.
void ReplacementRules::adopt(const VolumeRestoreInfo& restore, Progress progress) {
  const auto take = [&](const std::string& name, const std::string& id,
                        const std::string& service) -> LostVolumeInfo& {
    for (Volume& one : volumes_) {
      if (one.row.name != name ||
          (name == volumes_[current_].row.name && &one != &volumes_[current_]))
        continue;
      one.progress = progress;
      one.has_restore = true;
      one.key = restore.key;
      one.info = {.name = name,
                  .service = one.row.service,
                  .id = one.row.id,
                  .action = one.info.action,
                  .target = restore.target_hostname,
                  .successor = one.info.successor};
      if (!restore.source.empty() && restore.source != agent_)
        one.info.successor = name_of_place(agents_, restore.source);
      return one.info;
    }
    std::erase_if(rewound_, [&](const LostVolumeInfo& one) { return one.name == name; });
    return rewound_.emplace_back(LostVolumeInfo{.name = name, .service = service, .id = id});
  };
  std::optional<WallTime> oldest;
  for (const RestoredVolumeInfo& one : restore.volumes) {
    LostVolumeInfo& info = take(one.name, one.id, one.service);
    info.action = one.origin.empty() ? LostVolumeAction::restore : LostVolumeAction::copy;
    info.holder = name_of_place(agents_, one.place);
    info.target = name_of_place(agents_, one.agent);
    if (!one.origin.empty()) continue;
    info.backed_up_at = one.taken_at;
    oldest = std::min(oldest.value_or(one.taken_at), one.taken_at);
  }
  for (const std::string& name : restore.emptied) {
    LostVolumeInfo& info = take(name, {}, {});
    if (info.action != LostVolumeAction::rebuild) info.action = LostVolumeAction::give_up;
  }
  volumes_[current_].progress = progress;
  if (oldest && !options_.allow_older) volumes_[current_].not_before = *oldest;
}

ReplacementRules::Next ReplacementRules::on_failed_restore(const Error& error) {
  Volume& volume = volumes_[current_];
  const TypedReason& why = error.reason;
  const Error failure =
      reasons::reworded(error, "cannot restore " + volume.row.name + ": " + error.context);
  if (why == reasons::source_returned || why == reasons::restore_cancelled) return failure;
  if (may_try_older(error, options_.allow_older) && ++volume.retries < volume.row.points.size())
    return survey(error.context);
  // One volume that cannot be restored must not keep the others down.
  for (Volume& one : volumes_) {
    if (&one == &volume || (!one.key.empty() && one.key == volume.key))
      one.progress = Progress::settled;
  }
  if (!failure_) failure_ = failure;
  return survey();
}

// An interrupted call may have left a restore whose volumes are listed on their target already.
ReplacementRules::Next ReplacementRules::on_restores(const VolumeRestoreList& list) {
  for (const VolumeRestoreInfo& restore : list.restores) {
    if (restore.source != agent_ || restore.ended_at != WallTime()) continue;
    if (auto failure = failure_of_restore({.restore = restore})) return *std::move(failure);
    return survey("the restore " + restore.key);
  }
  if (lost_.record.state == AgentRecord::State::gone) return ReplacementStep();
  phase_ = Phase::removal;
  return ReplacementStep{ReplacementStep::Kind::change, wire::RemoveLostAgent{agent_}};
}

}  // namespace cluster::calls
