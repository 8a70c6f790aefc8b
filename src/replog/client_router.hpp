// Accepts the clients of a listener, and passes each to the log that its Hello names. Node thread
// only.
#pragma once

#include <map>

#include "replog/client/client_messages.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::replog {

class ClientHandler {
 public:
  virtual ~ClientHandler() = default;

  virtual void on_message(runtime::SessionId, ClientMessage) = 0;  // The first one is a Hello.
  virtual void on_close(runtime::SessionId) = 0;
};

class ClientRouter final : private runtime::SessionHandler {
 public:
  ClientRouter(runtime::Host&, runtime::ListenerId);
  ~ClientRouter() override;
  ClientRouter(const ClientRouter&) = delete;
  ClientRouter& operator=(const ClientRouter&) = delete;

  // The id is none for a log that has its own listener.
  void add(LogId log, ClientHandler& handler) { handlers_[log] = &handler; }
  void remove(LogId);  // Disconnects its clients.
  // Tells the client why, disconnects it, and calls its handler's `on_close`.
  void disconnect(runtime::SessionId, const Error& why);
  void refuse(runtime::SessionId, const Error& why);  // Also logs a warning.

 private:
  void on_open(runtime::SessionId, const Endpoint&) override {}
  void on_message(runtime::SessionId, Bytes) override;
  void on_close(runtime::SessionId, const Error&) override;
  Error no_such_log(LogId) const;

  runtime::Host& host_;
  runtime::ListenerId listener_;
  Logger log_;
  std::map<LogId, ClientHandler*> handlers_;
  std::map<runtime::SessionId, LogId> clients_;
};

}  // namespace cluster::replog
