// Implements the public classes; each call is passed to the keeper.
#include "cluster/work.hpp"

#include <algorithm>
#include <utility>

#include "registry/key_registry_core.hpp"
#include "registry/work/calls/exchange.hpp"
#include "registry/work/instance.hpp"
#include "registry/work/keeper.hpp"

namespace cluster {

namespace {

// The standard constants of 64-bit FNV-1a.
std::uint64_t hash_of(ByteView key) {
  std::uint64_t hash = 0xcbf29ce484222325u;
  for (char byte : key) {
    hash ^= static_cast<unsigned char>(byte);
    hash *= 0x100000001b3u;
  }
  return hash;
}

}  // namespace

// Lamping and Veach, "A Fast, Minimal Memory, Consistent Hash Algorithm", figure 1.
std::uint32_t piece_of(ByteView key, std::uint32_t count) {
  std::uint64_t hash = hash_of(key);
  std::int64_t piece = -1;
  std::int64_t next = 0;
  while (next < static_cast<std::int64_t>(count)) {
    piece = next;
    hash = hash * 2862933555777941757u + 1;
    next = static_cast<std::int64_t>(
        static_cast<double>(piece + 1) *
        (static_cast<double>(std::int64_t{1} << 31) / static_cast<double>((hash >> 33) + 1)));
  }
  return piece < 0 ? 0 : static_cast<std::uint32_t>(piece);
}

// Pieces.

Piece::Piece(std::shared_ptr<PieceInstance> instance) : instance_(std::move(instance)) {}
const std::string& Piece::kind() const { return instance_->kind; }
std::uint32_t Piece::number() const { return instance_->number; }
Revision Piece::token() const { return instance_->token; }
const std::string& Piece::former() const { return instance_->former; }
bool Piece::is_held() const { return instance_->is_held(); }
void Piece::ready() const { instance_->say(PieceInstance::Word::ready); }
void Piece::healthy() const { instance_->say(PieceInstance::Word::healthy); }
void Piece::stopped() const { instance_->say(PieceInstance::Word::stopped); }
void Piece::failed(std::string why) const {
  instance_->say(PieceInstance::Word::failed, std::move(why));
}
Op<StopReason> Piece::stopping() const { return instance_->stopping(); }

// Kinds.

WorkKind::WorkKind(std::shared_ptr<WorkKeeper> keeper, std::string name)
    : keeper_(std::move(keeper)), name_(std::move(name)) {}

const std::string& WorkKind::name() const { return name_; }

PieceOwner WorkKind::owner(ByteView key) const {
  return keeper_->look_up([&](const work::View& view, LeaseId self) {
    const work::KindView* kind = view.kind(name_);
    if (!kind || !kind->spec) return PieceOwner();
    return view.owner(*kind, piece_of(key, kind->spec->count), self);
  });
}

PieceOwner WorkKind::owner_of(std::uint32_t piece) const {
  return keeper_->look_up([&](const work::View& view, LeaseId self) {
    const work::KindView* kind = view.kind(name_);
    return kind ? view.owner(*kind, piece, self) : PieceOwner{.piece = piece};
  });
}

std::vector<PieceOwner> WorkKind::owners() const {
  return keeper_->look_up([&](const work::View& view, LeaseId self) {
    std::vector<PieceOwner> owners;
    const work::KindView* kind = view.kind(name_);
    if (!kind || !kind->spec) return owners;
    for (std::uint32_t piece = 0; piece < kind->spec->count; ++piece) {
      owners.push_back(view.owner(*kind, piece, self));
    }
    return owners;
  });
}

std::uint32_t WorkKind::count() const {
  return keeper_->look_up([&](const work::View& view, LeaseId) {
    const work::KindView* kind = view.kind(name_);
    return kind && kind->spec ? kind->spec->count : 0;
  });
}

WorkStatus WorkKind::status() const {
  return keeper_->look_up([&](const work::View& view, LeaseId) { return view.status(name_); });
}

void WorkKind::watch(std::function<void(const std::vector<PieceOwner>&)> observer) {
  keeper_->watch(name_, std::move(observer));
}

Op<Revision> WorkKind::declare(WorkSpec spec, const CallOptions& options) {
  return keeper_->declare(name_, spec, options);
}

Op<Bytes> WorkKind::call(ByteView key, std::string handler, Bytes body,
                         const CallOptions& options) const {
  return keeper_->exchange().call({name_, std::string(key)}, std::move(handler), std::move(body),
                                  options);
}

OutgoingCall WorkKind::open_call(ByteView key, std::string handler, Bytes body,
                                 const CallOptions& options) const {
  return keeper_->exchange().open_call({name_, std::string(key)}, std::move(handler),
                                       std::move(body), options);
}

// Taking part.

Result<Work> Work::open(Registry& registry, WorkOptions options) {
  return WorkAccess::open(registry, std::move(options), nullptr);
}

Result<Work> WorkAccess::open(Registry& registry, WorkOptions options,
                              std::shared_ptr<work::CallPort> port) {
  if (registry::RegistryAccess::host(registry).is_forked()) return runtime::forked_error();
  const KeyLimits limits;
  if (options.ttl < limits.lease_ttl_min || options.ttl > limits.lease_ttl_max) {
    return Error{Errc::invalid_argument, "`ttl` must be from 100 ms to a year"};
  }
  auto keeper = std::make_shared<WorkKeeper>(registry, std::move(options), std::move(port));
  keeper->begin();
  return Work(std::move(keeper));
}

Work::Work(std::shared_ptr<WorkKeeper> keeper) : keeper_(std::move(keeper)) {}
Work::Work(Work&&) noexcept = default;
Work& Work::operator=(Work&& other) noexcept {
  std::swap(keeper_, other.keeper_);
  return *this;
}
Work::~Work() {
  if (!keeper_) return;
  if (keeper_->is_forked()) {
    runtime::leave_to_parent(std::move(keeper_));
    return;
  }
  keeper_->end();
}

Result<WorkKind> Work::provide(const std::string& kind, WorkSpec spec, WorkHandlers handlers) {
  if (keeper_->is_forked()) return runtime::forked_error();
  auto provided = keeper_->provide(kind, std::move(spec), std::move(handlers));
  if (!provided) return std::move(provided).error();
  return WorkKind(keeper_, kind);
}

WorkKind Work::kind(const std::string& name) const { return WorkKind(keeper_, name); }

Result<void> Work::serve(const std::string& name, CallHandler handler) {
  return keeper_->exchange().serve(name, std::move(handler));
}

Op<Bytes> Work::call(std::string member, std::string handler, Bytes body,
                     const CallOptions& options) const {
  return keeper_->exchange().call({.name = std::move(member)}, std::move(handler), std::move(body),
                                  options);
}

OutgoingCall Work::open_call(std::string member, std::string handler, Bytes body,
                             const CallOptions& options) const {
  return keeper_->exchange().open_call({.name = std::move(member)}, std::move(handler),
                                       std::move(body), options);
}

Op<void> Work::leave(const CallOptions& options) {
  if (keeper_->is_forked()) return Op<void>::ready(runtime::forked_error());
  return keeper_->leave(options);
}

std::vector<WorkMember> Work::members() const {
  return keeper_->look_up([](const work::View& view, LeaseId self) {
    std::vector<std::pair<Revision, WorkMember>> found;
    const LeaseId coordinator = view.coordinator();
    for (const auto& [id, row] : view.members()) {
      const work::Member& member = row.member;
      found.emplace_back(row.since, WorkMember{.name = member.name,
                                               .address = member.address,
                                               .attributes = member.attributes,
                                               .capacity = member.capacity,
                                               .kinds = {member.kinds.begin(), member.kinds.end()},
                                               .is_leaving = member.is_leaving,
                                               .is_coordinator = id == coordinator,
                                               .is_self = id == self,
                                               .version = view.version_of(id)});
    }
    std::sort(found.begin(), found.end(),
              [](const auto& a, const auto& b) { return a.first < b.first; });
    // A member that restarted quickly appears twice until its old lease has ended.
    std::vector<WorkMember> members;
    for (auto one = found.begin(); one != found.end(); ++one) {
      const std::string& name = one->second.name;
      const bool is_back = std::any_of(
          one + 1, found.end(), [&](const auto& later) { return later.second.name == name; });
      if (!is_back || name.empty()) members.push_back(one->second);
    }
    return members;
  });
}

}  // namespace cluster
