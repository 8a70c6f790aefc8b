#include "node/gateway/web/calls/caller_backend.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include "api/model/task_token.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/backup_messages.hpp"
#include "api/wire/identity_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "base/text/hex.hpp"
#include "master/driver.hpp"
#include "master/operator/access.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "node/gateway/admission.hpp"

namespace cluster::gateway {
namespace {

Error deposed_error() {
  return {Errc::no_leader, "this master has stopped leading", Outcome::maybe};
}

}  // namespace

CallerBackend::CallerBackend(MasterParts parts, Caller sender, Options options,
                             std::function<void(Error)> on_deposed)
    : parts_(std::move(parts)),
      sender_(std::move(sender)),
      options_(options),
      on_deposed_(std::move(on_deposed)) {}

CallerBackend::~CallerBackend() {
  for (const auto& [agent, token] : delegations_)
    parts_.master.delegations().erase(token + '@' + agent.value());
}

std::vector<Endpoint> CallerBackend::masters() const { return {parts_.master.own_endpoint()}; }

Op<wire::AdminBody> CallerBackend::send(admin::Envelope envelope) {
  // Masters rely on the decoder to reject invalid ids and amounts.
  wire::AdminMessage message{.id = 1, .body = std::move(envelope.body)};
  const auto decoded = wire::decode_admin_message(wire::encode(message).view());
  envelope.body = std::move(message.body);
  if (!decoded) return fail({Errc::invalid_argument, decoded.error().context});
  if (options_.is_plain && wire::describe_request(envelope.body).has_secret) {
    return fail({Errc::invalid_argument,
                 "the secret has passed a network in plain text, and was not stored; use HTTPS"});
  }
  const auto* backups = envelope.body.get_if<wire::SetBackupScheduleRequest>();
  if (backups != nullptr && !backups->place.starts_with("s3://")) {
    return fail(
        {Errc::invalid_argument,
         "place: write s3://BUCKET/PATH/; a directory of the masters cannot be set over HTTP"});
  }
  if (options_.is_change && !envelope.guard) {
    if (const auto admitted = admit(envelope.body); !admitted) return fail(admitted.error());
  }
  if (envelope.agent) return send_to_agent(std::move(envelope));
  if (!envelope.at) return send_here(std::move(envelope));
  const bool is_here = *envelope.at == parts_.master.own_endpoint();
  const bool is_member =
      std::ranges::count(parts_.master.members(), *envelope.at, &Peer::endpoint) > 0;
  if (!is_here && !is_member) {
    return fail({Errc::invalid_argument,
                 to_string(*envelope.at) + " is no master; name an agent by its id or host name"});
  }
  // For other requests, it does not matter which master gets them.
  const bool is_about_member =
      envelope.body.is<wire::GetStatus, wire::GetMetrics, wire::GetMembers>();
  if (!is_here && is_about_member) return send_to_member(std::move(envelope));
  return send_here(std::move(envelope));
}

Op<wire::AdminBody> CallerBackend::send_here(admin::Envelope envelope) {
  operators::Request request{.body = std::move(envelope.body),
                             .who = audit_name(sender_),
                             .cancel = envelope.cancel,
                             .caller = sender_,
                             .is_plain = options_.is_plain,
                             .is_dry_run = options_.is_dry_run,
                             .guard = envelope.guard.value_or(wire::ChangeGuard())};
  // These routes store their author's plain name, such as in a version's `by`.
  if (options_.is_change) {
    auto caller = parts_.master.identify(sender_);
    if (!caller) return fail(std::move(caller).error());
    request.who = audit_name(*caller);
    request.caller = *std::move(caller);
    if (const auto token = registry::parse_token(sender_.token)) request.token = token->id;
  }
  const auto promise = std::make_shared<Promise<wire::AdminBody>>(parts_.host.delivery());
  Op<wire::AdminBody> op = promise->op();
  parts_.operators.handle(std::move(request),
                          [promise, on_deposed = on_deposed_](wire::AdminBody response) {
                            if (const auto* failure = response.get_if<wire::Failure>())
                              return promise->complete(failure->error);
                            if (!response.is<wire::AdminRedirect>())
                              return promise->complete(std::move(response));
                            on_deposed(deposed_error());
                            promise->complete(deposed_error());
                          });
  return op;
}

Op<wire::AdminBody> CallerBackend::send_to_agent(admin::Envelope envelope) {
  if (!parts_.master.is_leading()) {
    on_deposed_(deposed_error());
    return fail(deposed_error());
  }
  // Without grants, an agent verifies only the tokens of tasks.
  if (is_task_token(sender_.token) &&
      !registry::AccessControl(parts_.registry.state()).has_grants()) {
    envelope.token = sender_.token;
    return network().send(std::move(envelope));
  }
  const AgentId agent = envelope.agent->id;
  std::string& token = delegations_[agent];
  if (token.empty()) {
    token = "delegation_";
    for (int i = 0; i < 4; ++i) token += hex_of(parts_.host.random_seed());
    parts_.master.delegations().emplace(token + '@' + agent.value(), sender_);
  }
  envelope.token = token;
  return network().send(std::move(envelope));
}

// The other master trusts this one, so the caller's permissions are applied here.
Op<wire::AdminBody> CallerBackend::send_to_member(admin::Envelope envelope) {
  const ClusterState& state = parts_.registry.state();
  const auto admitted = admit(envelope.body);
  if (!admitted) return fail(admitted.error());
  const bool sees_all = registry::AccessControl(state).allows(*admitted, Right::view, {});
  Promise<wire::AdminBody> promise(parts_.host.delivery());
  Op<wire::AdminBody> op = promise.op();
  envelope.token = sender_.token;
  network()
      .send(std::move(envelope))
      .then([done = std::move(promise), sees_all](Result<wire::AdminBody> response) mutable {
        auto* status = response ? response->get_if<wire::MasterStatus>() : nullptr;
        if (status != nullptr && !sees_all) {
          status->agents = status->frameworks = status->tasks = status->jobs = 0;
          status->missing_keys.clear();
          status->needed_features.clear();
        }
        done.complete(std::move(response));
      });
  return op;
}

Result<Caller> CallerBackend::admit(const wire::AdminBody& body) const {
  operators::Request request{.body = body, .who = {}, .cancel = {}, .caller = sender_};
  const auto admitted =
      operators::admit(request, parts_.master.identify(sender_), parts_.registry.state());
  if (!admitted) return admitted.error();
  return std::move(request.caller);
}

Op<wire::AdminBody> CallerBackend::fail(Error error) const {
  Promise<wire::AdminBody> promise(parts_.host.delivery());
  Op<wire::AdminBody> op = promise.op();
  promise.complete(std::move(error));
  return op;
}

admin::Client& CallerBackend::network() {
  if (!network_) network_.emplace(parts_.host, masters());
  return *network_;
}

}  // namespace cluster::gateway
