#include "master/operator/changes/instances.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "base/task/task_needs.hpp"

namespace cluster::operators {
namespace {

// So few rows are encoded at once, because a thread would cost more.
constexpr std::size_t rows_sent_at_once = 50;
// Lists take at most one part in so many of the node thread's time.
constexpr int share = 20;

bool is_address(const std::string& host) {
  return host.find(':') != std::string::npos ||
         host.find_first_not_of("0123456789.") == std::string::npos;
}

// Returns the host of "10.0.0.1:7002" or "[::1]:7002".
std::string host_of(std::string_view endpoint) {
  std::string_view host = endpoint.substr(0, endpoint.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  // A master that listens at [::] calls an IPv4 address so.
  constexpr std::string_view mapped = "::ffff:";
  if (host.starts_with(mapped) && host.find('.') != host.npos) host.remove_prefix(mapped.size());
  return std::string(host);
}

struct DueInstances {
  std::vector<InstanceAnswer> lists;
  std::vector<DiscoveryAnswer> updates;

  std::size_t rows_to_encode() const {
    std::size_t rows = 0;
    for (const InstanceAnswer& list : lists) {
      rows += (list.rows.rows.size() + list.rows.exposed.size() + list.rows.network.size()) *
              list.replies.size();
    }
    std::set<const BucketContents*> seen;
    for (const DiscoveryAnswer& update : updates) {
      for (const auto& one : update.pending.contents) {
        if (!one->is_encoded() && seen.insert(one.get()).second) rows += one->size();
      }
    }
    return rows;
  }

  void send() const {
    for (const DiscoveryAnswer& update : updates) update.reply(update.pending.encode());
    for (const InstanceAnswer& list : lists) {
      for (const Reply& reply : list.replies) reply(list.rows);
    }
  }
};

}  // namespace

Instances::Instances(runtime::Host& host, const Log& log, registry::RegistryDriver& registry,
                     master::MasterDriver& master)
    : host_(host),
      log_(log),
      registry_(registry),
      master_(master),
      alarm_(host.make_alarm([this] { answer_due(); })),
      thread_(host) {
  registry_.subscribe(lifeline_.guard([this](Position, const std::vector<ClusterEvent>& events) {
    if (!waits_) return;
    waits_->on(events);
    set_alarm();
  }));
  master_.on_leading(lifeline_.guard([this](bool leading) { lead(leading); }));
}

void Instances::lead(bool leading) {
  if (auto last = std::exchange(waits_, nullptr)) last->stop(master_.leader());
  term_ = log_.leadership().term;
  addresses_.clear();
  ingresses_ = {};
  if (leading)
    waits_ = std::make_unique<InstanceWaits>(registry_.state(), host_.now(), InstanceLimits(),
                                             system_random());
  set_alarm();
}

void Instances::on(Request request, Reply reply) {
  if (!waits_) return reply(wire::AdminRedirect{master_.leader()});
  const auto& get = request.body.get<wire::GetInstances>();
  if (get.ingress) {
    // A caller that may only view services must not reserve ports.
    if (is_for_ingress(registry_.state(), request.caller, get))
      ingresses_.on(host_.now(), *get.ingress);
    return reply(wire::InstanceRows{});
  }
  if (get.exposed && get.wait == Duration::zero()) {
    reply = [reply = std::move(reply), all = ingresses_.list(host_.now())](wire::AdminBody body) {
      if (body.is<wire::InstanceRows>()) body.get<wire::InstanceRows>().ingresses = all;
      reply(std::move(body));
    };
  }
  const bool is_from_agent = !get.agent.empty();
  waits_->on(host_.now(), std::move(request), std::move(reply));
  if (is_from_agent) return set_alarm();  // Thousands may arrive in one turn.
  answer_due();
}

void Instances::on_live(const master::LiveChange& change) {
  if (!waits_) return;
  if (change.agent) waits_->on_connection(change.agent);
  if (change.task.task) waits_->on_report(change.task);
  set_alarm();
}

void Instances::answer_due() {
  if (is_sending_) return;  // It calls this again.
  master_.act(lifeline_.guard([this](master::Timestamp at, master::Core* core, master::Effects&) {
    if (is_sending_ || core == nullptr || !waits_) return;
    const InstanceSources sources{
        .state = registry_.state(),
        .status_of = [core](const TaskRecord& task) { return core->status_of(task); },
        .has_reported = [core](const AgentId& agent) { return core->is_connected(agent); },
        .address_of = [&](const AgentRecord& agent) { return address_of(*core, agent); },
        .limits_clients =
            [core](const AgentId& agent) {
              return unmet_need({"allow_from"}, core->features(agent).get()).empty();
            }};
    DueInstances answers;
    if (waits_->deadline() <= at.now) {
      answers.lists = waits_->answer_due(at.now, sources);
      const Time now = host_.now();
      waits_->rest(now + (now - at.now) * share);
    }
    answers.updates = waits_->agents().answer_due(at.now, sources);
    for (DiscoveryAnswer& answer : answers.updates) answer.pending.update.term = term_;
    if (answers.rows_to_encode() <= rows_sent_at_once) {
      answers.send();
      return set_alarm();
    }
    is_sending_ = true;
    auto done = lifeline_.guard([this] {
      is_sending_ = false;
      answer_due();
    });
    thread_.run([&host = host_, answers = std::move(answers), done = std::move(done)]() mutable {
      answers.send();
      answers = {};
      host.post(std::move(done));
    });
  }));
}

// An agent that listens at any address of its machine names the machine's host name. Clients need
// an address, and that from which the agent has connected leads to the machine, too.
std::string Instances::address_of(const master::Core& core, const AgentRecord& agent) {
  if (is_address(agent.endpoint.host)) return agent.endpoint.host;
  std::string from = host_of(core.origin_of(agent.id));
  if (is_address(from) && !from.empty()) addresses_[agent.id] = std::move(from);
  const auto known = addresses_.find(agent.id);
  return known == addresses_.end() ? agent.endpoint.host : known->second;
}

void Instances::set_alarm() {
  alarm_->set(waits_ ? std::min(waits_->deadline(), waits_->agents().deadline()) : time_never);
}

}  // namespace cluster::operators
