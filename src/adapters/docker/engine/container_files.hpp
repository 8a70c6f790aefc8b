// Reads the whole file system of a container.
#pragma once

#include <functional>
#include <string>

#include "adapters/docker/engine/container_store.hpp"
#include "adapters/docker/engine/image_spool.hpp"

namespace cluster::docker {

ArchiveSink response_sink(Request&);
// Sends a tar archive of the task's files outside its volumes.
Result<void> export_task(Request&, const std::string& task, const ArchiveSink&);
// Is like `with_container_files`, but calls `use` again if the container has exited meanwhile.
Result<Reply> read_container_files(
    Request&, const Container&, const std::function<Result<Reply>(const std::string& task)>& use);

}  // namespace cluster::docker
