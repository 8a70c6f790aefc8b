// Serves Mesos' HTTP endpoints of an agent: the operator API v1, the older endpoints, and the files
// of tasks. executor_api.hpp has the executor API. A task that the caller may not see is treated
// like one that does not exist.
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
#include "node/gateway/agent_access.hpp"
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
  bool handle(const Caller& sender, HttpRequest&, const std::shared_ptr<HttpReply>&);

 private:
  using Call = mesos::agent::Call;
  using Reply = std::shared_ptr<HttpReply>;
  using Use = std::function<void(const AgentView&)>;

  struct InputGrant;

  void handle_api(const Caller&, const HttpRequest&, const Reply&);
  void handle_input(const Caller&, const HttpRequest&, const Reply&);
  // The functions from here on run on the node thread.
  void serve_files(const Caller&, std::string_view endpoint, const HttpRequest&, const Reply&);
  void serve_file(std::string_view endpoint, const std::string& path, const HttpRequest&,
                  const Reply&);
  void require_file(const Caller&, const std::string& path, const Reply&, AgentAccess::OnAdmitted);
  void serve_page(const Caller&, std::string_view endpoint, const HttpRequest&, const Reply&);
  // Yields the facts with only the reservations that the caller may see.
  void read_facts(const Caller&, const Reply&, std::function<void(const AgentFacts&)> use);
  // These call `use` on a thread that may block, with what the caller may see.
  void read(const Caller&, bool with_usage, const Reply&, Use);
  void read_metrics(const Caller&, const Reply&, std::function<void(const NamedValues&)> use);
  void make_view(std::vector<agentlib::TaskRow>, std::vector<TaskKey> sandboxes, bool with_usage,
                 Use);
  void answer(const Caller&, const Call&, const AnswerFormat&, const Reply&);
  void answer_file_call(const Call&, mesos::Format, const Reply&);
  // Returns false if the call is not about containers.
  bool admit_container_call(const Caller&, const Call&, const AnswerFormat&, const Reply&);
  void answer_container_call(const Call&, const AnswerFormat&, const Reply&);
  void admit_input(const Caller&, const std::string& container, const std::shared_ptr<InputGrant>&,
                   const Reply&, std::function<void()> write);
  AgentFacts facts() const;  // Has the agent's present address.
  Metrics metrics() const;   // Returns the metrics of the process.

  Agent& agent_;
  runtime::Host& host_;
  const AgentFacts facts_;
  const agentlib::SandboxFiles files_;
  AgentAccess access_;
  FileDownloads downloads_;
  ContainerSessions sessions_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
