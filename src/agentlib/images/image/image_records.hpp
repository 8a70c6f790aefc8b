// Keeps what this machine knows about images: what their names meant at the last look-up, and
// the manifests and configurations to which the unpacked layers belong.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/images/image/layer_store.hpp"
#include "api/images/image.hpp"
#include "api/images/image_name.hpp"

namespace cluster::agentlib {

// The texts of an image that was pulled, and whose layers are in the store.
struct PulledImage {
  std::string digest;  // The manifest's digest.
  std::string manifest;
  std::string config;
  // The registry's digest of this version. It differs from `digest` if there are manifests for
  // several kinds of machines. Empty: the registry was not asked.
  std::string published{};
  bool is_unconfirmed = false;  // The registry was not asked whether the tag means this image.
};

// Describes for whom an image is looked up or pulled.
struct ImageUser {
  enum class Finds : std::uint8_t {
    all,
    not_closed,  // No image that has only been pulled with the cluster's logins.
    only_open,   // Also none of release 1.1, which has not noted that.
  };
  // `ProjectLogins::owner` if the project has its own login for the image. Nobody else finds what
  // it pulls, by name or by digest. Empty: it uses the common records.
  std::string owner{};
  bool has_cluster_logins = false;
  Finds finds = Finds::all;
};

class ImageRecords {
 public:
  using Clock = std::chrono::system_clock;

  // `tag_age_max` says how long a tag is taken to mean the same.
  ImageRecords(std::string directory, LayerStore& layers, Clock::duration tag_age_max);

  ImageRecords of(ImageUser) const;

  struct KnownName {
    std::string digest;
    std::string published;
    bool is_fresh = false;
  };
  std::optional<KnownName> find_name(const ImageName& name) const;
  // The name still means the same.
  void confirm_name(const ImageName& name) const;

  // Returns none if the image is not complete on this machine.
  std::optional<Image> load(const std::string& digest) const { return read(digest, false); }
  // The same, but what an earlier version has unpacked is good enough.
  std::optional<Image> load_any(const std::string& digest) const { return read(digest, true); }
  bool is_complete(const std::string& digest) const;  // Does not count as a use.
  // Records only what the name means; the image must have been saved.
  Result<void> save_name(const ImageName& name, const PulledImage& image) const;
  Result<void> save(const ImageName& name, const PulledImage& image) const;

  // These cache the result of `inspect_config`. A failure to write is ignored.
  std::optional<ImageConfig> load_config(const std::string& digest) const;
  void save_config(const std::string& digest, std::string_view json) const;

  // Removes the small records of images whose layers are gone.
  void forget_incomplete(Clock::time_point now, Clock::duration age_max) const;

 private:
  std::string file_of(const ImageName& name) const;
  std::string file_of(const std::string& digest) const;
  std::string path_of(const ImageName& name) const;
  std::string manifest_of(const std::string& digest) const;
  std::string directories_of(const std::string& digest) const;
  std::optional<Image> read(const std::string& digest, bool accepts_earlier) const;
  std::optional<std::vector<std::string>> layers_in(std::string_view manifest, bool accepts_earlier,
                                                    std::vector<LayerStore::Hold>& holds) const;
  Result<void> save_image(const PulledImage& image) const;
  bool may_find(const std::string& digest) const;
  Result<void> note_access(const std::string& digest) const;
  bool names_complete_image(const std::string& record) const;

  const std::string directory_;
  LayerStore& layers_;
  const Clock::duration tag_age_max_;
  ImageUser user_;
};

}  // namespace cluster::agentlib
