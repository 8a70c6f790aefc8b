#include "master/controllers/pools/pool_manager.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <set>
#include <stop_token>
#include <utility>

#include "api/pki/token.hpp"
#include "base/metrics/metrics.hpp"
#include "base/text/hex.hpp"
#include "master/authority/documents.hpp"
#include "master/controllers/pki/authority/signer.hpp"
#include "master/replica/driver.hpp"
#include "master/state/copy.hpp"
#include "replog/open.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::pools {
namespace {

constexpr Duration pool_step_interval = std::chrono::seconds(1);
constexpr Duration pool_step_interval_min = std::chrono::milliseconds(50);
constexpr int pool_rest_factor = 5;  // Slow steps leave the processor to others.

}  // namespace

PoolManager::PoolManager(master::ControllerContext& context) : context_(context) {
  context.keys.wake(master::own_key);
}

PoolManager::~PoolManager() {
  for (auto& [key, open] : calls_) open.stop.request_stop();
}

void PoolManager::on_applied(const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    const bool is_news =
        (core_ && event.kind == ClusterEvent::Kind::agent_registered) ||
        (event.kind == ClusterEvent::Kind::document_changed && is_pool_document(event.document));
    if (is_news) context_.keys.wake(master::own_key, rest_until_);
  }
}

void PoolManager::reconcile(const std::string& key, const master::ControllerTurn& turn) {
  if (key != master::own_key) {
    calls_.at(key).stop.request_stop();
  } else if (turn.at.now < rest_until_) {
    context_.keys.wake(key, rest_until_);
  } else if (has_pool_documents(context_.state)) {
    begin_step(turn);
  } else {
    metrics_.clear();
    core_.reset();
  }
}

void PoolManager::begin_step(const master::ControllerTurn& turn) {
  const Time now = turn.at.now;
  if (!core_)
    core_ = std::make_shared<PoolCore>(replog::cluster_of(context_.log), now,
                                       context_.host.random_seed());
  for (auto& [call, result] : std::exchange(results_, {}))
    core_->on_result(call, std::move(result), now);
  context_.keys.hold(master::own_key);
  const auto effects = std::make_shared<PoolEffects>();
  context_.surroundings.compute(
      [effects, core = core_, view = context_.registry.view(), live = turn.master.view(turn.at),
       now] { *effects = core->step(registry::copy_of(view), live, now, view.history); },
      context_.guard([this, effects, now] { perform(*effects, now); }));
}

void PoolManager::perform(const PoolEffects& effects, Time began) {
  step_time_ = context_.host.now() - began;
  metrics_ = core_->metrics();
  metrics_.push_back(gauge("cluster_pool_decision_seconds",
                           "How long the latest decision about node pools took.",
                           std::chrono::duration<double>(step_time_).count()));
  for (const ClusterCommand& command : effects.commands) {
    context_.keys.hold(master::own_key);
    context_.propose(command, [this](const Result<void>& result) {
      if (result) context_.keys.wake(master::own_key);
      release_step();
    });
  }
  for (const ProviderCall& call : effects.calls) {
    const std::string key = std::to_string(++calls_begun_);
    prepare(&calls_.emplace(key, OpenCall{.key = key, .call = call}).first->second);
  }
  release_step();
}

void PoolManager::release_step() {
  context_.keys.release(master::own_key);
  if (context_.keys.is_held(master::own_key)) return;
  const Time now = context_.host.now();
  rest_until_ = now + std::max(pool_step_interval_min, step_time_);
  context_.keys.wake(master::own_key,
                     now + std::max(pool_step_interval, pool_rest_factor * step_time_));
}

// Commits the hash of a join token for a new machine. Only the provider gets its secret.
void PoolManager::prepare(OpenCall* open) {
  if (open->call.verb != ProviderCall::Verb::create) return start(open);
  MachineRequest& request = open->call.request;
  pki::Token token;
  for (const Peer& member : context_.master.members()) {
    token.addresses.push_back(member.endpoint);
    request.masters.push_back(to_string(member.endpoint));
  }
  const auto authority = documents::authority.find(context_.state);
  if (!authority) return start(open);
  const auto random = context_.surroundings.random_bytes(pki::token_secret_size);
  if (!random) return finish(open, Error{Errc::invalid_argument, random.error().context});
  const std::string& root = authority->oldest().certificate;
  const auto& signer = context_.surroundings.signer;
  token.fingerprint = signer ? signer->fingerprint(root) : net::fingerprint_of(root);
  token.secret = hex_of(*random);
  request.join_token = pki::encode_token(token);
  const std::string hash = net::digest_of(token.secret);
  const WallTime now = context_.host.wall_now();
  const pki::JoinTokenRecord record{
      .info = {.id = pki::id_of(hash),
               .expires_at = pki::after(now, open->call.token_lifetime),
               .uses = 1,
               .created_by = "pool " + request.pool},
      .hash = hash,
      .created_at = now};
  open->token_document = pki::token_document(record.info.id);
  context_.propose(
      pki::set_document(context_.state, open->token_document, pki::encode_record(record), now),
      [this, open](const Result<void>& result) {
        if (result) return start(open);
        finish(open, Error{Errc::invalid_argument, result.error().context});
      });
}

void PoolManager::start(OpenCall* open) {
  context_.keys.wake(open->key, context_.host.now() + call_timeout);
  context_.surroundings.call_provider(
      open->call, open->stop.get_token(),
      context_.guard([this, open](const Result<ProviderOutput>& result) { finish(open, result); }));
}

void PoolManager::finish(OpenCall* open, Result<ProviderOutput> result) {
  if (!result) {
    Error error = result.error();
    const MachineRequest& request = open->call.request;
    // Everybody who may view the pool can read the message.
    while (!request.join_token.empty()) {
      const std::size_t at = error.context.find(request.join_token);
      if (at == std::string::npos) break;
      error.context.replace(at, request.join_token.size(), "TOKEN");
    }
    context_.logger.warning("a provider has failed", "pool", request.pool, "machine",
                            request.machine, "why", error.context);
    const bool is_refused = error.code == Errc::insufficient || error.code == Errc::overloaded ||
                            error.code == Errc::invalid_argument;
    if (is_refused && context_.state.documents().contains(open->token_document))
      context_.propose(pki::remove_document(context_.state, open->token_document));
    result = std::move(error);
  }
  results_.emplace_back(std::move(open->call), std::move(result));
  context_.keys.reschedule(open->key, time_never);
  calls_.erase(calls_.find(open->key));
  context_.keys.wake(master::own_key, rest_until_);
}

std::string PoolManager::broken_invariant() const {
  if (has_pool_documents(context_.state) && !context_.keys.contains(master::own_key))
    return "there are pools, but no next step";
  std::set<std::string> agents;
  for (const auto& machine : documents::pool_machines.all(context_.state)) {
    const PoolMachineInfo& info = machine->info;
    if (info.state != PoolMachineState::deleted && !info.agent.empty() &&
        !agents.insert(info.agent).second)
      return "two machines have the agent " + info.agent;
  }
  return {};
}

}  // namespace cluster::pools
