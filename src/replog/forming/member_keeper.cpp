// Implements the public class `MemberKeeper`.
#include "cluster/formation.hpp"

#include <utility>

#include "replog/forming/keeper.hpp"
#include "replog/open.hpp"

namespace cluster {

std::string to_string(const MembershipStatus& status) {
  if (!status.is_member) return "joining: not let in yet";
  if (status.role != MemberRole::learner) return std::string(to_string(status.role));
  if (status.percent == 100) return "learner, caught up";
  return "joining: learner, " + std::to_string(status.percent) + " % caught up";
}

struct MemberKeeper::Impl : std::enable_shared_from_this<MemberKeeper::Impl> {
  explicit Impl(runtime::Host& h) : host(h) {}

  runtime::Host& host;
  runtime::HostHold hold = host.hold();
  std::unique_ptr<forming::Keeper> keeper;  // Node thread only.
};

MemberKeeper::MemberKeeper(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
MemberKeeper::MemberKeeper(MemberKeeper&&) noexcept = default;
MemberKeeper& MemberKeeper::operator=(MemberKeeper&& other) noexcept {
  std::swap(impl_, other.impl_);
  return *this;
}

MemberKeeper::~MemberKeeper() {
  if (!impl_) return;
  if (impl_->host.is_forked()) {
    runtime::leave_to_parent(std::move(impl_));
    return;
  }
  runtime::run_on_node(impl_->host, [impl = impl_.get()] { impl->keeper.reset(); });
}

Result<MemberKeeper> MemberKeeper::start(Runtime& runtime, Log& log, MemberKeeperOptions options) {
  runtime::Host& host = runtime.host();
  if (host.is_forked()) return runtime::forked_error();
  if (options.policy.voters == 0) {
    return Error{Errc::invalid_argument, "MemberPolicy::voters is 0; somebody must decide"};
  }
  const runtime::ListenerId listener = replog::listener_of(log);
  if (!listener) {
    return Error{Errc::unsupported, "a log of a LogHost has no listener of its own to keep"};
  }
  auto impl = std::make_shared<Impl>(host);
  runtime::run_on_node(host, [&] {
    impl->keeper = std::make_unique<forming::Keeper>(host, listener, log, std::move(options));
    replog::before_close(log, [weak = std::weak_ptr(impl)] {
      if (const auto alive = weak.lock()) alive->keeper.reset();
    });
  });
  return MemberKeeper(std::move(impl));
}

MembershipStatus MemberKeeper::status() const {
  MembershipStatus status;
  runtime::run_on_node(impl_->host, [&] {
    if (impl_->keeper) status = impl_->keeper->status();
  });
  return status;
}

Op<void> MemberKeeper::leave(const CallOptions& options) {
  if (impl_->host.is_forked()) return Op<void>::ready(runtime::forked_error());
  Promise<void> promise(impl_->host.delivery());
  auto op = promise.op();
  impl_->host.post([weak = std::weak_ptr(impl_), options, promise = std::move(promise)]() mutable {
    auto impl = weak.lock();
    if (impl && impl->keeper) impl->keeper->leave(std::move(promise), options);
  });
  return op;
}

}  // namespace cluster
