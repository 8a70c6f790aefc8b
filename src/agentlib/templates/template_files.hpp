// The configuration files that the agent makes from a task's templates. They are in the task's run
// directory, from where they are mounted:
//
//   templates/order      has the environment that the templates see
//   templates/settings   the templates themselves
//   templates/0 ...      the files
//   templates/restart    exists if the task is ended to start again, and says why
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "agentlib/container/plan.hpp"
#include "agentlib/process/run_files.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

std::string templates_directory(const std::string& run);

// Says where the task's files are and at which paths the task finds them.
std::vector<MountPlan> template_mounts(const std::string& run, const TaskSettings& settings);

// Makes one file. `services` is the directory of `ServiceFiles`. An error says what is wrong in
// which line. The template sees only the services of `project`.
Result<std::string> fill_template(const std::string& text, const LaunchOrder& order,
                                  const std::string& services, const std::string& project = {});

struct TemplateRequest {
  const LaunchOrder& order;  // Its sandbox has the sources of the templates.
  const TaskSpec& spec;
  const std::string& services;
};
// Makes the files of a task that is about to start. Whoever changes the list of instances updates
// the files afterwards (`TemplateUpdater`). Waits for a moment if an agent that has just started
// does not have that list yet.
Result<void> make_template_files(const std::string& run, const TemplateRequest& request,
                                 const std::stop_token& cancel);

// Returns why a task that has ended starts again: "/etc/app.conf has changed". Empty: it does not.
std::string why_restarted(const std::string& run);

}  // namespace cluster::agentlib
