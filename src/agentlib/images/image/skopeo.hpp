// Reads images from registries, layouts and archives with a child process `skopeo
// experimental-image-proxy`, which speaks to registries but writes no files. Its protocol is
// described at https://github.com/containers/skopeo/blob/main/cmd/skopeo/proxy.go
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <variant>
#include <vector>

#include "agentlib/files/byte_source.hpp"
#include "api/images/image_codec.hpp"
#include "api/images/image_name.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/subprocess.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

struct SkopeoOptions {
  std::string directory;      // For its temporary files.
  std::string auth_file;      // Credentials, as `docker login` writes them; empty: none.
  bool may_lack_tls = false;  // The image's registry.
  std::vector<std::string> blocked_ranges{};  // The registry cannot lead to these addresses.
};

// Returns the digest under which a registry publishes the image, for all architectures together.
Result<std::string> inspect_digest(const SkopeoOptions& options, const ImageName& name,
                                   const std::stop_token& cancel);

// Returns the configuration as it was published. `SkopeoImage::config` has only the fields that OCI
// defines, which exclude the health check.
Result<std::string> inspect_config(const SkopeoOptions& options, const ImageName& name,
                                   const std::stop_token& cancel);

// Fails with `invalid_argument` if the machine's signature policy rejects the image. The image
// proxy of older skopeo versions, such as Debian 12's, ignores the policy.
Result<void> check_image_policy(const SkopeoOptions& options, const ImageName& name,
                                const std::stop_token& cancel);

// One image, opened for reading. Several threads may read its layers at once.
class SkopeoImage {
 public:
  // Errors say what the registry answered and what to do. Those of the name and of the credentials
  // are `not_found` and `permission`; a registry that does not answer is `unreachable`.
  static Result<std::shared_ptr<SkopeoImage>> open(const SkopeoOptions& options,
                                                   const ImageName& name,
                                                   const std::stop_token& cancel);

  const std::string& digest() const { return digest_; }  // The registry's digest of the manifest.
  const std::string& manifest() const { return manifest_; }
  const std::string& config() const { return config_; }

  // Returns the layer's bytes as the registry has them. Reading fails at the end if they do not
  // have the digest. The image must outlive the source. A local image counts as damaged if it
  // delivers nothing for `silence_max`. A silent download fails with `closed` by then, unless that
  // is zero.
  Result<ByteSource> read_layer(const LayerBlob& layer, Duration silence_max,
                                const std::stop_token& cancel);

 private:
  struct Answer {
    SkopeoReply reply;
    OwnedFile pipe;
  };
  using Arguments = std::vector<std::variant<std::string, std::uint64_t>>;

  SkopeoImage(ImageName name, std::unique_ptr<Subprocess> process, OwnedFile socket)
      : name_(std::move(name)), process_(std::move(process)), socket_(std::move(socket)) {}
  Result<void> read_all(const std::string& auth_file, const std::stop_token& cancel);
  Result<std::string> read_text(const char* method, std::string* value,
                                const std::stop_token& cancel);
  Result<Answer> call(const char* method, const Arguments& arguments,
                      const std::stop_token& cancel);
  Result<void> send(const char* method, const Arguments& arguments);
  Result<Answer> receive(const std::stop_token& cancel);
  Error explain(const std::string& answer) const;

  const ImageName name_;
  const std::unique_ptr<Subprocess> process_;
  std::mutex mutex_;  // Requests and their replies alternate on the socket.
  OwnedFile socket_;
  // A reply was not awaited, so the next one would be taken for that of a later request.
  std::atomic<bool> is_abandoned_ = false;
  std::uint64_t image_ = 0;  // Skopeo's number of it.
  std::string digest_;
  std::string manifest_;
  std::string config_;
};

}  // namespace cluster::agentlib
