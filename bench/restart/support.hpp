// What the parts of restart_bench share.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "bench/log/measure.hpp"
#include "bench/log/processes.hpp"
#include "cluster/log.hpp"

namespace bench {

[[noreturn]] inline void fail(const std::string& why) {
  std::fprintf(stderr, "restart_bench: %s\n", why.c_str());
  std::exit(1);
}

template <class T>
T must(cluster::Result<T> result) {
  if (!result) fail(result.error().message());
  return *std::move(result);
}

inline cluster::LogOptions lone_member(const std::string& directory) {
  static const std::uint16_t port = free_ports(1).front();
  cluster::LogOptions options;
  options.directory = directory;
  options.cluster = cluster::ClusterUid(1);
  options.self = cluster::NodeId(1);
  options.members = {{cluster::NodeId(1), {"127.0.0.1", port}}};
  return options;
}

inline std::vector<std::string> files_of(const std::string& directory) {
  std::vector<std::string> files;
  for (const auto& file : std::filesystem::recursive_directory_iterator(directory)) {
    if (file.is_regular_file()) files.push_back(file.path());
  }
  std::sort(files.begin(), files.end());
  return files;
}

inline void forget_cached(const std::string& directory) {
  for (const std::string& path : files_of(directory)) {
    int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0) continue;
    ::fdatasync(file);
    ::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
    ::close(file);
  }
}

}  // namespace bench
