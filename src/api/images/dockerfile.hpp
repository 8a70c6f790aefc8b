// Finds the stages of a Dockerfile, and the images that it uses. The builder reports errors of
// syntax.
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

// The views point into the Dockerfile.
struct DockerfileStep {
  std::string command{};  // It is in lower case.
  std::size_t offset = 0;
  std::vector<std::string_view> options{};  // These are the first words, which begin with "--".
  std::vector<std::string_view> arguments{};
  std::map<std::string, std::string> variables{};  // It has these values of ARG.

  std::string expand(std::string_view name) const;  // For the name of a stage or an image.
};

struct DockerfileStage {
  std::string name{};  // It is in lower case, and may be empty.
  std::size_t offset = 0;
  std::vector<std::string> inputs{};  // The stages, images and contexts that it names.
  std::vector<DockerfileStep> steps{};
};

std::vector<DockerfileStage> stages_in_dockerfile(
    std::string_view text, const std::map<std::string, std::string>& arguments);

}  // namespace cluster::agentlib
