#include "api/admin/relay/forwarder.hpp"

#include <utility>

namespace cluster::relay {

Forwarder::~Forwarder() {
  for (const auto& [id, end] : ends_) transport_.close(id);
}

void Forwarder::attach(runtime::SessionId agent, Ticket ticket, const Endpoint& leader) {
  if (!ticket || ends_.size() / 2 >= connections_max_) return transport_.close(agent);
  const runtime::SessionId onward = transport_.dial(leader, runtime::Lane::relay, *this);
  ends_[agent] = {onward, ticket};
  ends_[onward] = {agent, ticket};
}

void Forwarder::on_open(runtime::SessionId id, const Endpoint&) {
  const End end = ends_.at(id);
  ends_.at(id).ticket = ends_.at(end.partner).ticket = {};
  transport_.send(id, encode(Attach{end.ticket}));
}

void Forwarder::on_message(runtime::SessionId id, Bytes message) {
  const End end = ends_.at(id);
  // A message ahead of Attach could open a connection with this master's permissions.
  if (end.ticket) return close_both(id);
  transport_.send(end.partner, std::move(message));
  if (transport_.queued_bytes(end.partner) > hub_queue_max) close_both(id);
}

void Forwarder::on_close(runtime::SessionId id, const Error&) { close_both(id); }

void Forwarder::close_both(runtime::SessionId id) {
  const auto end = ends_.extract(id);
  if (!end) return;
  ends_.erase(end.mapped().partner);
  transport_.close(end.mapped().partner);
  transport_.close(id);
}

}  // namespace cluster::relay
