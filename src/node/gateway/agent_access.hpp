// Authorises the HTTP requests to an agent through its access gate, and responds to refused ones as
// a master does. A stream ends when its caller loses the permission. Node thread only.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agentlib/access_gate.hpp"
#include "cluster/agent.hpp"
#include "node/gateway/http.hpp"
#include "node/gateway/stream_guard.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

HttpResponse authentication_needed(std::string why);  // Has status 401.

// Returns the query for a right on one task, or on the whole agent if `task` is empty.
wire::AccessQuery access_to(const Caller&, Right, const TaskKey& task = {});

class AgentAccess {
 public:
  using Reply = std::shared_ptr<HttpReply>;
  using OnAdmitted = std::function<void(const Reply&)>;  // It must respond through this reply.

  explicit AgentAccess(Agent&);  // The agent must outlive this object.

  void require(const wire::AccessQuery&, const Reply&, OnAdmitted);
  // A task that the caller may not see is refused with status 404 and the text `missing`.
  void require_task(const wire::AccessQuery&, std::string missing, const Reply&, OnAdmitted);
  // Calls `end` if the permission is lost while `stream` exists.
  void end_on_refusal(const wire::AccessQuery&, std::weak_ptr<void> stream,
                      std::function<void()> end);

  // Yields those of the tasks that the caller may see. They may have ended long ago.
  using OnVisible = std::function<void(const std::set<TaskKey>&)>;
  void select_visible(const Caller&, std::set<TaskKey>, const Reply&, OnVisible);

 private:
  struct TaskGroup {  // One verdict decides for all these tasks.
    wire::AccessQuery query{};
    std::vector<TaskKey> tasks{};
  };
  static std::vector<TaskGroup> group_tasks(const std::string& directory, const Caller&,
                                            const std::set<TaskKey>&);
  void select_groups(const std::vector<TaskGroup>&, const Reply&, const OnVisible&);
  Reply guard_output(const wire::AccessQuery&, const Reply&);

  runtime::Host& host_;
  agentlib::AccessGate& gate_;
  const std::string directory_;
  StreamGuard streams_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
