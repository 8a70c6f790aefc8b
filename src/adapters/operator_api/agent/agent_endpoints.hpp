// Serves Mesos' HTTP endpoints of an agent: the operator API v1, the older endpoints, and the files
// of tasks. executor_api.hpp has the executor API.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/operator_api/agent/agent_pages.hpp"
#include "adapters/operator_api/agent/container_sessions.hpp"
#include "adapters/operator_api/agent/file_downloads.hpp"
#include "adapters/operator_api/api_request.hpp"
#include "agentlib/access/sandbox_files.hpp"
#include "cluster/agent.hpp"
#include "cluster/metrics.hpp"
#include "node/gateway/http.hpp"
#include "runtime/host.hpp"
#include "schema/mesos/agent.pb.h"

namespace cluster::gateway {

class AgentEndpoints {
 public:
  // Called on the node thread, like the destructor. The agent must outlive this object.
  AgentEndpoints(Agent&, AgentFacts);

  // Returns the endpoint that `handle` serves for a path, such as "/files/read" or "/api/v1"; ""
  // if there is none. Many paths name one endpoint, so rights must depend on this result.
  static std::string_view endpoint_of(std::string_view path);

  // Called on the gateway's thread. Returns false, and leaves the request as it is, if its path is
  // none of these endpoints.
  bool handle(HttpRequest&, const std::shared_ptr<HttpReply>&);

 private:
  using Call = mesos::agent::Call;
  using Reply = std::shared_ptr<HttpReply>;
  using Use = std::function<void(const AgentView&)>;

  void handle_api(const HttpRequest&, const Reply&);
  void handle_input(const HttpRequest&, const Reply&);
  void handle_files(std::string_view endpoint, const HttpRequest&, const Reply&);
  // The functions from here on run on the node thread.
  void serve_page(std::string_view endpoint, const HttpRequest&, const Reply&);
  // Calls `use` on a thread that may block.
  void read(bool with_usage, Use);
  void answer(const Call&, const AnswerFormat&, const Reply&);
  void answer_file_call(const Call&, mesos::Format, const Reply&);
  // Returns false if the call is not about containers.
  bool answer_container_call(const Call&, const AnswerFormat&, const Reply&);
  Metrics metrics() const;  // Returns the metrics of the process.

  Agent& agent_;
  runtime::Host& host_;
  const AgentFacts facts_;
  const agentlib::SandboxFiles files_;
  FileDownloads downloads_;
  ContainerSessions sessions_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
