// The places of backups: a path on this machine, "s3://BUCKET/KEY", or "-" for the standard input
// or output. The machine's rclone talks to S3, with the variables that the tools of AWS use.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "volumes/streams.hpp"

namespace cluster::app {

// True for a directory, a bucket, and an address that ends in a slash.
bool holds_backups(const std::string& place);
std::string place_within(const std::string& directory, const std::string& name);

// Nothing incomplete gets the name, and nothing that has it is replaced.
Result<std::unique_ptr<StreamSink>> create_backup(const std::string& place);
Result<std::unique_ptr<StreamSource>> open_backup(const std::string& place);
Result<std::vector<std::string>> list_backups(const std::string& directory);  // Their names.
Result<void> remove_backup(const std::string& place);

}  // namespace cluster::app
