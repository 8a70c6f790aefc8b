#include "api/admin/relay/forwarder.hpp"

#include <utility>
#include <vector>

namespace cluster::relay {

Forwarder::~Forwarder() {
  for (const auto& [id, end] : ends_) transport_.close(id);
}

void Forwarder::attach(runtime::SessionId id, const ForwardedSession& session) {
  const runtime::SessionId onward = transport_.dial(session.leader, runtime::Lane::relay, *this);
  ends_[id] = {onward, session};
  ends_[onward] = {id, session};
}

void Forwarder::close_all_but(const std::optional<Endpoint>& leader) {
  std::vector<runtime::SessionId> stale;
  for (const auto& [id, end] : ends_) {
    if (end.of.leader != leader) stale.push_back(id);
  }
  for (const runtime::SessionId id : stale) close_both(id);
}

void Forwarder::on_open(runtime::SessionId id, const Endpoint&) {
  End& end = ends_.at(id);
  end.is_introduced = ends_.at(end.partner).is_introduced = true;
  transport_.send(id, end.of.introduction);
}

void Forwarder::on_message(runtime::SessionId id, Bytes message) {
  const End& end = ends_.at(id);
  // A message ahead of the introduction could open a connection with this master's permissions.
  if (!end.is_introduced) return close_both(id);
  const runtime::SessionId partner = end.partner;
  const bool has_window = end.of.has_window;
  transport_.send(partner, std::move(message));
  if (has_window && transport_.queued_bytes(partner) > hub_queue_max) close_both(id);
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
