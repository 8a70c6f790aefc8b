// The agent's end of its clients' connections, whether they are direct or relayed. A relayed
// connection keeps its id when it is resumed through another master. Node thread only.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "api/admin/relay/channel.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::relay {

using runtime::SessionId;

// Like `runtime::SessionHandler`. It is never called inside a call of the acceptor.
class ClientHandler {
 public:
  virtual ~ClientHandler() = default;
  virtual void on_open(SessionId, Caller) = 0;
  virtual void on_message(SessionId, Bytes message) = 0;
  virtual void on_close(SessionId, const Error& why) = 0;
};

class Acceptor final : private runtime::SessionHandler {
 public:
  Acceptor(runtime::Host&, ClientHandler&);
  Acceptor(const Acceptor&) = delete;
  Acceptor& operator=(const Acceptor&) = delete;
  ~Acceptor() override;

  void serve(runtime::ListenerId, const AgentId& self);  // Accepts direct connections.
  // Accepts a master's invitation, through `home` if that master cannot be reached soon.
  void attach(const Endpoint& master, Ticket, const std::optional<Endpoint>& home = {});
  void stop();  // Closes all connections without calling the handler.

  // These behave like the functions of `runtime::Transport`.
  void send(SessionId, Bytes message);
  void close(SessionId);

 private:
  class DirectLane;
  struct Attaching {
    Ticket ticket;
    Time expires{};
    std::optional<Endpoint> home{};  // It has not been tried yet.
  };
  struct Relayed {
    Joined client;
    SessionId session{};  // With the master. None: the client is expected to resume.
    Time expires{};
    Channel channel{};
  };

  void on_open(SessionId, const Endpoint&) override;
  void on_message(SessionId, Bytes bytes) override;
  void on_close(SessionId, const Error& why) override;
  void join(SessionId, const Joined&);
  void flush(Relayed&);
  void hang_up(SessionId);
  void fail(SessionId connection, const Error& why);
  bool try_home(SessionId);  // Returns false if there is none to try.
  void wake_by(Time);
  void expire();

  runtime::Host& host_;
  ClientHandler& handler_;
  runtime::ListenerId listener_;
  std::map<runtime::Lane, std::unique_ptr<DirectLane>> lanes_;
  std::map<SessionId, Attaching> attaching_;      // These await `Joined`.
  std::map<SessionId, Relayed> relayed_;          // By the id of their first session.
  std::map<SessionId, SessionId> connection_of_;  // By the id of their current session.
  std::unique_ptr<runtime::Alarm> alarm_;
  Time wakes_at_ = time_never;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::relay
