#include "cluster/ingress.hpp"

#include <tuple>
#include <utility>

#include "client/start.hpp"
#include "node/features/network/ingress_runner.hpp"

namespace cluster {

struct Ingress::Impl : node::IngressRunner {
  using IngressRunner::IngressRunner;
};

Result<Ingress> Ingress::start(const Client& client, const IngressOptions& options) {
  if (ClientAccess::host_of(client).is_forked()) return runtime::forked_error();
  auto settings = node::ingress_settings(options);
  if (!settings) return std::move(settings).error();
  auto impl = std::make_unique<Impl>(client, *std::move(settings), options.on_listening);
  if (auto ready = impl->prepare(); !ready) return ready.error();
  impl->follow();
  return Ingress(std::move(impl));
}

Result<void> Ingress::check(const IngressOptions& options) {
  auto settings = node::ingress_settings(options);
  if (!settings) return std::move(settings).error();
  return proxy::Ingress(*std::move(settings), Logger()).check();
}

Ingress::Ingress(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Ingress::Ingress(Ingress&&) noexcept = default;

Ingress::~Ingress() {
  // In a fork, the thread and HAProxy belong to the parent.
  if (impl_ && impl_->is_forked()) std::ignore = impl_.release();
}

}  // namespace cluster
