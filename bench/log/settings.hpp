// The settings of a run of log_bench.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace bench {

struct Settings {
  double seconds = 3;  // The duration of each load.
  int repeats = 3;     // Repetitions of each mode, in turns. The median is reported.
  std::size_t size = 128;
  std::string directory;  // Selects the disk to measure. The directory is removed at the end.
  std::vector<int> callers = {1, 16, 256};
  std::vector<std::string> modes = {"bare", "log", "etcd"};
  std::string store = "default";  // "default", "lmdb", "file" or "null" (stores.hpp).
  double slow_sync_ms = 0;        // Added to every sync of all processes.
  bool propose = false;           // The replicas have a state, and the callers propose.
  bool blocks = false;            // Each caller is a thread that waits for its result.
  bool warm = false;              // Measure only after the log has been truncated.
  bool remote = false;            // Run the callers in a separate process, over TCP.
  bool tls = false;               // Use certificates on every connection of the log.
  std::string authority_certificate;
  std::string authority_key;
  int failover = 0;  // The number of trials.
  bool verbose = false;
};

}  // namespace bench
