#include "agentlib/extensions/gpu_setup.hpp"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "agentlib/cdi/cdi_catalog.hpp"
#include "agentlib/container/run_tool.hpp"
#include "agentlib/extensions/gpu_launcher.hpp"
#include "base/files/record_fields.hpp"
#include "cluster/gpus.hpp"

namespace cluster::agentlib {
namespace {

bool is_device_missing(const std::string& file) { return ::access(file.c_str(), F_OK) != 0; }

Gpus present_gpus_in(const CdiCatalog& catalog) {
  Gpus gpus = gpus_in_catalog(catalog);
  std::erase_if(gpus.all,
                [](const Gpu& gpu) { return std::ranges::any_of(gpu.files, is_device_missing); });
  std::erase_if(gpus.shared_files, is_device_missing);
  return gpus;
}

}  // namespace

std::shared_ptr<GpuPool> make_gpu_pool(const AgentOptions& options, Logger logger) {
  const CdiCatalog catalog = read_cdi_catalog(options.cdi_directories);
  for (const std::string& problem : catalog.problems)
    logger.warning("cannot use a CDI specification", "why", problem);
  if (options.find_gpus) return std::make_shared<GpuPool>(options.find_gpus());
  const Gpus nvidia = find_nvidia_gpus();
  if (nvidia.all.empty()) return std::make_shared<GpuPool>(present_gpus_in(catalog));
  std::vector<std::string> files{"/dev/nvidiactl", "/dev/nvidia-uvm"};
  for (const Gpu& gpu : nvidia.all) files.push_back(gpu.files.front());
  for (const std::string& file : files) {
    if (ensure_nvidia_device(file)) continue;
    logger.warning("CUDA needs a device that is missing", "file", file, "remedy",
                   "install nvidia-modprobe");
  }
  if (gpus_in_catalog(catalog).all.empty()) {
    logger.warning("without a CDI specification, containers get no libraries of the GPU driver",
                   "remedy", "nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml");
  }
  return std::make_shared<GpuPool>(find_nvidia_gpus(), [] { return find_nvidia_gpus(); });
}

GpuEditsFinder make_gpu_edits_finder(std::shared_ptr<GpuPool> pool,
                                     std::vector<std::string> cdi_directories) {
  return [gpus = std::move(pool),
          directories = std::move(cdi_directories)](const std::vector<std::string>& devices) {
    auto edits = edits_for_gpus(read_cdi_catalog(directories), gpus->gpus(), devices);
    if (!edits) return edits;
    for (const MountPlan& node : edits->nodes) ensure_nvidia_device(node.source);
    return edits;
  };
}

bool ensure_nvidia_device(const std::string& file, const std::string& root) {
  constexpr std::string_view start = "/dev/nvidia";
  if (!is_device_missing(root + file)) return true;
  if (!file.starts_with(start)) return false;
  const std::string name = file.substr(start.size());
  Tool tool{.program = root + "/usr/bin/nvidia-modprobe"};
  if (name == "ctl") tool.arguments = {"-c", "255"};
  if (name == "-uvm" || name == "-uvm-tools") tool.arguments = {"-u", "-c", "0"};
  if (name == "-modeset") tool.arguments = {"-m"};
  if (unsigned number = 0; parse_number(name, number)) tool.arguments = {"-c", name};
  std::string output;
  return !tool.arguments.empty() && run_tool(tool, output) && !is_device_missing(root + file);
}

}  // namespace cluster::agentlib

cluster::Gpus cluster::detect_gpus() {
  Gpus nvidia = agentlib::find_nvidia_gpus();
  if (!nvidia.all.empty()) return nvidia;
  return agentlib::present_gpus_in(agentlib::read_cdi_catalog(AgentOptions().cdi_directories));
}
