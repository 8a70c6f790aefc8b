// Forwards the requests of one task from a Unix socket to masters and agents. It exists only where
// tasks cannot connect themselves, as with `cluster up`. Node thread only.
//
// The requests travel with the agent's certificate, so each must have a task's token, which
// replaces the certificate.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "agentlib/known_masters.hpp"
#include "api/admin/client.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::agentlib {

class TaskSocket final : private runtime::SessionHandler {
 public:
  TaskSocket(runtime::Host&, runtime::ListenerId, const KnownMasters&);  // It owns the listener.
  TaskSocket(const TaskSocket&) = delete;
  TaskSocket& operator=(const TaskSocket&) = delete;
  ~TaskSocket() override;

 private:
  void on_open(runtime::SessionId, const Endpoint&) override;
  void on_message(runtime::SessionId, Bytes message) override;
  void on_close(runtime::SessionId, const Error&) override;
  void respond(runtime::SessionId, std::uint64_t request, Result<wire::AdminBody>);

  runtime::Host& host_;
  const runtime::ListenerId listener_;
  const KnownMasters& masters_;
  // Each session has its own connections, so that its commands end with it.
  std::map<runtime::SessionId, std::unique_ptr<admin::Client>> clients_;
  std::size_t open_bytes_ = 0;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib
