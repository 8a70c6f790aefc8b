#include "agentlib/limits/machine.hpp"

#include <dlfcn.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <vector>

#include "agentlib/limits/cgroup_place.hpp"
#include "base/files/whole_file.hpp"
#include "base/text/parse.hpp"
#include "cluster/agent.hpp"

namespace cluster {

namespace {

// Returns the supervisor's folder in the installation of this shared library, and the loader's
// folders. A program that is linked with CMake has the supervisor's among those, also in a build
// tree.
std::vector<std::filesystem::path> library_folders() {
  Dl_info own{};
  void* module = nullptr;
  ::dladdr1(reinterpret_cast<void*>(&library_folders), &own, &module, RTLD_DL_LINKMAP);
  std::vector<std::filesystem::path> folders;
  if (own.dli_fname != nullptr)
    folders.push_back(std::filesystem::path(own.dli_fname).parent_path() /
                      CLUSTER_LIBEXEC_FROM_LIB);
  for (void* handle : {module, ::dlopen(nullptr, RTLD_LAZY)}) {
    Dl_serinfo sizes{};
    if (handle == nullptr || ::dlinfo(handle, RTLD_DI_SERINFOSIZE, &sizes) != 0) continue;
    std::vector<Dl_serinfo> room(sizes.dls_size / sizeof sizes + 1, sizes);
    if (::dlinfo(handle, RTLD_DI_SERINFO, room.data()) != 0) continue;
    const Dl_serpath* paths = room.front().dls_serpath;
    for (unsigned i = 0; i < sizes.dls_cnt; ++i) folders.emplace_back(paths[i].dls_name);
  }
  return folders;
}

std::int64_t machine_cpus() {
  cpu_set_t set;
  CPU_ZERO(&set);
  if (::sched_getaffinity(0, sizeof set, &set) == 0 && CPU_COUNT(&set) > 0) return CPU_COUNT(&set);
  return std::max<std::int64_t>(::sysconf(_SC_NPROCESSORS_ONLN), 1);
}

std::int64_t machine_mem_mib() {
  std::string text = agentlib::read_file("/proc/meminfo").value_or(std::string());
  std::size_t at = text.find("MemTotal:");
  if (at == std::string::npos) return 0;
  at = text.find_first_of("0123456789", at);
  if (at == std::string::npos) return 0;
  std::string_view kib = std::string_view(text).substr(at);
  return take_number<std::int64_t>(kib).value_or(0) / 1024;
}

}  // namespace

Resources detect_resources() {
  // A container, or a service with limits, may use less than the whole machine.
  const agentlib::CgroupLimits limits = agentlib::smallest_limits(agentlib::own_places());
  Scalar cpus = Scalar::whole(machine_cpus());
  if (limits.cpus) cpus = std::min(cpus, *limits.cpus);
  std::int64_t mem_mib = machine_mem_mib();
  if (limits.mem_bytes) mem_mib = std::min(mem_mib, *limits.mem_bytes >> 20);
  Resources resources;
  resources.set("cpus", cpus);
  resources.set("mem", Scalar::whole(agentlib::usable_mem_mib(mem_mib)));
  resources.set("ports", Ranges{Interval{.first = 31000, .end = 32001}});
  return resources;
}

namespace agentlib {

std::string system_hostname() {
  char name[256] = {};
  if (::gethostname(name, sizeof name - 1) != 0 || name[0] == '\0') return "localhost";
  return name;
}

Result<std::string> find_supervisor(const std::string& wanted) {
  std::vector<std::filesystem::path> places;
  std::error_code error;
  if (!wanted.empty()) {
    places.push_back(std::filesystem::absolute(wanted, error));
  } else {
    auto program = std::filesystem::read_symlink("/proc/self/exe", error);
    if (!error) {
      auto folder = program.parent_path();
      places.push_back(folder / "cluster-supervisor");
      places.push_back(folder.parent_path() / "libexec/cluster/cluster-supervisor");
    }
    for (const std::filesystem::path& folder : library_folders()) {
      const auto place = folder / "cluster-supervisor";
      if (place.is_absolute() && ::access(place.c_str(), X_OK) == 0) places.push_back(place);
    }
    places.push_back(CLUSTER_LIBEXEC_DIRECTORY "/cluster-supervisor");
    // If the library was built to be installed elsewhere, a distribution's package has the program
    // here.
    const std::filesystem::path packaged = "/usr/libexec/cluster/cluster-supervisor";
    if (places.back() != packaged) places.push_back(packaged);
  }
  std::string tried;
  for (const auto& place : places) {
    if (::access(place.c_str(), X_OK) == 0) return place.string();
    tried += (tried.empty() ? "" : ", ") + place.string();
  }
  return Error{Errc::not_found, "there is no program cluster-supervisor to run tasks with at " +
                                    tried + "; name it in AgentOptions::supervisor"};
}

}  // namespace agentlib
}  // namespace cluster
