#include "master/controllers/volume_backups/restorer.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "api/model/fencing.hpp"
#include "api/wire/agent_problem.hpp"
#include "master/core.hpp"
#include "master/state/backup_holders.hpp"

namespace cluster::protection {
namespace {

constexpr Duration report_poll_interval = std::chrono::milliseconds(200);
constexpr Duration stalled_poll_interval = std::chrono::seconds(1);
constexpr Duration discard_pause = std::chrono::seconds(3);
// A healthy source has found a new leader within this time.
constexpr Duration source_redial_time = std::chrono::seconds(5);
constexpr auto result_lifetime = std::chrono::hours(1);

}  // namespace

LeaderFacts::LeaderFacts(const ClusterState& state, master::Core& core, master::Timestamp at)
    : homes_(state),
      bookings_(jobs::ledger_of_bookings(state)),
      status_of_([&core](const TaskRecord& task) { return std::optional(core.status_of(task)); }),
      is_connected_([&core](const AgentId& agent) { return core.is_connected(agent); }),
      news_{.features = [&core] { return core.all_features(); }, .volumes = &core.volume_reports()},
      facts_{state, homes_, bookings_, tuning_, at, status_of_, is_connected_, news_} {}

VolumeRestorer::VolumeRestorer(master::ControllerContext& context)
    : context_(context), began_at_(context.host.now()), discards_(context) {
  context.follow(documents::volume_recoveries.prefix);
  context.follow(absence_documents);
  context.master.act(context.guard([this](master::Timestamp, master::Core* core, master::Effects&) {
    if (core == nullptr) return;
    core->volume_reports().set_staging_observer(
        context_.guard([this](const AgentId& agent) { context_.keys.wake(agent.value()); }));
    for (const auto& [agent, report] : core->volume_reports().all()) {
      if (!report->staged.empty()) context_.keys.wake(agent.value());
    }
  }));
}

void VolumeRestorer::on_applied(const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    if (event.kind != ClusterEvent::Kind::agent_lost) continue;
    discards_.cancel_on(event.agent);
    for (auto& [key, work] : work_) work.runs.cancel_on(event.agent);
    if (context_.state.documents().contains(document_of_absence(event.agent.value())))
      context_.keys.wake(event.agent.value());
  }
}

void VolumeRestorer::reconcile(const std::string& key, const master::ControllerTurn& turn) {
  if (key.find('/') == std::string::npos) return clean_up(AgentId(key), turn);
  const auto stored = documents::volume_recoveries.find(context_.state, key);
  const bool is_active = stored.understood() != nullptr && stored->is_active();
  if (const auto found = work_.find(key);
      found != work_.end() && (!is_active || found->second.number != stored->number)) {
    Work& work = found->second;
    if (work.attempts.is_running) return work.runs.cancel_on(work.agent);  // Its end wakes the key.
    work_.erase(found);
  }
  if (is_active) return advance(stored, turn);
  if (stored.understood() == nullptr) return;
  if (!stored->absent.empty()) context_.keys.wake(stored->absent);
  // A clock may have been ahead at its end.
  if (std::chrono::abs(turn.at.wall - stored->ended_at) < result_lifetime)
    return context_.keys.set_wall_timer(key, stored->ended_at + result_lifetime);
  context_.commit(key,
                  RemoveDocument{documents::volume_recoveries.name_of(key), stored.revision()});
}

void VolumeRestorer::advance(const TypedDocument<VolumeRecovery>& stored,
                             const master::ControllerTurn& turn) {
  const std::string& key = stored.key();
  Work& work = work_.try_emplace(key, context_).first->second;
  work.number = stored->number;
  const bool may_redial = !stored->absent.empty() && turn.at.now < began_at_ + source_redial_time;
  const bool awaits_source =
      stored->from != stored->to &&
      (may_redial || turn.master.fence_of(AgentId(stored->from), turn.at.now).state ==
                         AgentFence::State::pending);
  const LeaderFacts facts(context_.state, turn.master, turn.at);
  const auto has_timed_out = [&](const AgentId& agent) {
    return std::ranges::count(turn.master.problems_of(agent, turn.at.now),
                              std::string(wire::problem_partition), &AgentProblem::kind) > 0;
  };
  RestoreAction action =
      next_restore_action(facts.get(), stored, work.attempts, awaits_source, has_timed_out);
  if (action.command) return context_.commit(key, *std::move(action.command), report_poll_interval);
  const bool is_stalled = !stored->problem.empty();
  context_.keys.wake(key,
                     turn.at.now + (is_stalled ? stalled_poll_interval : report_poll_interval));
  if (!action.task) return;
  // The key is not held, because the restore may have to end meanwhile.
  work.attempts.is_running = true;
  work.agent = action.task->agent.id;
  work.runs.start(*action.task, {},
                  [this, key, task = *action.task](const Result<TaskRuns::Records>& result) {
                    RestoreAttempts& attempts = work_.at(key).attempts;
                    attempts.is_running = false;
                    attempts.add(task, result ? std::nullopt : std::optional(result.error()),
                                 context_.host.now());
                    context_.keys.wake(key);
                  });
}

void VolumeRestorer::clean_up(const AgentId& agent, const master::ControllerTurn& turn) {
  const ClusterState& state = context_.state;
  const std::string& key = agent.value();
  if (const DocumentRecord* proof = state.documents().get(document_of_absence(key))) {
    const AgentRecord* record = state.find(agent);
    const bool is_unused = record != nullptr && record->state == AgentRecord::State::gone &&
                           registry::recoveries_from(state, agent).empty();
    // The agent may have connected while the proof was being committed.
    if (is_unused || turn.master.is_connected(agent))
      return context_.commit(key, RemoveDocument{proof->name, proof->revision});
  }
  const VolumeReport* report = turn.master.volume_reports().of(agent);
  if (report == nullptr || report->staged.empty()) return;
  context_.keys.wake(key, turn.at.now + discard_pause);
  const auto active = registry::recoveries_on(state, agent);
  for (const std::uint64_t number : report->staged) {
    const auto needs_it = [&](const auto& one) {
      return std::ranges::count(registry::parts_of_recovery(*one), number,
                                &VolumeRecovery::number) > 0;
    };
    if (std::ranges::any_of(active, needs_it) || !discards_.has_room(agent)) continue;
    discards_.start(
        {.kind = admin::VolumeBackupTask::Kind::discard, .agent = {agent, {}}, .restore = number},
        {}, [](const Result<TaskRuns::Records>&) {});
  }
}

}  // namespace cluster::protection
