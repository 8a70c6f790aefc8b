#include "machine_directory.hpp"

#include <fcntl.h>
#include <mntent.h>
#include <unistd.h>
#include <cerrno>
#include <filesystem>

#include "cluster/credentials.hpp"
#include "contexts.hpp"
#include "input_file.hpp"
#include "local_cluster.hpp"
#include "rescue/stopped_daemons.hpp"
#include "system.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

namespace fs = std::filesystem;

// These bytes of node.lock are locked with `fcntl`, which also tells who holds a lock.
constexpr int changing_byte = 0;
constexpr int running_byte = 1;

constexpr const char* running_settings_file = "node.conf.running";

struct flock byte_lock(short type, int byte) {
  return {.l_type = type, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1};
}

// Returns a mount point below the directory, or "".
std::string mount_below(const std::string& directory) {
  std::error_code ignored;
  const std::string prefix = fs::weakly_canonical(directory, ignored).string() + "/";
  FILE* mounts = ::setmntent("/proc/self/mounts", "r");
  if (mounts == nullptr) return {};
  std::string found;
  while (const mntent* mount = ::getmntent(mounts)) {
    if (std::string_view(mount->mnt_dir).starts_with(prefix)) found = mount->mnt_dir;
  }
  ::endmntent(mounts);
  return found;
}

}  // namespace

MachineDirectory::MachineDirectory(const std::string& path)
    : path_(chosen_directory(path.empty() ? default_node_directory() : path)) {}

MachineDirectory::~MachineDirectory() {
  if (lock_file_ >= 0) ::close(lock_file_);
}

bool MachineDirectory::is_unused() const {
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(path_, ignored)) {
    const std::string name = entry.path().filename();
    const bool is_own = name == "node.lock" || name.starts_with("node.conf") ||
                        (name == "pki" && path_exists(options_path()));
    if (!is_own && name != "lost+found") return false;
  }
  return !Credentials::exist_in(path_);
}

Result<void> MachineDirectory::begin_change() {
  std::error_code failure;
  fs::create_directories(path_, failure);
  if (failure) return Error{Errc::permission, "cannot create " + path_ + ": " + failure.message()};
  return lock(changing_byte, "another `cluster create`, `join`, `node set` or `leave`");
}

void MachineDirectory::end_change() {
  auto range = byte_lock(F_UNLCK, changing_byte);
  ::fcntl(lock_file_, F_SETLK, &range);
}

Result<void> MachineDirectory::mark_running(const NodeSettings& settings) {
  if (auto locked = lock(running_byte, "another node"); !locked) return locked;
  // The node must also start on a full disk.
  if (!settings.save(path_, running_settings_file))
    ::unlink((path_ + "/" + running_settings_file).c_str());
  return {};
}

Result<void> MachineDirectory::lock(int byte, const std::string& holder) {
  const std::string file = path_ + "/node.lock";
  if (lock_file_ < 0) lock_file_ = ::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (lock_file_ < 0) return failure_of_system("cannot open " + file);
  auto range = byte_lock(F_WRLCK, byte);
  if (::fcntl(lock_file_, F_SETLK, &range) == 0) return {};
  if (errno != EAGAIN && errno != EACCES) return failure_of_system("cannot lock " + file);
  return Error{Errc::already_exists, holder + " is using " + path_};
}

std::optional<Process> MachineDirectory::running_node() const {
  auto range = byte_lock(F_WRLCK, running_byte);
  const int file =
      lock_file_ >= 0 ? lock_file_ : ::open((path_ + "/node.lock").c_str(), O_RDONLY | O_CLOEXEC);
  const bool is_locked = ::fcntl(file, F_GETLK, &range) == 0 && range.l_type != F_UNLCK;
  if (file != lock_file_) ::close(file);
  if (!is_locked) return std::nullopt;
  return Process{.pid = range.l_pid, .start_time = start_time_of(range.l_pid).value_or(0)};
}

Result<void> MachineDirectory::check_is_set_up() const {
  if (path_exists(options_path())) return {};
  if (errno == EACCES) return failure_of_system("cannot read " + options_path());
  return Error{Errc::not_found,
               "there is no node in " + path_ + "; run `cluster create` or `cluster join` first"};
}

std::optional<NodeSettings> MachineDirectory::running_settings() const {
  const auto text = read_text(path_ + "/" + running_settings_file);
  if (!text || !running_node()) return std::nullopt;
  const auto settings = NodeSettings::parse(*text);
  return settings ? std::optional(*settings) : std::nullopt;
}

Result<void> MachineDirectory::remove() const {
  // It may be an external volume, whose data does not belong to this machine.
  if (const std::string mount = mount_below(path_); !mount.empty()) {
    return Error{Errc::failed,
                 mount + " is still mounted; unmount it, and run `cluster leave` again"};
  }
  std::error_code ignored;
  fs::remove(path_ + "/pki/identity.json", ignored);
  for (const auto& entry : fs::directory_iterator(path_, ignored)) {
    if (entry.path() == options_path() || entry.path().filename() == "lost+found") continue;
    if (!remove_daemon_files(entry.path()))
      return Error{Errc::permission, "cannot remove " + entry.path().string()};
  }
  fs::remove(options_path(), ignored);
  ::rmdir(path_.c_str());  // A mount point or a link stays.
  return {};
}

void add_machine_directory(CliCommand command, std::string& path) {
  command
      .option("--dir", path,
              "The node's directory; default: /var/lib/cluster/node for root, else "
              "~/.local/state/cluster-node")
      .not_empty();
}

}  // namespace cluster::app
