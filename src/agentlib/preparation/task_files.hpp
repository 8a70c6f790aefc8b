// Everything that a task needs on the machine before it starts: its image, downloads and volumes,
// and the plan of its container.
//
// Threads: all methods may be called from any thread. `prepare` may take minutes.
#pragma once

#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "agentlib/agent_modules.hpp"
#include "agentlib/cdi/cdi_container.hpp"
#include "agentlib/container/network.hpp"
#include "agentlib/model.hpp"
#include "agentlib/modules/images_module.hpp"
#include "agentlib/preparation/disk_watch.hpp"
#include "agentlib/preparation/downloads.hpp"
#include "agentlib/preparation/task_containers.hpp"
#include "agentlib/preparation/volumes.hpp"
#include "agentlib/process/launch_stages.hpp"
#include "agentlib/process/run_files.hpp"
#include "api/outputs/stage_copies.hpp"
#include "cluster/agent_extensions.hpp"
#include "cluster/logger.hpp"

namespace cluster::agentlib {

struct TaskFilesOptions {
  ImageCacheOptions images{};
  DownloadOptions downloads{};
  VolumeOptions volumes{};
  StageCopyOptions stage_copies{};
  std::shared_ptr<ImageStore> own_images{};  // Replaces the cache; null: skopeo.
  bool has_overlay = true;                   // False: each task gets a copy of its image.
  std::string service_names{};               // The file with the names of services; empty: none.
  std::string services{};                    // The directory of `ServiceFiles`.
  NetworkContext network{};
  ConfinementOptions confinement{};
  std::string agent_directory{};
  GpuEditsFinder gpu_edits{};
  AgentModules modules{};
};

// In the run directory of a job's task: the encoded `TaskDigests` of its images.
inline constexpr const char* image_digests_file = "image_digests";

// The images of a task and its containers, by their names. Keeps their layers.
using Images = std::map<std::string, Image>;

struct PrepareRequest {
  TaskSpec spec;
  LaunchOrder order;    // As `make_order` has composed it.
  std::string sandbox;  // Both directories exist.
  std::string run;
  bool is_restart = false;  // The sandbox has the files of the task's earlier run.
  Images images{};          // The earlier run used these. Others are looked up.
  TaskKey key{};
  std::string registry_secret{};  // See base/task/registry_secret.hpp.
};

struct PreparedTask {
  // The orders of the task's containers are in the run directory.
  LaunchOrder order;
  Images images{};
};

class TaskFiles {
 public:
  TaskFiles(TaskFilesOptions options, Logger logger);

  // False if `prepare` has nothing to do for such a task.
  static bool needs_preparation(const TaskSettings& settings);
  // Measures its stages: "image", "downloads", "inputs", "files", "volumes", "sandbox".
  Result<PreparedTask> prepare(PrepareRequest request, const PrepareCall& call,
                               LaunchStages& stages);
  // Keeps the images' layers for a task that an earlier agent started.
  std::shared_ptr<const void> hold(const std::string& run, const LaunchOrder& order);
  // Soon removes cached files that no task uses. Call it when the disk fills up.
  void make_room();
  // Returns the digest that an image has now, or in the task with the run directory `run`.
  Result<std::string> resolve_image(const std::string& image, const std::string& run,
                                    std::string_view registry_secret,
                                    const std::stop_token& cancel);
  // Returns the `image_volumes_text` of an image.
  Result<std::string> list_image_volumes(const std::string& image, std::string_view registry_secret,
                                         const std::stop_token& cancel);
  Result<std::string> image_user(const std::string& image, std::string_view registry_secret,
                                 const std::stop_token& cancel);
  // Gets an image before its first task. The result is empty.
  Result<std::string> pull_image(const std::string& image, const std::stop_token& cancel) {
    Images pulled;
    const auto done = get_images({.image = image}, {}, pulled, {.cancel = cancel});
    return done ? Result<std::string>(std::string()) : done.error();
  }
  std::vector<std::string> registry_problems() const {
    return images_ ? images_->problems() : std::vector<std::string>();
  }

 private:
  // Adds the images that are not known yet.
  Result<void> get_images(const TaskSettings& settings, std::string_view registry_secret,
                          Images& images, const PrepareCall& call);
  Result<void> write_image_digests(const PrepareRequest& request, const Images& images) const;
  // Carries out `image_volumes` and `image_check`.
  Result<void> apply_image(const PrepareRequest& request, Images& images, const PrepareCall& call);
  // Gets uploads and results from the masters.
  Result<void> get_inputs(const PrepareRequest& request, const PrepareCall& call);
  // Copies what earlier stages have left.
  Result<void> copy_files(const PrepareRequest& request, const PrepareCall& call);
  Result<void> attach_volumes(const PrepareRequest& request, const PrepareCall& call) const;
  // Waits for volumes whose files are being saved or replaced.
  Result<void> await_volumes(const TaskSettings& settings, const PrepareCall& call) const;
  // Prepares the root and the volumes of the task's own command, or of one of its containers.
  struct Program {
    const ContainerView& view;
    std::string run;  // The directory of its order.
    LaunchOrder& order;
    KeptIdsChooser& choose_ids;
    bool is_container = false;
  };
  Result<void> prepare_program(const Program& program, const Images& images,
                               const PrepareCall& call);
  Result<void> prepare_containers(const PrepareRequest& request, PreparedTask& prepared,
                                  const PrepareCall& call);
  // Returns the `layer_directory`. It is emptied if it comes from another job or image.
  static Result<std::string> open_kept_layer(const TaskSpec& spec, const std::string& run,
                                             const Image& image);
  // Makes a copy of the image for a machine without overlayfs.
  static Result<void> copy_image(const Program& program, Image& image, const PrepareCall& call);
  void clean_regularly(const std::stop_token& stop);

  const TaskFilesOptions options_;
  const std::unique_ptr<CachedImages> images_;  // It is null without the module.
  Downloads downloads_;
  std::mutex mutex_;  // Guards `wants_room_`.
  std::condition_variable_any changed_;
  bool wants_room_ = true;  // Begins with what an earlier agent left.
  std::jthread cleaner_;    // The last member, because it uses the others.
};

// Returns how a task ends whose preparation failed in this stage: through its own fault, or the
// agent's.
TaskEnd end_of_failed_preparation(const Error& error, std::string_view stage = {});

// Returns the layers of the images of a task and its containers.
std::vector<std::string> layers_of_task(const std::string& run, const LaunchOrder& order);

// The limit of the task's own files in bytes; 0: none.
std::uint64_t disk_limit_of(const TaskSpec& spec);
// Returns the persistent volumes of the task that have a size. `directory` holds all volumes.
std::vector<DiskWatchPlace> volumes_with_sizes(const TaskSpec& spec, const std::string& directory);
// Says why a task with such a place is ended.
std::string problem_of_full(const DiskWatchPlace& place, std::uint64_t bytes);

// The size of the copies of its images that a task without overlayfs has in its run directory.
std::uint64_t image_copy_size(const std::string& run);

// True if the agent with this directory keeps outputs of the task.
bool has_stage_outputs(const std::string& directory, const TaskKey&);

}  // namespace cluster::agentlib
