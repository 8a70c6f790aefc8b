// Rewrites a Dockerfile so that buildah gives it Docker's meaning. buildah's cache ignores what a
// RUN step mounts, its mounts show ignored files, and its COPY drops set-id bits. This blocks.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "cluster/client/images.hpp"
#include "cluster/result.hpp"

namespace cluster::transfers {

// Builds an image with the cache, and returns its id.
using BuildForId = std::function<Result<std::string>(const ImageBuild&)>;

// The build has its `dockerfile_text`. The result may have further contexts, which are copies below
// the directory `scratch`. Fails if the image would differ from Docker's.
Result<ImageBuild> with_docker_semantics(const ImageBuild&, const std::string& scratch,
                                         const BuildForId&);

// Returns the ignore file beside the build's Dockerfile, or an empty text.
std::string own_ignore_file(const ImageBuild&);

// True if this line of buildah begins a RUN step with a bind mount that was not rewritten, such as
// one of ONBUILD.
bool is_unprepared_mount(std::string_view line, bool is_rewritten);

}  // namespace cluster::transfers
