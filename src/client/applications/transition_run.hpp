// The state and the steps that the stop and the start of a project share. They block.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/steps/call_host.hpp"
#include "client/steps/step_runner.hpp"
#include "client/teams/service_order.hpp"
#include "cluster/client.hpp"

namespace cluster::calls {

// A schedule has this note while a stop of its project keeps it paused.
inline constexpr const char* stopped_schedule_prefix = "stopped.schedule.";

class TransitionRun {
 public:
  TransitionRun(const Call&, const Client&, const std::string& project,
                std::vector<std::string> only, ScalingCause);

  // Reads the project, and puts the requested services into `open`.
  Result<void> begin();
  // Runs the steps, and fails if they leave `failures`.
  Result<ProjectTransition> complete(const std::vector<OperationStep>&);
  Result<void> read();   // Updates `notes` and `services`.
  Result<bool> pause();  // Ends a round that has to be repeated.
  Result<void> set_note(const std::string& key, const std::string& text);

  // After an interruption, its services return in any case, as they would after a crash.
  bool is_interruption() const { return cause != ScalingCause::project_stop; }
  bool includes_schedules() const { return !is_interruption() && names.empty(); }
  ServiceOrder order() const { return {notes, services}; }
  const wire::ServiceRow* find(const std::string& name) const;

  const Call call;  // It is scoped to the project, like `client`.
  const Client client;
  const std::vector<std::string> names;  // Empty: the whole project.
  const ScalingCause cause;
  std::map<std::string, std::string> notes;
  std::vector<wire::ServiceRow> services;
  std::set<std::string> open;  // These services have yet to stop or start.
  std::map<std::string, std::string> failures;
  ProjectTransition result;

 private:
  CallHost<> host_;
  StepRunner steps_;
  std::optional<std::size_t> open_before_;
  Time changed_at_{};
};

inline ScalingCause cause_of_transition(const ProjectTransitionOptions& options) {
  return options.shutdown ? ScalingCause::shutdown : ScalingCause::project_stop;
}

}  // namespace cluster::calls
