// The volumes that take the place of an application's local directories.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/applications/application_run.hpp"

namespace cluster::calls {

// A volume that takes the place of a local directory.
struct DirectoryVolume {
  std::string path;        // The directory.
  std::string upload;      // Its place in a sandbox.
  bool has_files = false;  // The jobs upload them.
  std::vector<ApplicationJob*> jobs{};
};

inline TaskSettings& tasks_in(ApplicationJob& job) { return job.spec.stages.front().settings; }
// Returns default settings if the service is not deployed.
Result<TaskSettings> deployed_tasks(ApplicationRun&, const ApplicationJob&);
const VolumeMount* mount_of_volume(const TaskSettings&, const std::string& volume);

// Returns nothing if the caller may not list volumes, or if it forces a deployment without an
// agent.
Result<std::optional<bool>> has_volume(ApplicationRun&, const std::string& volume);
// Where that returns nothing, this guesses from the deployed jobs and the notes.
Result<bool> may_have_data(ApplicationRun&, const std::string& name, const DirectoryVolume&);
// Without `upload`, the jobs get no files for the volume.
void set_initial_files(const std::string& name, const DirectoryVolume&,
                       const std::optional<Upload>& upload);

}  // namespace cluster::calls
