// Extension points of the agent: where images and downloads come from, where the output of tasks
// goes, which devices there are, what is unused, and how tasks are run.
//
//   AgentOptions options;
//   options.images = std::make_shared<MyImages>();      // Finds all images of tasks.
//   options.download_schemes["s3"] = download_from_s3;  // Downloads "s3://..." for tasks.
//   options.output_sink = send_to_log_server;           // Also gets what tasks write.
//   options.find_gpus = find_accelerators;
//   options.estimate_unused = my_estimate;
//   options.launcher = std::make_shared<MyLauncher>();  // Runs tasks, for example in machines.
//
// The agent calls extensions on background threads, several at once. They may block.
// examples/agent_extensions.cpp has one of each.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/op.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"
#include "cluster/usage.hpp"

namespace cluster {

// The HEALTHCHECK of an image. A value of 0 means Docker's default.
struct ImageHealthCheck {
  std::vector<std::string> test{};  // Begins with "CMD", "CMD-SHELL" or "NONE". Empty: no check.
  Duration interval{};
  Duration timeout{};
  Duration start_period{};
  Duration start_interval{};
  std::uint32_t retries = 0;

  friend bool operator==(const ImageHealthCheck&, const ImageHealthCheck&) = default;
};

// How an image's author wants its program to run, as in an OCI image configuration.
struct ImageConfig {
  std::vector<std::string> entrypoint{};
  std::vector<std::string> command{};
  std::map<std::string, std::string> environment{};
  std::string user{};                  // "name", "id" or "id:group".
  std::string directory{};             // Working directory.
  std::vector<std::string> volumes{};  // Paths whose contents should outlive the image's layers.
  std::string stop_signal{};           // "SIGQUIT", or a number. Empty: SIGTERM.
  std::vector<std::string> exposed_ports{};  // "5432/tcp"
  ImageHealthCheck health_check{};
  std::vector<std::string> shell{};  // Runs a "CMD-SHELL" check. Empty: /bin/sh -c.
  std::map<std::string, std::string> labels{};
  std::string created{};  // The time of the build, as in RFC 3339.
  std::string author{};
  std::string architecture{};  // "amd64"

  friend bool operator==(const ImageConfig&, const ImageConfig&) = default;
};

// An image that is unpacked on this machine and can be the root file system of tasks.
struct Image {
  std::string digest{};  // "sha256:..." of the manifest: the same content for the same digest.
  // Directories whose files lie on top of each other, the lowest first. Tasks share them, so
  // nothing may change them. A deleted file is a character device 0/0, as for overlayfs.
  std::vector<std::string> layers{};
  ImageConfig config{};
  // The layers must stay in place as long as a copy of this exists. The agent keeps one until the
  // task has ended.
  std::shared_ptr<const void> hold{};
};

struct PrepareCall {
  std::stop_token cancel{};  // Triggered when the task is killed: return soon.
  // Says how far it is: "40 of 61 MB". May be called often; users see it every few seconds.
  std::function<void(const std::string&)> on_progress = [](const std::string&) {};
};

// Errors say what is wrong and what to do. `invalid_argument`, `not_found`, `permission`,
// `too_large` and `corrupt` mean that the task is wrong: it fails. After other errors the task
// counts as not started, and may start elsewhere.
class ImageStore {
 public:
  virtual ~ImageStore() = default;
  // `name` is `TaskSettings::image`.
  virtual Result<Image> get(const std::string& name, const PrepareCall& call) = 0;
};

// Writes what `url` names to `file`, an existing empty file.
using DownloadScheme = std::function<Result<void>(const std::string& url, const std::string& file,
                                                  const PrepareCall& call)>;

// A piece of what a task has written.
struct TaskOutput {
  FrameworkId framework{};
  TaskId task{};
  std::string container{};  // Empty: the task's own command.
  bool standard_error = false;
  std::uint64_t offset = 0;  // Where `data` begins in the whole output.
  ByteView data{};
  bool ended = false;  // The task has ended or is restarted. The last piece may be empty.
};

// Receives the output of all tasks, each stream in order. After an error the agent offers the same
// piece again a second later. If the agent is killed, some output may come twice, and the last
// lines of a task that has just ended may be missing. `cluster logs` works as without a sink.
using OutputSink = std::function<Result<void>(const TaskOutput&)>;

// A GPU or a similar device, which one task can have at a time.
struct Gpu {
  std::string id{};                  // "GPU-5d3f...", or a number.
  std::vector<std::string> files{};  // "/dev/nvidia0"
  friend bool operator==(const Gpu&, const Gpu&) = default;
};

struct Gpus {
  std::vector<Gpu> all{};
  std::vector<std::string> shared_files{};        // For each task that has a GPU.
  std::string variable = "CUDA_VISIBLE_DEVICES";  // Gets the ids, separated by commas.
  friend bool operator==(const Gpus&, const Gpus&) = default;
};

// Called once, when the agent starts.
using GpuFinder = std::function<Gpus()>;

// Says how much of what the ordinary tasks were given is unused: `cpus` and `mem`. Called every few
// seconds with the current usage of these tasks.
using UnusedEstimator = std::function<Resources(const std::vector<TaskUsage>&)>;

// A task for a launcher of the host program.
struct LaunchedTask {
  FrameworkId framework{};
  TaskSpec spec{};
  // An existing directory for the task. `cluster logs` shows its files `stdout` and `stderr`.
  std::string sandbox{};
  std::uint32_t restarts = 0;  // How often the task was started before (RestartPolicy).
};

struct LaunchedTaskEnd {
  std::optional<TaskExit> exit{};  // None: it did not start, or nobody knows how it ended.
  // "launch_failed": the task is wrong. "agent": the task may start elsewhere.
  std::string reason{};
  std::string message{};
};

// How a launcher reports on one task: `on_started` once, and `on_ended` once. A task that cannot
// start only ends. Any thread may call them, also after the agent's end.
struct LaunchEvents {
  std::function<void(const std::string& message)> on_progress{};  // "booting"
  std::function<void()> on_started{};
  std::function<void(const LaunchedTaskEnd&)> on_ended{};
};

// Runs tasks in another way than as processes of this machine. All calls for one agent come from
// one thread, and delay each other if they block. Resource limits are the launcher's work. `cluster
// exec` and health checks do not work for its tasks.
class TaskLauncher {
 public:
  virtual ~TaskLauncher() = default;
  virtual void launch(const LaunchedTask& task, LaunchEvents events) = 0;
  // After a restart of the agent: finds a task again. A task that the launcher does not know was
  // never launched, so it launches it.
  virtual void recover(const LaunchedTask& task, LaunchEvents events) = 0;
  // Asks the task to end, and ends it by force. `on_ended` follows.
  virtual void terminate(const FrameworkId& framework, const TaskId& task) = 0;
  virtual void destroy(const FrameworkId& framework, const TaskId& task) = 0;
  // The settings that it carries out, by the names of `cluster agents --features`. Tasks that need
  // others run elsewhere.
  virtual std::vector<std::string> features() const { return {}; }
};

}  // namespace cluster
