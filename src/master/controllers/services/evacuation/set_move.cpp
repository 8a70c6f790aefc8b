#include "master/controllers/services/evacuation/set_move.hpp"

#include <array>
#include <cstddef>
#include <optional>
#include <set>
#include <string>

#include "base/check.hpp"
#include "master/controllers/services/evacuation/handover.hpp"
#include "master/controllers/services/evacuation/targets.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/state/resumption.hpp"
#include "master/state/volume_sets.hpp"

namespace cluster::services {
namespace {

constexpr std::ptrdiff_t copying_sets_max = 4;  // For each source.
// The stored form of each `admin::MovePhase`.
constexpr std::array set_steps{VolumeSetStep::copying,    VolumeSetStep::stopping,
                               VolumeSetStep::finishing,  VolumeSetStep::arriving,
                               VolumeSetStep::switching,  VolumeSetStep::retiring,
                               VolumeSetStep::discarding, VolumeSetStep::waiting};
static_assert(set_steps.size() == static_cast<std::size_t>(admin::MovePhase::ended) + 1);

class SetMove final : private admin::MoveOwner {
 public:
  SetMove(EvacuationRound& round, VolumeSet& set, const SurveyedSet* surveyed, LiveSet& live)
      : round_(round), facts_(round.facts), set_(set), surveyed_(surveyed), live_(live) {}

  bool advance() {
    if (surveyed_ != nullptr && set_.step <= Step::copying) set_.demand = surveyed_->set.demand;
    const Step stored = set_.step;
    if (stored == Step::waiting) {
      begin();
      return false;
    }
    const Time retry_at = live_.machine.advance(*this, facts_.tuning.move_limits(), facts_.at.now);
    round_.next = std::min(round_.next, retry_at);
    const std::optional<Error>& failure = live_.machine.failure();
    if (failure && set_.step == stored && set_.is_committed()) {
      set_.problem = failure->context;
      if (stored == Step::arriving) set_.problem += "; if it is lost, use `cluster agents gone`";
    }
    return has_left_;
  }

 private:
  using Step = VolumeSetStep;
  using Phase = admin::MovePhase;

  AgentId target() const { return AgentId(set_.to); }
  bool is_gone(const AgentId& id) const {
    const AgentRecord* agent = facts_.state.find(id);
    return agent == nullptr || agent->state == AgentRecord::State::gone;
  }
  std::vector<const TaskRecord*> tasks() const {
    return tasks_of_set(facts_.state, round_.from, set_);
  }

  admin::Move describe() const override {
    admin::Move move{
        .number = set_.number,
        .phase = static_cast<Phase>(std::ranges::find(set_steps, set_.step) - set_steps.begin()),
        .commits_before_adoption = true,
        .has_both_agents = absence_of(facts_.state, set_.to).empty() &&
                           absence_of(facts_.state, round_.from.value()).empty(),
        .obstacle = find_obstacle(),
        .target_loss = is_gone(target()) ? absence_of(facts_.state, set_.to) : ""};
    const AgentRecord* source = facts_.state.find(round_.from);
    for (const std::string& name : set_.volumes) {
      admin::MovedVolume volume{.name = name, .from = round_.from, .to = target()};
      if (source != nullptr) volume.from_address = to_string(source->endpoint);
      if (const auto known = set_.identities.find(name); known != set_.identities.end()) {
        volume.identity = known->second;
        volume.generation = known->second.generation;
      }
      move.volumes.push_back(std::move(volume));
    }
    return move;
  }

  std::string find_obstacle() const {
    // The target would confirm steps that it took long ago, when the source had other data.
    if (std::min(set_.number, round_.revision) < registry::restored_at(facts_.state))
      return "the masters were restored from a backup";
    for (const std::string& agent : {round_.from.value(), set_.to}) {
      if (std::string why = absence_of(facts_.state, agent); !why.empty()) return why;
    }
    const AgentRecord* source = facts_.state.find(round_.from);
    if (!registry::moves_volume_sets(source) || !is_leaving(*source)) return "it was cancelled";
    if (facts_.state.find(target())->service != AgentRecord::Service::active)
      return "agent " + set_.to + " is not in service";
    if (surveyed_ == nullptr) return "a job uses it together with further volumes";
    return surveyed_->obstacle;
  }

  void store(Step step) {
    set_.step = step;
    set_.problem.clear();
  }

  void give_up(std::string problem) override {
    round_.logger.warning("volumes not moved", "what", title_of(set_), "from", round_.from, "why",
                          problem);
    live_.search_at = {};
    if (live_.machine.failure()) {
      const Duration first = facts_.tuning.move_pause;
      live_.pause = std::clamp(2 * live_.pause, first, 32 * first);
      live_.avoided_until[target()] = facts_.at.now + live_.pause;
    }
    set_.step = Step::discarding;
    set_.problem = std::move(problem);
  }

  void begin() {
    CLUSTER_CHECK(surveyed_ != nullptr, "a waiting set comes from the survey", title_of(set_));
    if (!is_leaving(*facts_.state.find(round_.from)) || is_queued()) return;
    if (set_.volumes.empty() && set_.external.empty() && surveyed_->members.empty() &&
        tasks().empty())
      return store(Step::switching);  // The next task of an idle group may start anywhere.
    Result<std::optional<VolumeSet>> forgotten = std::optional<VolumeSet>();
    if (!is_being_replaced()) forgotten = find_forgotten_move(facts_, round_.from, set_);
    if (forgotten && *forgotten) {
      set_ = **forgotten;
      return;
    }
    std::string obstacle = forgotten ? surveyed_->obstacle : forgotten.error().context;
    if (!absence_of(facts_.state, round_.from.value()).empty() || !facts_.has_reported(round_.from))
      obstacle = "its agent is not connected";
    if (obstacle.empty()) return choose_target();
    set_.problem = std::move(obstacle);
    set_.demand = {.services = set_.demand.services};  // No new machine would help.
  }

  // True if a move is bringing one of the volumes here, so that its source may still look newer.
  bool is_being_replaced() const {
    const jobs::TaskTies own{.volumes = set_.volumes};
    return std::ranges::any_of(round_.planned, [&](const auto& source) {
      return std::ranges::any_of(source.second.sets, [&](const VolumeSet& other) {
        return other.is_committed() && other.to == round_.from.value() && own.touches(other);
      });
    });
  }

  // A failed move may have had some of the same volumes. Sets that only wait for other instances
  // take no turn, because those may belong to a set that has not begun.
  bool is_queued() const {
    const auto is_copying = [](const VolumeSet& one) {
      return one.step == Step::copying && one.problem.empty();
    };
    return std::ranges::count(round_.sets(), Step::discarding, &VolumeSet::step) > 0 ||
           std::ranges::count_if(round_.sets(), is_copying) >= copying_sets_max;
  }

  // A search reads all agents and reservations, so a fruitless one delays the copy for a moment.
  void choose_target() {
    if (facts_.at.now < live_.search_at) return round_.wake_after(live_.search_at - facts_.at.now);
    live_.search_at = facts_.at.now + facts_.tuning.refusal_interval;
    std::set<AgentId> avoided;
    for (const auto& [agent, until] : live_.avoided_until) {
      if (until > facts_.at.now) avoided.insert(agent);
    }
    SetTarget found = find_target(avoided);
    set_.occupied = std::move(found.occupied);
    if (found.agent.empty()) {
      if (avoided.empty()) set_.problem = std::move(found.problem);
      return;
    }
    const master::VolumeReports* reports = facts_.news.volumes;
    const std::uint64_t latest = reports == nullptr ? 0 : reports->of(found.agent)->last_move;
    set_.number = std::max({facts_.state.applied().value(), set_.number + 1, latest + 1});
    set_.to = found.agent.value();
    store(Step::copying);
  }

  SetTarget find_target(const std::set<AgentId>& avoided = {}) const {
    return find_set_target(facts_, round_.users, round_.planned, round_.from, set_,
                           surveyed_->members, avoided);
  }

  bool prepare(Phase phase) override {
    if (phase == Phase::finishing && !tasks().empty()) {
      give_up("a task has started meanwhile");
      return false;
    }
    has_left_ = phase == Phase::retiring && (is_gone(round_.from) || is_gone(target()));
    return !has_left_;
  }

  admin::StopPermission may_stop() override {
    using enum admin::StopPermission;
    if (!has_both_reports()) return not_yet;
    if (can_spare_set(facts_, round_.users, round_.planned, round_.from, set_))
      return tasks().empty() ? at_once : after_small_pass;
    set_.problem = "too few other instances of a service that uses it are ready";
    round_.wake_after(facts_.tuning.silence_interval);
    return not_yet;
  }

  // Returns true if no task is left. Otherwise it kills the next ones.
  bool has_stopped() {
    const std::vector<const TaskRecord*> open = tasks();
    for (const TaskKey& key : next_to_stop(facts_.state, round_.users, open))
      round_.propose(KillTask{key});
    return open.empty();
  }

  bool stop_tasks() override {
    if (!has_stopped()) return false;
    if (!facts_.news.may_have_strays || !facts_.news.may_have_strays(round_.from)) return true;
    round_.wake_after(facts_.tuning.silence_interval);
    return false;
  }

  bool switch_homes() override {
    if (!has_stopped()) return false;  // A forgotten move has skipped the step `stopping`.
    auto change = next_relocation(facts_, round_.users, round_.from, set_);
    if (change) {
      if (!std::exchange(round_.has_relocated, true)) round_.propose(*std::move(change));
      return false;
    }
    round_.logger.info("volumes moved", "what", title_of(set_), "from", round_.from, "to", set_.to);
    return true;
  }

  bool enter(Phase phase) override {
    if (phase == Phase::stopping) {
      SetTarget found = find_target();  // Other tasks may have taken the room meanwhile.
      found.agent.empty() ? give_up(std::move(found.problem)) : store(Step::stopping);
    } else if (phase == Phase::adopting) {
      commit();
    } else if (phase != Phase::ended) {
      store(set_steps.at(static_cast<std::size_t>(phase)));
    } else if (set_.step == Step::retiring) {
      has_left_ = are_marks_reported();
    } else {
      set_.identities.clear();
      set_.step = Step::waiting;
      set_.to.clear();
    }
    return false;
  }

  void commit() {
    if (!has_both_reports()) return;
    if (is_occupied(facts_, round_.planned, set_, target()))
      return give_up("agent " + set_.to + " has got another volume of the same name");
    set_.identities = next_identities(facts_, round_.users, round_.from, set_);
    store(Step::arriving);
  }

  // The set stays until the report shows the marks, so that it is not listed again.
  bool are_marks_reported() const {
    return facts_.has_reported(round_.from) &&
           std::ranges::none_of(set_.identities, [&](const auto& one) {
             const VolumeCopy* copy = facts_.copy_on(round_.from, one.first);
             return copy != nullptr && copy->exists && copy->identity.superseded_by == 0 &&
                    copy->identity.generation < one.second.generation;
           });
  }

  bool has_both_reports() const {
    return facts_.has_reported(round_.from) && facts_.has_reported(target());
  }

  void send(const std::vector<admin::MoveRequest>& requests) override {
    for (const auto& [agent, change] : requests) {
      round_.effects.volume_requests.push_back({.service = document_of_evacuation(round_.from),
                                                .agent = agent,
                                                .endpoint = facts_.state.find(agent)->endpoint,
                                                .change = change});
    }
  }

  EvacuationRound& round_;
  const EvacuationFacts& facts_;
  VolumeSet& set_;
  const SurveyedSet* const surveyed_;
  LiveSet& live_;
  bool has_left_ = false;
};

}  // namespace

bool advance_set(EvacuationRound& round, VolumeSet& set, const SurveyedSet* surveyed,
                 LiveSet& live) {
  return SetMove(round, set, surveyed, live).advance();
}

}  // namespace cluster::services
