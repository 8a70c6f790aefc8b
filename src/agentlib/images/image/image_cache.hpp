// The agent's own image store: pulls images with skopeo and keeps their unpacked layers.
//
// A minute after the last time, the registry is asked which version a tag has. It is pulled only if
// that has changed. If the registry does not answer, the version on this machine is used.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/container/plan.hpp"
#include "agentlib/files/shared_jobs.hpp"
#include "agentlib/images/image/image_records.hpp"
#include "agentlib/images/image/layer_store.hpp"
#include "agentlib/images/image/registry_login.hpp"
#include "agentlib/images/image/registry_version.hpp"
#include "agentlib/images/image/registry_watch.hpp"
#include "agentlib/images/image/skopeo.hpp"
#include "agentlib/modules/images_module.hpp"
#include "api/images/image.hpp"
#include "api/images/image_name.hpp"
#include "cluster/logger.hpp"

namespace cluster::agentlib {

class ImageCache final : public CachedImages {
 public:
  ImageCache(ImageCacheOptions options, Logger logger);

  // Also the name of a local image may end with "@" and a digest.
  Result<Image> get(const std::string& name, const PrepareCall& call) override {
    return get(name, call, {});
  }
  // `secret` is the value of `rules::registry_secret`, a result of `with_project_logins`, or empty.
  Result<Image> get(const std::string& name, const PrepareCall& call,
                    std::string_view secret) override;

  // Returns the digest that the name means now, without pulling the image.
  Result<std::string> resolve(const std::string& name, const std::stop_token& cancel,
                              std::string_view secret) override;
  Result<std::string> resolve(const std::string& name, const std::stop_token& cancel) {
    return resolve(name, cancel, {});
  }
  // Returns the configuration of the image that the name means now, without pulling its layers.
  Result<ImageConfig> inspect(const std::string& name, const std::stop_token& cancel,
                              std::string_view secret) override;
  // Completes a result of `get`. Unless the pull has stored the check, it reads the source; if that
  // fails, it logs a warning, so that a cached image still starts.
  void add_health_check(const std::string& name, Image& image, const std::stop_token& cancel,
                        std::string_view secret) override;
  // Returns the digest of the cached image with this name, if a task with these layers runs it.
  Result<std::string> digest_in_use(const std::string& name, const std::vector<std::string>& layers,
                                    std::string_view secret) const override;
  std::vector<std::string> problems() const override { return watch_.problems(); }

  // Keeps the layers of a task that an earlier agent started.
  std::shared_ptr<const void> hold(const std::vector<std::string>& layers) override;
  // Removes images that no task uses: by age and size, and while `has_room` returns false.
  void clean(std::chrono::system_clock::time_point now,
             const std::function<bool()>& has_room) override;

  std::uint64_t pulls() const { return pulls_count_; }  // Images read from a registry or file.

 private:
  struct PullProgress;

  // Fails if the name is wrong, or names a file that tasks may not read.
  Result<ImageName> checked_name(const std::string& text) const;
  ImageRecords records_for(const std::string& text, std::string_view secret) const;
  Result<Image> get_current(const std::string& text, const PrepareCall& call,
                            std::string_view secret);
  Result<ImageConfig> published_config(const std::string& text, const std::string& digest,
                                       const std::stop_token& cancel, std::string_view secret);
  Result<ImageConfig> fetch_config(const ImageName& name, const RegistryLogin& login,
                                   const std::string& digest, const std::stop_token& cancel);
  Result<ImageName> source_of(const std::string& text, const std::string& digest,
                              const std::stop_token& cancel);
  Result<Image> get_built(const std::string& text, const PrepareCall& call,
                          std::string_view secret);
  Result<Image> get_named(const std::string& text, const PrepareCall& call,
                          std::string_view secret);
  Result<Image> pull_or_cached(const ImageName& name, const std::string& shown,
                               const RegistryLogin& login, const PrepareCall& call);
  Result<void> make_room();
  SkopeoOptions skopeo_options(const ImageName& name, const RegistryLogin& login) const;
  Result<Image> pull(const ImageName& name, const std::string& shown, const RegistryLogin& login,
                     const PrepareCall& call);
  Result<void> fetch_layers(const std::shared_ptr<SkopeoImage>& image,
                            const std::vector<LayerBlob>& layers,
                            const std::shared_ptr<PullProgress>& progress,
                            std::vector<LayerStore::Hold>& holds, const PrepareCall& call);
  Result<LayerStore::Hold> fetch_layer(const std::shared_ptr<SkopeoImage>& image,
                                       const LayerBlob& layer,
                                       const std::shared_ptr<PullProgress>& progress,
                                       const std::stop_token& cancel);
  RegistryAccess access_to(const ImageName& name, const RegistryLogin& login) const;

  const ImageCacheOptions options_;
  const Logger logger_;
  RegistryWatch watch_;
  LayerStore layers_;
  const ImageRecords records_;
  std::atomic<std::uint64_t> pulls_count_ = 0;
  SharedJobs<LayerStore::Hold> layer_jobs_;
  SharedJobs<Image> pulls_;  // Destroyed first, because its jobs use all of the above.
};

}  // namespace cluster::agentlib
