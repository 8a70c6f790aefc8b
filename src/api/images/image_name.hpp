// The names of images, as skopeo writes them:
//
//   alpine:3                                 a registry: the agent's default one
//   docker://host:5000/team/name:tag         a registry
//   docker://host/name@sha256:<64 digits>    the same, but only with this content
//   oci:/DIR:tag                             an OCI layout on the agent's machine
//   docker-archive:/FILE[:name:tag]          what `docker save` wrote; oci-archive:/FILE[:tag]
#pragma once

#include <string>
#include <string_view>

#include "api/model/image_pins.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

struct ImageName {
  std::string transport{};  // "docker", "oci", "docker-archive" or "oci-archive".
  std::string host{};       // The registry, with its port: "docker.io". Only for "docker".
  std::string path{};       // The repository, or the directory or file on the machine.
  std::string tag{};        // Other transports: what follows the path.
  std::string digest{};     // "sha256:..."; empty: any content.

  bool is_remote() const { return transport == "docker"; }
  friend bool operator==(const ImageName&, const ImageName&) = default;
};

inline constexpr std::size_t image_name_length_max = 1024;

// `default_registry` is "docker.io", "host:5000" or "host/team". The error says what would be
// right.
Result<ImageName> parse_image_name(std::string_view text, std::string_view default_registry);

// Returns the name in full, for skopeo: "docker://docker.io/library/alpine:3".
std::string to_string(const ImageName& name);

using cluster::is_digest;

// True if the registry is on this machine, so that nobody can listen to a connection without TLS.
bool is_loopback(std::string_view host);

}  // namespace cluster::agentlib
