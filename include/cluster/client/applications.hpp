// The records of `ApplicationApi::deploy`. `import_application` (cluster/import.hpp) makes a
// spec from files of Docker Compose, Kubernetes or Nomad, or from job files.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/images.hpp"
#include "cluster/fields.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

enum class DependencyCondition : std::uint8_t {
  ready = 0,      // A service has all its instances ready; a batch has succeeded.
  started = 1,    // One of its tasks runs.
  healthy = 2,    // Like `ready`, but the service fails as soon as an instance is unhealthy.
  completed = 3,  // All its instances have exited with code 0.
};

struct ApplicationDependency {
  std::string name{};  // Another job of the application.
  DependencyCondition condition = DependencyCondition::ready;
  bool is_required = true;  // False: the dependent job is deployed even if that one fails.
  bool restarts = false;    // A new version of that service restarts the dependent one.
  CLUSTER_FIELDS(name, condition, is_required, restarts)
  friend bool operator==(const ApplicationDependency&, const ApplicationDependency&) = default;
};

struct ApplicationJob {
  JobSpec spec{};  // A service, a batch or a schedule.
  std::vector<ApplicationDependency> after{};
  // Its result replaces the image of `spec`, also in jobs without a build that name this image.
  std::optional<ImageBuild> build{};
  // For a service: if it exits with 0 in its first deployment, it has succeeded and is removed.
  bool may_exit = false;
  bool install_only = false;  // For a batch: once it has succeeded, no change makes it run again.
  bool upgrade_only = false;  // It is left out until the application has been deployed once.
  // It uses the digest that the application has for its image's tag, even if the tag has moved.
  bool keeps_image = false;
  // Each deployment starts an exited service again, and a batch if its image has a new digest.
  // Jobs with this or `keeps_image` share one digest for each tag. Neither affects a schedule.
  bool runs_again = false;
  // For a service: an instance that cannot be launched ends the deployment before `failures_max`.
  bool fails_early = false;
  // The first words of its command, which `ApplicationOptions::command` does not replace.
  std::vector<std::string> entrypoint{};
  // For a service: if it is to be replaced, it stops before its dependencies change or run again.
  // It returns if the deployment fails.
  bool stops_early = false;
  CLUSTER_FIELDS(spec, after, build, may_exit, install_only, upgrade_only, keeps_image, runs_again,
                 fails_early, entrypoint, stops_early)
};

// Jobs and secrets that are deployed together into one project.
struct ApplicationSpec {
  std::string project{};
  std::string role{};  // Owns the project if that has to be created.
  std::vector<ApplicationJob> jobs{};
  std::map<std::string, Bytes> secrets{};  // Values by name. Other secrets must exist already.
  // These jobs belong to the application, but are neither deployed nor removed, such as the
  // services of inactive profiles.
  std::vector<std::string> inactive{};
  // Tells applications with the same project name apart, such as by their directories. A project
  // that was deployed from another origin is only changed with `ApplicationOptions::adopt`.
  std::string origin{};
  std::string directory{};  // The absolute path of the application's files on this machine.
  // These sources of host volumes are on this machine. A remote cluster gets uploads or persistent
  // volumes instead.
  std::vector<std::string> local_paths{};
  // Tells it from the other applications of a team's project, where `origin` may differ. Default:
  // the name of `directory`.
  std::string name{};
  // Further images by name, such as those of inactive jobs. One is built only if a job or another
  // build names it.
  std::map<std::string, ImageBuild> images{};

  // Checks the jobs, their uploads and their dependencies. It needs no cluster.
  Result<void> check() const;
  CLUSTER_FIELDS(project, role, jobs, secrets, inactive, origin, directory, local_paths, name,
                 images)
};

struct ApplicationOptions {
  // Removes the jobs that an earlier call has deployed and that the spec lacks. Default: a warning.
  bool remove_orphans = false;
  // Accepts a project of another `origin`. It also takes jobs over from another application, and
  // shares volumes and secrets with it.
  bool adopt = false;
  bool force = false;   // As for `ServiceApi::deploy`. Jobs that suit no agent then wait for one.
  std::string name{};   // Replaces the application's name, and lets any project hold several.
  bool remove = false;  // Removes the application's jobs instead. Its volumes and secrets stay.
  bool pull = false;    // Looks up all tags again, in spite of `ApplicationJob::keeps_image`.
  // Deploys only these jobs and their dependencies. The others stay as they are.
  std::vector<std::string> only{};
  bool no_dependencies = false;  // Leaves out the dependencies of `only` and `one_time`.
  // Deletes the anonymous volumes of the services, or of those in `only`, with their data.
  bool renew_anonymous_volumes = false;
  // Deploys only the dependencies of this job. An event then has a `batch` with its settings.
  std::string one_time{};
  std::vector<std::string> command{};  // Replaces the command in that batch.
  CLUSTER_FIELDS(remove_orphans, adopt, force, name, remove, pull, only, no_dependencies,
                 renew_anonymous_volumes, one_time, command)
};

enum class ApplicationEventKind : std::uint8_t {
  progress = 0,
  warning = 1,
  deployed = 2,  // A service is ready, a batch has succeeded, or a schedule or secret is stored.
  unchanged = 3,
  removed = 4,
  failed = 5,
  skipped = 6,  // A job that it depends on has failed.
  url = 7,      // `text` is an address at which clients outside the cluster reach the service.
};

struct ApplicationEvent {
  ApplicationEventKind kind = ApplicationEventKind::progress;
  std::string name{};  // The job that it concerns. Empty: the whole application.
  std::string text{};
  Bytes log{};                     // The last output of a job that has failed.
  std::optional<JobSpec> batch{};  // For `ApplicationOptions::one_time`. The caller submits it.
  CLUSTER_FIELDS(kind, name, text, log, batch)
};

struct ProjectTransitionOptions {
  // Default: all services and schedules. A start includes their dependencies.
  std::vector<std::string> services{};
  // For a restart of all agents: only services that depend on others stop. Only these start, even
  // if a dependency has failed or takes over 30 seconds.
  bool shutdown = false;
  CLUSTER_FIELDS(services, shutdown)
};

struct ProjectTransition {
  std::vector<std::string> changed{};  // The services and schedules, in the order of their changes.
  std::vector<std::string> warnings{};
  CLUSTER_FIELDS(changed, warnings)
};

template <>
struct Words<DependencyCondition> {
  static constexpr std::array<std::string_view, 4> all{"ready", "started", "healthy", "completed"};
};
template <>
struct Words<ApplicationEventKind> {
  static constexpr std::array<std::string_view, 8> all{
      "progress", "warning", "deployed", "unchanged", "removed", "failed", "skipped", "url"};
};

}  // namespace cluster
