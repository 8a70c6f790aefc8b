// Gives tasks the GPUs that their resource `gpus` asks for: a task with an image sees only these
// devices, and cgroups refuse all others to every task. The task's environment names them.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "agentlib/extensions/gpu_pool.hpp"
#include "agentlib/extensions/launcher_layer.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

struct GpuOptions {
  std::string directory;  // The agent's.
  // False: this machine cannot refuse devices to tasks, so only tasks with an image get GPUs.
  bool hides_devices = true;
  bool has_host_launcher = false;  // Its tasks may be able to open all GPUs.
};

class GpuLauncher final : public LauncherLayer {
 public:
  GpuLauncher(runtime::Host& host, std::unique_ptr<Launcher> inner, std::shared_ptr<GpuPool> pool,
              GpuOptions options);

  void start(LaunchObserver& observer, const std::vector<TaskRow>& known) override;
  void launch(const TaskKey& key, const Bytes& spec, bool ends_with_agent) override;
  void restart(const TaskKey& key, const Bytes& spec, bool ends_with_agent,
               std::uint32_t restarts) override;

 private:
  void on_task_ended(const TaskKey& key, const TaskEnd& end) override;

  Result<Bytes> add_gpus(const TaskKey& key, const Bytes& spec);
  void refuse(const TaskKey& key, const Error& why);

  runtime::Host& host_;
  const std::shared_ptr<GpuPool> pool_;
  const GpuOptions options_;
  runtime::Lifeline lifeline_;
};

// Finds NVIDIA's GPUs. `root` is the machine's root directory.
Gpus find_nvidia_gpus(const std::string& root = {});

}  // namespace cluster::agentlib
