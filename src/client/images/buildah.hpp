// Builds images with buildah, which uses the user's own storage, cache and registry logins. This
// blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "cluster/client/images.hpp"
#include "cluster/result.hpp"

namespace cluster::transfers {

// An image as an OCI layout in a temporary directory, which is removed with this object.
struct ImageLayout {
  ImageLayout() = default;
  ImageLayout(const ImageLayout&) = delete;
  ImageLayout& operator=(const ImageLayout&) = delete;
  ~ImageLayout();

  std::string directory;
  std::string digest;
  std::uint64_t bytes = 0;
  std::string local_id;  // It names a built image in buildah's storage.
};

Result<std::unique_ptr<ImageLayout>> new_image_layout();  // Its directory is empty.
Result<std::uint64_t> size_of_blob(const std::string& layout, const std::string& digest);
Result<std::uint64_t> size_of_image(const std::string& layout, const std::string& digest);

// Returns the build with its `dockerfile_text`, unless its context or its Dockerfile is remote.
Result<ImageBuild> with_dockerfile_text(ImageBuild);

// If the build fails, the error has its last lines, unless `on_output` has got them.
Result<std::unique_ptr<ImageLayout>> run_buildah(const ImageBuild&, const ImageBuildOptions&,
                                                 const std::function<bool()>& is_cancelled);

}  // namespace cluster::transfers
