// Chronos' REST API: "/v1/scheduler/...". docs/reference/chronos.md lists its requests.
//
// Jobs are schedules of this cluster. A change becomes requests of operators (src/master/operator)
// with the caller that HTTP showed, so they have the same permissions and audit trail as those of
// command line tools.
//
// Used on the node thread only. It belongs to one master, which must outlive it.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "adapters/chronos/changes.hpp"
#include "adapters/marathon/leader_api.hpp"
#include "adapters/marathon/team_scope.hpp"
#include "node/gateway/admission.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/leader_watch.hpp"

namespace cluster::chronos {

class ChronosApi final : public marathon::LeaderApi {
 public:
  ChronosApi(const gateway::MasterParts&, const gateway::AdmissionRules&, Endpoint http,
             std::function<gateway::LeaderNews()> leader);
  ChronosApi(const ChronosApi&) = delete;
  ChronosApi& operator=(const ChronosApi&) = delete;

  bool is_ready(const gateway::HttpRequest&) const override;
  void handle(gateway::HttpRequest, std::shared_ptr<gateway::HttpReply>) override;
  void on_report(const TaskKey&, const TaskStatus&) override {}

 private:
  struct Call {
    gateway::HttpRequest request;
    RequestPath path;
    Caller caller;
    std::shared_ptr<gateway::HttpReply> reply;
    marathon::TeamScope scope{};
  };

  Result<void> authorize(Call&, const std::string& project) const;
  void read(const std::shared_ptr<Call>&);
  void change(const std::shared_ptr<Call>&);
  void apply(const std::shared_ptr<Call>&, const std::shared_ptr<Changes>&, std::size_t next);

  gateway::MasterParts parts_;
  const gateway::AdmissionRules admission_;
  const Endpoint http_;  // Where clients reach this master.
  const std::function<gateway::LeaderNews()> leader_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::chronos
