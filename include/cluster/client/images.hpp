// Images that `Client` (cluster/client.hpp) builds and the agents store.
// docs/applications/image-builds.md is the guide.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cluster/fields.hpp"

namespace cluster {

struct ImageBuild {
  std::string name{};     // "web". Images of the same name share their layers on the agents.
  std::string context{};  // A directory of this machine, or the URL of a Git repository.
  // Relative to the context. Default: Containerfile, or else Dockerfile.
  std::string dockerfile{};
  std::string dockerfile_text{};                   // Replaces the file.
  std::string target{};                            // The stage to build. Default: the last.
  std::map<std::string, std::string> arguments{};  // Values for ARG.
  std::map<std::string, std::string> labels{};
  std::map<std::string, std::string> contexts{};  // Additional contexts by name.
  std::map<std::string, std::string> secrets{};   // Files by id, for RUN --mount=type=secret.
  std::string platform{};                         // "linux/arm64". Default: that of this machine.
  bool no_cache = false;                          // Runs all steps again.
  bool pull = false;                              // Looks for newer base images.
  CLUSTER_FIELDS(name, context, dockerfile, dockerfile_text, target, arguments, labels, contexts,
                 secrets, platform, no_cache, pull)
  friend bool operator==(const ImageBuild&, const ImageBuild&) = default;
};

struct ImageBuildOptions {
  bool store = true;  // False: only builds, and sends nothing to the cluster.
  // Gets each line that buildah prints, on another thread.
  std::function<void(const std::string&)> on_output{};
  CLUSTER_FIELDS(store)
};

struct BuiltImage {
  std::string image{};                // For `TaskSettings::image`: "cluster://web@sha256:...".
  std::uint64_t bytes = 0;            // Its compressed size.
  std::uint64_t sent_bytes = 0;       // 0: the agents had all of it.
  std::vector<std::string> agents{};  // The ids of those that this call has stored it on.
  CLUSTER_FIELDS(image, bytes, sent_bytes, agents)
  friend bool operator==(const BuiltImage&, const BuiltImage&) = default;
};

}  // namespace cluster
