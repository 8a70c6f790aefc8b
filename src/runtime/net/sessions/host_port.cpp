#include "runtime/net/sessions/host_port.hpp"

#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "runtime/net/fork_mark.hpp"

namespace cluster {

struct Connections::Impl {
  // The caller holds the mutex.
  Result<std::weak_ptr<net::HostPort::OnAccept>> find(const Endpoint& listen) const {
    if (has_ended) return Error{Errc::closed, "the runtime of these connections has ended"};
    if (listeners.empty())
      return Error{Errc::not_found, "no log is open that could take the connection"};
    const bool is_any = listen == Endpoint{};
    const auto found = is_any && listeners.size() == 1 ? listeners.begin() : listeners.find(listen);
    if (found != listeners.end()) return std::weak_ptr(found->second);
    std::string advice = "; set `listen` to one of:";
    for (const auto& listener : listeners) advice += " " + to_string(listener.first);
    if (is_any) return Error{Errc::invalid_argument, "several logs are open" + advice};
    return Error{Errc::not_found, "no log is open at " + to_string(listen) + advice};
  }

  std::shared_ptr<const ConnectionsOptions> options;
  net::ForkMark fork_mark;
  std::mutex mutex;                // Guards the members below.
  std::shared_ptr<Executor> node;  // Null without a runtime.
  bool has_ended = false;
  std::map<Endpoint, std::shared_ptr<net::HostPort::OnAccept>> listeners;
};

Result<std::shared_ptr<Connections>> Connections::create(ConnectionsOptions options) {
  if (!options.dial) {
    return Error{Errc::invalid_argument,
                 "ConnectionsOptions::dial is empty; give a function that connects to a member"};
  }
  if (options.dial_timeout <= Duration() || options.dial_timeout > std::chrono::hours(1))
    return Error{Errc::invalid_argument, "`dial_timeout` must be positive, and at most an hour"};
  return std::shared_ptr<Connections>(new Connections(std::move(options)));
}

Connections::Connections(ConnectionsOptions options) : impl_(std::make_unique<Impl>()) {
  impl_->options = std::make_shared<const ConnectionsOptions>(std::move(options));
}

Connections::~Connections() = default;

Result<void> Connections::accept(HostConnection connection, const Endpoint& listen) {
  auto handed = net::take_over(std::move(connection));
  if (!handed) return std::move(handed).error();
  if (impl_->fork_mark.is_child()) {
    return Error{Errc::unsupported,
                 "this process is a fork; hand the connection over in the one that has the log"};
  }
  const std::lock_guard lock(impl_->mutex);
  auto found = impl_->find(listen);
  if (!found) return std::move(found).error();
  impl_->node->execute([listener = *std::move(found), socket = *std::move(handed)]() mutable {
    if (const auto on_accept = listener.lock()) (*on_accept)(std::move(socket));
  });
  return {};
}

namespace net {

HostPort::HostPort(std::shared_ptr<Connections> connections, const std::shared_ptr<Executor>& node)
    : connections_(std::move(connections)), dials_(connections_->impl_->options, node) {
  auto& shared = *connections_->impl_;
  if (shared.fork_mark.is_child()) {
    attached_ = Error{Errc::unsupported, "this process is a fork; create its own `Connections`"};
    return;
  }
  const std::lock_guard lock(shared.mutex);
  if (shared.node) {
    attached_ = Error{Errc::invalid_argument,
                      "another runtime uses RuntimeOptions::connections; create one for each"};
    return;
  }
  shared.node = node;
  shared.has_ended = false;
}

HostPort::~HostPort() {
  if (!attached_) return;
  auto& shared = *connections_->impl_;
  const std::lock_guard lock(shared.mutex);
  shared.node = nullptr;
  shared.has_ended = true;
}

Result<void> HostPort::listen(const Endpoint& endpoint, OnAccept on_accept) {
  if (!attached_) return attached_;
  if (endpoint.host.empty() || endpoint.port == 0) {
    return Error{Errc::invalid_argument,
                 "the host accepts the connections, so name its address and its port"};
  }
  auto& shared = *connections_->impl_;
  const std::lock_guard lock(shared.mutex);
  auto& listener = shared.listeners[endpoint];
  if (listener) {
    return Error{Errc::address_in_use,
                 "another log of this runtime has that endpoint; use a LogHost to share one"};
  }
  listener = std::make_shared<OnAccept>(std::move(on_accept));
  return {};
}

void HostPort::stop_listening(const Endpoint& endpoint) {
  auto& shared = *connections_->impl_;
  const std::lock_guard lock(shared.mutex);
  shared.listeners.erase(endpoint);
}

Result<HostDials::Ticket> HostPort::dial(const Endpoint& endpoint, NodeId member,
                                         HostDials::OnEnd on_end) {
  if (!attached_) return attached_.error();
  return dials_.start(endpoint, member, std::move(on_end));
}

Duration HostPort::dial_timeout() const { return connections_->impl_->options->dial_timeout; }

}  // namespace net
}  // namespace cluster
