// Finds the signatures and the types of actors that other languages name by text. Any thread may
// call.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <tuple>

#include "cluster/foreign_functions.hpp"
#include "functions/future_state.hpp"

namespace cluster::functions {

class ForeignNames {
 public:
  SignatureRef signature(std::string_view function, std::string_view types, std::string_view label);
  Result<void> open_actors(const ScopeRef&, ForeignActorType);
  FutureRef submit(const ScopeRef&, const ForeignCall&, Arguments);
  void clear();

 private:
  using Names = std::tuple<std::string, std::string, std::string>;

  std::mutex mutex_;
  std::map<Names, SignatureRef, std::less<>> signatures_;  // A cache.
  std::map<std::string, cluster_detail::ActorTypeRef, std::less<>> actor_types_;
};

}  // namespace cluster::functions
