// The way from the gateway's thread to the parts of the master, which live on the node thread.
#pragma once

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "node/gateway/gateway.hpp"

namespace cluster::gateway {

class NodeSide : public std::enable_shared_from_this<NodeSide> {
 public:
  explicit NodeSide(runtime::Host& host) : host_(host) {}

  // Calls `f(parts)` on the node thread, in order and never inside the call. `parts` is null if
  // this node serves no master. Between `begin` and `open` the calls wait. Any thread may call.
  template <class F>
  void run(F f) {
    host_.post([self = shared_from_this(), f = std::move(f)]() mutable {
      if (!self->is_holding_) return f(self->parts());
      self->held_.push_back([&side = *self, f = std::move(f)]() mutable { f(side.parts()); });
    });
  }

  // The following functions may only be called on the node thread.
  void begin(const MasterParts& parts) {
    parts_.emplace(parts);
    is_holding_ = true;
  }
  // Called when the master's state is recent enough to examine rights with it.
  void open() {
    is_holding_ = false;
    for (Callback& call : std::exchange(held_, {})) call();
  }
  void end() {
    parts_.reset();
    open();
  }
  MasterParts* parts() { return parts_ ? &*parts_ : nullptr; }

 private:
  runtime::Host& host_;
  std::optional<MasterParts> parts_;
  bool is_holding_ = false;
  std::vector<Callback> held_;
};

}  // namespace cluster::gateway
