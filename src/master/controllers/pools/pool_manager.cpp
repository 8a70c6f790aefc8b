#include "master/controllers/pools/pool_manager.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <list>
#include <stop_token>
#include <utility>

#include "api/pki/token.hpp"
#include "base/metrics/metrics.hpp"
#include "base/text/hex.hpp"
#include "master/controllers/pki/authority/documents.hpp"
#include "master/controllers/pools/core.hpp"
#include "master/state/copy.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::node {
namespace {

constexpr Duration pool_step_interval = std::chrono::seconds(1);
constexpr Duration pool_step_interval_min = std::chrono::milliseconds(50);
constexpr int pool_rest_factor = 5;  // Slow steps leave the processor to others.

Result<ProviderOutput> ask_provider(MachineProvider* provider, const pools::ProviderCall& call,
                                    const std::stop_token& stop) {
  if (provider == nullptr) {
    return Error{Errc::invalid_argument,
                 "the provider " + call.provider + " is not installed on the leading master"};
  }
  if (call.verb == pools::ProviderCall::Verb::create) {
    auto id = provider->create(call.request, stop);
    if (!id) return std::move(id).error();
    return ProviderOutput{.provider_id = *std::move(id)};
  }
  if (call.verb == pools::ProviderCall::Verb::list) {
    auto machines = provider->list(call.request, stop);
    if (!machines) return std::move(machines).error();
    return ProviderOutput{.machines = *std::move(machines)};
  }
  if (auto done = provider->remove(call.request, stop); !done) return std::move(done).error();
  return ProviderOutput();
}

}  // namespace

class PoolManager::Term {
 public:
  Term(const Parts& parts, agentlib::Workers& workers)
      : parts_(parts),
        host_(parts.host),
        workers_(workers),
        alarm_(host_.make_alarm([this] { begin_step(); })) {
    if (pools::has_pool_documents(state())) wake();
  }
  ~Term() {
    for (OpenCall& open : calls_) open.stop.request_stop();
  }

  void wake() {
    has_news_ = true;
    if (!is_stepping_) alarm_->set(stepped_at_ + std::max(pool_step_interval_min, step_time_));
  }
  const Metrics& metrics() const { return metrics_; }

 private:
  struct OpenCall {
    pools::ProviderCall call{};
    std::string token_document{};
    std::stop_source stop{};
    std::unique_ptr<runtime::Alarm> timeout{};
  };
  using Call = std::list<OpenCall>::iterator;

  const ClusterState& state() const { return parts_.registry.state(); }

  void propose(ClusterCommand command, std::function<void(const Result<void>&)> done) {
    const master::OnResult on_result =
        lifeline_.guard([done = std::move(done)](master::Timestamp, const Result<void>& result,
                                                 master::Effects&) { done(result); });
    parts_.master.act(
        lifeline_.guard([command = std::move(command), on_result](
                            master::Timestamp, master::Core* core, master::Effects& effects) {
          if (core != nullptr) effects.propose(command, on_result);
        }));
  }

  void begin_step() {
    has_news_ = false;
    if (!pools::has_pool_documents(state())) {
      metrics_.clear();
      core_.reset();
      return;
    }
    if (!core_)
      core_ = std::make_shared<pools::PoolCore>(parts_.log, host_.now(), host_.random_seed());
    for (auto& [call, result] : std::exchange(results_, {}))
      core_->on_result(call, std::move(result), host_.now());
    is_stepping_ = true;
    parts_.master.act(
        lifeline_.guard([this](master::Timestamp at, master::Core* master, master::Effects&) {
          if (master == nullptr) return;
          auto done = lifeline_.guard(
              [this, at](const pools::PoolEffects& effects) { perform(effects, at.now); });
          workers_.start([&host = host_, core = core_, view = parts_.registry.view(),
                          live = master->view(at), at, done] {
            host.post([done = done, effects = core->step(registry::copy_of(view), live,
                                                         at.now)]() mutable { done(effects); });
          });
        }));
  }

  void perform(const pools::PoolEffects& effects, Time began) {
    step_time_ = host_.now() - began;
    metrics_ = core_->metrics();
    metrics_.push_back(gauge("cluster_pool_decision_seconds",
                             "How long the latest decision about node pools took.",
                             std::chrono::duration<double>(step_time_).count()));
    proposed_ = effects.commands.size() + 1;
    for (const ClusterCommand& command : effects.commands) {
      propose(command, [this](const Result<void>& result) {
        has_news_ |= result.has_value();
        end_proposal();
      });
    }
    for (const pools::ProviderCall& call : effects.calls)
      prepare(calls_.insert(calls_.end(), {.call = call}));
    end_proposal();
  }

  void end_proposal() {
    if (--proposed_ > 0) return;
    is_stepping_ = false;
    stepped_at_ = host_.now();
    if (has_news_) return wake();
    alarm_->set(stepped_at_ + std::max(pool_step_interval, pool_rest_factor * step_time_));
  }

  // Commits the hash of a join token for a new machine. Only the provider gets its secret.
  void prepare(Call open) {
    if (open->call.verb != pools::ProviderCall::Verb::create) return start(open);
    MachineRequest& request = open->call.request;
    pki::Token token;
    for (const Peer& member : parts_.master.members()) {
      token.addresses.push_back(member.endpoint);
      request.masters.push_back(to_string(member.endpoint));
    }
    const auto authority =
        pki::record_in<pki::AuthorityRecord>(state().documents().get(pki::authority_document));
    if (!authority) return start(open);
    const auto random = net::random_bytes(pki::token_secret_size);
    if (!random) return finish(open, Error{Errc::invalid_argument, random.error().context});
    token.fingerprint = net::fingerprint_of(authority->oldest().certificate);
    token.secret = hex_of(*random);
    request.join_token = pki::encode_token(token);
    const std::string hash = net::digest_of(token.secret);
    const WallTime now = host_.wall_now();
    const pki::JoinTokenRecord record{
        .info = {.id = pki::id_of(hash),
                 .expires_at = pki::after(now, open->call.token_lifetime),
                 .uses = 1,
                 .created_by = "pool " + request.pool},
        .hash = hash,
        .created_at = now};
    open->token_document = pki::token_document(record.info.id);
    propose(pki::set_document(state(), open->token_document, pki::encode_record(record), now),
            [this, open](const Result<void>& result) {
              if (result) return start(open);
              finish(open, Error{Errc::invalid_argument, result.error().context});
            });
  }

  void start(Call open) {
    open->timeout = host_.make_alarm([open] { open->stop.request_stop(); });
    open->timeout->set(host_.now() + pools::call_timeout);
    auto done = lifeline_.guard(
        [this, open](const Result<ProviderOutput>& result) { finish(open, result); });
    workers_.start([&parts = parts_, call = open->call, stop = open->stop.get_token(), done] {
      const auto provider = parts.providers ? parts.providers(call.provider) : nullptr;
      parts.host.post([done = done, result = ask_provider(provider.get(), call, stop)]() mutable {
        done(result);
      });
    });
  }

  void finish(Call open, Result<ProviderOutput> result) {
    if (!result) {
      Error error = result.error();
      const MachineRequest& request = open->call.request;
      // Everybody who may view the pool can read the message.
      while (!request.join_token.empty()) {
        const std::size_t at = error.context.find(request.join_token);
        if (at == std::string::npos) break;
        error.context.replace(at, request.join_token.size(), "TOKEN");
      }
      host_.logger().with_part("pools").warning("a provider has failed", "pool", request.pool,
                                                "machine", request.machine, "why", error.context);
      const bool is_refused = error.code == Errc::insufficient || error.code == Errc::overloaded ||
                              error.code == Errc::invalid_argument;
      if (is_refused && state().documents().contains(open->token_document))
        propose(pki::remove_document(state(), open->token_document), [](const Result<void>&) {});
      result = std::move(error);
    }
    results_.emplace_back(std::move(open->call), std::move(result));
    calls_.erase(open);
    wake();
  }

  const Parts& parts_;
  runtime::Host& host_;
  agentlib::Workers& workers_;
  std::shared_ptr<pools::PoolCore> core_;  // During a step, only its thread uses the core.
  std::list<OpenCall> calls_;
  std::vector<std::pair<pools::ProviderCall, Result<ProviderOutput>>> results_;
  Metrics metrics_;
  bool is_stepping_ = false;  // A step lasts until its commands are applied.
  bool has_news_ = false;
  std::size_t proposed_ = 0;
  Time stepped_at_{};
  Duration step_time_{};
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

PoolManager::PoolManager(Parts parts) : parts_(std::move(parts)) {}

PoolManager::~PoolManager() = default;

void PoolManager::lead(bool is_leading) {
  term_ = is_leading ? std::make_unique<Term>(parts_, workers_) : nullptr;
}

void PoolManager::on_applied(const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    const bool is_news = event.kind == ClusterEvent::Kind::agent_registered ||
                         (event.kind == ClusterEvent::Kind::document_changed &&
                          pools::is_pool_document(event.document));
    if (term_ && is_news) term_->wake();
  }
}

Metrics PoolManager::metrics() const { return term_ ? term_->metrics() : Metrics(); }

}  // namespace cluster::node
