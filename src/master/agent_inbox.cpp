#include "master/agent_inbox.hpp"

#include <utility>

namespace cluster::master {

void AgentInbox::on_open(runtime::SessionId id, Callback handle) {
  silent_.insert(id);
  inputs_.push_back({.session = id, .handle = std::move(handle)});
}

void AgentInbox::on_message(Time now, runtime::SessionId id, std::size_t size, Callback handle) {
  if (silent_.erase(id) > 0) registering_.emplace(id, now);
  bytes_ += size;
  inputs_.push_back({.session = id, .handle = std::move(handle), .size = size, .is_message = true});
}

void AgentInbox::on_close(Time now, runtime::SessionId id, Callback handle) {
  silent_.erase(id);
  const auto waiting = registering_.extract(id);
  if (waiting && now >= waiting.mapped() + abandoned_after) abandoned_.insert(id);
  inputs_.push_back({.session = id, .handle = std::move(handle), .is_close = true});
}

Callback AgentInbox::take() {
  Input input = std::move(inputs_.front());
  inputs_.pop_front();
  bytes_ -= input.size;
  if (input.is_close) abandoned_.erase(input.session);
  if (input.is_message) {
    registering_.erase(input.session);
    if (abandoned_.contains(input.session)) return [] {};
  }
  return std::move(input.handle);
}

}  // namespace cluster::master
