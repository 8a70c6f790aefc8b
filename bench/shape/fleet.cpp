#include "bench/shape/fleet.hpp"

#include <set>

#include "agentlib/network/dns/instance_follower.hpp"
#include "api/model/volume_identity.hpp"
#include "api/wire/spec_codec.hpp"
#include "bench/state/open_tasks.hpp"
#include "cluster/project_names.hpp"

namespace bench {
namespace {

// All agents share one thread, which would miss their timeouts if more of them connected together.
constexpr std::size_t at_once = 50;

}  // namespace

// Used only on the runtime's thread.
class Fleet::Machine final : public AgentBehaviour {
 public:
  Machine(Fleet& fleet, std::uint32_t number) : fleet_(fleet), number_(number), pings_(number) {}
  ~Machine() override {
    for (const TaskId& task : running_) fleet_.count(task, {.running = -1});
  }

  void describe(wire::RegisterAgentRequest& request) override {
    request.hostname = "host-" + std::to_string(number_);
    request.features = fleet_.features_;
    request.attributes = {{"rack", "rack-" + std::to_string(number_ / 40)}};
    request.volumes = to_json(volumes_);
    request.network = {.subnet = 0x0a000000 + (number_ << 8),
                       .subnet_bits = 24,
                       .range_bits = 8,
                       .vxlan_port = 4789};
    is_watched_ = false;
  }

  void on_home(const Endpoint& home) override {
    if (std::exchange(home_, home) != home && client_) client_->set_home(home);
  }

  std::optional<wire::AgentMessage> respond(const wire::AgentMessage& message) override {
    constexpr std::uint32_t pings_per_report = 5;
    if (const auto* run = message.get_if<wire::RunTask>()) return claim_volumes(*run);
    is_watched_ = is_watched_ || message.is<wire::DiskWatchList>();
    if (!message.is<wire::AgentPing>()) return std::nullopt;
    if (++pings_ % (3 * pings_per_report) == 1) return wire::AgentMessage(load());
    if (!is_watched_ || pings_ % pings_per_report != 0) return std::nullopt;
    // Each project has the role of its own name, and the logs of its tasks grow.
    std::map<std::string_view, std::uint64_t> bytes;
    for (const TaskId& task : running_) bytes[project_of_name(task.value())] += 1'000'000 + pings_;
    wire::DiskReport report{.number = pings_};
    for (const auto& [role, sum] : bytes)
      report.uses.push_back({.role = std::string(role), .sandboxes = sum});
    return wire::AgentMessage(std::move(report));
  }

  void before_start(std::function<void()> start) override {
    if (!follower_) return start();
    starts_.push_back(std::move(start));
    if (!is_catching_up_) start_after_catch_up();
  }
  void on_started(const TaskId& task) override {
    if (running_.insert(task).second) fleet_.count(task, {.running = 1});
  }
  void on_ended(const TaskId& task) override {
    fleet_.count(task, {.running = running_.erase(task) > 0 ? -1 : 0, .ended = 1});
  }

  // A catch-up also ends if the leader cannot be asked, so it is repeated after a failure.
  void confirm_discovery() {
    if (!follower_) follow();
    follower_->catch_up([this, before = failures_] {
      if (failures_ != before) return confirm_discovery();
      --fleet_.unconfirmed_;
    });
  }

 private:
  // The tasks use a quarter or a half of their reservations, in turn.
  wire::LoadReport load() const {
    const auto share = [tasks = std::ssize(running_)](std::int64_t quarters) {
      Resources amount;
      amount.set("cpus", Scalar::whole(tasks * quarters / 4));
      amount.set("mem", Scalar::whole(tasks * quarters * 512));
      return amount;
    };
    const std::int64_t used = 1 + pings_ % 2;
    return {.measured = share(used), .reserved = share(4), .idle = share(3 - used)};
  }

  std::optional<wire::AgentMessage> claim_volumes(const wire::RunTask& run) {
    const TaskSpec spec = wire::decode_task_spec(run.spec.view()).value();
    if (!spec.labels.contains(volume_claims_label)) return std::nullopt;
    const VolumeClaims claims = parse_volume_claims(spec.labels.at(volume_claims_label)).value();
    for (const auto& [name, claim] : claims.volumes) {
      VolumeCopy& copy = volumes_.copies[name];
      copy.identity = admit_claim(name, claim, copy).value().identity;
      if (copy.identity.id.empty())
        copy.identity.id = std::to_string(std::hash<std::string>()(name));
      copy.exists = true;
    }
    return wire::AgentMessage(wire::AgentCondition{.volumes = to_json(volumes_)});
  }

  void start_after_catch_up() {
    is_catching_up_ = !starts_.empty();
    if (!is_catching_up_) return;
    follower_->catch_up([this, batch = std::exchange(starts_, {})] {
      for (const auto& start : batch) start();
      start_after_catch_up();
    });
  }

  void follow() {
    runtime::Host& host = fleet_.cluster_.host();
    client_.emplace(host, fleet_.cluster_.endpoints());
    client_->set_home(home_);
    const auto ask = [this, &host](wire::AdminBody request, Duration timeout) {
      const auto promise = std::make_shared<Promise<wire::AdminBody>>(host.delivery());
      auto observed = promise->op();
      client_->ask(std::move(request), timeout)
          .then(lifeline_.guard([this, promise](Result<wire::AdminBody> response) {
            observe(response);
            promise->complete(std::move(response));
          }));
      return observed;
    };
    follower_.emplace(
        host, ask, nullptr,
        wire::GetInstances{.addressed = true, .changes = true, .agent = agent_of(number_).value()});
  }

  void observe(const Result<wire::AdminBody>& response) {
    if (!response) {
      if (response.error().code == Errc::permission) give_up(response.error().message());
      ++failures_;
    } else if (const auto* update = response->get_if<wire::DiscoveryUpdate>()) {
      for (const wire::DiscoveryBucket& bucket : update->buckets)
        fleet_.discovery_bytes_ += bucket.rows.size();
    }
  }

  Fleet& fleet_;
  const std::uint32_t number_;
  std::uint32_t pings_;  // It begins at `number_`, so that the agents report at different times.
  bool is_watched_ = false;  // The leader wants disk reports.
  bool is_catching_up_ = false;
  std::uint64_t failures_ = 0;
  Endpoint home_;
  VolumeReport volumes_;
  std::set<TaskId> running_;
  std::vector<std::function<void()>> starts_;
  std::optional<admin::Client> client_;
  std::optional<dns::InstanceFollower> follower_;
  runtime::Lifeline lifeline_;
};

Fleet::Fleet(ServedCluster& cluster, std::uint32_t agents) : cluster_(cluster) {
  for (const std::string& need : all_needs()) features_.push_back({need});
  features_.push_back({wire::feature_disk_reports});
  for (std::uint32_t i = 0; i < agents; ++i) {
    Resources total = *Resources::parse("cpus:48;mem:196608;disk:1000000;ports:[31000-32000]");
    if (i * 50 < agents) {
      total.set("gpus", Scalar::whole(8));
      gpus_ += 8;
    }
    auto machine = std::make_unique<Machine>(*this, i);
    machines_.push_back(machine.get());
    cluster.agents().add(agent_of(i), total, {}, std::move(machine));
    wait_until("the agents register", [&] { return cluster.agents().registered() + at_once > i; });
  }
  wait_until("the agents register", [&] { return cluster.agents().registered() == agents; });
}

void Fleet::follow_discovery() {
  for (std::size_t first = 0; first < size(); first += at_once)
    confirm_discovery(first, std::min(first + at_once, size()));
}

void Fleet::await_discovery() {
  wait_until("the agents are back", [&] { return cluster_.agents().registered() == size(); });
  confirm_discovery(0, size());
}

void Fleet::confirm_discovery(std::size_t first, std::size_t end) {
  unconfirmed_ = end - first;
  runtime::run_on_node(cluster_.host(), [&] {
    for (std::size_t i = first; i < end; ++i) machines_[i]->confirm_discovery();
  });
  wait_until("discovery is current", [&] { return unconfirmed_ == 0; });
}

void Fleet::stop(std::size_t count) {
  machines_.resize(size() - count);
  cluster_.agents().remove_last(count);
}

Fleet::Tasks Fleet::tasks(const std::string& stem) {
  const std::lock_guard lock(mutex_);
  return tasks_[stem];
}

void Fleet::count(const TaskId& task, Tasks change) {
  const std::string_view name = unqualified_name(task.value());
  const std::lock_guard lock(mutex_);
  Tasks& sum = tasks_[std::string(name.substr(0, name.find_first_of("0123456789")))];
  sum.running += change.running;
  sum.ended += change.ended;
}

}  // namespace bench
