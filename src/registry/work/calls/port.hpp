// A node's sessions of calls. A node may have several `Work`s, so a dialer first names the copy
// that it wants. Each end is a member of the log, or has a certificate for the space of the two
// copies. Calls within the node need no socket. Node thread only, except for `endpoint`,
// `directory` and `agent`.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "registry/work/calls/frames.hpp"
#include "registry/work/calls/own_agent.hpp"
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

  // An empty `endpoint` means the one that the members know for this node.
  CallPort(runtime::Host& host, Endpoint endpoint, std::string directory,
           std::optional<OwnAgent> agent = {})
      : host_(host),
        endpoint_(std::move(endpoint)),
        directory_(std::move(directory)),
        agent_(std::move(agent)) {}

  const Endpoint& endpoint() const { return endpoint_; }
  const std::string& directory() const { return directory_; }  // That of the node.
  const std::optional<OwnAgent>& agent() const { return agent_; }
  void open(runtime::ListenerId);
  void close();  // Ends all sessions, for good.

  std::optional<Error> refusal() const;  // Has a value after `close`.

  void serve(CopyId, std::string space, User& callee);
  void stop_serving(CopyId copy) { callees_.erase(copy); }
  SessionId dial(const Contact&, Hello, User& caller);
  void send(SessionId, Bytes message);
  void hang_up(SessionId);  // Sends what is queued first. No `on_close` follows.

 private:
  struct End {
    User* user = nullptr;  // Null until an accepted session has named its copy.
    Hello hello{};         // Dialed sessions only.
    bool is_open = false;
    SessionId twin{};  // The other end, if it is in this node.
  };

  struct Served {
    User* user = nullptr;
    std::string space;
  };

  bool may_work(SessionId, const std::string& space) const;
  void on_open(SessionId, const Endpoint& peer) override;
  void on_message(SessionId, Bytes message) override;
  void on_close(SessionId, const Error& why) override;
  void on_first_message(SessionId, End&, const Bytes& message);

  runtime::Host& host_;
  const Endpoint endpoint_;
  const std::string directory_;
  const std::optional<OwnAgent> agent_;
  runtime::ListenerId listener_;
  bool is_closed_ = false;
  std::map<CopyId, Served> callees_;
  std::map<SessionId, End> ends_;
  std::uint64_t last_local_ = UINT64_MAX;  // The transport counts its sessions upwards.
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::work
