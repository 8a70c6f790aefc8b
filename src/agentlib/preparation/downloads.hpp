// Puts files from web servers and from the agent's machine into the sandboxes of tasks.
//
// Files from web servers are cached. Without a checksum, the server is asked each time whether the
// cached version is still the current one. Several tasks that want the same file at the same time
// share one download.
//
// Threads: all methods may be called from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agentlib/container/users.hpp"
#include "agentlib/files/shared_jobs.hpp"
#include "base/files/owned_file.hpp"
#include "cluster/agent_extensions.hpp"
#include "cluster/confinement.hpp"
#include "cluster/resources.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::agentlib {

struct DownloadOptions {
  std::string directory;                             // For the cache; absolute.
  std::vector<std::string> host_paths{};             // See `open_host_file`.
  std::uint64_t bytes_max = std::uint64_t{4} << 30;  // Limits the cache, and each file.
  std::chrono::system_clock::duration age_max = std::chrono::hours(24 * 7);
  std::map<std::string, DownloadScheme> schemes{};  // By name: "s3".
  std::function<bool()> is_full{};                  // True if the disk has no room for more.
  ConfinementOptions confinement{};                 // Limits the sources of confined tasks.
  Ranges task_ports{};            // They cannot download from these ports of this machine.
  std::string task_hosts_file{};  // See `block_random_ports`.
};

class Downloads {
 public:
  explicit Downloads(DownloadOptions options);

  // `bytes_max` limits each transfer, and the size of the sandbox.
  Result<void> put(const Download& download, const std::string& sandbox, std::uint64_t bytes_max,
                   const PrepareCall& call) {
    return put_all({download}, sandbox, bytes_max, call);
  }
  // Puts them there in this order. Neighbours with the same source share one request. Files of this
  // machine must be readable for `reader`.
  Result<void> put_all(const std::vector<Download>& downloads, const std::string& sandbox,
                       std::uint64_t bytes_max, const PrepareCall& call,
                       const TaskUser& reader = {}, bool is_confined = false);

  // Opens the cached file with this name, whose contents never change. If it is missing, `fill`
  // writes it to a descriptor, once for all who wait; that may outlive this call.
  using Fill = std::function<Result<void>(int file, const PrepareCall&)>;
  Result<OwnedFile> open_cached(const std::string& name, const PrepareCall& call, const Fill& fill);

  // Removes cached files that are too old or too many, those first that were not used for longest,
  // and any while `has_room` returns false.
  void clean(std::chrono::system_clock::time_point now, const std::function<bool()>& has_room);

  std::uint64_t transfers() const { return transfers_; }  // Files that a server sent.

 private:
  using OpenedFile = std::shared_ptr<OwnedFile>;  // It can be read even if it is removed.

  Result<OpenedFile> open(const Download& download, std::uint64_t bytes_max, const TaskUser& reader,
                          bool is_confined, const PrepareCall& call);
  Result<void> place(const Download& download, const OwnedFile& file, const std::string& sandbox,
                     std::uint64_t bytes_max, const PrepareCall& call) const;
  Result<OpenedFile> fetch(const Download& download, const std::string& key, bool is_confined,
                           std::uint64_t bytes_max, const PrepareCall& call);
  Result<void> transfer(const Download& download, const std::string& partial, std::string& etag,
                        bool is_confined, std::uint64_t bytes_max, const PrepareCall& call);
  Result<void> unpack_archive(const OwnedFile& file, const std::string& directory,
                              std::uint64_t bytes_max, const std::stop_token& cancel) const;

  const DownloadOptions options_;
  std::atomic<std::uint64_t> partials_ = 0;
  std::atomic<std::uint64_t> transfers_ = 0;
  SharedJobs<OpenedFile> jobs_;  // Destroyed first, because its jobs use the rest.
};

}  // namespace cluster::agentlib
