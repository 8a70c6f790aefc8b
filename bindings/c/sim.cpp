// Simulated machines for programs of the host. Starts, ends and timers of the copies are events,
// and time passes until one of them waits for the host.
#include "bindings/c/sim.hpp"

#include "bindings/c/handles.hpp"

using namespace cluster;
using namespace cluster::c;

struct cluster_sim {
  cluster_sim(std::shared_ptr<Queue> its_queue, const testing::Options& options)
      : queue(std::move(its_queue)), machines(options) {}

  const std::shared_ptr<Queue> queue;
  std::vector<std::weak_ptr<Queue>> copies;  // The queues of the runtimes.
  testing::Cluster machines;

  bool has_events() const {
    if (queue->has_events()) return true;
    return std::any_of(copies.begin(), copies.end(), [](const std::weak_ptr<Queue>& weak) {
      auto one = weak.lock();
      return one && one->has_events();
    });
  }
};

namespace {

// The part of a simulated machine that ends with the copy.
class Copy {
 public:
  Copy(std::shared_ptr<Queue> queue, std::uint64_t tag, std::size_t node)
      : queue_(std::move(queue)), tag_(tag), node_(node) {
    queue_->push(event_of(tag_, CLUSTER_EVENT_COPY_START, node_));
  }
  ~Copy() { queue_->push(event_of(tag_, CLUSTER_EVENT_COPY_END, node_)); }
  Copy(const Copy&) = delete;
  Copy& operator=(const Copy&) = delete;

 private:
  const std::shared_ptr<Queue> queue_;
  const std::uint64_t tag_;
  const std::size_t node_;
};

testing::Options options_of(const cluster_sim_options& given) {
  auto milliseconds = [](std::int64_t ms) { return std::chrono::milliseconds(ms); };
  return {.seed = given.seed,
          .nodes = given.nodes,
          .faults = {.crash_every = milliseconds(given.crash_every_ms),
                     .partition_every = milliseconds(given.partition_every_ms),
                     .pause_every = milliseconds(given.pause_every_ms),
                     .disk_stall_every = milliseconds(given.disk_stall_every_ms),
                     .disk_failure_every = milliseconds(given.disk_failure_every_ms),
                     .loss_permille = given.loss_permille,
                     .duplicate_permille = given.duplicate_permille,
                     .slow_permille = given.slow_permille,
                     .delay_max = std::chrono::microseconds(given.delay_max_us),
                     .clock_drift_permille = given.clock_drift_permille,
                     .is_mixed = given.is_mixed != 0}};
}

std::int32_t refusal_of(const cluster_sim* sim) {
  return sim == nullptr ? refuse(Errc::invalid_argument, "the simulation is NULL") : CLUSTER_OK;
}
std::int32_t refusal_of(const cluster_sim* sim, std::uint32_t node) {
  if (auto code = refusal_of(sim)) return code;
  if (node < sim->machines.size()) return CLUSTER_OK;
  return refuse(Errc::invalid_argument, "there is no node " + std::to_string(node) + " among " +
                                            std::to_string(sim->machines.size()));
}

}  // namespace

void cluster::c::set_snapshots(LogOptions& options, const cluster_runtime& runtime) {
  const SnapshotPolicy unsaid;
  const bool is_said = options.snapshots.after_entries != unsaid.after_entries ||
                       options.snapshots.after_bytes != unsaid.after_bytes ||
                       options.snapshots.keep_bytes != unsaid.keep_bytes;
  if (runtime.node != nullptr && !is_said) {
    options.snapshots = runtime.node->log_options().snapshots;
  }
}

void cluster_sim_set_all_faults(cluster_sim_options* options) {
  auto milliseconds = [](Duration time) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
  };
  const auto all = testing::Faults::all();
  options->crash_every_ms = milliseconds(all.crash_every);
  options->partition_every_ms = milliseconds(all.partition_every);
  options->pause_every_ms = milliseconds(all.pause_every);
  options->disk_stall_every_ms = milliseconds(all.disk_stall_every);
  options->disk_failure_every_ms = milliseconds(all.disk_failure_every);
  options->delay_max_us = all.delay_max.count();
  options->loss_permille = all.loss_permille;
  options->duplicate_permille = all.duplicate_permille;
  options->slow_permille = all.slow_permille;
  options->clock_drift_permille = all.clock_drift_permille;
  options->is_mixed = all.is_mixed;
}

int32_t cluster_sim_open(const cluster_sim_options* given, cluster_queue* queue,
                         cluster_sim** out) {
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  if (auto code = refusal_of(queue)) return code;
  auto options = taken(given, cluster_sim_options CLUSTER_SIM_OPTIONS_INIT, "cluster_sim_options");
  if (!options) return refuse(options.error());
  if (options->nodes == 0) {
    return refuse(Errc::invalid_argument, "cluster_sim_options.nodes is 0; simulate at least one");
  }
  *out = new cluster_sim(queue->queue, options_of(*options));
  return CLUSTER_OK;
}

void cluster_sim_close(cluster_sim* sim) { delete sim; }

int32_t cluster_sim_start(cluster_sim* sim, uint32_t node, uint64_t tag) {
  if (auto code = refusal_of(sim, node)) return code;
  sim->machines.start(node, [queue = sim->queue, tag](testing::Node& at) {
    return std::make_unique<Copy>(queue, tag, at.index());
  });
  return CLUSTER_OK;
}

int32_t cluster_sim_runtime(cluster_sim* sim, uint32_t node, cluster_queue* queue,
                            cluster_runtime** out) {
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  if (auto code = refusal_of(sim, node)) return code;
  if (auto code = refusal_of(queue)) return code;
  std::erase_if(sim->copies, [](const std::weak_ptr<Queue>& one) { return one.expired(); });
  sim->copies.push_back(queue->queue);
  testing::Node& at = sim->machines.node(node);
  *out = new cluster_runtime{.queue = queue->queue, .runtime = &at.runtime(), .node = &at};
  return CLUSTER_OK;
}

int32_t cluster_sim_after(cluster_sim* sim, uint32_t node, int64_t wait_us, uint64_t tag) {
  if (auto code = refusal_of(sim, node)) return code;
  const Duration wait(std::max<std::int64_t>(wait_us, 0));
  sim->machines.node(node).after(wait, [queue = sim->queue, tag, node] {
    queue->push(event_of(tag, CLUSTER_EVENT_DONE, node));
  });
  return CLUSTER_OK;
}

int32_t cluster_sim_run(cluster_sim* sim, int64_t limit_us) {
  if (auto code = refusal_of(sim)) return code;
  const Duration limit(std::max<std::int64_t>(limit_us, 0));
  sim->machines.run_until([sim] { return sim->has_events(); }, limit);
  const auto& failure = sim->machines.failure();
  return failure ? refuse(Errc::failed, *failure) : CLUSTER_OK;
}

int64_t cluster_sim_now(cluster_sim* sim, uint32_t node) {
  if (node == CLUSTER_SIM_WORLD) return sim->machines.now().time_since_epoch().count();
  if (refusal_of(sim, node) != CLUSTER_OK) return 0;
  return sim->machines.node(node).now().time_since_epoch().count();
}

int32_t cluster_sim_act(cluster_sim* sim, int32_t act, uint32_t node, uint64_t value) {
  const bool is_of_all = act == CLUSTER_SIM_HEAL || act == CLUSTER_SIM_END_FAULTS;
  if (auto code = refusal_of(sim, is_of_all ? 0 : node)) return code;
  testing::Cluster& machines = sim->machines;
  const auto time = std::chrono::microseconds(value);
  switch (act) {
    case CLUSTER_SIM_CRASH: machines.crash(node); return CLUSTER_OK;
    case CLUSTER_SIM_RESTART: machines.restart(node); return CLUSTER_OK;
    case CLUSTER_SIM_EXIT: machines.node(node).exit(); return CLUSTER_OK;
    case CLUSTER_SIM_PAUSE: machines.pause(node, time); return CLUSTER_OK;
    case CLUSTER_SIM_ISOLATE: machines.isolate(node); return CLUSTER_OK;
    case CLUSTER_SIM_CUT:
      if (auto code = refusal_of(sim, static_cast<std::uint32_t>(value))) return code;
      machines.cut(node, value);
      return CLUSTER_OK;
    case CLUSTER_SIM_HEAL: machines.heal(); return CLUSTER_OK;
    case CLUSTER_SIM_END_FAULTS: machines.end_faults(); return CLUSTER_OK;
    case CLUSTER_SIM_FAIL_SYNCS: machines.disk(node).fail_syncs(value != 0); return CLUSTER_OK;
    case CLUSTER_SIM_STALL_DISK: machines.disk(node).stall(time); return CLUSTER_OK;
    case CLUSTER_SIM_WIPE_DISK:
      if (machines.node(node).is_up()) {
        return refuse(Errc::invalid_argument, "a disk is wiped while its node is down");
      }
      machines.disk(node).wipe();
      return CLUSTER_OK;
    default:
      return refuse(Errc::invalid_argument,
                    "there is no act " + std::to_string(act) +
                        "; take one of CLUSTER_SIM_CRASH and those after it");
  }
}

uint64_t cluster_sim_random(cluster_sim* sim) { return sim->machines.random(); }

void cluster_sim_note(cluster_sim* sim, uint32_t node, const char* line) {
  if (node < sim->machines.size()) return sim->machines.node(node).note(text(line));
  sim->machines.note(text(line));
}

void cluster_sim_fail(cluster_sim* sim, const char* what) { sim->machines.fail(text(what)); }

size_t cluster_sim_report(cluster_sim* sim, char* to, size_t capacity) {
  return give_text(sim->machines.report(), to, capacity);
}

uint64_t cluster_sim_digest(cluster_sim* sim) { return sim->machines.digest(); }
