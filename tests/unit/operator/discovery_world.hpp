// A leader's discovery, two mirrors and the agents' real followers, on a network that a test
// controls.
#pragma once

#include <algorithm>
#include <array>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/network/dns/instance_follower.hpp"
#include "api/model/project.hpp"
#include "base/random.hpp"
#include "master/operator/changes/instance_waits.hpp"
#include "master/operator/mirror/discovery_mirror.hpp"
#include "master/state/task_network.hpp"
#include "tests/catch.hpp"

namespace cluster::operators {

// A host that has only a clock and alarms.
class AlarmHost final : public runtime::Host {
 public:
  Time now() const override { return time; }
  WallTime wall_now() const override { return {}; }
  void post(Callback) override { std::abort(); }
  bool on_node_thread() const override { return true; }
  void post_disk(Callback) override { std::abort(); }
  void post_background(Callback) override { std::abort(); }
  const std::shared_ptr<Executor>& delivery() const override { return none_; }
  runtime::Transport& transport() override { std::abort(); }
  const Logger& logger() const override { return logger_; }
  std::uint64_t random_seed() override { return 1; }
  Metrics metrics() const override { return {}; }
  std::unique_ptr<runtime::Alarm> make_alarm(std::function<void()> wake) override {
    auto alarm = std::make_unique<Handle>();
    alarms_.emplace_back(alarm->at, std::move(wake));
    return alarm;
  }

  void advance(Duration step) {
    time += step;
    for (const auto& [weak, wake] : alarms_) {
      const auto at = weak.lock();
      if (!at || *at > time) continue;
      *at = time_never;
      wake();
    }
  }

  Time time{};

 private:
  struct Handle final : runtime::Alarm {
    void set(Time target) override { *at = target; }
    std::shared_ptr<Time> at = std::make_shared<Time>(time_never);
  };
  std::vector<std::pair<std::weak_ptr<Time>, std::function<void()>>> alarms_;
  Logger logger_;
  std::shared_ptr<Executor> none_;
};

// The result of applying lists and changes as an agent's proxy does.
struct KnownRows {
  void apply(const wire::InstanceRows& rows) {
    if (!rows.is_change) *this = {};
    for (const std::string& group : rows.changed) groups.erase(group);
    for (const wire::InstanceRow& row : rows.rows) groups[wire::group_of(row)].push_back(row);
    for (const wire::NetworkRow& row : rows.network) {
      network.erase(wire::key_of_row(row));
      if (!wire::is_removal(row)) network[wire::key_of_row(row)] = row;
    }
  }
  std::set<std::string> services() const {
    std::set<std::string> names;
    for (const auto& [name, rows] : groups) names.insert(name);
    return names;
  }
  std::set<std::string> addressed() const {
    std::set<std::string> names;
    for (const auto& [key, row] : network) {
      for (const wire::NetworkTask& task : row.tasks) names.insert(task.name);
    }
    return names;
  }

  std::map<std::string, std::vector<wire::InstanceRow>> groups;
  std::map<std::string, wire::NetworkRow> network;
};

struct DiscoveryWorld {
  struct Agent {
    KnownRows known;
    std::size_t responses = 0;
    std::size_t instances_sent = 0;
    std::size_t whole_lists = 0;
    std::unique_ptr<dns::InstanceFollower> follower;
    std::optional<std::size_t> home;  // The mirror that it asks; none: the leader.
    std::size_t failures = 0;
    std::function<void()> on_rows;
  };
  struct Home {
    std::shared_ptr<DiscoveryMirror> mirror;
    std::uint64_t term = 0;
    bool is_cut_off = false;  // It reaches its agents, but not the leader.
    Duration lag{};           // Delays the leader's responses.
    std::size_t syncs = 0;
    std::size_t buckets = 0;
    std::size_t agent_rows = 0;
  };

  explicit DiscoveryWorld(std::uint32_t count, std::uint64_t seed = 1)
      : random(seed), agents(count) {
    lead();
    apply(state.raise_to_served());
    apply(RegisterFramework{{.id = jobs_framework(), .name = "jobs"}});
    for (std::uint32_t agent = 0; agent < count; ++agent) {
      join(agent);
      restart(agent);
    }
  }

  static AgentId id_of(std::uint32_t agent) { return AgentId("a" + std::to_string(agent)); }
  static std::uint32_t subnet_for(std::uint32_t agent) { return 0x0a700000 + (agent << 8); }

  void lead() {
    if (waits) waits->stop({});
    waits.emplace(state, host.time, limits, ++term);
  }
  void apply(const ClusterCommand& command) {
    const auto events = state.apply(state.applied().next(), command);
    for (const ClusterEvent& event : events) {
      if (event.kind == ClusterEvent::Kind::refused) FAIL(event.message);
    }
    waits->on(events);
  }
  void join(std::uint32_t agent) {
    AgentRecord record{.id = id_of(agent), .total = Resources::parse("cpus:1000").value()};
    record.network = {
        .subnet = subnet_for(agent), .subnet_bits = 24, .range_bits = 12, .vxlan_port = 4789};
    apply(RegisterAgent{record});
    set_connected(agent, true);
  }
  void set_connected(std::uint32_t agent, bool is_connected) {
    silent.erase(id_of(agent));
    if (!is_connected) silent.insert(id_of(agent));
    waits->on_connection(id_of(agent));
  }
  void allow(const std::string& project, std::vector<std::string> clients) {
    const std::string name = documents::projects.name_of(project);
    const DocumentRecord* known = state.documents().get(name);
    const ProjectRecord record{.name = project, .allow_from = std::move(clients)};
    apply(SetDocument{.name = name,
                      .value = Bytes(to_json(record)),
                      .replaces = known == nullptr ? 0 : known->revision});
  }

  // Starts a job with one task on each of these agents.
  void start(const std::string& name, const std::vector<std::uint32_t>& on,
             const std::function<void(TaskSettings&)>& change = {},
             JobKind kind = JobKind::service) {
    StageSpec stage{.name = "main", .instances = static_cast<std::uint32_t>(on.size())};
    stage.command.shell = "run";
    stage.resources.set("cpus", Scalar::whole(1));
    stage.settings.project = project_of_name(name);
    stage.settings.network.mode = NetworkMode::cluster;
    if (change) change(stage.settings);
    apply(SubmitJob{.job = {.id = JobId(name), .name = name, .kind = kind, .stages = {stage}}});
    for (std::uint32_t i = 0; i < on.size(); ++i) {
      TaskRecord task{.key = {jobs_framework(), TaskId(name + ".main." + std::to_string(i) + ".1")},
                      .agent = id_of(on[i]),
                      .resources = stage.resources,
                      .job = JobRef{JobId(name), 0, i, 1}};
      if (stage.settings.network.mode == NetworkMode::cluster)
        task.details = TaskDetails{.address = lowest_free_address(on[i])};
      apply(LaunchTask{task});
    }
  }
  std::uint32_t lowest_free_address(std::uint32_t agent) const {
    std::set<std::uint32_t> used;
    for (const TaskRecord* task : registry::addressed_tasks(state, id_of(agent)))
      used.insert(task->details->address);
    std::uint32_t address = subnet_for(agent) + 2;
    while (used.contains(address)) ++address;
    return address;
  }
  void end(const std::string& task) {
    const TaskKey key{jobs_framework(), TaskId(task)};
    apply(EndTask{.key = key, .status = {.state = TaskState::killed, .sequence = 9}});
    apply(AcknowledgeTask{key});
  }

  InstanceSources sources() {
    return {.state = state,
            .status_of =
                [this](const TaskRecord& task) {
                  TaskStatus status = task.status;
                  if (!silent.contains(task.agent)) status.state = TaskState::running;
                  if (unready.contains(task.key.task)) status.ready = false;
                  return status;
                },
            .has_reported = [this](const AgentId& agent) { return !silent.contains(agent); },
            .address_of = [](const AgentRecord& agent) { return agent.id.value(); },
            .limits_clients = [](const AgentId&) { return true; }};
  }

  void restart(std::uint32_t number) {
    Agent& agent = agents[number];
    agent.follower = std::make_unique<dns::InstanceFollower>(
        host,
        [this, &agent](wire::AdminBody body, Duration) { return ask(agent, std::move(body)); },
        [&agent](const wire::InstanceRows& rows) {
          agent.whole_lists += rows.is_change ? 0 : 1;
          agent.known.apply(rows);
          if (agent.on_rows) agent.on_rows();
        },
        wire::GetInstances{.addressed = true, .changes = true, .agent = id_of(number).value()});
  }
  // A lost message takes its promise with it, which fails the request.
  Op<wire::AdminBody> ask(Agent& agent, wire::AdminBody request) {
    const auto promise = std::make_shared<Promise<wire::AdminBody>>();
    const Reply reply = [this, &agent, promise](const wire::AdminBody& response) {
      ++agent.responses;
      if (const auto* update = response.get_if<wire::DiscoveryUpdate>()) {
        for (const wire::DiscoveryBucket& bucket : update->buckets)
          agent.instances_sent += wire::decode_bucket(bucket.rows.view())->instances.size();
      }
      transmit([&agent, promise, bytes = wire::encode(wire::AdminMessage{1, response})] {
        wire::AdminBody body = wire::decode_admin_message(bytes.view()).value().body;
        if (body.is<wire::Failure, wire::AdminRedirect>()) ++agent.failures;
        promise->complete(std::move(body));
      });
    };
    transmit([this, home = agent.home, request = std::move(request), reply]() mutable {
      if (home)
        return mirror_of(homes.at(*home))
            .on(host.time, request.get<wire::GetInstances>(), {}, reply);
      if (is_old_leader) request.get<wire::GetInstances>().agent.clear();
      waits->on(host.time, {.body = request, .caller = {.name = "agent:any"}}, reply);
    });
    return promise->op();
  }
  DiscoveryMirror& mirror_of(Home& home) {
    if (!home.mirror) {
      home.mirror = std::make_shared<DiscoveryMirror>(host.time, limits);
      home.mirror->on_leader(host.time, home.term);
    }
    if (!home.is_cut_off && std::exchange(home.term, term) != term)
      home.mirror->on_leader(host.time, term);
    return *home.mirror;
  }
  void run_mirror(Home& home) {
    if (!home.mirror || mirror_of(home).deadline() > host.time) return;
    if (home.mirror->is_unused(host.time)) return home.mirror.reset();
    const DiscoveryMirror::Effects effects = home.mirror->work(host.time);
    for (const DiscoveryAnswer& one : effects.answers) one.reply(one.pending.encode());
    for (const DiscoveryMirror::Call& call : effects.calls) call_leader(home, call);
  }
  void call_leader(Home& home, const DiscoveryMirror::Call& call) {
    if (call.request.wait == Duration::zero()) ++home.syncs;
    const auto promise = std::make_shared<Promise<wire::AdminBody>>();
    promise->op().then([this, id = call.id,
                        weak = std::weak_ptr(home.mirror)](const Result<wire::AdminBody>& body) {
      if (const auto mirror = weak.lock()) mirror->on_response(host.time, id, body);
    });
    const Reply reply = [this, &home, promise](const wire::AdminBody& response) {
      const auto* update = response.get_if<wire::DiscoveryUpdate>();
      if (update == nullptr || home.is_cut_off) return;
      home.buckets += update->buckets.size();
      home.agent_rows += update->mirror.value().agents.size();
      transmit(
          [promise, bytes = wire::encode(wire::AdminMessage{1, response})] {
            promise->complete(wire::decode_admin_message(bytes.view()).value().body);
          },
          home.lag);
    };
    transmit([this, &home, request = call.request, reply] {
      if (!home.is_cut_off)
        waits->on(host.time, {.body = request, .caller = {.is_trusted = true}}, reply);
    });
  }
  void transmit(std::function<void()> deliver, Duration lag = {}) {
    const std::chrono::milliseconds delay(has_faults ? random.below(200) : 0);
    in_flight.emplace(host.time + delay + lag, std::move(deliver));
  }

  void run(Duration time = std::chrono::seconds(3)) {
    for (const Time until = host.time + time; host.time < until;) {
      host.advance(std::chrono::milliseconds(10));
      while (!in_flight.empty() && in_flight.begin()->first <= host.time) {
        const auto message = in_flight.extract(in_flight.begin());
        if (!has_faults || !loses_messages || !random.chance(1, 10)) message.mapped()();
      }
      const std::uint64_t visits = waits->agents().visits();
      for (DiscoveryAnswer& one : waits->agents().answer_due(host.time, sources())) {
        one.pending.update.term = term;
        one.reply(one.pending.encode());
      }
      for (Home& home : homes) run_mirror(home);
      turn_visits_max = std::max(turn_visits_max, waits->agents().visits() - visits);
      if (waits->deadline() > host.time) continue;
      for (const InstanceAnswer& one : waits->answer_due(host.time, sources())) {
        for (const Reply& reply : one.replies) reply(one.rows);
      }
    }
  }
  void reset_counts() {
    for (Agent& agent : agents) agent.responses = agent.instances_sent = agent.whole_lists = 0;
    for (Home& home : homes) home.syncs = home.buckets = home.agent_rows = 0;
  }

  Random random;
  AlarmHost host;
  ClusterState state;
  InstanceLimits limits;
  std::uint64_t term = 0;
  std::optional<InstanceWaits> waits;
  std::set<AgentId> silent;
  std::set<TaskId> unready;
  bool is_old_leader = false;
  bool has_faults = false;
  bool loses_messages = true;  // False: faults only delay them.
  std::uint64_t turn_visits_max = 0;
  std::multimap<Time, std::function<void()>> in_flight;
  std::array<Home, 2> homes;
  std::vector<Agent> agents;
};

}  // namespace cluster::operators
