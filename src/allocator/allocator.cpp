#include "cluster/allocator.hpp"

#include <utility>

#include "allocator/core.hpp"

namespace cluster {

struct Allocator::Impl {
  allocator::Core core;
};

Allocator::Allocator(AllocatorOptions options)
    : impl_(new Impl{allocator::Core(std::move(options))}) {}
Allocator::Allocator(Allocator&&) noexcept = default;
Allocator::~Allocator() = default;

void Allocator::set_weight(const std::string& role, double weight) {
  impl_->core.set_weight(role, weight);
}

void Allocator::set_quota(const std::string& role, RoleQuota quota) {
  impl_->core.set_quota(role, quota);
}

void Allocator::add_agent(const AgentId& id, const Resources& total,
                          const std::vector<Usage>& used) {
  impl_->core.add_agent(id, total, used);
}
void Allocator::set_idle(const AgentId& id, const std::optional<IdleEstimate>& estimate) {
  impl_->core.set_idle(id, estimate);
}
Resources Allocator::reclaimed(const AgentId& id) const { return impl_->core.reclaimed(id); }
std::optional<BestEffortRoom> Allocator::best_effort_room(const AgentId& id) const {
  return impl_->core.best_effort_room(id);
}
bool Allocator::has_best_effort() const { return impl_->core.has_best_effort(); }
void Allocator::remove_agent(const AgentId& id) { impl_->core.remove_agent(id); }
void Allocator::set_agent_active(const AgentId& id, bool active) {
  impl_->core.set_agent_active(id, active);
}

void Allocator::add_framework(const FrameworkId& id, const std::string& role) {
  impl_->core.add_framework(id, role);
}
void Allocator::remove_framework(const FrameworkId& id) { impl_->core.remove_framework(id); }
void Allocator::set_framework_active(const FrameworkId& id, bool active) {
  impl_->core.set_framework_active(id, active);
}
void Allocator::suppress(const FrameworkId& id) { impl_->core.suppress(id); }
void Allocator::revive(const FrameworkId& id) { impl_->core.revive(id); }

void Allocator::set_offer_size(const FrameworkId& id, const OfferSize& size) {
  impl_->core.set_offer_size(id, size);
}

void Allocator::recover(const FrameworkId& framework, const AgentId& agent,
                        const Resources& returned, Time refuse_until, const Account& account) {
  impl_->core.recover(framework, agent, returned, refuse_until, account);
}
void Allocator::charge(const FrameworkId& framework, const AgentId& agent,
                       const Resources& resources, const Account& account) {
  impl_->core.charge(framework, agent, resources, account);
}

std::optional<ClaimRefusal> Allocator::claim(const Claim& claim) {
  return impl_->core.claim(claim);
}
std::optional<ClaimRefusal> Allocator::refusal_of(const Claim& claim) const {
  return impl_->core.refusal_of(claim);
}
std::vector<Allocator::Room> Allocator::take_changed_rooms() {
  return impl_->core.take_changed_rooms();
}
std::vector<std::string> Allocator::take_changed_quotas() {
  return impl_->core.take_changed_quotas();
}
void Allocator::set_kept(const AgentId& id, bool is_kept) { impl_->core.set_kept(id, is_kept); }
void Allocator::set_offered_to(const AgentId& id, const std::optional<std::string>& role) {
  impl_->core.set_offered_to(id, role);
}

bool Allocator::is_guaranteed(const std::string& role, const Resources& more,
                              const std::string& against) const {
  return impl_->core.is_guaranteed(role, more, against);
}
bool Allocator::can_spare(const std::string& role, const Resources& less,
                          const std::string& to) const {
  return impl_->core.can_spare(role, less, to);
}
bool Allocator::goes_before(const std::string& role, const std::string& other) const {
  return impl_->core.goes_before(role, other);
}

std::vector<Grant> Allocator::allocate(Time now) { return impl_->core.allocate(now); }
Time Allocator::deadline() const { return impl_->core.deadline(); }

std::string Allocator::explain(const FrameworkId& id) const { return impl_->core.explain(id); }
double Allocator::dominant_share(const FrameworkId& id) const {
  return impl_->core.dominant_share(id);
}
Resources Allocator::available(const AgentId& id) const { return impl_->core.available(id); }
Resources Allocator::allocated(const FrameworkId& id) const { return impl_->core.allocated(id); }
std::vector<RoleUse> Allocator::role_uses() const { return impl_->core.role_uses(); }
std::uint64_t Allocator::total_ports() const { return impl_->core.total_ports(); }
std::uint64_t Allocator::ports_of(const std::string& role) const {
  return impl_->core.ports_of(role);
}
std::uint64_t Allocator::ports_of(const std::string& role, const AgentId& agent) const {
  return impl_->core.ports_of(role, agent);
}
Metrics Allocator::metrics() const { return impl_->core.metrics(); }

}  // namespace cluster
