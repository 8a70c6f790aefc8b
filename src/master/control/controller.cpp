#include "master/control/controller.hpp"

#include "master/replica/driver.hpp"

namespace cluster::master {

ControllerContext::ControllerContext(ControllerParts parts, const Surroundings& outside,
                                     std::string_view name, std::function<void()> on_queued)
    : ControllerParts(parts),
      state(parts.registry.state()),
      surroundings(outside),
      logger(parts.host.logger().with_part(std::string(name))),
      keys(std::move(on_queued)) {}

void ControllerContext::follow(std::string_view prefix) {
  const auto& table = state.documents();
  for (auto row = table.lower_bound(followed_.emplace_back(prefix));
       row != table.end() && row->first.starts_with(prefix); ++row) {
    keys.wake(row->first.substr(prefix.size()));
  }
}

void ControllerContext::wake_followed(const std::vector<ClusterEvent>& events) {
  for (const std::string& prefix : followed_) {
    for (const ClusterEvent& event : events) {
      if (event.kind == ClusterEvent::Kind::document_changed && event.document.starts_with(prefix))
        keys.wake(event.document.substr(prefix.size()));
    }
  }
}

void ControllerContext::commit(const std::string& key, ClusterCommand command,
                               Duration retry_after) {
  keys.hold(key);
  propose(std::move(command), [this, key, retry_after](const Result<void>& result) {
    if (!result) logger.debug("proposal refused", "key", key, "why", result.error().context);
    keys.wake(key, result ? host.now() : host.now() + retry_after);
    keys.release(key);
  });
}

void ControllerContext::propose(ClusterCommand command, Surroundings::Done<void> done) {
  OnResult on_result;
  if (done) {
    on_result = guard([done = std::move(done)](Timestamp, const Result<void>& result, Effects&) {
      done(result);
    });
  }
  master.act(guard([command = std::move(command), on_result = std::move(on_result)](
                       Timestamp, const Core* core, Effects& effects) mutable {
    if (core != nullptr) effects.propose(std::move(command), std::move(on_result));
  }));
}

}  // namespace cluster::master
