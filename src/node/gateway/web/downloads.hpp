// Passes files of sandboxes on from agents to browsers, piece by piece, as fast as the browsers
// take them. Node thread only.
#pragma once

#include <list>
#include <memory>

#include "api/admin/client.hpp"
#include "api/wire/file_messages.hpp"
#include "node/gateway/web/call.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

class Downloads {
 public:
  // Both must outlive this object.
  Downloads(runtime::Host&, admin::Client& agents);

  // Responds with the file, or says why there is none.
  void start(const WebCall&, const admin::AgentTarget& agent, wire::ReadFile file);

 private:
  struct Download {
    WebCall call;
    admin::AgentTarget agent;
    wire::ReadFile next;
    std::shared_ptr<HttpStream> stream{};  // Set after the first piece.
  };
  using Pointer = std::shared_ptr<Download>;

  void read_next(const Pointer&);
  void pass_on(const Pointer&, Result<wire::LogChunk>);
  void look_at_slow();

  runtime::Host& host_;
  admin::Client& agents_;
  std::list<Pointer> slow_;  // Their browsers have not taken what was sent.
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
