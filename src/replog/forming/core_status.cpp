// Describes the progress of forming for people and programs.
#include <algorithm>

#include "replog/forming/core.hpp"

namespace cluster::forming {

// Returns why the node at an address can't take part yet; empty if nothing is wrong.
std::string Core::problem_of(Time now, const Endpoint& endpoint, const Place& place) const {
  if (!place.problem.empty()) return place.problem;
  if (!is_fresh(now, place.answered_at)) return "has not answered yet";
  auto own = places_.find(place.leads_to);
  if (own == places_.end() || own->first == endpoint || own->second.problem.empty()) return {};
  return "says that it is reached at " + to_string(own->first) + ": " + own->second.problem;
}

void Core::list_missing(Time now, FormingStatus& status) const {
  for (const auto& [endpoint, place] : places_) {
    const bool is_founder = note_.plan.find(endpoint) != nullptr;
    if (place.is_self || endpoint == options_.endpoint || agreed_.contains(endpoint)) continue;
    if (note_.plan ? !is_founder : !place.is_discovered) continue;
    std::string problem = problem_of(now, endpoint, place);
    if (!problem.empty()) status.missing.push_back({endpoint, std::move(problem)});
  }
}

// Returns what to do about missing nodes: start them, or correct the configuration of one that is
// running.
std::string Core::advice_for(const FormingStatus& status) const {
  std::string to_start, to_correct;
  for (const auto& missing : status.missing) {
    auto place = places_.find(missing.endpoint);
    const bool is_running = place != places_.end() && place->second.is_running;
    std::string& list = is_running ? to_correct : to_start;
    list += (list.empty() ? "" : ", ") + to_string(missing.endpoint);
  }
  std::string advice = to_start.empty() ? "" : "start the node at " + to_start;
  if (!to_correct.empty()) {
    advice += (advice.empty() ? "" : "; ") + std::string("the node at ") + to_correct +
              " is running: give it and this one the same configuration";
  }
  if (misses_own_address()) {
    advice += (advice.empty() ? "" : "; ") + std::string("add ") + to_string(options_.endpoint) +
              " to the discovery, which does not name this node's own address";
  }
  return advice;
}

// True once every address of the discovery was asked and none of them leads to this node. The node
// still finds the others, but nodes that start later can't find it.
bool Core::misses_own_address() const {
  if (options_.endpoint.host.empty()) return false;
  bool is_any_discovered = false;
  for (const auto& [endpoint, place] : places_) {
    if (!place.is_discovered) continue;
    const bool was_asked = place.answered_at != Time{} || !place.problem.empty();
    if (!was_asked || place.is_self || endpoint == options_.endpoint) return false;
    is_any_discovered = true;
  }
  return is_any_discovered;
}

FormingStatus Core::status(Time now) const {
  FormingStatus status{.expected = options_.founders, .seen = 1, .missing = {}, .advice = trouble_};
  if (note_.is_done()) {
    status.stage = FormingStatus::Stage::formed;
    status.seen = status.expected;
    return status;
  }
  for (const Other* other : present(now)) {
    if (other->here.stage == Stage::member) status.stage = FormingStatus::Stage::joining;
    status.seen += !note_.plan && other->here.founders == options_.founders ? 1 : 0;
  }
  list_missing(now, status);
  if (note_.plan) {
    status.stage = FormingStatus::Stage::agreeing;
    status.seen = 1 + agreed_.size();
    if (status.advice.empty() && !status.missing.empty()) {
      status.advice =
          "it was agreed on as a founder: bring it back. If it is lost for good, empty the "
          "directories of all founders and start them again; there is nothing in them yet";
    }
  }
  status.seen = std::min(status.seen, status.expected);
  bool is_lost = options_.endpoint.host.empty() && status.advice.empty();
  if (is_lost) {
    status.advice =
        "no address of the discovery leads to this machine; say by which one others reach it "
        "(FormingOptions::advertise)";
  }
  if (is_fresh(now, twin_heard_at_)) {
    status.advice = "another machine says too that it is reached at " +
                    to_string(options_.endpoint) +
                    "; give each an address of its own (LogOptions::listen)";
  }
  if (status.advice.empty()) status.advice = advice_for(status);
  return status;
}

}  // namespace cluster::forming
