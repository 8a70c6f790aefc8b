// Adds machines for waiting tasks. A machine is requested only if the job scheduler, in the
// forecast, gives it a task for which no other machine has room.
#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "master/controllers/pools/fleet.hpp"
#include "master/controllers/pools/forecast.hpp"
#include "master/controllers/pools/market.hpp"

namespace cluster::pools {
namespace {

// The scheduler fills machines in another order than the packer, so some tasks may be left over.
constexpr int passes_max = 8;

class Growth {
 public:
  explicit Growth(const Step& step) : step_(step), market_(step), forecast_(step.workload) {}

  void plan() {
    keep_homes_of_groups();
    vacate_leaving();
    add_coming();
    for (auto& [name, pool] : step_.pools) pool.status.record.is_full = false;
    for (int pass = 0; pass < passes_max; ++pass) {
      if (!add_needed()) break;
    }
    for (auto& [name, pool] : step_.pools) keep_minimum(pool);
    for (Machine* machine : cordoned_) drain_if_replaced(*machine);
    give_up_spare_machines(step_, market_, forecast_);
    report_outgrown();
  }

 private:
  using State = PoolMachineState;

  Pool& pool_of(const Machine& machine) const { return step_.pools.at(machine.record.pool); }

  // Calls `use(machine, name, group)` for each co-location group that waits for a machine.
  void for_each_waiting_group(const auto& use) const {
    for (const auto& [key, group] : forecast_.incomplete_groups()) {
      if (!group.has_waiting || !group.home) continue;
      for (auto& [name, pool] : step_.pools) {
        for (auto& [id, machine] : pool.machines) {
          if (machine.is_connected && machine.agent->id == *group.home)
            use(machine, key.second, group);
        }
      }
    }
  }

  // If an idle machine is too small for its group, its removal lets the group begin elsewhere.
  void keep_homes_of_groups() const {
    for_each_waiting_group(
        [](Machine& machine, const std::string& name, const jobs::GroupDemand& group) {
          if (jobs::has_room_for(group.task(), machine.agent->total))
            machine.load.pinned = "co-location group " + name + " waits for it";
        });
  }

  // A move stops the whole group, so an operator decides when.
  void report_outgrown() const {
    for_each_waiting_group(
        [this](Machine& machine, const std::string& name, const jobs::GroupDemand& group) {
          if (machine.state() != State::joined || pool_of(machine).is_paused() ||
              (forecast_.free_on(machine.agent->id).contains(group.missing) &&
               jobs::has_room_for(group.task(), machine.agent->total)))
            return;
          machine.info().status = "co-location group " + name +
                                  " lacks room here; `cluster pools remove-machine " +
                                  machine.record.pool + " " + machine.info().id + "` moves it";
        });
  }

  void vacate_leaving() {
    std::set<AgentId> leaving;
    for (const auto& [id, agent] : step_.workload.state().agents()) {
      if (agent.state == AgentRecord::State::registered &&
          agent.service >= AgentRecord::Service::draining)
        leaving.insert(id);
    }
    for (auto& [name, pool] : step_.pools) {
      for (auto& [id, machine] : pool.machines) {
        note_displaced(machine);
        if (pool.is_paused() || machine.state() != State::cordoned || !machine.is_connected ||
            machine.agent->service == AgentRecord::Service::draining)
          continue;
        const AgentLoad& load = machine.load;
        if (!load.data.empty() || !load.pinned.empty() || !machine.files.empty()) {
          step_.reopen(machine);
          forecast_.open(machine.agent->id);
          continue;
        }
        cordoned_.push_back(&machine);
        forecast_.close(machine.agent->id);
        if (load.finishing.empty()) leaving.insert(machine.agent->id);
      }
    }
    std::ranges::stable_sort(cordoned_, {}, [](Machine* one) { return one->info().price; });
    forecast_.vacate(leaving);
  }

  void note_displaced(const Machine& machine) {
    const bool leaves = machine.state() == State::draining ||
                        (machine.state() == State::cordoned && machine.load.finishing.empty());
    if (!leaves || !pool_of(machine).why_leaving(machine).empty()) return;
    for (const TaskRecord* task : machine.load.tasks) {
      if (task->job) displaced_.insert(task->job->job);
    }
  }

  std::string reason_for(const AgentId& agent) const {
    const auto is_there = [&](const JobId& job) { return forecast_.has_started(agent, job); };
    return (std::ranges::any_of(displaced_, is_there) ? reason_displaced : "") +
           forecast_.started_on(agent);
  }

  void cancel(Machine& machine) const {
    step_.enter(machine, State::deleted, "");
    machine.is_forgotten = true;
  }

  // Adds the machines that have yet to join, and cancels requests that have become useless.
  void add_coming() {
    std::vector<Machine*> coming;
    for (auto& [name, pool] : step_.pools) {
      for (auto& [id, machine] : pool.machines) {
        if (!pool.is_readable || machine.state() > State::created || machine.is_connected) continue;
        const Offer* offer = market_.offer_of(machine);
        if (machine.may_create &&
            (!market_.is_available(offer) || !machine.record.must_leave.empty())) {
          cancel(machine);
        } else if (offer != nullptr && !pool.is_drained(offer->agent.attributes)) {
          coming.push_back(&machine);
        }
      }
    }
    std::ranges::sort(coming, {}, [](const Machine* one) { return one->record.number; });
    std::vector<const Offer*> offers;
    for (const Machine* machine : coming) offers.push_back(market_.offer_of(*machine));
    const std::vector<AgentId> agents = forecast_.add(offers);
    for (std::size_t i = 0; i < coming.size(); ++i) {
      const Pool& pool = pool_of(*coming[i]);
      if (!coming[i]->may_create || !forecast_.started_on(agents[i]).empty() ||
          pool.serving() <= pool.spec().machines_min)
        continue;
      cancel(*coming[i]);
      forecast_.close(agents[i]);
    }
  }

  // Cordoned machines are paid for and ready, so they come before new ones.
  std::vector<Machine*> fill_cordoned(Packer& packer) const {
    std::vector<Machine*> filled;
    Slots opened;
    for (Machine* machine : cordoned_) {
      const Pool& pool = pool_of(*machine);
      const AgentRecord& agent = *machine->agent;
      if (machine->state() != State::cordoned ||
          !step_.workload.blocking_problem(agent.id).empty() ||
          pool.serving() + opened[pool.spec().name] >= pool.spec().machines_max ||
          !packer.fill(agent, step_.workload.features_of(agent.id), forecast_.free_on(agent.id)))
        continue;
      ++opened[pool.spec().name];
      filled.push_back(machine);
    }
    return filled;
  }

  // A gang that is too large for the pools must not decide the types that others get. Returns true
  // if there is one.
  bool exclude_large_gangs(const std::vector<Need>& needs) {
    const std::size_t before = hopeless_.size();
    for (const Need& need : needs) {
      const TaskSettings& settings = need.job->stages[need.stage].settings;
      if (!settings.gang || !settings.placement.empty()) continue;
      Packer alone(step_.workload, forecast_.state(), {need}, market_.offers());
      fill_cordoned(alone);
      if (alone.buy(market_.slots()).left > 0) hopeless_.insert(need.job->id);
    }
    return hopeless_.size() > before;
  }

  // Returns false if another pass cannot help.
  bool add_needed() {
    std::vector<Need> needs = forecast_.needs();
    std::erase_if(needs, [this](const Need& need) { return hopeless_.contains(need.job->id); });
    if (needs.empty()) return false;
    Packer packer(step_.workload, forecast_.state(), needs, market_.offers());
    const std::vector<Machine*> reopened = fill_cordoned(packer);
    const Purchase purchase = packer.buy(market_.slots());
    for (const std::string& pool : purchase.full) step_.pools.at(pool).status.record.is_full = true;
    if (purchase.left > 0 && !purchase.machines.empty() && exclude_large_gangs(needs)) return true;
    for (const Machine* machine : reopened) forecast_.open(machine->agent->id);
    const std::vector<AgentId> agents = forecast_.add(purchase.machines);

    bool has_helped = false;
    const auto is_used = [&](const AgentId& agent) {
      const bool has_tasks = !forecast_.started_on(agent).empty();
      if (!has_tasks) forecast_.close(agent);
      has_helped |= has_tasks;
      return has_tasks;
    };
    for (Machine* machine : reopened) {
      if (is_used(machine->agent->id)) step_.reopen(*machine);
    }
    for (std::size_t i = 0; i < agents.size(); ++i) {
      if (is_used(agents[i])) market_.request(*purchase.machines[i], reason_for(agents[i]));
    }
    // Jobs that the scheduler does not place must leave the slots to others.
    if (!has_helped) hopeless_.insert(purchase.jobs.begin(), purchase.jobs.end());
    return !purchase.jobs.empty();
  }

  void keep_minimum(Pool& pool) {
    const auto lacks = [&] { return pool.serving() < pool.spec().machines_min; };
    for (Machine* machine : cordoned_) {
      if (&pool_of(*machine) == &pool && machine->state() == State::cordoned && lacks())
        step_.reopen(*machine);
    }
    const Offer* cheapest = nullptr;
    for (const Offer& offer : market_.offers()) {
      if (offer.pool == pool.spec().name && (cheapest == nullptr || offer.price < cheapest->price))
        cheapest = &offer;
    }
    while (cheapest != nullptr && lacks() && pool.slots() > 0)
      market_.request(*cheapest, "machines_min");
  }

  // The agent must have been closed before this step, so that the drain ends no batch's task.
  void drain_if_replaced(Machine& machine) const {
    if (machine.state() != State::cordoned ||
        machine.agent->service == AgentRecord::Service::active)
      return;
    const auto lacks_place = [this](const TaskRecord* task) {
      return forecast_.has_waiting(task->job->job) || forecast_.awaits_machine(task->job->job);
    };
    if (!machine.load.finishing.empty()) {
      machine.info().status = machine.load.finishing + ", which may finish first";
    } else if (!machine.load.outputs.empty()) {
      machine.info().status = machine.load.outputs;
    } else if (std::ranges::any_of(machine.load.tasks, lacks_place)) {
      machine.info().status = "its instances wait for another machine";
    } else {
      step_.drain(machine, "it is not needed");
    }
  }

  const Step& step_;
  Market market_;
  Forecast forecast_;
  std::vector<Machine*> cordoned_;
  std::set<JobId> hopeless_;
  std::set<JobId> displaced_;  // A consolidation moves their instances.
};

}  // namespace

void plan_capacity(const Step& step) { Growth(step).plan(); }

}  // namespace cluster::pools
