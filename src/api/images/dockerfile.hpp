// Finds the images that a Dockerfile uses. The builder reports errors of syntax.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace cluster::agentlib {

struct DockerfileImage {
  std::string name{};      // Its variables are expanded.
  std::size_t offset = 0;  // These two locate it in the text.
  std::size_t size = 0;
};

// Returns the images of FROM, COPY --from and RUN --mount in their order, up to the end of the
// stage `target`. Names of earlier stages are no images.
std::vector<DockerfileImage> images_in_dockerfile(
    std::string_view text, const std::map<std::string, std::string>& arguments,
    std::string_view target);

}  // namespace cluster::agentlib
