// Lets the library's own code reach the private parts of a `Registry`.
#pragma once

#include <memory>
#include <utility>

#include "cluster/registry.hpp"
#include "registry/client/backend.hpp"
#include "runtime/host.hpp"

namespace cluster {

struct RegistryAccess {
  using Core = Registry::Core;
  static Registry make(std::shared_ptr<RegistryBackend> backend) {
    return Registry(std::move(backend));
  }
  static runtime::Host& host(const Registry& of) { return of.backend_->runtime_host(); }
  static RegistryBackend& backend(Registry& of) { return *of.backend_; }
  // Returns another handle of the same registry, for work that continues after its owner's call. It
  // may be used after the owner has destroyed the registry: calls then fail with `closed`.
  static std::shared_ptr<Registry> alias(Registry& of) {
    auto forget = [](Registry* alias) {
      alias->backend_.reset();
      delete alias;
    };
    return std::shared_ptr<Registry>(new Registry(of.backend_), forget);
  }
};
namespace registry {
using cluster::RegistryAccess;
}

}  // namespace cluster
