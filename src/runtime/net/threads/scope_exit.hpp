// Calls a function when a scope ends, also by an exception from the embedding program's code.
#pragma once

#include <utility>

namespace cluster::net {

template <class F>
class AtScopeExit {
 public:
  explicit AtScopeExit(F f) : f_(std::move(f)) {}
  AtScopeExit(const AtScopeExit&) = delete;
  AtScopeExit& operator=(const AtScopeExit&) = delete;
  ~AtScopeExit() { f_(); }

 private:
  F f_;
};

}  // namespace cluster::net
