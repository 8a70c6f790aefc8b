// The master's part of the relay: it pairs a client's session with one that the agent opens, and
// forwards between them. It keeps no data and reads no request, so the agent checks permissions as
// it does on a direct connection. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/admin/relay/messages.hpp"
#include "runtime/transport.hpp"

namespace cluster::relay {

using runtime::SessionId;

struct HubLimits {
  std::size_t connections_max = 2048;
  std::size_t of_caller_max = 1024;
  std::size_t of_agent_max = 256;
  std::size_t forwarded_clients_max = 10'000;
  Duration opening_max = std::chrono::seconds(4);  // For the first message, and for Attach.
  Duration silence_max = std::chrono::minutes(2);  // A client may be silent this long.
  // It may refuse a connection. Its result is kept while the connection exists.
  std::function<Result<std::shared_ptr<void>>(const Caller&, const AgentId&)> take_share{};
};

// Performed in the order of the members.
struct HubEffects {
  std::vector<std::pair<SessionId, Bytes>> sends;
  std::vector<SessionId> closes;
  std::vector<std::pair<AgentId, Ticket>> invitations;  // These agents are asked to attach.
};

class HubCore {
 public:
  // `random` returns numbers that nobody can guess.
  explicit HubCore(std::function<std::uint64_t()> random, HubLimits = {});

  void on_open(Time now, SessionId, Caller);
  void on_message(Time now, SessionId, const Bytes&, HubEffects&);
  // If the message is an agent's Attach with a ticket of another master, this forgets the session
  // and returns the ticket. Otherwise it returns 0.
  Ticket release_if_foreign(SessionId, const Bytes&);
  bool is_new(SessionId) const;  // True if the session has sent nothing yet.
  void release(SessionId);       // Forgets a new session, which stays open.
  // The invitation could not be sent. `answer` is Redirect or Closed.
  void on_refused(Ticket, const Message& answer, HubEffects&);
  // Ends a session and its partner, and tells both why. Unknown sessions are ignored.
  void close(SessionId, const Error& why, HubEffects&);
  void on_time(Time now, HubEffects&);  // Call it every second unless `is_idle`.

  bool is_idle() const { return sessions_.empty(); }
  std::size_t connections() const { return connections_; }
  std::uint64_t forwarded_bytes() const { return forwarded_bytes_; }

 private:
  struct Session {
    Caller caller;
    Time deadline{};
    Connect request{};  // Names an agent only if this is a client's session.
    Ticket ticket{};    // Set while the agent is awaited.
    SessionId partner{};
    std::shared_ptr<void> share{};
  };

  void connect(Time now, SessionId, const Connect&, HubEffects&);
  void attach(Time now, SessionId, Ticket, HubEffects&);
  void remove(SessionId, const Message& last, HubEffects&);

  std::function<std::uint64_t()> random_;
  HubLimits limits_;
  std::map<SessionId, Session> sessions_;
  std::map<Ticket, SessionId> tickets_;
  std::map<std::string, std::size_t> of_caller_;
  std::map<std::string, std::size_t> of_agent_;
  std::size_t connections_ = 0;
  std::uint64_t forwarded_bytes_ = 0;
};

}  // namespace cluster::relay
