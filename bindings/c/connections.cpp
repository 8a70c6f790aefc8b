#include "bindings/c/connections.hpp"

#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "bindings/c/handles.hpp"
#include "cluster/connections.hpp"

namespace cluster::c {

// Turns each call of the dial function into an event, and waits for the response. It waits beyond
// the timeout, so that the limit on calls also bounds the events for a host that hangs.
class DialEvents {
 public:
  DialEvents(std::shared_ptr<Queue> queue, std::uint64_t tag)
      : queue_(std::move(queue)), tag_(tag) {}

  Result<HostConnection> dial(const DialRequest& request) {
    std::unique_lock lock(mutex_);
    const std::uint64_t id = ++last_;
    const auto& response = responses_[id];
    if (!is_closed_) queue_->push(event_for(id, request));
    changed_.wait(lock, [&] { return is_closed_ || response.has_value(); });
    return std::move(responses_.extract(id).mapped())
        .value_or(Error{Errc::closed, "the runtime was closed"});
  }

  std::int32_t respond(std::uint64_t id, Result<HostConnection> response) {
    const std::lock_guard lock(mutex_);
    const auto found = responses_.find(id);
    if (found == responses_.end() || found->second.has_value()) {
      return refuse(Errc::not_found, "dial " + std::to_string(id) +
                                         " is not open; respond once, with the event's `a`");
    }
    found->second.emplace(std::move(response));
    changed_.notify_all();
    return CLUSTER_OK;
  }

  void close() {
    const std::lock_guard lock(mutex_);
    is_closed_ = true;
    changed_.notify_all();
  }

 private:
  Pending event_for(std::uint64_t id, const DialRequest& request) const {
    const auto kept = std::make_shared<std::pair<std::string, cluster_dial>>();
    kept->first = request.endpoint.host;
    kept->second = {kept->first.c_str(), request.endpoint.port, 0, request.member.value(),
                    std::chrono::ceil<std::chrono::milliseconds>(request.timeout).count()};
    Pending pending = event_of(tag_, CLUSTER_EVENT_DIAL, id);
    set_item(pending, kept, kept->second);
    return pending;
  }

  const std::shared_ptr<Queue> queue_;
  const std::uint64_t tag_;
  std::mutex mutex_;  // Guards the members below.
  std::condition_variable changed_;
  std::map<std::uint64_t, std::optional<Result<HostConnection>>> responses_;
  std::uint64_t last_ = 0;
  bool is_closed_ = false;
};

Result<void> set_connections(cluster_runtime& runtime, const cluster_runtime_options& given) {
  if (given.dial_tag == 0) return {};
  runtime.dials = std::make_shared<DialEvents>(given.queue->queue, given.dial_tag);
  ConnectionsOptions options;
  options.dial = [dials = runtime.dials](const DialRequest& request) {
    return dials->dial(request);
  };
  const auto timeout =
      taken_duration(given.dial_timeout_ms, "cluster_runtime_options.dial_timeout_ms");
  if (!timeout) return timeout.error();
  if (*timeout != Duration()) options.dial_timeout = *timeout;
  auto connections = Connections::create(std::move(options));
  if (!connections) return std::move(connections).error();
  runtime.connections = *std::move(connections);
  return {};
}

void end_dials(cluster_runtime& runtime) {
  if (runtime.dials) runtime.dials->close();
}

}  // namespace cluster::c

using namespace cluster;
using namespace cluster::c;

namespace {

std::int32_t refusal_of_host_port(const cluster_runtime* runtime) {
  if (auto code = refusal_of(runtime)) return code;
  if (runtime->connections) return CLUSTER_OK;
  return refuse(
      Errc::invalid_argument,
      "this runtime opens its own ports; open it with a dial function (in C: `dial_tag`)");
}

std::int32_t close_if_refused(int descriptor, std::int32_t code) {
  if (code != CLUSTER_OK && descriptor >= 0) ::close(descriptor);
  return code;
}

Result<Endpoint> taken_connection_endpoint(const char* given, const std::string& name) {
  if (text(given).empty()) return Endpoint{};
  auto endpoint = parse_endpoint(given);
  if (!endpoint) return Error{Errc::invalid_argument, name + ": " + endpoint.error().context};
  return endpoint;
}

Result<HostConnection> taken_host_connection(int descriptor, const cluster_connection* given) {
  const auto known = taken(given, cluster_connection CLUSTER_CONNECTION_INIT, "cluster_connection");
  if (!known) return known.error();
  const auto address = taken_connection_endpoint(known->address, "cluster_connection.address");
  if (!address) return address.error();
  HostConnection connection{
      .socket = descriptor, .received = std::string(view(known->received)), .address = *address};
  if (known->peer == CLUSTER_PEER_MEMBER) {
    connection.peer = NodeId(known->member);
  } else if (known->member != 0) {
    return Error{Errc::invalid_argument,
                 "cluster_connection.member is set, so `peer` must be CLUSTER_PEER_MEMBER"};
  } else if (known->peer == CLUSTER_PEER_CLIENT) {
    connection.peer = AuthenticatedClient{};
  } else if (known->peer != CLUSTER_PEER_UNKNOWN) {
    return Error{Errc::invalid_argument, "cluster_connection.peer is " +
                                             std::to_string(known->peer) +
                                             "; take one of CLUSTER_PEER_*"};
  }
  return connection;
}

}  // namespace

int32_t cluster_runtime_accept(cluster_runtime* runtime, int descriptor,
                               const cluster_connection* given, const char* listen) {
  if (auto code = refusal_of_host_port(runtime)) return close_if_refused(descriptor, code);
  auto connection = taken_host_connection(descriptor, given);
  if (!connection) return close_if_refused(descriptor, refuse(connection.error()));
  const auto endpoint = taken_connection_endpoint(listen, "`listen`");
  if (!endpoint) return close_if_refused(descriptor, refuse(endpoint.error()));
  const auto accepted = runtime->connections->accept(*std::move(connection), *endpoint);
  if (!accepted) return refuse(accepted.error());
  return CLUSTER_OK;
}

int32_t cluster_dial_complete(cluster_runtime* runtime, uint64_t dial, int descriptor,
                              const cluster_connection* given) {
  if (auto code = refusal_of_host_port(runtime)) return close_if_refused(descriptor, code);
  const auto connection = taken_host_connection(descriptor, given);
  const std::int32_t code = runtime->dials->respond(dial, connection);
  return close_if_refused(descriptor, connection ? code : refuse(connection.error()));
}

int32_t cluster_dial_fail(cluster_runtime* runtime, uint64_t dial, const char* why) {
  if (auto code = refusal_of_host_port(runtime)) return code;
  return runtime->dials->respond(dial, Error{Errc::unreachable, text(why)});
}
