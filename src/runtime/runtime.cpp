#include "cluster/runtime.hpp"

#include <utility>

#include "runtime/host.hpp"

namespace cluster {

Runtime::Runtime(std::unique_ptr<runtime::Host> host) : host_(std::move(host)) {}
Runtime::Runtime(Runtime&&) noexcept = default;
Runtime::~Runtime() {
  if (!host_) return;
  runtime::Host& owned = *host_;
  if (owned.is_forked()) {
    // There is no thread to join, and the descriptors are the parent's too.
    static_cast<void>(host_.release());
  } else {
    owned.on_runtime_destroyed(std::move(host_));
  }
}

Metrics Runtime::metrics() const { return host_->metrics(); }

}  // namespace cluster
