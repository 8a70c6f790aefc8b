#include "agentlib/limits/cgroup.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <set>

namespace cluster::agentlib {

namespace {

// How often to retry creating a group while other agents remove its parent. A retry fails only if
// one of them does so at that very moment.
constexpr int attempts_max = 20;

}  // namespace

Scalar TaskLimits::weighted_cpus() const {
  if (task_class != TaskClass::batch) return cpus();
  const Scalar full = cpus() > Scalar() ? cpus() : Scalar::whole(1);
  return Scalar::thousandths((full.in_thousandths() + 3) / 4);
}

std::int64_t TaskLimits::protected_bytes() const {
  if (is_best_effort()) return 0;
  return mebibytes_to_bytes(resources.mem()) / (task_class == TaskClass::batch ? 2 : 1);
}

std::string root_for(const std::string& root, TaskClass task_class) {
  return task_class == TaskClass::best_effort ? root + std::string(best_effort_suffix) : root;
}

void Cgroups::leave() {
  for (const std::string& root : roots())
    remove_agent_groups({root_for(root, TaskClass::best_effort), root});
}

Result<std::unique_ptr<Cgroups>> open_cgroups(const std::vector<CgroupPlace>& places,
                                              const CgroupOptions& options) {
  if (places.empty()) return Error{Errc::unsupported, "no cgroup hierarchy is mounted"};
  auto first = open_cgroups_v1(places, options);
  if (first || first.error().code == Errc::permission) return first;
  for (const CgroupPlace& place : places) {
    if (place.mount.is_v2) return open_cgroups_v2(place, options);
  }
  return first;
}

std::vector<std::string> find_supervisor_groups(const std::vector<CgroupPlace>& places,
                                                const CgroupOptions& options) {
  std::vector<std::string> groups;
  for (const CgroupPlace& place : places) {
    // systemd tracks processes in this hierarchy.
    if (!place.mount.is_v2 && !place.mount.has("name=systemd")) continue;
    std::string around =
        place.mount.is_v2 ? options.parent_in(place) : std::string(place.mount.directory);
    std::string common = around + "/" + options.root;
    std::string group = common + "/" + options.agent + ".supervisors";
    auto tried = try_groups({group}, [&] {
      auto made = make_group_directory(common);
      return made ? make_group_directory(group) : made;
    });
    if (tried) groups.push_back(group);
  }
  return groups;
}

void remove_agent_groups(const std::vector<std::string>& groups) {
  for (const std::string& group : groups) {
    if (::rmdir(group.c_str()) != 0 && errno != ENOENT) continue;
    ::rmdir(std::filesystem::path(group).parent_path().c_str());
  }
}

int write_control(const std::string& directory, const std::string& file, const std::string& value) {
  int control = ::open((directory + "/" + file).c_str(), O_WRONLY | O_CLOEXEC);
  if (control < 0) return errno;
  ssize_t n = ::write(control, value.data(), value.size());
  int error = n == static_cast<ssize_t>(value.size()) ? 0 : errno;
  ::close(control);
  return error;
}

Result<void> make_group_directory(const std::string& directory) {
  if (::mkdir(directory.c_str(), 0755) == 0 || errno == EEXIST) return {};
  int error = errno;
  Errc code = error == ENOENT ? Errc::not_found : Errc::failed;
  if (error == EACCES || error == EPERM || error == EROFS) code = Errc::permission;
  return Error{code, "cannot make " + directory + ": " + std::strerror(error)};
}

Result<void> try_groups(const std::vector<std::string>& groups,
                        const std::function<Result<void>()>& make) {
  for (int attempt = 1;; ++attempt) {
    auto made = make();
    if (made) remove_agent_groups(groups);
    if (made || made.error().code != Errc::not_found || attempt == attempts_max) return made;
  }
}

Result<void> make_task_group(const std::string& directory,
                             const std::function<Result<void>()>& make_roots) {
  for (int attempt = 1;; ++attempt) {
    auto made = make_group_directory(directory);
    if (made || made.error().code != Errc::not_found || attempt == attempts_max) return made;
    auto roots = make_roots();
    if (!roots && roots.error().code != Errc::not_found) return roots;
  }
}

bool remove_cgroup(const TaskCgroup& cgroup) {
  bool is_gone = true;
  for (const std::string& directory : cgroup.directories) {
    if (::rmdir(directory.c_str()) != 0 && errno != ENOENT) is_gone = false;
  }
  return is_gone;
}

std::vector<std::string> list_cgroups(const Cgroups& cgroups, TaskClass task_class) {
  std::set<std::string> names;
  for (const std::string& root : cgroups.roots()) {
    std::error_code error;
    for (std::filesystem::directory_iterator at(root_for(root, task_class), error), end;
         !error && at != end; at.increment(error)) {
      if (at->is_directory(error)) names.insert(at->path().filename().string());
    }
  }
  return {names.begin(), names.end()};
}

std::int64_t cpu_quota_us(Scalar cpus) {
  // The kernel accepts no less than 1 ms.
  return std::max<std::int64_t>(cpus.in_thousandths() * (cpu_period_us / 1000), 1000);
}

std::int64_t cpu_shares(Scalar cpus) {
  return std::clamp<std::int64_t>(cpus.in_thousandths() * 1024 / 1000, 2, 262144);
}

std::int64_t cpu_weight(Scalar cpus) {
  return std::clamp<std::int64_t>(cpus.in_thousandths() / 10, 1, 10000);
}

}  // namespace cluster::agentlib
