// The interface between an agent's core and agentlib/images.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/container/plan.hpp"
#include "agentlib/container/rootless_ids.hpp"
#include "api/model/image_allowance.hpp"
#include "api/outputs/stage_copies.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/agent.hpp"
#include "cluster/agent_extensions.hpp"
#include "cluster/logger.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

struct ImageReplicas;

struct ImageCacheOptions {
  std::string directory;  // Absolute.
  std::string registry = "docker.io";
  std::string auth_file{};
  std::vector<std::string> insecure_registries{};
  std::vector<std::string> host_paths{};  // See `open_host_file`.
  std::uint64_t bytes_max = std::uint64_t{20} << 30;
  std::chrono::system_clock::duration age_max = std::chrono::hours(24 * 7);
  std::chrono::system_clock::duration tag_age_max = std::chrono::minutes(1);
  IdRange ids{};                       // The users of this machine that own an image's files.
  std::function<bool()> is_full = {};  // True if the disk has no room for more.
  std::function<bool()> is_low = {};   // True if unused images should make room.
  bool cached_on_auth_error = false;   // See `AgentOptions::cached_images_on_auth_error`.
  // How long a registry may be silent: during a pull, if an image of that name is cached, and when
  // only a digest is wanted.
  Duration silence_max = std::chrono::minutes(2);
  Duration cached_silence_max = std::chrono::seconds(8);
  Duration resolve_time_max = std::chrono::seconds(5);
  std::shared_ptr<const ImageReplicas> built{};  // Null: there are no built images.
  // Only `registry` and `insecure_registries` may have these addresses, or redirect to them.
  std::vector<std::string> blocked_ranges{};
};

// `ImageCache` implements and describes these methods. Any thread may call them.
class CachedImages : public ImageStore {
 public:
  using ImageStore::get;
  virtual Result<Image> get(const std::string& name, const PrepareCall& call,
                            std::string_view secret) = 0;
  virtual Result<std::string> resolve(const std::string& name, const std::stop_token& cancel,
                                      std::string_view secret) = 0;
  virtual Result<ImageConfig> inspect(const std::string& name, const std::stop_token& cancel,
                                      std::string_view secret) = 0;
  virtual void add_health_check(const std::string& name, Image& image,
                                const std::stop_token& cancel, std::string_view secret) = 0;
  virtual Result<std::string> digest_in_use(const std::string& name,
                                            const std::vector<std::string>& layers,
                                            std::string_view secret) const = 0;
  virtual std::vector<std::string> problems() const = 0;
  virtual std::shared_ptr<const void> hold(const std::vector<std::string>& layers) = 0;
  virtual void clean(std::chrono::system_clock::time_point now,
                     const std::function<bool()>& has_room) = 0;
};

// Serves the requests for built images. Node thread only.
class ImageRequests {
 public:
  virtual ~ImageRequests() = default;
  virtual void serve(const wire::AdminBody&,
                     std::function<void(Result<wire::AdminBody>)> respond) = 0;
  // Serves a `PutImageBlob` or `KeepImage` that does not come from an agent.
  virtual void serve_upload(const wire::AdminBody&, const ImageAllowance&,
                            std::function<void(Result<wire::AdminBody>)> respond) = 0;
};

// See `KeptIdsChoice::choose`.
using KeptIdsChooser = std::function<Result<KeptIds>(
    const TaskSpec&, Image&, const std::string& writable_layer, const PrepareCall&)>;

// Undoes `layer_for`. The core needs it for the tasks of an earlier agent.
inline std::string original_layer(const std::string& layer) {
  return layer.substr(0, layer.find(',', layer.rfind('/')));
}

class ImagesModule {
 public:
  virtual ~ImagesModule() = default;

  virtual Result<void> check_options(const AgentOptions&) const = 0;
  virtual std::shared_ptr<const ImageReplicas> open_replicas(const AgentId&,
                                                             const std::string& agent_directory,
                                                             const StageCopyOptions& peers,
                                                             Logger) const = 0;
  virtual std::unique_ptr<ImageRequests> open_requests(
      runtime::Host&, std::shared_ptr<const ImageReplicas>) const = 0;
  virtual std::unique_ptr<CachedImages> open_cache(ImageCacheOptions, Logger) const = 0;
  // Call it before the task's new volumes are created in `volumes_directory`.
  virtual KeptIdsChooser make_ids_chooser(const TaskSettings&,
                                          const std::string& volumes_directory) const = 0;
  // Returns the output of `BuiltinCommand::describe_image`.
  virtual std::string describe(const Image&, std::uint64_t size) const = 0;
  // Returns nothing unless the store has the whole built image. A result that is `known` already is
  // returned as long as the store has the manifest.
  using BlobSizes = std::map<std::string, std::uint64_t>;
  virtual BlobSizes blob_sizes(const std::string& store, const std::string& digest,
                               const BlobSizes& known) const = 0;
};

}  // namespace cluster::agentlib
