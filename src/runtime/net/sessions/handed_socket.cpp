#include "runtime/net/sessions/handed_socket.hpp"

#include <utility>
#include <variant>

#include "cluster/text.hpp"

namespace cluster::net {
namespace {

Error host_peer_refusal(const AuthenticatedPeer& peer, const std::string& problem) {
  const auto* member = std::get_if<NodeId>(&peer);
  const std::string who = member ? "member " + std::to_string(member->value()) : "a client";
  return {Errc::permission, "the host authenticated " + who + ", but " + problem};
}

}  // namespace

Result<HandedSocket> take_over(HostConnection given) {
  auto socket = adopt_connection(given.socket);
  if (!socket) return std::move(socket).error();
  if (const auto* member = std::get_if<NodeId>(&given.peer); member != nullptr && !*member) {
    return Error{Errc::invalid_argument, "the connection's peer is member 0; ids start at 1"};
  }
  if (given.address.host.empty()) given.address = peer_endpoint(socket->get());
  // A socket pair may lead anywhere, so it must not get the trust of a local peer.
  if (unix_path(given.address)) given.address = {.host = "unknown"};
  return HandedSocket{*std::move(socket), std::move(given.received), given.peer,
                      std::move(given.address)};
}

Result<void> check_dialed_peer(const AuthenticatedPeer& peer, NodeId member) {
  if (std::holds_alternative<AuthenticatedClient>(peer))
    return host_peer_refusal(peer, "a member was dialed");
  const auto* reached = std::get_if<NodeId>(&peer);
  if (reached == nullptr || !member || *reached == member) return {};
  return host_peer_refusal(peer, "member " + std::to_string(member.value()) + " was dialed");
}

Result<runtime::PeerIdentity> narrow_identity(runtime::PeerIdentity shown,
                                              const AuthenticatedPeer& peer, runtime::Lane lane) {
  if (std::holds_alternative<AuthenticatedClient>(peer)) {
    if (lane != runtime::Lane::log_client) return host_peer_refusal(peer, "it is no LogClient");
    shown.is_authenticated = true;
  }
  const auto* member = std::get_if<NodeId>(&peer);
  // Enrollment verifies no certificate, and grants nothing by identity.
  if (member == nullptr || lane == runtime::Lane::enrollment) return shown;
  if (!shown.may_be(*member)) return host_peer_refusal(peer, "it lacks that member's certificate");
  return runtime::PeerIdentity{.names = {"cluster:member:" + std::to_string(member->value())},
                               .members = {*member}};
}

}  // namespace cluster::net
