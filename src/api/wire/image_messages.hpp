// Requests about built images (api/model/built_images.hpp), on the admin lane (admin_body.hpp). The
// leader says where an image belongs, and clients and agents transfer its blobs.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

inline constexpr std::uint32_t located_images_max = 500;

// The response is ImageLocations, in the same order.
struct LocateImages {
  std::vector<std::string> images{};
  CLUSTER_FIELDS(images)
  friend bool operator==(const LocateImages&, const LocateImages&) = default;
};
struct ImagePeer {
  AgentId id{};
  Endpoint endpoint{};
  CLUSTER_FIELDS(id, endpoint)
  friend bool operator==(const ImagePeer&, const ImagePeer&) = default;
};
struct ImageLocation {
  bool is_used = false;             // A stored job, a schedule or a hold names its digest.
  std::vector<ImagePeer> agents{};  // Connected agents. The first `image_replicas` should store it.
  CLUSTER_FIELDS(is_used, agents)
  friend bool operator==(const ImageLocation&, const ImageLocation&) = default;
};
struct ImageLocations {
  std::vector<ImageLocation> rows{};
  CLUSTER_FIELDS(rows)
  friend bool operator==(const ImageLocations&, const ImageLocations&) = default;
};

// Makes an image count as used while the project exists, or ends that. The response is Done.
struct HoldImage {
  std::string project{};
  std::string image{};
  bool is_held = false;
  CLUSTER_FIELDS(project, image, is_held)
  friend bool operator==(const HoldImage&, const HoldImage&) = default;
};

// Appends to a blob if the agent has exactly `offset` bytes of it. The response is a LogChunk whose
// `offset` says where to continue; it has `ended` once the blob is complete and verified.
struct PutImageBlob {
  std::string digest{};
  std::uint64_t offset = 0;
  Bytes data{};
  bool is_last = false;
  CLUSTER_FIELDS(digest, offset, data, is_last)
  friend bool operator==(const PutImageBlob&, const PutImageBlob&) = default;
};

// The response is LogChunk.
struct ReadImageBlob {
  std::string digest{};
  std::uint64_t offset = 0;
  CLUSTER_FIELDS(digest, offset)
  friend bool operator==(const ReadImageBlob&, const ReadImageBlob&) = default;
};

// Makes the agent a replica of the image. The response is Done, or `not_found` if a blob is
// missing.
struct KeepImage {
  std::string image{};
  CLUSTER_FIELDS(image)
  friend bool operator==(const KeepImage&, const KeepImage&) = default;
};

inline RequestDescriptor descriptor_of(const LocateImages&) {
  return {.effect = only_reads(),
          .permission = for_some(Right::run),
          .no_route = "images are built on the caller's machine"};
}

inline RequestDescriptor descriptor_of(const HoldImage&) {
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::run),
          .part_of = "call_method"};
}

inline RequestDescriptor descriptor_of(const PutImageBlob&) {
  return {.effect = changes_despite_migration().unaudited("keeping the image is"),
          .permission = for_object(Right::run),
          .no_route = "images are built on the caller's machine"};
}

inline RequestDescriptor descriptor_of(const ReadImageBlob&) {
  return {.effect = only_reads(),
          .permission = for_cluster(Right::agents),
          .no_route = "only agents send it"};
}

inline RequestDescriptor descriptor_of(const KeepImage&) {
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::run),
          .no_route = "images are built on the caller's machine"};
}

// These messages, and the union members of `AdminMessage` that encode them.
using ImageQueries = NamedTypes<Named<"locateImages", LocateImages>, Named<"holdImage", HoldImage>>;
using ImageRequests =
    NamedTypes<Named<"putImageBlob", PutImageBlob>, Named<"readImageBlob", ReadImageBlob>,
               Named<"keepImage", KeepImage>>;
using ImageAnswers = NamedTypes<Named<"imageLocations", ImageLocations>>;
template <In<ImageQueries, ImageRequests, ImageAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
