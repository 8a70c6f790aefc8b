// `cluster volumes backup` and `restore`: the files of volumes, or the output of a command in each
// instance, go to a file, a directory or S3, and back.
#pragma once

#include <memory>

#include "cli.hpp"
#include "volumes/volume_finder.hpp"

namespace cluster::app {

void add_volume_backups(CliCommand volumes, const std::shared_ptr<VolumeScope>&);

}  // namespace cluster::app
