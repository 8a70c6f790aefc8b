// A master's core, the registry below it, and the messages to its sessions. Proposed commands wait
// until the test applies them, so that the time between can be tested.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "api/wire/spec_codec.hpp"
#include "master/core.hpp"
#include "tests/catch.hpp"

namespace cluster::master::test {

using namespace std::chrono_literals;

inline Resources resources(std::string_view text) { return Resources::parse(text).value(); }

inline TaskSpec task_spec(std::string id, std::string_view what = "cpus:1;mem:100") {
  TaskSpec spec;
  spec.id = TaskId(std::move(id));
  spec.name = "test";
  spec.command.argv = {"/bin/true"};
  spec.resources = resources(what);
  return spec;
}

class World {
 public:
  // A leader raises the format first. Only tests of old entries ask for an earlier one.
  explicit World(std::uint32_t format = registry::format_oldest_served) {
    position = position.next();
    const bool is_served = format == registry::format_oldest_served;
    state.apply(position, is_served ? state.raise_to_served() : RaiseFormat{format, "test"});
    options.self = NodeId(1);
    options.cluster = ClusterUid(77);
    options.members = {{NodeId(1), {"127.0.0.1", 5001}}, {NodeId(2), {"127.0.0.1", 5002}}};
    lead();
  }

  // Starts a new leader on the current state. Commands that the old one proposed but that were not
  // applied are lost.
  void lead() {
    proposed.clear();
    open_sessions.clear();
    // The next leader is another member, which has seen the same entries.
    const Absences absences = core ? core->absences() : Absences();
    core.reset();
    core = std::make_unique<Core>(state, options, Logger(), ++term, at, Counters{}, absences);
  }

  SessionId open(Lane lane, SessionPeer peer = {}) {
    const SessionId id(++last_session);
    open_sessions.insert(id);
    core->opened(at, id, lane, std::move(peer));
    return id;
  }

  template <class Message>
  void say(SessionId id, Message message) {
    if (!open_sessions.contains(id)) return;
    Effects effects;
    core->on(at, id, message, effects);
    perform(effects);
  }
  void agent_says(SessionId id, wire::AgentMessage message) { say(id, std::move(message)); }
  void scheduler_says(SessionId id, wire::SchedulerMessage message) { say(id, std::move(message)); }

  void hang_up(SessionId id) {
    if (open_sessions.erase(id) == 0) return;
    Effects effects;
    core->closed(at, id, effects);
    perform(effects);
  }

  void apply_one() {
    const Propose next = std::move(proposed.front());
    proposed.pop_front();
    apply(next);
  }
  void apply(const ClusterCommand& command) { apply(Propose{command}); }
  void apply(const Propose& proposal) {
    position = position.next();
    last_events = state.apply(position, proposal.command);
    Effects effects;
    core->applied(at, last_events, effects);
    perform(effects);
    if (!proposal.on_result) return;
    Effects then;
    proposal.on_result(at, result_of(last_events), then);
    perform(then);
  }
  void apply_all() {
    while (!proposed.empty()) apply_one();
  }

  // Lets time pass and wakes the core whenever it requests it.
  void advance(Duration duration) {
    const Time end = at.now + duration;
    while (core->deadline() <= end) {
      move_to(std::max(at.now, core->deadline()));
      const Time before = core->deadline();
      Effects effects;
      core->wake(at, effects);
      perform(effects);
      CHECK(core->deadline() > std::min(before, at.now));
      REQUIRE(core->deadline() > at.now);
    }
    move_to(end);
  }

  // Returns the messages of one kind that the session got since the last call.
  template <class Message>
  std::vector<Message> heard(SessionId id) {
    std::vector<Message> found;
    std::erase_if(inbox[id], [&](const AnyMessage& message) {
      return std::visit([&](const auto& lane) { return take(lane, found); }, message);
    });
    return found;
  }

  template <class Command>
  std::vector<Command> proposals() const {
    std::vector<Command> found;
    for (const Propose& proposal : proposed) {
      if (const auto* one = std::get_if<Command>(&proposal.command)) found.push_back(*one);
    }
    return found;
  }

  bool is_open(SessionId id) const { return open_sessions.contains(id); }

  void perform(const Effects& effects) {
    for (const Action& action : effects.actions) {
      if (const auto* send = std::get_if<Send>(&action)) {
        check_is_committed(send->message);
        if (is_open(send->session)) inbox[send->session].push_back(send->message);
      } else if (const auto* close = std::get_if<Close>(&action)) {
        open_sessions.erase(close->session);
      } else {
        proposed.push_back(std::get<Propose>(action));
      }
    }
  }

  // Message sequences with which most tests begin.

  wire::RegisterAgentRequest description(std::string id, std::string_view total) const {
    return {.agent = AgentId(std::move(id)),
            .cluster = options.cluster,
            .hostname = "host",
            .endpoint = {"127.0.0.1", 6000},
            .total = resources(total),
            .isolation = "none",
            .accepts_home = true};
  }
  SessionId agent(std::string id, std::string_view total = "cpus:4;mem:1000",
                  std::vector<wire::AgentTask> tasks = {}) {
    const SessionId session = open(Lane::agent);
    auto request = description(std::move(id), total);
    request.tasks = std::move(tasks);
    agent_says(session, request);
    apply_all();
    return session;
  }
  SessionId framework(std::string id = "f", Duration failover_timeout = 1min) {
    const SessionId session = open(Lane::scheduler);
    scheduler_says(session, wire::Subscribe{.framework = FrameworkId(std::move(id)),
                                            .name = "test",
                                            .failover_timeout = failover_timeout});
    apply_all();
    return session;
  }
  std::vector<wire::Offer> offers(SessionId session) {
    advance(10ms);
    std::vector<wire::Offer> all;
    for (auto& batch : heard<wire::Offers>(session)) {
      all.insert(all.end(), batch.offers.begin(), batch.offers.end());
    }
    return all;
  }
  void accept(SessionId session, OfferId offer, std::vector<TaskSpec> specs, Duration refuse = 0s) {
    wire::Accept call{.offers = {offer}, .refuse = refuse};
    for (const TaskSpec& spec : specs) call.tasks.push_back(wire::encode(spec));
    scheduler_says(session, call);
  }
  // Launches tasks in the next round, as the job scheduler does. Returns those that were refused.
  std::vector<std::string> claim(const std::string& agent_id, const std::vector<TaskSpec>& specs) {
    std::vector<std::string> refused;
    bool is_done = false;
    core->set_first([&](Timestamp now, Effects& effects) {
      if (std::exchange(is_done, true)) return;
      for (const TaskSpec& spec : specs) {
        const AgentId where(agent_id);
        const auto refusal =
            core->allocator().claim({jobs_framework(), where, spec.resources, Account()});
        if (refusal) refused.push_back(refusal->why);
        if (!refusal) core->launch_claimed(now, jobs_framework(), where, spec, Account(), effects);
      }
    });
    Effects effects;
    core->request_round(at, effects);
    perform(effects);
    advance(10ms);
    core->set_first({});
    return refused;
  }
  // An agent and a framework with a running task "t" on it.
  struct Running {
    SessionId agent;
    SessionId framework;
  };
  Running running() {
    const SessionId its_agent = agent("a");
    const SessionId its_framework = framework();
    accept(its_framework, offers(its_framework).at(0).id, {task_spec("t")});
    apply_all();
    return {its_agent, its_framework};
  }
  void update(SessionId session, TaskState update_state, std::uint64_t sequence,
              std::string task = "t", std::string of = "f") {
    agent_says(session,
               wire::AgentUpdate{FrameworkId(std::move(of)), status(task, update_state, sequence)});
  }
  static TaskStatus status(std::string task, TaskState its_state, std::uint64_t sequence) {
    return TaskStatus{.task = TaskId(std::move(task)), .state = its_state, .sequence = sequence};
  }

  MasterOptions options;
  ClusterState state;
  Position position;
  std::uint64_t term = 0;
  Timestamp at{Time(1h), WallTime(1000h)};
  std::unique_ptr<Core> core;
  std::deque<Propose> proposed;
  std::vector<ClusterEvent> last_events;  // Of the command that was applied last.
  std::set<SessionId> open_sessions;
  std::map<SessionId, std::vector<AnyMessage>> inbox;
  std::uint64_t last_session = 0;

 private:
  void move_to(Time now) {
    at.wall += std::chrono::duration_cast<std::chrono::milliseconds>(now - at.now);
    at.now = now;
  }

  // Checked in every test: no agent is told to launch a task before the launch is committed.
  void check_is_committed(const AnyMessage& message) const {
    const auto* to_agent = std::get_if<wire::AgentMessage>(&message);
    const auto* run = to_agent ? to_agent->get_if<wire::RunTask>() : nullptr;
    if (run) REQUIRE(state.find(TaskKey{run->framework, run->task}));
  }

  template <class Variant, class Message>
  static bool take(const Variant& body, std::vector<Message>& found) {
    return body.visit([&](const auto& one) {
      constexpr bool is_asked = std::is_same_v<std::decay_t<decltype(one)>, Message>;
      if constexpr (is_asked) found.push_back(one);
      return is_asked;
    });
  }
};

}  // namespace cluster::master::test
