// An API of another system that only the leading master serves. Requests wait for a leader, because
// clients of such systems expect one.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "node/gateway/http_api.hpp"

namespace cluster::marathon {

// Belongs to one master. Used on the node thread only.
class LeaderApi {
 public:
  virtual ~LeaderApi() = default;
  // False while it is worth waiting before `handle`.
  virtual bool is_ready(const gateway::HttpRequest&) const = 0;
  virtual void handle(gateway::HttpRequest, std::shared_ptr<gateway::HttpReply>) = 0;
  // An agent has reported this status of a living task.
  virtual void on_report(const TaskKey&, const TaskStatus&) = 0;
};

// The master and the context outlive the API. The function says who leads.
using MakeLeaderApi = std::function<std::unique_ptr<LeaderApi>(
    const gateway::MasterParts&, const gateway::ApiContext&, std::function<gateway::LeaderNews()>)>;

std::unique_ptr<gateway::HttpApi> make_leader_api(bool (*serves)(std::string_view path),
                                                  MakeLeaderApi);

bool is_reading(const gateway::HttpRequest&);
// True if some master leads.
bool has_ready_leader(const gateway::MasterParts&, const gateway::LeaderNews&);

}  // namespace cluster::marathon
