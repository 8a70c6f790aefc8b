// A pulled image is a record of its digest and configuration. Each agent gets the layers from the
// registry when it first runs that digest, so an image is never on one machine only.
// The agents store imported, loaded and committed images, which also have a record without a tag.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "adapters/docker/common/request.hpp"

namespace cluster::docker {

// Returns the name as Docker shows it: "alpine:latest" for "docker.io/library/alpine".
std::string familiar_image_name(std::string name);

// Finds a record by its name or id. It has "name", "digest", "config", "pulled", and "source",
// which is the name for tasks.
Result<Json> find_image(const Scope&, const std::string& name);
// Returns the record of an imported, loaded or committed image with this name, or null.
Result<Json> find_held_image(const Scope&, const std::string& name);
Result<Json> store_image(const Scope&, Json image, const std::string& name, const char* action);
inline std::string untagged_name(const Json& image) { return "@" + text_in(image, "digest"); }
inline constexpr const char* image_records = "images/";

using ImagesByDigest = std::map<std::string, std::vector<Json>>;  // Each name has a record.
Result<ImagesByDigest> stored_images(const Scope&);
// Returns the records of each image, in the order of Docker's lists. Scripts delete by position.
std::vector<std::vector<Json>> newest_images_first(const ImagesByDigest&);
// An image that does not say when it was built has the time of its first pull.
WallTime creation_of(const Json& image);
Json image_summary(const std::vector<Json>& names);
std::string repository_of(std::string name);  // Removes the tag and the digest.

std::string image_name_in(const Query&,
                          const std::string& parameter);  // It adds the parameter tag.
// Fails if the parameter platform names another one than that of the image.
Result<void> check_platform(const Query&, const Json& image);
std::string architecture_of(const Json& image);
JobSpec image_job(const std::string& image, BuiltinCommand);

Result<Reply> delete_image(Request&);
Result<Reply> prune_images(Request&);

}  // namespace cluster::docker
