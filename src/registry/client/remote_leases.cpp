// Leases of a registry's client, and lists of namespaces and leases.
#include "registry/client/remote_registry.hpp"

#include "api/wire/member_messages.hpp"

namespace cluster::registry {
namespace {

Result<KeyListing> listing_of(Result<wire::AdminBody> body) {
  auto list = admin::expect<wire::KeysAnswer>(std::move(body));
  if (!list) return std::move(list).error();
  return decode_key_listing(list->answer.view());
}

}  // namespace

void RemoteRegistry::keep(LeaseId lease, Duration ttl, Time sent_at) {
  apply([&](ClientCore& core, Effects&) { core.leases().keep(host_.now(), lease, ttl, sent_at); });
}

void RemoteRegistry::keep_no_longer(LeaseId lease) {
  apply([&](ClientCore& core, Effects& effects) {
    core.leases().drop(lease, false, effects.losses);
  });
}

Time RemoteRegistry::sure_until(LeaseId lease) const {
  const std::lock_guard lock(mutex_);
  return core_.leases().sure_until(lease);
}

Op<LeaseLoss> RemoteRegistry::lease_loss(LeaseId lease) {
  if (host_.is_forked()) return Op<LeaseLoss>::ready(runtime::forked_error());
  Promise<LeaseLoss> promise(host_.delivery());
  auto op = promise.op();
  std::lock_guard lock(mutex_);
  if (!core_.leases().tell_loss(lease, promise)) {
    return Op<LeaseLoss>::ready(stopped_.value_or(not_kept()));
  }
  arm();
  return op;
}

void RemoteRegistry::renew(KeptLeases::Renewal renewal) {
  const KeyCommand command{.body = KeepAlive{renewal.leases}};
  const Time sent_at = host_.now();  // Not later: masters may renew the leases from then on.
  // It may wait behind a large value, and is of use for as long as the lease that it grants.
  ask_locked(wire::AskKeys{encode(command)}, 3 * renewal.interval)
      .then([weak = weak_from_this(), leases = std::move(renewal.leases),
             sent_at](Result<wire::AdminBody> body) mutable {
        auto self = weak.lock();
        if (!self) return;
        self->apply([&](ClientCore& core, Effects& more) {
          core.on_renewed(std::move(leases), sent_at, answer_of(std::move(body)), more);
        });
      });
}

// Only the node thread uses the alarm itself.
void RemoteRegistry::arm() {
  const Time next = core_.deadline(host_.now());
  if (next >= armed_) return;
  armed_ = next;
  host_.post([weak = weak_from_this(), next] {
    auto self = weak.lock();
    if (self && self->alarm_) self->alarm_->set(next);
  });
}

// Lists.

Op<std::vector<NamespaceInfo>> RemoteRegistry::list_namespaces(const CallOptions& call) {
  using Spaces = std::vector<NamespaceInfo>;
  if (host_.is_forked()) return Op<Spaces>::ready(runtime::forked_error());
  Promise<Spaces> promise(host_.delivery());
  auto op = promise.op();
  ask(wire::AskKeys{encode(KeyListRequest{})}, call.timeout)
      .then([promise = std::move(promise)](Result<wire::AdminBody> body) mutable {
        auto listing = listing_of(std::move(body));
        if (!listing) return promise.complete(std::move(listing).error());
        promise.complete(std::move(listing->namespaces));
      });
  return op;
}

Op<std::vector<LeaseInfo>> RemoteRegistry::list_leases(const CallOptions& call) {
  using Leases = std::vector<LeaseInfo>;
  if (host_.is_forked()) return Op<Leases>::ready(runtime::forked_error());
  Promise<Leases> promise(host_.delivery());
  auto op = promise.op();
  list_leases_after({}, {}, call.timeout, std::move(promise));
  return op;
}

void RemoteRegistry::list_leases_after(LeaseId last, std::vector<LeaseInfo> known, Duration timeout,
                                       Promise<std::vector<LeaseInfo>> promise) {
  const KeyListRequest question{.of = KeyListRequest::Of::leases, .after = last};
  ask(wire::AskKeys{encode(question)}, timeout)
      .then([weak = weak_from_this(), known = std::move(known), timeout,
             promise = std::move(promise)](Result<wire::AdminBody> body) mutable {
        auto listing = listing_of(std::move(body));
        if (!listing) return promise.complete(std::move(listing).error());
        known.insert(known.end(), listing->leases.begin(), listing->leases.end());
        auto self = weak.lock();
        if (!listing->has_more || !self || listing->leases.empty()) {
          return promise.complete(std::move(known));
        }
        const LeaseId next = known.back().id;
        self->list_leases_after(next, std::move(known), timeout, std::move(promise));
      });
}

}  // namespace cluster::registry
