// The cluster that `cluster up` started on this machine, as recorded in its directory's
// `cluster.json`, and its processes.
//
// The directory can be moved or copied, and other programs can take its ports while the cluster is
// down. Paths are therefore derived when they are needed. The running processes are found through
// the system, and the masters' addresses are read from their own directories.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "cluster/types.hpp"
#include "process.hpp"

namespace cluster::app {

struct LocalDaemon {
  std::string name;  // "master-1", "agent-2"
  std::uint64_t number = 0;
  Endpoint endpoint;                  // Where clients connect. `settle_addresses` checks it.
  std::vector<std::string> settings;  // The settings given to `up`: "--log-level", "info".
  Process process;                    // None: it does not run. Set by `find_processes`.

  bool runs() const { return process.pid != 0; }
  // Returns the value of an option among the settings; empty: there is none.
  std::string value_of(const std::string& option) const;
  // Only agents of node pools have attributes among their settings. Empty: it lacks this one.
  std::string attribute(const std::string& key) const;
  bool is_of_pool() const { return !attribute("pool").empty(); }
  std::optional<Endpoint> http() const;  // The address of `--http` among the settings.
  void move_http(std::uint16_t port);    // Does nothing if it has no such address.
};

struct LocalCluster {
  std::string directory;  // Absolute. Not stored in the file.
  ClusterUid cluster;
  bool keep = false;      // `down` keeps the directory.
  bool insecure = false;  // The cluster uses plain text.
  bool is_over = false;   // `down` has begun to remove the directory.
  std::vector<LocalDaemon> masters;
  std::vector<LocalDaemon> agents;

  const LocalDaemon* running() const;  // Returns a running daemon, or null.
  std::vector<Endpoint> master_endpoints() const;
  std::string directory_of(const LocalDaemon& daemon) const {
    return directory + "/" + daemon.name;
  }
  std::string log_file_of(const LocalDaemon& daemon) const {
    return directory + "/log/" + daemon.name + ".log";
  }
  // Returns all arguments of a daemon's command line, without the program's name.
  std::vector<std::string> arguments_of(const LocalDaemon&) const;

  std::string certificates() const { return directory + "/certs"; }
  // Contains the key of the masters' secrets.
  std::string secrets_directory() const { return insecure ? directory : certificates(); }
  std::string certificate_of(const LocalDaemon& daemon) const;
  std::string client_certificate() const { return certificates() + "/client-local"; }
  Security security() const;  // The certificates of its users.
  // For `up` and `down`: the certificates of a master, because grants do not concern masters.
  Security owner_security() const;
};

// Returns the directory that commands use by default: CLUSTER_DIR, else one in the user's state
// directory.
std::string default_directory();
// Returns `directory` or the default one, as an absolute path.
std::string chosen_directory(const std::string& directory);

// None if the directory holds no cluster. Fails with `corrupt` if its file cannot be parsed. The
// processes are those that were running when the file was saved.
Result<std::optional<LocalCluster>> load_local_cluster(const std::string& directory);
Result<void> save_local_cluster(const LocalCluster&);  // Atomic and durable.

// Finds the daemons that run. It waits for those that were killed just before, because they keep
// their ports and locks until their last thread has ended.
void find_processes(LocalCluster&);

// True if the directory was copied from another one and `up` has not made it a separate cluster
// yet. All processes and ports that it names then belong to the original.
bool is_copy(const LocalCluster&);

// Removes everything in the directory except its lock. After an interruption, the rest is still
// recognized as a cluster that is being removed.
Result<void> empty_local_cluster(LocalCluster&);

// Keeps other `up` and `down` commands away from the directory while it exists.
class DirectoryLock {
 public:
  // Creates the directory if necessary.
  static Result<DirectoryLock> take(const std::string& directory);
  DirectoryLock(DirectoryLock&& other) noexcept : descriptor_(other.descriptor_) {
    other.descriptor_ = -1;
  }
  ~DirectoryLock();

 private:
  explicit DirectoryLock(int descriptor) : descriptor_(descriptor) {}
  int descriptor_;
};

}  // namespace cluster::app
