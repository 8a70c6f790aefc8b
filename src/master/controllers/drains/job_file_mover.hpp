// Moves the outputs of jobs and the logs of their failures away from drained agents (ADR 0097). The
// keys are the ids of these agents.
//
// A document names the target, which lets it read from the source. The target copies a batch of
// tasks, and one entry then makes it their holder. The source deletes nothing, so any step can be
// lost or repeated.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "api/wire/job_file_messages.hpp"
#include "master/control/controller.hpp"

namespace cluster::master {

class JobFileMover final : public Controller {
 public:
  explicit JobFileMover(ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const ControllerTurn&) override;

 private:
  struct Move {
    std::deque<wire::TaskWithFiles> queue;  // Its front is being copied.
    AgentId target;
    std::map<AgentId, std::uint32_t> failures;  // By target.
    std::string problem;
    Duration poll_pause{};
    Duration retry_pause{};
    Time due{};
  };

  void finish(const std::string& key);
  AgentId choose_target(const std::string& key, const Move&, const Core&) const;
  void fetch(const AgentRecord& source, const Move&);
  void on_fetched(const std::string& key, const wire::FetchedJobFiles&);

  ControllerContext& context_;
  std::map<std::string, Move> moves_;
};

}  // namespace cluster::master
