// The steps of `ApplicationApi::deploy` (ADR 0038). They block a thread of their own.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/image_pins.hpp"
#include "client/call.hpp"
#include "client/steps/step_runner.hpp"
#include "client/teams/mounts/local_paths.hpp"
#include "cluster/client.hpp"

namespace cluster::calls {

// The project has a note for each deployed job. Its value is `deployed_kind`, and for a batch also
// the digest of its spec and its id.
inline constexpr std::string_view job_note_prefix = "application.job.";
inline constexpr const char* origin_note = "application.origin";

struct ApplicationTag {
  std::string digest{};              // Empty: it is unknown.
  std::set<std::string> services{};  // These are deployed with some digest of the tag.
};

struct ApplicationRun {
  Client client;  // It is scoped to the project, like `call`.
  Call call;
  StepRunner& steps;
  ApplicationSpec spec;
  ApplicationOptions options;
  std::function<void(ApplicationEvent)> report;
  std::map<std::string, std::string> notes{};  // The project has these.
  std::map<std::string, WallTime> secret_times{};
  std::vector<ApplicationJob> unselected{};  // The options leave these jobs out of `spec`.
  std::map<std::string, std::set<std::string>> warnings{};  // `warn` has reported these, by job.
  bool shares_project = false;           // The project may hold other applications.
  std::string application{};             // Its name, if it shares the project.
  std::string checksum{};                // It is the same for all checkouts of the same files.
  std::set<std::string> foreign_jobs{};  // These have a note, but belong to other applications.
  std::vector<Error> problems{};         // The checks before the first build collect these.
  bool is_new_project = false;           // This call has created it, so it has no data.
  bool awaits_user = false;              // The user has to add secrets or volumes to the project.
  std::map<std::string, Result<JobSpec>> deployed_specs{};
  std::map<std::string, ApplicationTag> tags{};        // By canonical name.
  std::optional<Result<VolumeList>> volumes{};         // The agents are asked only once.
  std::map<std::string, std::string> initial_files{};  // Digests of directories, by their notes.
  std::unique_ptr<transfers::ScratchDirectory> scratch =
      std::make_unique<transfers::ScratchDirectory>();

  // Reads a service only once, so it suits only the steps before any job changes.
  Result<JobSpec> deployed_spec(const std::string& service);
  std::string key(const std::string& name) const { return qualified_name(spec.project, name); }
  Result<void> set_notes(std::map<std::string, std::string> changed);
  bool has_noted_jobs() const;  // Ignores those of other applications.
  void warn(const std::string& job, const std::string& text);  // Skips repetitions.
};

std::string deployed_kind(const JobSpec&);  // Returns "service", "schedule" or "batch".

// Provides the project, images, mounts and secrets, and deals with jobs that have left the spec.
Result<void> prepare_application(ApplicationRun&);

// Deploys all jobs, each as soon as its dependencies allow, and reports their addresses.
Result<void> roll_out_application(ApplicationRun&);

// Removes the application's jobs.
Result<void> remove_application(ApplicationRun&);

// application_parts.cpp

bool has_named_applications(const std::map<std::string, std::string>& notes);
// Chooses the name within a shared project. Fails if a job belongs to another application.
Result<void> identify_application(ApplicationRun&);
// Notes its jobs, volumes and secrets. Fails if another application has one of them.
Result<void> claim_application_parts(ApplicationRun&);
// Forgets its removed jobs, and the secrets that none of the others can use.
Result<void> release_application_parts(ApplicationRun&);
// Returns the project's notes without those about the mounts of other applications.
std::map<std::string, std::string> notes_of_own_mounts(const ApplicationRun&);

// application_selection.cpp

Result<void> check_selection(const ApplicationSpec&, const ApplicationOptions&);
// Records the order of the services, for calls that do not have the files.
Result<void> note_dependencies(ApplicationRun&);
// Names the services that lack this record. It is empty if the order is known.
std::string unknown_order_warning(const std::map<std::string, std::string>& notes);
// Returns the keys and texts of the jobs' notes, dependents first.
std::vector<std::pair<std::string, std::string>> job_notes_in_stop_order(const ApplicationRun&);
// Applies `install_only` and `upgrade_only`.
Result<void> select_due_jobs(ApplicationRun&);
// Makes further deployments count as upgrades.
Result<void> complete_installation(ApplicationRun&);
// Applies `only` and `one_time`.
Result<void> select_requested_jobs(ApplicationRun&);
Result<void> report_one_time_batch(ApplicationRun&, const ApplicationJob&);

// anonymous_volumes.cpp

// Returns the paths at which a deployment would add volumes of the image.
Result<std::set<std::string>> added_image_volumes(const Client&, const JobSpec&);
// Adds a volume for each VOLUME of an image that lies below a mounted directory of this machine.
Result<void> mount_covered_volumes(ApplicationRun&);
// Removes the services that have such volumes, and deletes these. The jobs must have their notes.
Result<void> renew_anonymous_volumes(ApplicationRun&);

// mounted_volumes.cpp

// Fails if the project lacks a volume with `must_exist`.
Result<void> check_external_volumes(ApplicationRun&);
// Fails if a local directory has changed since its volume began with its files, or if tasks have
// copies of it that one volume cannot keep.
Result<void> check_initial_files(ApplicationRun&);
// Stops a service that writes to an uploaded copy of such a directory, and makes that its volume.
Result<void> provide_initial_files(ApplicationRun&);

// project_stop.cpp and project_start.cpp

// Stops these services in order.
Result<ProjectTransition> stop_for_update(const ApplicationRun&, std::vector<std::string> services);
// Starts those of them that such a call has stopped.
Result<ProjectTransition> start_for_update(const ApplicationRun&,
                                           std::vector<std::string> services);
// Stopped services need no such step, because their deployment sets their number of instances.
Result<void> resume_stopped_schedules(ApplicationRun&);

// application_batches.cpp

struct BatchStart {
  // `stopping`: an earlier batch has to end before the next call. `none`: deploy the service.
  enum class State { none, stopping, submitted, unchanged } state;
  std::string job{};
};
// Submits a batch unless it runs or has succeeded. For a service, it only deals with the batch that
// has had its name.
Result<BatchStart> start_batch(ApplicationRun&, const ApplicationJob&, JobSpec);
// Returns the id of the batch that has succeeded with this spec, or an empty one.
Result<std::string> unchanged_batch(const ApplicationRun&, const ApplicationJob&, const JobSpec&);

// application_builds.cpp

// Returns the same text for all spellings of a name.
std::string canonical_image_name(const std::string& text);
bool is_built_by_application(const ApplicationRun&, const std::string& image);
// Fails if a context or a Dockerfile is missing.
Result<void> check_build_files(ApplicationRun&);
// Builds what the jobs need, and replaces the names of these images.
Result<void> build_application_images(ApplicationRun&);

// application_fit.cpp

// Fails if a job suits no agent, and there is no node pool that could add one. On a local cluster
// without root, it first drops the limits that need a missing cgroup controller.
Result<void> check_agents_suit(ApplicationRun&);
// Sets `colocate_resources` in one of the application's jobs.
JobSpec with_group_sizes(const ApplicationSpec&, JobSpec);

// application_preflight.cpp

// Replaces the ports that a local cluster without root cannot offer, and fails if a port is taken.
Result<void> provide_application_ports(ApplicationRun&);
// Plans a new service that has these settings, and the role and resources of the job.
Result<ChangePlan> plan_probe(const ApplicationRun&, const JobSpec&, TaskSettings);

// image_digests.cpp

inline constexpr const char* image_note_prefix = "application.image.";
inline constexpr const char* batch_images_note_prefix = "application.batch-images.";

// Returns the job's images that follow `tags`: none without `keeps_image` or `runs_again`.
std::set<std::string> shared_tags_of(const ApplicationRun&, const ApplicationJob&);
// Fills `tags` from the notes and the deployed services.
Result<void> recall_image_digests(ApplicationRun&);
// Stores `tags`, and forgets those that no job names.
Result<void> note_image_digests(ApplicationRun&);
ImagePins image_pins_of(const ApplicationRun&, const ApplicationJob&);
// Appends the job's digests to the names in a spec. It suits a plan, for which the leader asks
// only agents that accept digests.
JobSpec with_image_digests(const ApplicationRun&, const ApplicationJob&, JobSpec);
// Does so for a batch, which cannot carry pins. It warns instead if an agent accepts no digests.
Result<JobSpec> with_batch_digests(ApplicationRun&, const ApplicationJob&, JobSpec);
// Returns the host name of an agent that runs images, but lacks the feature; empty if none is seen.
Result<std::string> agent_without_feature(const ApplicationRun&, const std::string& feature);
// Lists the digests with which a batch would run. The text is empty if one is unknown.
std::string batch_images_note(const ApplicationRun&, const ApplicationJob&);

// image_lookups.cpp

// Updates the `tags` that are new or to be pulled. Fails if a job's new image is missing or denied,
// or if a service would stop for an image whose registry does not answer.
Result<void> look_up_images(ApplicationRun&);
// Takes its place if the application has credentials for registries, which must be stored first.
Result<void> look_up_private_images(ApplicationRun&);

// file_owners.cpp

// The note names a job's file owner. It outlives the job, as the volumes do.
inline constexpr const char* file_owner_note_prefix = "application.file-owner.";

// Lets a service keep the id map of its files when those that share them change.
Result<void> keep_file_owners(ApplicationRun&);
// Records the maps for that, and warns of those that change.
Result<void> note_file_owners(ApplicationRun&);
// Warns of services that write the same files with different id maps. The images must be built.
Result<void> warn_of_differing_owners(ApplicationRun&);

// application_urls.cpp

Result<void> warn_of_dropped_routes(ApplicationRun&);
// `job` is the id of the version that serves.
void report_urls(const ApplicationRun&, const JobSpec& service, const std::string& job);

// volume_spellings.cpp

// Keeps a volume when a Compose file adds or drops the prefix that Docker gives its name.
Result<void> keep_volume_spellings(ApplicationRun&);

// project_volumes.cpp

// Returns the project's volumes, also those that the masters know on silent agents. Null: the
// caller may not list them.
Result<const VolumeList*> project_volumes(ApplicationRun&);
// Call this before concluding that the project lacks a volume. Unless the deployment is forced, it
// fails if a silent agent has had volumes of the project.
Result<void> check_volumes_known(ApplicationRun&, const std::string& missing);

}  // namespace cluster::calls
