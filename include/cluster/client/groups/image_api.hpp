// The calls of `Client::image_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>

#include "cluster/client/groups.hpp"
#include "cluster/client/images.hpp"
#include "cluster/op.hpp"

namespace cluster {

// Images that the agents store.
class Client::ImageApi {
 public:
  explicit ImageApi(Client client) : client_(std::move(client)) {}

  // Builds an image on this machine with buildah, and stores it on three agents, from which the
  // others get it. While buildah keeps its cache, an unchanged context yields the same image.
  Op<BuiltImage> build(ImageBuild build, ImageBuildOptions options = {}) const;
  // Stores the image with this manifest digest from an OCI layout on this machine. The agents keep
  // it for this client's project until `release`, even if no job uses it.
  Op<BuiltImage> store(std::string name, std::string layout, std::string digest) const;
  // Lets the agents delete an image of `store` once no job or other project needs it.
  Op<void> release(std::string image) const;

 private:
  Client client_;
};

inline Client::ImageApi Client::image_api() const { return ImageApi(*this); }

}  // namespace cluster
