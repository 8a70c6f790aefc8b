// Mesos' executor API v1 on an agent: POST /api/v1/executor. It connects custom executors of Mesos'
// frameworks with the agent's executors (agentlib/executor/executor_link.hpp).
//
// It also serves the relays of executors (agentlib/executor/relay_files.hpp). A relay reaches
// nothing but this API, and only for its own executor. At the agent's port, calls need a token.
//
// An executor's own task has an ExecutorInfo and a FrameworkInfo in its data
// (`read_submitted`), and its tasks have their TaskInfo.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "adapters/operator_api/agent/executor_credentials.hpp"
#include "adapters/operator_api/api_request.hpp"
#include "agentlib/executor/executor_link.hpp"
#include "api/model/access.hpp"
#include "api/model/records.hpp"
#include "cluster/agent.hpp"
#include "node/gateway/http.hpp"
#include "runtime/host.hpp"
#include "runtime/http/server.hpp"
#include "schema/mesos/executor.pb.h"

namespace cluster::gateway {

class ExecutorApi {
 public:
  // Called on the node thread, like the destructor. The agent must outlive this object. `record`
  // describes it as masters know it; it may have no HTTP port. Relays need the supervisors of the
  // agent's own launcher.
  ExecutorApi(Agent&, const AgentRecord& record, bool has_relays);
  ExecutorApi(const ExecutorApi&) = delete;
  ExecutorApi& operator=(const ExecutorApi&) = delete;
  ~ExecutorApi();

  // Called on the gateway's thread. Returns false, and leaves the request as it is, if its path is
  // another one.
  bool handle(const Caller& sender, HttpRequest&, const std::shared_ptr<HttpReply>&);

 private:
  using Call = mesos::executor::Call;
  using Reply = std::shared_ptr<HttpReply>;
  class Connection;  // One subscribed executor.

  // Returns a function that parses a request on any thread, and passes the call to `answer`.
  std::function<void(HttpRequest&)> make_parser(const ExecutorSender&, const Reply&);

  // The functions from here on run on the node thread.
  void serve_relays();
  void answer(const ExecutorSender&, const Call&, const AnswerFormat&, const Reply&);
  void subscribe(const TaskKey& executor, const Call&, const AnswerFormat&, const Reply&);
  Result<void> update(const TaskKey& executor, const Call&);
  // Returns the task that is this executor; its id is empty if there is none.
  TaskKey find_executor(const Call&) const;
  void forget(std::uint64_t connection);
  void beat();

  Agent& agent_;
  agentlib::ExecutorPort& port_;
  runtime::Host& host_;
  const ExecutorCredentials credentials_;
  mesos::AgentInfo agent_info_;
  std::map<std::uint64_t, std::unique_ptr<Connection>> connections_;
  std::uint64_t last_connection_ = 0;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
  std::unique_ptr<http::HttpServer> relays_;  // The last member, because its thread uses others.
};

}  // namespace cluster::gateway
