// Follows each machine, independently of all others:
//
//   requested -> created -> joined <-> cordoned -> draining -> deleting -> deleted
//
// `create` is never repeated unless the provider has refused it, so a machine cannot be doubled. If
// its result is lost, the provider's list tells what happened.
#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "api/model/evacuation.hpp"
#include "base/bytes/sha256.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/text.hpp"
#include "master/controllers/pools/fleet.hpp"

namespace cluster::pools {
namespace {

// A provider's list may lag behind its other calls.
constexpr Duration list_lag_max = std::chrono::seconds(30);
constexpr Duration creation_lag_max = 2 * call_timeout;
constexpr Duration deleted_kept = std::chrono::hours(1);
constexpr Duration voluntary_drain_max = std::chrono::minutes(15);
constexpr Duration image_transfer_time = std::chrono::minutes(2);

// Connects the provider's machines with their records, and adds records for the others.
void match_listed(Pool& pool) {
  const std::string prefix = pool.spec().name + "-";
  for (const ProvidedMachine& listed : pool.listed) {
    std::string id = listed.machine;
    const auto known = pool.machines.find(id);
    if (listed.has_ended) {
      if (known == pool.machines.end()) continue;
      const std::string& own = known->second.info().provider_id;
      if (own.empty() || own == listed.provider_id) known->second.ended = &listed;
      continue;
    }
    bool is_odd = !id.starts_with(prefix) || id.size() != prefix.size() + machine_id_digits ||
                  !rules::is_id(id);
    if (known != pool.machines.end()) {
      const ProvidedMachine* before = known->second.listed;
      // The pages of a list may overlap.
      if (before != nullptr && before->provider_id == listed.provider_id) continue;
      const std::string& own = known->second.info().provider_id;
      is_odd = before != nullptr || (!own.empty() && own != listed.provider_id);
    }
    // Somebody may have cloned a machine with its tags.
    if (is_odd) id = prefix + sha256_hex(id + listed.provider_id).substr(0, machine_id_digits);
    const auto [entry, is_new] = pool.machines.try_emplace(id);
    Machine& machine = entry->second;
    machine.listed = &listed;
    if (!is_new) continue;
    machine.record = {.info = {.id = id,
                               .provider_id = listed.provider_id,
                               .reason = "it was found at the provider"},
                      .pool = pool.spec().name};
  }
}

class Lifecycle {
 public:
  Lifecycle(const Step& step, Pool& pool, Machine& machine)
      : step_(step), pool_(pool), machine_(machine), info_(machine.info()) {}

  void follow() {
    const bool is_missing = machine_.listed == nullptr && !machine_.is_connected &&
                            pool_.listed_at > machine_.entered_at;
    machine_.missing_since =
        is_missing ? std::min(machine_.missing_since, *pool_.listed_at) : time_never;
    if (machine_.is_connected || !machine_.load.data.empty())
      machine_.record.data = machine_.load.data;
    if (machine_.record.data.empty() && machine_.load.mounts_volumes)
      machine_.record.data = "it has run a task with a volume";
    machine_.files = track_files(step_, pool_, machine_);
    machine_.dead_since =
        machine_.is_dead() ? std::min(machine_.dead_since, step_.now) : time_never;
    if (machine_.record.log != step_.log) return follow_foreign();
    if (info_.state == State::requested) return follow_requested();
    if (info_.state == State::created) return follow_created();
    if (pool_.is_paused()) return;
    if (info_.state == State::deleting) return follow_deleting();
    if (info_.state == State::deleted) return follow_deleted();
    if (machine_.record.is_forced) return enter(State::deleting, machine_.record.must_leave);
    if (!machine_.is_connected) return follow_absent();
    follow_connected();
  }

 private:
  using State = PoolMachineState;
  using Service = AgentRecord::Service;

  void enter(State state, std::string status) { step_.enter(machine_, state, std::move(status)); }
  Duration age() const { return step_.now - machine_.entered_at; }
  bool is_missing_for(Duration time) const {
    return machine_.missing_since != time_never && pool_.listed_at >= machine_.missing_since + time;
  }
  bool has_never_appeared() const {
    return is_missing_for(std::min(creation_lag_max, pool_.spec().join_timeout));
  }
  bool is_stopped() const { return machine_.listed != nullptr && machine_.listed->is_stopped; }
  std::string provider_reason() const {
    const ProvidedMachine* seen = machine_.listed == nullptr ? machine_.ended : machine_.listed;
    return seen == nullptr || seen->reason.empty() ? "" : " (" + one_line(seen->reason) + ")";
  }
  void await_operator(const std::string& why) {
    info_.status = why + forced_removal_advice(machine_.record);
  }
  void forget() {
    enter(State::deleted, "");
    machine_.is_forgotten = true;
  }

  // This log has not requested the machine. Only its agent can prove that it belongs here.
  void follow_foreign() {
    if (machine_.listed != nullptr) info_.provider_id = machine_.listed->provider_id;
    if (info_.state == State::deleted || is_missing_for(list_lag_max)) return forget();
    if (machine_.record.is_forced && info_.state == State::unknown && !info_.provider_id.empty()) {
      machine_.record.log = step_.log;
      return enter(State::deleting, machine_.record.must_leave);
    }
    machine_.record.must_leave.clear();
    machine_.record.is_forced = false;
    if (machine_.is_connected && machine_.listed != nullptr) return adopt();
    if (info_.state == State::unknown && machine_.listed != nullptr &&
        pool_.settings.record.state == PoolState::removing) {
      pool_.status.record.problem =
          "machine " + info_.id +
          " may belong to a copy of this cluster; "
          "`remove-machine --force` deletes it, and `remove --force` leaves it running";
    }
    if (info_.state == State::unknown || machine_.is_connected) return;
    // Without the state, its agent would look as if an operator had deactivated it.
    if (info_.state == State::cordoned && machine_.agent != nullptr &&
        machine_.agent->service == Service::deactivated)
      step_.reopen(machine_);
    enter(State::unknown, "it has not joined this cluster, and may belong to a copy of it");
    step_.tell(machine_, "pool_machine_unknown", "has the pool's tags, but has not joined");
  }

  void adopt() {
    machine_.record.log = step_.log;
    const auto named = machine_.agent->attributes.find(pool_type_attribute);
    if (named != machine_.agent->attributes.end()) info_.type = one_line(named->second);
    if (const PoolMachineType* type = pool_.find_type(info_.type)) info_.price = type->price;
    info_.agent = machine_.agent->id.value();
    enter(info_.state == State::cordoned ? State::cordoned : State::joined, "");
  }

  void confirm(const std::string& provider_id) {
    info_.provider_id = provider_id;
    enter(State::created, "it has not joined yet");
    step_.tell(machine_, "pool_machine_added", "of type " + info_.type + " was created");
  }

  void follow_requested() {
    if (machine_.is_called) return;
    if (machine_.result && *machine_.result) return confirm((*machine_.result)->provider_id);
    if (machine_.listed != nullptr) return confirm(machine_.listed->provider_id);
    if (machine_.ended != nullptr) return confirm(machine_.ended->provider_id);
    if (machine_.may_create) return;
    if (machine_.result) {
      const Error& error = machine_.result->error();
      step_.fail_type(pool_, machine_, error.context);
      if (error.code == Errc::insufficient || error.code == Errc::invalid_argument) return forget();
      machine_.result.reset();
    }
    info_.status = "the result of its creation is unknown, and the provider does not list it yet";
    if (has_never_appeared()) enter(State::deleted, "it was never created");
  }

  void follow_created() {
    if (machine_.is_connected) return join();
    if (pool_.is_paused()) return;
    const std::string leaving = pool_.why_leaving(machine_);
    const std::string failure = why_never_joining();
    if (leaving.empty() && failure.empty()) return;
    if (machine_.agent != nullptr) return join();  // It has been here, so it may have data.
    if (failure.empty()) return enter(State::deleting, leaving);
    step_.fail_type(pool_, machine_, failure);
    enter(State::deleting, "it has never joined");
  }

  std::string why_never_joining() const {
    if (machine_.ended != nullptr)
      return "a machine has ended before it joined" + provider_reason();
    if (is_stopped()) return "a machine has stopped before it joined" + provider_reason();
    if (age() > pool_.spec().join_timeout)
      return "a machine has not joined within " + to_text(pool_.spec().join_timeout);
    return has_never_appeared() ? "a machine has not joined, and the provider does not list it"
                                : "";
  }

  void join() {
    info_.agent = machine_.agent->id.value();
    enter(State::joined, "");
    const auto type = pool_.status.record.types.find(info_.type);
    if (type != pool_.status.record.types.end() && !is_broken()) type->second.failures = 0;
  }

  // Without the backoff, the pool would fill up with machines that take no tasks.
  bool is_broken() {
    const std::string problem = step_.workload.blocking_problem(machine_.agent->id);
    if (problem.empty() || !machine_.load.tasks.empty() || age() > pool_.spec().join_timeout)
      return false;
    step_.fail_type(pool_, machine_, "a new machine takes no tasks: " + problem);
    return true;
  }

  void follow_absent() {
    const std::string data = machine_.record.data;
    if (is_missing_for(list_lag_max) || machine_.ended != nullptr) {
      // Only an operator may let an instance start without its data.
      if (data.empty()) step_.declare_gone(machine_, "its provider no longer has the machine");
      step_.tell(
          machine_, "pool_machine_lost",
          "no longer exists" + provider_reason() + (data.empty() ? "" : ", and had volumes"));
      return forget();
    }
    if (machine_.is_dead()) return follow_dead();
    info_.status = "its agent is not connected, and may return";
  }

  // The pool has replaced it already, so waiting costs only its price.
  void follow_dead() {
    const bool is_gone =
        machine_.agent == nullptr || machine_.agent->state == AgentRecord::State::gone;
    std::string why = is_gone ? "its agent is gone" : "its agent is unreachable";
    if (is_stopped()) why = "it has stopped" + provider_reason();
    std::string data = machine_.record.data;
    if (!machine_.files.empty()) data += (data.empty() ? "" : ", and ") + machine_.files;
    if (!data.empty() && !is_gone) why += " and may return";
    if (!data.empty()) return await_operator(why + "; " + data);
    if (is_gone) return enter(State::deleting, why);
    const bool is_leaving = !pool_.why_leaving(machine_).empty();
    // Tasks with `unreachable_max` stay open, and may still run.
    if (!machine_.load.tasks.empty() && !is_stopped()) {
      info_.status = why + ", and the masters still wait for its tasks";
    } else if (!is_leaving && !machine_.load.outputs.empty()) {
      info_.status = why + ", but " + machine_.load.outputs;
    } else if (machine_.listed != nullptr &&
               (is_leaving || step_.now >= machine_.dead_since + pool_.spec().join_timeout)) {
      enter(State::deleting, why);
    } else {
      info_.status =
          why + "; it is deleted unless it returns within " + to_text(pool_.spec().join_timeout);
    }
  }

  void follow_connected() {
    if (machine_.listed != nullptr && machine_.listed->is_interrupted &&
        !std::exchange(machine_.record.is_interrupted, true)) {
      machine_.record.must_leave = "its provider is reclaiming it";
      step_.fail_type(pool_, machine_, reclaimed_type_problem);
      step_.tell(machine_, "pool_machine_lost", "has an interruption notice");
    }
    if (info_.state == State::draining) return follow_draining();
    const Service service = machine_.agent->service;
    if (is_evacuated(*machine_.agent) && service >= Service::draining)
      return enter(State::draining, "its agent is evacuated");
    if (std::string leaving = pool_.why_leaving(machine_); !leaving.empty()) {
      if (machine_.load.immovable.empty() || machine_.record.is_interrupted)
        return step_.drain(machine_, std::move(leaving));
      await_operator(leaving + ", but " + machine_.load.immovable);
    } else if (info_.state == State::cordoned && service == Service::active) {
      step_.cordon(machine_, info_.status);
    } else {
      static_cast<void>(is_broken());
    }
  }

  void follow_draining() {
    const AgentRecord& agent = *machine_.agent;
    if (agent.service < Service::draining) return enter(State::joined, "it was activated");
    const std::string obstacle = obstacle_to_deletion();
    const std::string leaving = pool_.why_leaving(machine_);
    const auto label = agent.labels.find(evacuation_label);
    const bool is_own = label != agent.labels.end() && label->second == evacuated_by_pool;
    if (obstacle.empty()) {
      const char* why = is_own ? "it is not needed" : "its agent is evacuated";
      return enter(State::deleting, leaving.empty() ? why : leaving);
    }
    info_.status = obstacle;
    if (!is_own || !leaving.empty() || age() < voluntary_drain_max) return;
    machine_.kept_until = step_.now + 4 * voluntary_drain_max;
    step_.reopen(machine_);
  }

  std::string obstacle_to_deletion() {
    const Workload& workload = step_.workload;
    if (!machine_.load.data.empty()) return machine_.load.data;
    if (machine_.agent->service != Service::drained) return "its tasks have yet to move or end";
    if (!machine_.load.outputs.empty()) return machine_.load.outputs;
    if (!machine_.load.moving_files.empty()) return machine_.load.moving_files;
    if (!machine_.files.empty()) return machine_.files + forced_removal_advice(machine_.record);
    // After a change of the pool's region, `delete` would succeed and leave the machine running.
    if (machine_.listed == nullptr) return "the provider does not list it";
    if (!workload.uses_built_images()) return {};
    const bool has_peer = std::ranges::any_of(workload.state().agents(), [&](const auto& one) {
      return workload.is_connected(&one.second) && one.second.service == Service::active;
    });
    machine_.sharing_since = has_peer ? std::min(machine_.sharing_since, step_.now) : time_never;
    const bool has_shared = has_peer && step_.now >= machine_.sharing_since + image_transfer_time;
    return has_shared ? "" : "it has to copy its built images to other agents";
  }

  void follow_deleting() {
    if (machine_.is_connected && !info_.agent.empty() && !machine_.record.is_forced &&
        (machine_.agent->service != Service::drained || !machine_.load.data.empty() ||
         !machine_.files.empty()))
      return enter(State::joined, "it was activated");
    step_.declare_gone(machine_, "pool " + pool_.spec().name + " deletes its machine");
    if (!machine_.result) return;
    if (!*machine_.result) {
      pool_.status.record.problem =
          "cannot delete a machine: " + one_line(machine_.result->error().context);
      return;
    }
    step_.tell(machine_, "pool_machine_removed", "was deleted: " + info_.status);
    enter(State::deleted, info_.status);
  }

  // The record stays for a while, in case the provider lists the machine after all.
  void follow_deleted() {
    if (machine_.listed == nullptr) {
      if (is_missing_for(Duration()) && step_.wall - info_.since > deleted_kept) forget();
    } else if (info_.provider_id.empty()) {
      confirm(machine_.listed->provider_id);
    } else if (pool_.listed_at > machine_.entered_at + list_lag_max) {
      enter(State::deleting, info_.status);
    }
  }

  const Step& step_;
  Pool& pool_;
  Machine& machine_;
  PoolMachineInfo& info_;
};

// The latest machine of each type says what the next one will offer.
void learn_types(const Step& step, Pool& pool) {
  for (auto& [name, type] : pool.status.record.types) {
    const Machine* latest = nullptr;
    for (const auto& [id, one] : pool.machines) {
      if (one.is_connected && one.record.info.type == name &&
          one.record.fingerprint == type.fingerprint &&
          (latest == nullptr || one.record.number > latest->record.number))
        latest = &one;
    }
    if (latest == nullptr) continue;
    type.resources = latest->agent->total.to_string();
    type.features.clear();
    for (const AgentFeature& feature : step.workload.features_of(latest->agent->id)) {
      if (feature.missing.empty()) type.features.push_back(feature.name);
    }
  }
}

}  // namespace

void follow_machines(const Step& step, Pool& pool) {
  match_listed(pool);
  // Addresses and host names are reused, so only the attribute identifies a machine's agent.
  for (const auto& [id, agent] : step.workload.state().agents()) {
    const auto tag = agent.attributes.find(pool_machine_attribute);
    if (tag == agent.attributes.end()) continue;
    const auto machine = pool.machines.find(tag->second);
    if (machine != pool.machines.end()) machine->second.agent = &agent;
  }
  for (auto& [id, machine] : pool.machines) {
    if (!machine.info().agent.empty())
      machine.agent = step.workload.state().find(AgentId(machine.info().agent));
    machine.is_connected = step.workload.is_connected(machine.agent);
    if (machine.agent != nullptr) machine.load = step.workload.load_of(*machine.agent, pool.spec());
    Lifecycle(step, pool, machine).follow();
  }
  learn_types(step, pool);
}

}  // namespace cluster::pools
