#include "agentlib/extensions/gpu_launcher.hpp"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "agentlib/process/run_files.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "api/wire/spec_codec.hpp"

namespace cluster::agentlib {

namespace {

// Also tells the next agent which GPUs the task has, because the launch order keeps it.
constexpr const char* ids_variable = "CLUSTER_GPUS";

// Returns the ids of the GPUs that an earlier agent gave the task.
std::vector<std::string> ids_given_before(const std::string& run_directory) {
  std::vector<std::string> ids;
  const auto order = read_order(run_directory);
  if (!order) return ids;
  const std::string start = std::string(ids_variable) + "=";
  for (const std::string& variable : order->environment) {
    if (!variable.starts_with(start)) continue;
    std::istringstream list(variable.substr(start.size()));
    for (std::string id; std::getline(list, id, ',');) ids.push_back(id);
  }
  return ids;
}

// Returns the value of a line "Device Minor: \t 0".
std::string value_of(const std::string& text, const std::string& name) {
  const std::size_t at = text.find(name + ":");
  if (at == std::string::npos) return {};
  const std::size_t begin = text.find_first_not_of(" \t", at + name.size() + 1);
  if (begin == std::string::npos) return {};
  return text.substr(begin, text.find_first_of(" \t\n", begin) - begin);
}

}  // namespace

GpuLauncher::GpuLauncher(runtime::Host& host, std::unique_ptr<Launcher> inner,
                         std::shared_ptr<GpuPool> pool, GpuOptions options)
    : LauncherLayer(std::move(inner)),
      host_(host),
      pool_(std::move(pool)),
      options_(std::move(options)) {}

void GpuLauncher::start(LaunchObserver& observer, const std::vector<TaskRow>& known) {
  pool_->clear();
  for (const TaskRow& row : known) {
    if (is_terminal(row.status.state)) continue;
    const auto spec = wire::decode_task_spec(row.spec.view());
    if (!spec) continue;
    pool_->keep(cgroup_name(row.key), ids_given_before(run_directory(options_.directory, row.key)),
                spec->resources.scalar("gpus"));
  }
  std::vector<TaskRow> rows = known;
  for (TaskRow& row : rows) {
    if (is_terminal(row.status.state)) continue;
    if (auto spec = add_gpus(row.key, row.spec)) row.spec = *std::move(spec);
  }
  LauncherLayer::start(observer, rows);
}

void GpuLauncher::launch(const TaskKey& key, const Bytes& spec, bool ends_with_agent) {
  auto own = add_gpus(key, spec);
  if (!own) return refuse(key, own.error());
  inner().launch(key, *own, ends_with_agent);
}

void GpuLauncher::restart(const TaskKey& key, const Bytes& spec, bool ends_with_agent,
                          std::uint32_t restarts) {
  auto own = add_gpus(key, spec);
  if (!own) return refuse(key, own.error());
  inner().restart(key, *own, ends_with_agent, restarts);
}

void GpuLauncher::on_task_ended(const TaskKey& key, const TaskEnd& end) {
  pool_->end(cgroup_name(key));
  observer().on_task_ended(key, end);
}

// Returns the spec with the devices and variables of the task's GPUs.
Result<Bytes> GpuLauncher::add_gpus(const TaskKey& key, const Bytes& bytes) {
  auto spec = wire::decode_task_spec(bytes.view());
  if (!spec) return bytes;  // The launcher says what is wrong.
  const Scalar amount = spec->resources.scalar("gpus");
  if (amount == Scalar()) return bytes;
  pool_->look_again();
  if (amount > Scalar::whole(1) && amount.in_thousandths() % 1000 != 0) {
    return Error{Errc::invalid_argument,
                 "a task gets whole GPUs or a part of one, not gpus:" + amount.to_string()};
  }
  const bool has_own_devices = !spec->settings.image.empty() || spec->settings.confined;
  if (!has_own_devices && !options_.hides_devices) {
    return Error{Errc::unsupported,
                 "this machine cannot hide the GPUs of other tasks from a task without an image"};
  }
  const auto gpus = pool_->take(cgroup_name(key), amount);
  const Gpus known = pool_->gpus();
  if (!gpus) {
    return Error{Errc::insufficient, "this machine has " + std::to_string(known.all.size()) +
                                         " GPUs, and fewer than " + amount.to_string() +
                                         " are free"};
  }
  std::string ids;
  std::vector<std::string> files = known.shared_files;
  for (const Gpu& gpu : *gpus) {
    ids += (ids.empty() ? "" : ",") + gpu.id;
    files.insert(files.end(), gpu.files.begin(), gpu.files.end());
  }
  spec->command.environment[ids_variable] = ids;
  // CUDA numbers the GPUs that a task can open from 0, so the machine's numbers would miss them.
  const auto lacks_uuid = [](const Gpu& gpu) {
    return std::ranges::count(gpu.files, "/dev/nvidia" + gpu.id) > 0;
  };
  const bool is_misleading = known.variable == Gpus().variable && !options_.has_host_launcher &&
                             std::ranges::any_of(*gpus, lacks_uuid);
  if (!known.variable.empty() && !is_misleading) spec->command.environment[known.variable] = ids;
  if (has_own_devices) {
    std::vector<std::string>& devices = spec->settings.devices;
    devices.insert(devices.end(), files.begin(), files.end());
  }
  return wire::encode(*spec);
}

void GpuLauncher::refuse(const TaskKey& key, const Error& why) {
  const bool is_of_task = why.code == Errc::invalid_argument || why.code == Errc::unsupported;
  host_.post(lifeline_.guard(
      [this, key,
       end = TaskEnd{.reason = is_of_task ? "launch_failed" : "agent", .message = why.context}] {
        observer().on_task_ended(key, end);
      }));
}

Gpus find_nvidia_gpus(const std::string& root) {
  Gpus found;
  std::error_code error;
  for (std::filesystem::directory_iterator at(root + "/proc/driver/nvidia/gpus", error), end;
       !error && at != end; at.increment(error)) {
    const std::string text = read_file(at->path().string() + "/information").value_or("");
    const std::string minor = value_of(text, "Device Minor");
    const std::string id = value_of(text, "GPU UUID");
    if (minor.empty()) continue;
    // The driver shows question marks until it is first used.
    const bool has_id = !id.empty() && id.find('?') == std::string::npos;
    found.all.push_back({.id = has_id ? id : minor, .files = {"/dev/nvidia" + minor}});
  }
  std::ranges::sort(found.all, {}, &Gpu::files);
  if (found.all.empty()) return found;
  for (const char* name : {"nvidiactl", "nvidia-uvm", "nvidia-uvm-tools", "nvidia-modeset"}) {
    const std::string file = std::string("/dev/") + name;
    if (::access((root + file).c_str(), F_OK) == 0) found.shared_files.push_back(file);
  }
  return found;
}

}  // namespace cluster::agentlib
