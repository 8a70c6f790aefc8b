// Tells an acceptor how urgent a TLS handshake is, before it spends any time on it.
//
// The dialer names its priority as an ALPN protocol (RFC 7301), which no acceptor selects. Anybody
// can claim any priority, so it decides only the order of handshakes.
#pragma once

#include <cstdint>
#include <initializer_list>

#include "cluster/types.hpp"

namespace cluster::net {

// The most urgent one comes first. Dialers that name none have `normal`.
enum class HandshakePriority : std::uint8_t { member, normal, agent, background };

// True if thousands of such dialers may arrive together. They understand `busy_alert`.
inline bool is_deferrable(HandshakePriority priority) {
  return priority >= HandshakePriority::agent;
}

// The fatal alert "user canceled", which an acceptor sends instead of beginning a handshake.
inline constexpr ByteView busy_alert("\x15\x03\x03\x00\x02\x02\x5a", 7);

// Returns a list of one protocol, which begins with its length. No host name has a slash.
inline ByteView protocol_list_of(HandshakePriority priority) {
  switch (priority) {
    case HandshakePriority::member: return "\016cluster/member";
    case HandshakePriority::agent: return "\015cluster/agent";
    case HandshakePriority::background: return "\022cluster/background";
    case HandshakePriority::normal: break;
  }
  return {};
}

inline HandshakePriority priority_of_client_hello(ByteView hello) {
  for (const HandshakePriority priority :
       {HandshakePriority::member, HandshakePriority::agent, HandshakePriority::background}) {
    if (hello.find(protocol_list_of(priority)) != ByteView::npos) return priority;
  }
  return HandshakePriority::normal;
}

}  // namespace cluster::net
