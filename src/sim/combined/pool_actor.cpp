// Keeps a node pool, and plays its provider, which refuses calls, loses responses and lists late.
// The machines run simulated agents, and suffer the same faults as all others.
//
// A machine is created once, after its intent is committed, and is not deleted with open tasks.
// When the pool is removed, no machine is left.
#include <set>

#include "api/wire/pool_messages.hpp"
#include "master/controllers/pools/fleet.hpp"
#include "sim/combined/actors.hpp"
#include "sim/combined/volume_contents.hpp"

namespace cluster::sim {
namespace {

class PoolActor final : public Actor {
 public:
  PoolActor(Scene& scene, VolumeContents& contents) : scene_(scene), contents_(contents) {}

  void surround(SimMaster& master, master::Surroundings& outside) override {
    Process& host = *master.host;
    // The state changes while a step is computed.
    outside.compute = [this, &host](const auto& work, auto done) {
      work();
      scene_.world.after(std::chrono::milliseconds(scene_.below(300)),
                         [&host, done] { host.post(done); });
    };
    outside.call_provider = [this, &host](const pools::ProviderCall& call, const auto&, auto done) {
      Result<ProviderOutput> result = perform(call);
      if (scene_.sometimes(10)) result = Error{Errc::timed_out, "the response was lost"};
      scene_.respond(host, [done, result] { done(result); });
    };
  }

  void act(const ClusterState& state) override {
    const auto pool = documents::pools.find(state, pool_name);
    if (scene_.phase < RunPhase::shrinking) {
      if (!pool || scene_.sometimes(40)) change({.action = Action::set});
    } else if (pool && pool->state != PoolState::removing) {
      change({.action = Action::remove});
    }
    for (const auto& [id, machine] : machines_) {
      // The pool keeps the volumes of an agent that an operator has given up.
      const bool is_given_up = given_up_.contains(machine.agent->disk.identity.agent);
      if (is_given_up || scene_.sometimes(40))
        change({.action = Action::remove_machine, .subject = id, .is_forced = is_given_up});
    }
  }

  void on_event(const ClusterEvent& event, const ClusterState& state) override {
    using Kind = ClusterEvent::Kind;
    if (const auto id = documents::pool_machines.key_of(event.document);
        id && event.kind == Kind::document_changed)
      intended_.insert(*id);
    const AgentRecord* agent = state.find(event.agent);
    if (agent == nullptr || !agent->attributes.contains(pool_machine_attribute)) return;
    if (event.kind == Kind::task_launched) scene_.coverage.count("a task ran on a pool's machine");
    if (event.kind == Kind::agent_lost && agent->state == AgentRecord::State::gone &&
        !is_released_by_pool(state, agent->id))
      given_up_.insert(agent->id);
  }

  std::string unsettled(const ClusterState& state) override {
    if (scene_.phase < RunPhase::shrinking) return {};
    if (machines_.empty())
      return documents::pools.find(state, pool_name) ? "the pool is still there" : "";
    const std::string& id = machines_.begin()->first;
    return "machine " + id +
           " is left: " + encode_pool_document(documents::pool_machines.find(state, id).or_empty());
  }

 private:
  using Action = wire::PoolAction;
  static constexpr const char* pool_name = "cloud";

  struct Machine {
    SimAgent* agent = nullptr;
    Time listed_at{};
  };

  void change(wire::ChangePoolRequest request) {
    request.pool = {.name = pool_name,
                    .provider = "simulated",
                    .types = {{.name = "small", .resources = "cpus:4;mem:1000"}},
                    .machines_min = scene_.below(2),
                    .machines_max = 5,
                    .attributes = {{"zone", "0"}},
                    .idle_max = std::chrono::seconds(15),
                    .join_timeout = std::chrono::minutes(1)};
    scene_.request(std::move(request));
  }

  Result<ProviderOutput> perform(const pools::ProviderCall& call) {
    if (scene_.sometimes(10)) return Error{Errc::overloaded, "slow down"};
    if (call.verb == pools::ProviderCall::Verb::create) return create(call.request);
    if (call.verb == pools::ProviderCall::Verb::remove) return remove(call.request);
    ProviderOutput output;
    for (const auto& [id, machine] : machines_) {
      if (machine.listed_at <= scene_.world.now())
        output.machines.push_back({id, machine.agent->name});
    }
    return output;
  }

  Result<ProviderOutput> create(const MachineRequest& request) {
    const std::string& id = request.machine;
    if (!intended_.contains(id)) scene_.violated(id + " was created without a committed intent");
    if (scene_.sometimes(10)) return Error{Errc::insufficient, "sold out"};
    if (!created_.insert(id).second) scene_.violated(id + " was created twice");
    scene_.coverage.count("a pool created a machine");
    SimAgent& agent = scene_.cluster.add_agent();
    agent.attributes = request.attributes;
    scene_.set_clock(agent.process, {});
    scene_.join_tokens[agent.disk.identity.agent] = request.join_token;
    contents_.add_machine(agent);
    const std::chrono::seconds lag(scene_.sometimes(4) ? scene_.below(25) : 0);
    machines_[id] = {.agent = &agent, .listed_at = scene_.world.now() + lag};
    const std::chrono::seconds boot_time(scene_.below(scene_.sometimes(10) ? 90 : 8));
    scene_.world.after(boot_time, [this, &agent] { scene_.cluster.start(agent); });
    return ProviderOutput{.provider_id = agent.name};
  }

  ProviderOutput remove(const MachineRequest& request) {
    const auto machine = machines_.extract(request.machine);
    if (!machine) return {};
    scene_.coverage.count("a pool deleted a machine");
    SimAgent& agent = *machine.mapped().agent;
    for (const auto& [key, run] : agent.machine->runs()) {
      if (run.is_running && scene_.cluster.checker().is_open(key))
        scene_.violated(agent.name + " was deleted with " + name_of(key));
    }
    scene_.cluster.fail_machine(agent);
    agent.is_deleted = true;
    return {};
  }

  Scene& scene_;
  VolumeContents& contents_;
  std::map<std::string, Machine> machines_;  // By tag.
  std::set<std::string> intended_;
  std::set<std::string> created_;
  std::set<AgentId> given_up_;
};

}  // namespace

std::unique_ptr<Actor> make_pool_actor(Scene& scene, VolumeContents& contents) {
  return std::make_unique<PoolActor>(scene, contents);
}

}  // namespace cluster::sim
