#include "node/piece_tasks.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "agentlib/agent_parts.hpp"
#include "agentlib/process/lease_file.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/worker.hpp"
#include "registry/work/instance.hpp"
#include "runtime/host.hpp"

namespace cluster::node {
namespace {

constexpr std::size_t kind_size_max = 100;
constexpr Duration lease_write_pause_min = std::chrono::milliseconds(5);
constexpr Duration lease_write_pause_max = std::chrono::seconds(1);

// A file that tells the supervisors of tasks until when this copy has their pieces. They kill the
// tasks at that time, also if this process is paused.
class PieceLeaseFile {
 public:
  static Result<std::shared_ptr<PieceLeaseFile>> create(const std::string& agent_directory,
                                                        std::function<Time()> sure_until) {
    const std::string directory = agent_directory + "/" + agentlib::own_leases_directory;
    ::mkdir(directory.c_str(), 0700);
    std::string path = directory + "/XXXXXX";
    agentlib::OwnedFile file(::mkostemp(path.data(), O_CLOEXEC));
    if (!file || !store(file, sure_until())) {
      const int error = errno;
      if (file) ::unlink(path.c_str());
      return agentlib::system_error("write to " + directory, error);
    }
    return std::make_shared<PieceLeaseFile>(std::move(path), std::move(file),
                                            std::move(sure_until));
  }

  PieceLeaseFile(std::string path, agentlib::OwnedFile file, std::function<Time()> sure_until)
      : path_(std::move(path)),
        file_(std::move(file)),
        sure_until_(std::move(sure_until)),
        writer_(agentlib::start_worker([this](const std::stop_token& stop) { renew(stop); })) {}
  PieceLeaseFile(const PieceLeaseFile&) = delete;
  ~PieceLeaseFile() { ::unlink(path_.c_str()); }

  std::string name() const { return path_.substr(path_.rfind('/') + 1); }

 private:
  static bool store(const agentlib::OwnedFile& file, Time until) {
    const std::string text = agentlib::lease_file_text({.stop_at = until, .kill_at = until});
    return ::pwrite(file.get(), text.data(), text.size(), 0) == static_cast<ssize_t>(text.size());
  }

  // Looks more often as the end approaches, so that a late renewal still counts.
  void renew(const std::stop_token& stop) const {
    std::mutex mutex;
    std::condition_variable_any never;
    std::unique_lock lock(mutex);
    for (Time stored = time_never; !stop.stop_requested();) {
      const Time until = sure_until_();
      if (until != stored && store(file_, until)) stored = until;
      const Duration left = until - agentlib::time_since_boot();
      const Duration pause =
          left < -lease_write_pause_max
              ? lease_write_pause_max
              : std::clamp(left / 8, lease_write_pause_min, lease_write_pause_max);
      never.wait_for(lock, stop, pause, [] { return false; });
    }
  }

  const std::string path_;
  const agentlib::OwnedFile file_;
  const std::function<Time()> sure_until_;
  std::jthread writer_;
};

// All tasks under one lease share a file, which exists as long as one of them.
class PieceLeaseFiles {
 public:
  // Returns null on a simulated machine, which has no supervisors.
  Result<std::shared_ptr<PieceLeaseFile>> file_of(const Agent& agent, const Piece& piece) {
    if (AgentParts::host(agent).disks() != nullptr) return std::shared_ptr<PieceLeaseFile>();
    const PieceInstance::Lease& lease = WorkAccess::instance(piece).lease;
    const std::lock_guard lock(mutex_);
    std::erase_if(files_, [](const auto& one) { return one.second.expired(); });
    if (auto known = files_[lease.id].lock()) return known;
    auto created = PieceLeaseFile::create(AgentParts::directory(agent), lease.sure_until);
    if (created) files_[lease.id] = *created;
    return created;
  }

 private:
  std::mutex mutex_;
  std::map<LeaseId, std::weak_ptr<PieceLeaseFile>> files_;
};

// A piece never gets the same token twice, so no two tasks have the same id.
TaskId task_of(const Piece& piece) {
  std::string id = piece.kind().substr(0, kind_size_max);
  for (char& c : id) {
    const bool is_safe = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (!is_safe) c = '_';
  }
  return TaskId(id + "." + std::to_string(piece.number()) + "." +
                std::to_string(piece.token().value()));
}

void follow(const Piece& piece, const TaskStatus& status) {
  if (status.state == TaskState::running) return piece.ready();
  if (!is_terminal(status.state)) return;
  if (!piece.is_held()) return piece.stopped();
  if (status.reason == reason_fenced) return piece.failed("its lease was not renewed in time");
  piece.failed("its task ended: " +
               (status.message.empty() ? std::string(to_string(status.state)) : status.message));
}

}  // namespace

WorkHandlers run_as_tasks(std::function<std::shared_ptr<Agent>()> agent,
                          std::function<TaskSpec(const Piece&)> task) {
  WorkHandlers handlers;
  handlers.start = [agent, task = std::move(task),
                    leases = std::make_shared<PieceLeaseFiles>()](const Piece& piece) {
    auto runs_it = agent();
    if (!runs_it) return piece.failed("this node runs no tasks: see `NodeOptions::agent`");
    const auto lease = leases->file_of(*runs_it, piece);
    if (!lease) return piece.failed(lease.error().context);
    TaskSpec spec = task(piece);
    if (*lease) spec.labels[agentlib::own_lease_label] = (*lease)->name();
    spec.id = task_of(piece);
    if (spec.name.empty()) spec.name = piece.kind();
    spec.command.environment["CLUSTER_PIECE"] = std::to_string(piece.number());
    spec.command.environment["CLUSTER_TOKEN"] = std::to_string(piece.token().value());
    runs_it
        ->launch(std::move(spec),
                 {.ends_with_agent = true,
                  .observer = [piece,
                               kept = *lease](const TaskStatus& status) { follow(piece, status); }})
        .then([piece](const Result<void>& launched) {
          if (!launched) piece.failed(launched.error().context);
        });
  };
  handlers.stop = [agent = std::move(agent)](const Piece& piece, StopReason why) {
    auto runs_it = agent();
    if (!runs_it) return piece.stopped();  // The task ended with the agent.
    // A node that was cut off has no time left for a grace period.
    const bool is_lost = why == StopReason::lost;
    runs_it->kill(task_of(piece), is_lost ? std::optional(Duration::zero()) : std::nullopt);
  };
  return handlers;
}

}  // namespace cluster::node
