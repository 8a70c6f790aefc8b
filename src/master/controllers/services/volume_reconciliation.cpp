#include "master/controllers/services/volume_reconciliation.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "base/check.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/task_disk.hpp"
#include "master/restored_volumes.hpp"
#include "master/state/resumption.hpp"
#include "master/volume_generations.hpp"

namespace cluster::services {
namespace {

bool is_intact(const VolumeCopy* copy) {
  return copy != nullptr && copy->exists && copy->problem.empty() &&
         copy->identity.superseded_by == 0;
}

// Returns the local copies that may belong to the service, on registered agents.
std::map<AgentId, const VolumeCopy*> own_copies(const VolumeFacts& facts,
                                                const std::string& volume) {
  auto copies = facts.reports.copies_of(volume);
  std::erase_if(copies, [&](const auto& one) {
    const AgentRecord* agent = facts.state.find(one.first);
    return agent == nullptr || agent->state != AgentRecord::State::registered ||
           !one.second->csi.driver.empty() ||
           !may_use_volume(facts.roles, one.second->identity.role);
  });
  return copies;
}

// Reconciles the volumes of one instance, which are always on the same agent.
class InstanceVolumes {
 public:
  InstanceVolumes(std::span<VolumeHome> homes, const VolumeFacts& facts)
      : homes_(homes), facts_(facts), is_ordered_(facts.job.stages.front().settings.ordered) {}

  void reconcile() {
    for (VolumeHome& home : homes_) learn(home);
    for (VolumeHome& home : homes_) {
      const bool has_one_place = is_local(home);
      if (has_one_place) compare_copies(home);
      if (!has_one_place || !is_unconfirmed(home) || facts_.have_all_reported)
        home.forgotten_max = 0;
    }
    const bool may_give_up = std::ranges::none_of(homes_, is_disputed) &&
                             std::ranges::none_of(homes_, is_unconfirmed) &&
                             (!is_ordered_ || homes_.front().instance < facts_.instances);
    for (VolumeHome& home : homes_) {
      if (may_give_up && is_agent_gone(home)) give_up(home, "was declared gone");
      if (is_disputed(home)) home.problem = describe_dispute(home);
    }
  }

 private:
  bool is_local(const VolumeHome& home) const {
    const VolumeMount* mount = find_mount(facts_.job, home);
    return mount != nullptr && !is_external(*mount);
  }

  bool is_agent_gone(const VolumeHome& home) const {
    const AgentRecord* agent = facts_.state.find(AgentId(home.agent));
    return agent != nullptr && agent->state == AgentRecord::State::gone;
  }

  // Takes over what the volume's own agent reports.
  void learn(VolumeHome& home) const {
    const VolumeMount* mount = find_mount(facts_.job, home);
    home.problem.clear();
    if (mount == nullptr || (facts_.is_full && home.generation == 0 && home.csi.id.empty())) return;
    home.megabytes = static_cast<std::uint32_t>(disk_of_volumes({.volumes = {*mount}}));
    const AgentId agent(home.agent);
    if (facts_.reports.of(agent) == nullptr) {
      // Such an agent ignores claims. After its upgrade, it must not set aside what it has written.
      if (home.origin == VolumeOrigin::empty && facts_.is_old_agent(agent)) {
        home.origin = VolumeOrigin::current;
        home.id.clear();
      }
      // The agent may be lost right after it has reported that the chosen copy is in use.
      if (home.origin == VolumeOrigin::chosen && home.id.empty()) {
        const auto known = facts_.reports.known_copies_of(home.volume);
        if (const auto last = known.find(agent);
            last != known.end() && is_intact(last->second) &&
            last->second->identity.generation == home.generation)
          learn_local(home, last->second->identity);
      }
      return;
    }
    const VolumeCopy* copy = facts_.reports.find(agent, home.volume);
    // The agent reports a volume that has just arrived a moment later.
    if (copy == nullptr && home.origin == VolumeOrigin::chosen) return;
    const VolumeClaim claim =
        claim_of(home, *mount, role_of(facts_.job.stages.front()), facts_.roles);
    const auto admitted = admit_claim(home.volume, claim, copy == nullptr ? VolumeCopy{} : *copy);
    if (!admitted) home.problem = admitted.error().context;
    if (!admitted || copy == nullptr || !copy->exists) return;
    is_external(*mount) ? learn_external(home, *mount, *copy) : learn_local(home, copy->identity);
  }

  static void learn_external(VolumeHome& home, const VolumeMount& mount, const VolumeCopy& copy) {
    const bool has_handle = home.csi.driver == mount.csi.driver && mount.csi.id.empty();
    if (copy.csi.driver != mount.csi.driver || (has_handle && home.csi.id != copy.csi.id)) return;
    if (!copy.identity.role.empty()) home.role = copy.identity.role;
    if (!mount.csi.id.empty()) return;
    if (!has_handle) home.csi = copy.csi;
    home.csi.bytes = std::max(home.csi.bytes, copy.csi.bytes);
    if (!copy.csi.node.empty()) home.csi.node = copy.csi.node;
  }

  static void learn_local(VolumeHome& home, const VolumeIdentity& found) {
    const bool is_pending = home.origin != VolumeOrigin::current;
    if (found.id.empty() || (is_pending && found.generation < home.generation)) return;
    if (home.origin == VolumeOrigin::empty && found.id == home.id) home.note.clear();
    const bool was_restored = found.id == home.id && found.generation > home.generation;
    if (was_restored) home.note.clear();
    const std::uint64_t generation = generation_of(found, found.id);
    home.origin = generation < home.generation ? VolumeOrigin::chosen : VolumeOrigin::current;
    home.generation = std::max(home.generation, generation);
    home.id = found.id;
    home.role = found.role;
  }

  // Looks for copies on other agents that are at least as new as the recorded one.
  void compare_copies(VolumeHome& home) {
    if (facts_.reports.of(AgentId(home.rival)) != nullptr) {
      home.rival.clear();  // It is found again below, unless an operator has removed it.
      home.newest = 0;
    }
    home.newest =
        std::max(home.newest, master::saved_generation(facts_.state, facts_.reports, home));
    AgentId holder;
    const VolumeIdentity* best = nullptr;
    for (const auto& [agent, copy] : own_copies(facts_, home.volume)) {
      const VolumeIdentity& found = copy->identity;
      const bool is_home = agent.value() == home.agent;
      if (!master::may_continue_volume(facts_.state, facts_.job, home, agent, found)) continue;
      if (is_home || home.id.empty() || found.id == home.id) {
        home.newest = std::max(home.newest, found.superseded_by);
      }
      if (is_home || !is_intact(copy)) continue;
      if (best != nullptr && generation_of(found, home.id) <= generation_of(*best, home.id))
        continue;
      holder = agent;
      best = &found;
    }
    if (best != nullptr) weigh(home, holder, *best);
    if (home.newest <= home.generation) home.newest = 0;
  }

  void weigh(VolumeHome& home, const AgentId& holder, const VolumeIdentity& other) {
    const std::uint64_t generation = generation_of(other, home.id);
    if (generation == 0 || generation < std::max(home.generation, home.newest)) return;
    const AgentId agent(home.agent);
    const VolumeCopy* own = facts_.reports.find(agent, home.volume);
    const bool has_own = is_intact(own) && own->identity.id == home.id &&
                         generation_of(own->identity, home.id) == home.generation;
    const bool lacks_own =
        !has_own && (agent.empty() || is_agent_gone(home) || facts_.reports.of(agent) != nullptr);
    const bool is_newer = generation > home.generation;
    // An agent that was given up may have created the empty volume without reporting its id.
    const bool lacks_id =
        home.origin == VolumeOrigin::empty && (agent.empty() || is_agent_gone(home));
    const bool is_same_volume = other.id == home.id || home.id.empty() || lacks_id;
    const bool is_better = is_newer ? is_same_volume || lacks_own : is_same_volume && lacks_own;
    if (is_better && has_other_volumes(holder, home)) return follow(home, holder, other);
    if (is_newer || (!is_same_volume && (has_own || lacks_own))) {
      home.newest = generation;
      home.rival = holder.value();
    } else if (has_own && !is_unconfirmed(home)) {
      // Somebody has copied the agent's directory. The next generation makes that copy stale.
      begin_generation(home, VolumeOrigin::chosen);
    }
  }

  bool has_other_volumes(const AgentId& agent, const VolumeHome& except) const {
    return std::ranges::all_of(homes_, [&](const VolumeHome& home) {
      if (&home == &except || home.id.empty() || !is_local(home)) return true;
      const VolumeCopy* copy = facts_.reports.find(agent, home.volume);
      return is_intact(copy) && generation_of(copy->identity, home.id) >= home.generation;
    });
  }

  void follow(VolumeHome& home, const AgentId& holder, const VolumeIdentity& copy) {
    CLUSTER_CHECK(generation_of(copy, home.id) >= home.generation, "generations only grow",
                  home.volume);
    for (VolumeHome& one : homes_) {
      one.agent = holder.value();
      one.must_stop = true;
      if (one.rival == one.agent) one.rival.clear();
      one.note.clear();
      learn(one);
    }
    home.note =
        "its newest copy was found on agent " + holder.value() + ", so the instance runs there";
  }

  static std::string describe_dispute(const VolumeHome& home) {
    const std::string newest = std::to_string(std::max(home.newest, home.generation));
    return "the masters know generation " + std::to_string(home.generation) + ", but " +
           (home.rival.empty()
                ? "that is stale; start the agent that has generation " + newest
                : "agent " + home.rival + " has a different copy of generation " + newest) +
           "; " + volume_choice_advice(home.volume);
  }

  const std::span<VolumeHome> homes_;
  const VolumeFacts& facts_;
  const bool is_ordered_;
};

// Records volumes of which only agents know, so that their instances do not start without them.
void add_unknown_volumes(ServiceVolumes& volumes, const VolumeFacts& facts) {
  for (std::uint32_t instance = 0; instance < facts.instances; ++instance) {
    for (const std::string& name : local_volumes_of(facts.job, instance)) {
      if (find_home(volumes, instance, name) != nullptr) continue;
      VolumeHome home{.instance = instance, .volume = name};
      std::uint64_t newest = 0;
      for (const auto& [agent, copy] : own_copies(facts, name))
        newest = std::max({newest, copy->identity.generation, copy->identity.superseded_by});
      if (newest == 0) continue;
      if (master::may_have_forgotten_fork(facts.state, name)) {
        home.newest = newest;  // Nobody has given that generation up, so the instance waits for it.
        home.forgotten_max = newest + registry::generations_skipped;
      } else {
        home.generation = newest;
        home.note = "it was replaced by an empty volume, because only stale copies were left";
      }
      set_home(volumes, std::move(home));
    }
  }
}

// Returns the generations whose copies may have writes that the instance's next copy lacks.
std::set<std::uint64_t> forked_generations(const VolumeHome& before, const VolumeHome& next,
                                           const VolumeFacts& facts, bool has_backups) {
  const bool has_followed = !next.agent.empty() && next.agent != before.agent;
  if (!has_followed && !is_disputed(next)) return {};
  const std::uint64_t newest = std::max(next.generation, next.newest);
  std::set<std::uint64_t> generations;
  // Without backups, only a move can have marked the copy, and that has taken all writes along.
  const VolumeCopy* own = facts.reports.find(AgentId(before.agent), next.volume);
  if (before.id == next.id && before.generation < newest &&
      (has_backups || own == nullptr || own->identity.superseded_by == 0))
    generations.insert(before.generation);
  for (const auto& [agent, copy] : own_copies(facts, next.volume)) {
    const std::uint64_t generation = generation_of(copy->identity, next.id);
    if (is_intact(copy) && copy->identity.id == next.id && generation < newest)
      generations.insert(generation);
  }
  // An operator may go on without the newest copy, which nobody has seen.
  if (is_disputed(next) && next.rival.empty()) generations.insert(newest);
  return generations;
}

}  // namespace

ServiceVolumes reconcile_volumes(ServiceVolumes volumes, const VolumeFacts& facts) {
  if (facts.job.stages.front().settings.ordered) add_unknown_volumes(volumes, facts);
  std::vector<VolumeHome>& homes = volumes.homes;
  for (auto first = homes.begin(); first != homes.end();) {
    const auto end =
        std::ranges::upper_bound(first, homes.end(), first->instance, {}, &VolumeHome::instance);
    InstanceVolumes({first, end}, facts).reconcile();
    first = end;
  }
  if (!homes.empty()) volumes.service = facts.job.service;
  return volumes;
}

std::optional<SetDocument> record_forks(const ServiceVolumes& stored, const ServiceVolumes& next,
                                        const VolumeFacts& facts) {
  const VolumeHome unknown;
  for (const VolumeHome& home : next.homes) {
    const VolumeHome* known = find_home(stored, home.instance, home.volume);
    const VolumeHome& before = known == nullptr ? unknown : *known;
    if (before == home || home.id.empty() ||
        !master::may_have_forgotten_fork(facts.state, home.volume))
      continue;
    const auto record = [&](VolumeBackupHistory& history) {
      const bool has_backups =
          !history.backups.empty() || !facts.reports.backup_holders_of(home.volume).empty();
      const auto generations = forked_generations(before, home, facts, has_backups);
      if (!generations.empty() && history.volume.empty()) {
        history = {.volume = home.volume,
                   .identity = {.id = home.id, .generation = home.generation, .role = home.role},
                   .agent = home.agent,
                   .service = next.service,
                   .instance = home.instance};
      }
      for (const std::uint64_t generation : generations)
        master::add_undated_fork(history, generation);
      if (!is_disputed(home))
        std::erase(history.notes.forks,
                   VolumeFork{.replaced = home.generation, .generation = home.generation + 1});
    };
    auto change =
        documents::volume_backups.update(facts.state, key_of_backups(home.volume, home.id), record);
    if (change) return change;
  }
  return std::nullopt;
}

std::vector<StaleCopy> find_stale_copies(const ServiceVolumes& volumes, const VolumeFacts& facts) {
  std::vector<StaleCopy> stale;
  const bool is_ordered = facts.job.stages.front().settings.ordered;
  for (const VolumeHome& home : volumes.homes) {
    if (is_disputed(home) || find_mount(facts.job, home) == nullptr) continue;
    for (const auto& [agent, copy] : own_copies(facts, home.volume)) {
      const VolumeIdentity& found = copy->identity;
      const bool is_older =
          std::max(generation_of(found, home.id), found.superseded_by) < home.generation;
      if (!is_older || !copy->exists || agent.value() == home.agent) continue;
      const bool is_continued =
          !home.id.empty() && found.id == home.id && home.origin == VolumeOrigin::current;
      if (!is_ordered && !is_continued) continue;
      // A copy that is just arriving gets its generation when the instance starts on it.
      const VolumeMove* move = move_under_way(volumes, home.instance);
      if (move != nullptr && move->to == agent.value() && found.generation == 0) continue;
      stale.push_back({.agent = agent, .volume = home.volume, .generation = home.generation});
    }
  }
  return stale;
}

}  // namespace cluster::services
