// The routes of the Docker Engine, by subject.
#pragma once

#include <string>

#include "adapters/docker/common/request.hpp"

namespace cluster::docker {

#if defined(__aarch64__)
inline constexpr const char* engine_architecture = "arm64";
#else
inline constexpr const char* engine_architecture = "amd64";
#endif

Routes container_routes();
Routes connection_routes();
Routes process_routes();
Routes image_archive_routes();
Routes stream_routes();
Routes exec_routes();  // They share the sessions that this master relays.
Routes archive_routes();
Routes image_routes();
Routes system_routes();

Result<Reply> post_build(Request&);
Result<Reply> import_image(Request&);
Result<Reply> remove_link(Request&);

Reply version_reply();
void clean_up_execs(const Scope&);
void clean_up_events(const Scope&);

}  // namespace cluster::docker
