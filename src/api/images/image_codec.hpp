// Reads the JSON texts of images and of skopeo. All come from outside and may be malicious.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "api/images/image.hpp"
#include "api/images/image_name.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

struct LayerBlob {
  std::string digest;      // "sha256:..."
  std::uint64_t size = 0;  // As stored in the registry, normally compressed.
  friend bool operator==(const LayerBlob&, const LayerBlob&) = default;
};

// Reads the layers of an OCI image manifest, the lowest first.
Result<std::vector<LayerBlob>> decode_manifest(std::string_view json);
// Returns the digests of its configuration and its layers.
Result<std::vector<std::string>> decode_manifest_blobs(std::string_view json);

// Makes a manifest name another configuration, or an index another first manifest.
Result<std::string> with_descriptor(std::string_view json, const std::string& digest,
                                    std::size_t size);

Result<ImageConfig> decode_image_config(std::string_view json);
// Returns the output of `BuiltinCommand::describe_image`. Its "config" is that of an OCI image.
std::string encode_image_description(const Image&, std::uint64_t size);

// Returns true if a containers-policy.json is valid and has no requirement that an image can fail.
bool accepts_every_image(std::string_view policy);

// A message of `skopeo experimental-image-proxy`.
struct SkopeoReply {
  std::string error;         // Empty: the request succeeded.
  std::string text;          // The value, if it is a text,
  std::uint64_t number = 0;  // or a number.
  std::uint32_t pipe = 0;    // Identifies the pipe that came with the reply; 0: none.
};
std::string encode_skopeo_request(std::string_view method,
                                  const std::vector<std::variant<std::string, std::uint64_t>>&);
std::optional<SkopeoReply> decode_skopeo_reply(std::string_view json);

// How a registry wants to know who asks. It says so in the header "WWW-Authenticate":
// `Bearer realm="https://...",service="...",scope="..."`.
struct RegistryChallenge {
  std::string scheme{};  // "bearer" or "basic".
  std::string realm{};   // Where to get a token.
  std::string service{};
  std::string scope{};
};
RegistryChallenge decode_challenge(std::string_view header);
// Reads the answer of a server that gives tokens. Empty: it has none.
std::string decode_registry_token(std::string_view json);

// Returns "user:password" for an image from a file that `docker login` writes; empty: none.
std::string find_credentials(std::string_view auth_file, const ImageName& name);
// True if the text is a JSON object, as such a file is.
bool is_auth_file(std::string_view text);
bool has_logins(std::string_view auth_file);
// Joins two such files for a pull of this image, which may use a mirror. Credential helpers are
// programs, so only `trusted` can name them.
std::string merge_logins(std::string_view preferred, std::string_view trusted, const ImageName&);

}  // namespace cluster::agentlib
