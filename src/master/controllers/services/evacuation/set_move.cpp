#include "master/controllers/services/evacuation/set_move.hpp"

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

constexpr std::ptrdiff_t copying_sets_max = 4;   // For each source.
constexpr std::ptrdiff_t open_requests_max = 8;  // For each set.

class SetMove {
 public:
  SetMove(EvacuationRound& round, VolumeSet& set, const SurveyedSet* surveyed, LiveSet& live)
      : round_(round), facts_(round.facts), set_(set), surveyed_(surveyed), live_(live) {}

  bool advance() {
    if (live_.number != set_.number || live_.step != set_.step) {
      live_ = {.number = set_.number,
               .step = set_.step,
               .copy_began = facts_.at.now,
               .avoided_until = std::move(live_.avoided_until),
               .pause = live_.pause};
    }
    if (surveyed_ != nullptr && set_.step <= Step::copying) set_.demand = surveyed_->set.demand;
    if (std::string problem = why_over(); !problem.empty()) {
      fail(std::move(problem));
      return false;
    }
    switch (set_.step) {
      case Step::waiting: begin(); break;
      case Step::discarding: discard(); break;
      case Step::copying: copy(); break;
      case Step::stopping: stop(); break;
      case Step::finishing: finish(); break;
      case Step::arriving: arrive(); break;
      case Step::switching: relocate(); break;
      case Step::retiring: return retire();
    }
    return false;
  }

 private:
  using Step = VolumeSetStep;
  using Action = wire::VolumeAction;

  AgentId target() const { return AgentId(set_.to); }
  bool is_gone(const AgentId& id) const {
    const AgentRecord* agent = facts_.state.find(id);
    return agent == nullptr || agent->state == AgentRecord::State::gone;
  }
  std::vector<const TaskRecord*> tasks() const {
    return tasks_of_set(facts_.state, round_.from, set_);
  }

  // Says why the move has to be given up; empty if it goes on.
  std::string why_over() const {
    if (set_.step < Step::copying || set_.step > Step::arriving) return {};
    if (set_.is_committed()) {
      if (is_gone(target())) return absence_of(facts_.state, set_.to);
      const bool is_lost = live_.failure && (live_.failure->code == Errc::not_found ||
                                             live_.failure->code == Errc::cancelled);
      return is_lost ? live_.failure->context : "";
    }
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
    return live_.failure ? live_.failure->context : surveyed_->obstacle;
  }

  void enter(Step step) {
    set_.step = step;
    set_.problem.clear();
  }

  void fail(std::string problem) {
    round_.logger.warning("volumes not moved", "what", title_of(set_), "from", round_.from, "why",
                          problem);
    if (live_.failure) {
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
      return enter(Step::switching);  // The next task of an idle group may start anywhere.
    Result<std::optional<VolumeSet>> forgotten = std::optional<VolumeSet>();
    if (!is_being_replaced()) forgotten = find_forgotten_move(facts_, round_.from, set_);
    if (forgotten && *forgotten) {
      set_ = **forgotten;
      return;
    }
    std::string obstacle = forgotten ? surveyed_->obstacle : forgotten.error().context;
    if (!absence_of(facts_.state, round_.from.value()).empty() || !facts_.has_reported(round_.from))
      obstacle = "its agent is not connected, or needs an upgrade";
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
    if (facts_.at.now < live_.copy_began)
      return round_.wake_after(live_.copy_began - facts_.at.now);
    live_.copy_began = facts_.at.now + facts_.tuning.refusal_interval;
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
    enter(Step::copying);
  }

  SetTarget find_target(const std::set<AgentId>& avoided = {}) const {
    return find_set_target(facts_, round_.users, round_.planned, round_.from, set_,
                           surveyed_->members, avoided);
  }

  // If the source has died, the unfinished copy may be all that is left, so it is kept.
  void discard() {
    const bool can_discard = absence_of(facts_.state, set_.to).empty() && !live_.failure &&
                             absence_of(facts_.state, round_.from.value()).empty();
    if (can_discard && !has_done(Action::discard)) return;
    if (can_discard && !set_.identities.empty() && !has_done(Action::supersede)) return;
    set_.identities.clear();
    set_.step = Step::waiting;
    set_.to.clear();
  }

  void copy() {
    if (!has_done(Action::fetch) || !has_both_reports()) return;
    if (!can_spare_set(facts_, round_.users, round_.planned, round_.from, set_)) {
      set_.problem = "too few other instances of a service that uses it are ready";
      return round_.wake_after(facts_.tuning.silence_interval);
    }
    // The tasks will stand still for what they have written since the last copy began.
    if (facts_.at.now - live_.copy_began > facts_.tuning.copy_short && !tasks().empty() &&
        live_.copies < facts_.tuning.copies_max) {
      live_.requests.clear();
      live_.copies += 1;
      live_.copy_began = facts_.at.now;
      return round_.wake_after({});
    }
    SetTarget found = find_target();
    found.agent.empty() ? fail(std::move(found.problem)) : enter(Step::stopping);
  }

  // Returns true if no task is left. Otherwise it kills the next ones.
  bool has_stopped() {
    const std::vector<const TaskRecord*> open = tasks();
    for (const TaskKey& key : next_to_stop(facts_.state, round_.users, open))
      round_.propose(KillTask{key});
    return open.empty();
  }

  void stop() {
    if (!has_stopped()) return;
    if (facts_.news.may_have_strays && facts_.news.may_have_strays(round_.from))
      return round_.wake_after(facts_.tuning.silence_interval);
    enter(Step::finishing);
  }

  void finish() {
    if (!tasks().empty()) return fail("a task has started meanwhile");
    if (!has_done(Action::fetch_rest) || !has_both_reports()) return;
    if (is_occupied(facts_, round_.planned, set_, target()))
      return fail("agent " + set_.to + " has got another volume of the same name");
    set_.identities = next_identities(facts_, round_.users, round_.from, set_);
    enter(Step::arriving);
  }

  void arrive() {
    if (has_done(Action::adopt) && has_done(Action::identify)) return enter(Step::switching);
    if (!live_.failure) return;
    set_.problem = live_.failure->context + "; if it is lost, use `cluster agents gone`";
  }

  void relocate() {
    if (!has_stopped()) return;  // A forgotten move has skipped the step `stopping`.
    auto change = next_relocation(facts_, round_.users, round_.from, set_);
    if (change) {
      if (!std::exchange(round_.has_relocated, true)) round_.propose(*std::move(change));
      return;
    }
    round_.logger.info("volumes moved", "what", title_of(set_), "from", round_.from, "to", set_.to);
    enter(Step::retiring);
  }

  // The set stays until the report shows the marks, so that it is not listed again.
  bool retire() {
    if (is_gone(round_.from) || is_gone(target())) return true;
    if (live_.failure) set_.problem = live_.failure->context;
    return has_done(Action::supersede) && facts_.has_reported(round_.from) &&
           std::ranges::none_of(set_.identities, [&](const auto& one) {
             const VolumeCopy* copy = facts_.copy_on(round_.from, one.first);
             return copy != nullptr && copy->exists && copy->identity.superseded_by == 0 &&
                    copy->identity.generation < one.second.generation;
           });
  }

  bool has_both_reports() const {
    return facts_.has_reported(round_.from) && facts_.has_reported(target());
  }

  // Returns true if this was done with all volumes. Otherwise it sends the requests that are due.
  bool has_done(Action action) {
    auto& requests = live_.requests[action];
    auto open = std::ranges::count_if(requests, [](const auto& one) { return one.second.is_open; });
    bool is_done = true;
    for (const std::string& volume : set_.volumes) {
      LiveSet::Request& request = requests[volume];
      is_done = is_done && request.is_done;
      if (request.is_done || request.is_open || open >= open_requests_max) continue;
      if (facts_.at.now < request.retry_at) {
        round_.wake_after(request.retry_at - facts_.at.now);
        continue;
      }
      ++open;
      request.is_open = true;
      request.agent = set_.step == Step::retiring ? round_.from : target();
      request.change = request_for(action, volume);
      round_.effects.volume_requests.push_back(
          {.service = document_of_evacuation(round_.from),
           .agent = request.agent,
           .endpoint = facts_.state.find(request.agent)->endpoint,
           .change = request.change});
    }
    return is_done;
  }

  wire::ChangeVolume request_for(Action action, const std::string& volume) const {
    const auto known = set_.identities.find(volume);
    const VolumeIdentity identity =
        known == set_.identities.end() ? VolumeIdentity() : known->second;
    // Copies that a failed move has adopted have no generation yet, so the first one replaces them.
    if (action == Action::supersede)
      return {volume, action, set_.step == Step::retiring ? identity.generation : 1};
    if (action == Action::identify) return {volume, action, set_.number, to_json(identity)};
    const AgentRecord* source = facts_.state.find(round_.from);
    return {.name = volume,
            .action = action,
            .move = set_.number,
            .other = source == nullptr ? "" : to_string(source->endpoint),
            .wait = volume_answer_wait,
            .other_agent = round_.from.value()};
  }

  EvacuationRound& round_;
  const EvacuationFacts& facts_;
  VolumeSet& set_;
  const SurveyedSet* const surveyed_;
  LiveSet& live_;
};

}  // namespace

bool advance_set(EvacuationRound& round, VolumeSet& set, const SurveyedSet* surveyed,
                 LiveSet& live) {
  return SetMove(round, set, surveyed, live).advance();
}

}  // namespace cluster::services
