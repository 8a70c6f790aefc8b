#include "agentlib/images/module.hpp"

#include <unistd.h>
#include <filesystem>
#include <utility>

#include "agentlib/images/built_images/image_replicas.hpp"
#include "agentlib/images/built_images/image_service.hpp"
#include "agentlib/images/image/image_cache.hpp"
#include "agentlib/images/kept_ids.hpp"
#include "agentlib/modules/images_module.hpp"
#include "api/images/image_codec.hpp"
#include "api/images/image_layout.hpp"
#include "api/images/image_name.hpp"

namespace cluster::agentlib {

namespace {

class AgentImages final : public ImagesModule {
 public:
  Result<void> check_options(const AgentOptions& options) const override {
    if (!parse_image_name("name", options.registry)) {
      return Error{Errc::invalid_argument,
                   "a registry is \"host\", \"host:port\" or \"host/team\", "
                   "not \"" +
                       options.registry + "\""};
    }
    if (!options.registry_auth_file.empty() &&
        ::access(options.registry_auth_file.c_str(), R_OK) != 0) {
      return Error{Errc::invalid_argument,
                   "the file with the registries' credentials cannot be "
                   "read: " +
                       options.registry_auth_file};
    }
    return {};
  }

  std::shared_ptr<const ImageReplicas> open_replicas(const AgentId& agent,
                                                     const std::string& agent_directory,
                                                     const StageCopyOptions& peers,
                                                     Logger logger) const override {
    return std::make_shared<ImageReplicas>(
        ImageReplicas{.self = agent,
                      .store = std::make_shared<BlobStore>(agent_directory + "/built-images"),
                      .ask_masters = peers.ask_masters,
                      .ask_agent = peers.ask,
                      .logger = std::move(logger)});
  }

  std::unique_ptr<ImageRequests> open_requests(
      runtime::Host& host, std::shared_ptr<const ImageReplicas> replicas) const override {
    return std::make_unique<ImageService>(host, std::move(replicas));
  }

  std::unique_ptr<CachedImages> open_cache(ImageCacheOptions options,
                                           Logger logger) const override {
    return std::make_unique<ImageCache>(std::move(options), std::move(logger));
  }

  KeptIdsChooser make_ids_chooser(const TaskSettings& task,
                                  const std::string& volumes_directory) const override {
    return std::bind_front(&KeptIdsChoice::choose, KeptIdsChoice(task, volumes_directory));
  }

  std::string describe(const Image& image, std::uint64_t size) const override {
    return encode_image_description(image, size);
  }

  BlobSizes blob_sizes(const std::string& store, const std::string& digest,
                       const BlobSizes& known) const override {
    std::error_code error;
    if (!std::filesystem::exists(path_of_blob(store, digest), error)) return {};
    if (!known.empty()) return known;
    const auto blobs = blobs_of_image(store, digest);
    if (!blobs) return {};
    BlobSizes sizes;
    for (const std::string& blob : *blobs) {
      sizes[blob] = std::filesystem::file_size(path_of_blob(store, blob), error);
      if (error) return {};
    }
    return sizes;
  }
};

}  // namespace

void add_images(AgentModules& modules) { modules.images = std::make_shared<AgentImages>(); }

}  // namespace cluster::agentlib
