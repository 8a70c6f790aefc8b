// Keeps the blobs of images in a temporary directory of the master during one request, because a
// blob is sent under its digest. Files are named by their digests, and nothing is unpacked.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/docker/common/request.hpp"
#include "agentlib/files/tar_reader.hpp"
#include "api/rules/stored_data.hpp"
#include "client/images/buildah.hpp"

namespace cluster::docker {

using ArchiveSink = std::function<Result<void>(std::string_view)>;
Result<void> copy_to_sink(const agentlib::TarReader::Read&, const ArchiveSink&);

struct SpooledBlob {
  std::string digest{};
  std::uint64_t size = 0;
  std::string compression{};  // "", "+gzip" or "+zstd".
};

struct SpooledImage {
  SpooledBlob config{};
  std::vector<SpooledBlob> layers{};
  std::vector<std::string> tags{};
};

class ImageSpool {
 public:
  ImageSpool() = default;
  // This one takes no more than the disk limit of the project's role.
  explicit ImageSpool(const Scope&);

  // Fails with `disk_full` well before the disk is, which may be that of the master's log.
  Result<SpooledBlob> add(const std::function<Result<void>(const ArchiveSink&)>& produce);
  Result<SpooledBlob> add_json(const Json&);
  Result<Json> read_json(const SpooledBlob&) const;
  std::string path_of(const SpooledBlob&) const;

  // These read and write the format of `docker save`.
  Result<std::vector<SpooledImage>> read_archive(agentlib::TarReader&);
  Result<void> write_archive(const std::vector<SpooledImage>&, const ArchiveSink&);

  // Sends the image to the agents, and returns its record.
  Result<Json> store(const Scope&, const SpooledImage&);
  static Result<Json> store_built(const Scope&, std::unique_ptr<transfers::ImageLayout>);

 private:
  Result<Json> store_manifest(const Scope&, const SpooledBlob& manifest) const;
  Result<void> write_entry(const std::string& name, const SpooledBlob&, const ArchiveSink&) const;

  std::unique_ptr<transfers::ImageLayout> layout_;
  std::vector<registry::DiskBudget> budgets_;
  std::uint64_t bytes_ = 0;
};

// Exports the image of a record from an agent, as one layer.
Result<SpooledImage> flatten_image(Request&, ImageSpool&, const Json& image);

}  // namespace cluster::docker
