// Keeps the clients of interactive commands between HTTP requests, because only the client that has
// started a command can use it. Node thread only.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include "api/model/access.hpp"
#include "client/call.hpp"
#include "cluster/client.hpp"
#include "master/state/share_ledger.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

// A client that acts for one caller. Its destruction ends its calls and its commands.
class CallerClient {
 public:
  CallerClient(std::shared_ptr<calls::Connection>, Caller sender);
  CallerClient(const CallerClient&) = delete;
  CallerClient& operator=(const CallerClient&) = delete;
  ~CallerClient() { close(); }

  const Client& client() const { return client_; }
  bool acts_for(const Caller& sender) const;  // True if the credentials are the same.
  void close();

 private:
  const std::shared_ptr<calls::Connection> connection_;
  const Client client_;
  const Caller sender_;
};

class ExecSessions {
 public:
  explicit ExecSessions(runtime::Host&);
  ExecSessions(const ExecSessions&) = delete;
  ExecSessions& operator=(const ExecSessions&) = delete;

  // The session is removed after 30 seconds, unless it has a reader by then.
  void add(const std::string& id, std::shared_ptr<CallerClient>, registry::ShareHold);
  // Fails with `not_found` also for the session of another caller. A session has one reader, which
  // must remove it.
  Result<std::shared_ptr<CallerClient>> join(const std::string& id, const Caller& sender,
                                             bool is_reader);
  void remove(const std::string& id) { sessions_.erase(id); }

 private:
  struct Entry {
    std::shared_ptr<CallerClient> client;
    Time expires_at;  // `time_never` once it has a reader.
    registry::ShareHold share;
  };

  void expire();

  runtime::Host& host_;
  std::map<std::string, Entry> sessions_;
  std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::gateway
