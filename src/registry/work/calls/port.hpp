// A node's sessions of calls. A node may have several `Work`s, so a dialer first names the copy
// that it wants. Only members of the log are let in. Calls within the node need no socket. Node
// thread only.
#pragma once

#include <map>
#include <optional>

#include "cluster/log.hpp"
#include "registry/work/calls/frames.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::work {

class CallPort final : private runtime::SessionHandler {
 public:
  using SessionId = runtime::SessionId;

  // No method is called inside a call of the port, except `on_close` inside `close`.
  class User {
   public:
    virtual ~User() = default;
    virtual void on_open(SessionId, const Hello&) = 0;  // The wanted copy has accepted the session.
    virtual void on_message(SessionId, const Bytes&) = 0;
    virtual void on_close(SessionId, const Error& why) = 0;
  };

  explicit CallPort(runtime::Host& host) : host_(host) {}

  void open(Log&);  // Begins to serve on the log's listener. The log must live until `close`.
  void close();     // Ends all sessions, for good.

  std::optional<Error> refusal() const;  // Has a value after `close`.

  // Gives `callee` the sessions for this copy; null stops that.
  void serve(CopyId, User* callee);
  // Fails with `unreachable` if the log has no such member.
  Result<SessionId> dial(NodeId member, Hello, User& caller);
  void send(SessionId, Bytes message);
  void hang_up(SessionId);  // Sends what is queued first. No `on_close` follows.

 private:
  struct End {
    User* user = nullptr;  // Null until an accepted session has named its copy.
    Hello hello{};         // Dialed sessions only.
    bool is_open = false;
    SessionId twin{};  // The other end, if it is in this node.
  };

  void on_open(SessionId, const Endpoint& peer) override;
  void on_message(SessionId, Bytes message) override;
  void on_close(SessionId, const Error& why) override;
  void on_first_message(SessionId, End&, const Bytes& message);

  runtime::Host& host_;
  Log* log_ = nullptr;
  bool is_closed_ = false;
  std::map<CopyId, User*> callees_;
  std::map<SessionId, End> ends_;
  std::uint64_t last_local_ = UINT64_MAX;  // The transport counts its sessions upwards.
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::work
