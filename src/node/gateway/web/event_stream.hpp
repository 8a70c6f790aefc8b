// Changes of the cluster's state for clients that follow them: one after another (`GET changes`),
// or as server-sent events (`GET events`). src/master/operator/changes/changes.hpp describes the
// stream.
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "api/wire/task_messages.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/web/call.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

std::string changes_json(const wire::ChangesAnswer&);

// Node thread only.
class EventStreams {
 public:
  explicit EventStreams(const MasterParts&);

  void respond(const WebCall&) const;
  // Goes on after the header Last-Event-ID, which browsers send when they connect again.
  void open(const WebCall&);

 private:
  struct Stream {
    ~Stream() {
      if (http) http->close();
    }
    WebCall call;  // Without its reply.
    std::string cursor;
    std::shared_ptr<HttpStream> http;
    std::stop_source gone{};
  };
  void read_next(const std::shared_ptr<Stream>&);
  void send(const std::shared_ptr<Stream>&, const wire::AdminBody&);
  void wait_for(const std::shared_ptr<Stream>&);
  void look_at_slow();

  MasterParts parts_;
  std::vector<std::shared_ptr<Stream>> slow_;  // Their clients read slowly.
  std::unique_ptr<runtime::Alarm> alarm_;      // For looking at them.
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
