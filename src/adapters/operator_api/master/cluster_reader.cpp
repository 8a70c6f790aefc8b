#include "adapters/operator_api/master/cluster_reader.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace cluster::gateway {

const std::string& Reading::page(const std::string& name,
                                 const std::function<std::string()>& make) {
  const auto known = pages_.find(name);
  return known != pages_.end() ? known->second : pages_.emplace(name, make()).first->second;
}

void ClusterReader::read(registry::CallerRights rights, Use use) {
  const bool sees_all = rights.allows(Right::view, {});
  // These callers share their pages, which have the values of variables and arguments.
  if (sees_all && rights.allows(Right::exec, {})) rights = registry::CallerRights::everything();
  auto audience = std::ranges::find_if(waiting_, [&](const Audience& one) {
    return one.rights.has_same_grants(rights) &&
           one.rights.caller().workload == rights.caller().workload;
  });
  if (audience == waiting_.end()) {
    audience =
        waiting_.insert(sees_all ? waiting_.begin() : waiting_.end(), Audience{std::move(rights)});
  }
  audience->uses.push_back(std::move(use));
  start();
}

void ClusterReader::start() {
  if (is_reading_ || waiting_.empty()) return;
  is_reading_ = true;
  auto done = lifeline_.guard([this] {
    is_reading_ = false;
    start();
  });
  service_.read([&host = host_, audiences = std::exchange(waiting_, {}),
                 done = std::move(done)](const operators::View* view) mutable {
    for (const Audience& audience : audiences) {
      std::optional<Reading> reading;
      if (view != nullptr) reading.emplace(*view, audience.rights);
      for (const Use& use : audience.uses) use(reading ? &*reading : nullptr);
    }
    audiences.clear();
    host.post(std::move(done));
  });
}

}  // namespace cluster::gateway
