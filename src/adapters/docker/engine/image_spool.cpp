#include "adapters/docker/engine/image_spool.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <map>
#include <optional>
#include <utility>

#include "adapters/docker/engine/container.hpp"
#include "agentlib/files/tar_writer.hpp"
#include "agentlib/images/built_images/blob_store.hpp"
#include "agentlib/limits/machine_watch.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"
#include "cluster/project_names.hpp"

namespace cluster::docker {
namespace {

constexpr std::size_t archive_entries_max = 10'000;
constexpr std::size_t archive_name_max = 1000;
constexpr std::size_t spooled_json_max = 4 << 20;
constexpr std::uint64_t spool_reserve = 512 << 20;

Error bad_image_archive(const std::string& what) {
  return {Errc::invalid_argument, "the archive " + what + "; `docker save` makes a valid one"};
}

Json blob_descriptor(const std::string& type, const SpooledBlob& blob) {
  return {{"mediaType", "application/vnd.oci.image." + type + blob.compression},
          {"digest", blob.digest},
          {"size", blob.size}};
}

struct ArchiveIndex {
  std::map<std::filesystem::path, SpooledBlob> files{};
  std::map<std::filesystem::path, std::filesystem::path> links{};  // Equal layers are stored once.

  Result<SpooledBlob> find(const std::string& name) const {
    const auto path = std::filesystem::path(name).lexically_normal();
    const auto found = files.find(links.contains(path) ? links.at(path).lexically_normal() : path);
    if (found == files.end()) return bad_image_archive("has no file '" + name + "'");
    return found->second;
  }
};

Result<ArchiveIndex> spool_entries(agentlib::TarReader& archive, ImageSpool& spool) {
  ArchiveIndex index;
  for (std::size_t count = 0; count < archive_entries_max; ++count) {
    const auto next = archive.next();
    if (!next) return next.error();
    if (!*next) return index;
    const agentlib::TarEntry& entry = **next;
    if (entry.path.size() + entry.link.size() > archive_name_max)
      return bad_image_archive("has a name that is too long");
    const auto path = std::filesystem::path(entry.path).lexically_normal();
    if (entry.kind == agentlib::TarKind::symbolic_link)
      index.links[path] = path.parent_path() / entry.link;
    if (entry.kind == agentlib::TarKind::hard_link) index.links[path] = entry.link;
    if (entry.kind != agentlib::TarKind::file) continue;
    const auto blob = spool.add([&](const ArchiveSink& sink) {
      return copy_to_sink(std::bind_front(&agentlib::TarReader::read, &archive), sink);
    });
    if (!blob) return blob.error();
    index.files[path] = *blob;
  }
  return bad_image_archive("has too many files");
}

}  // namespace

Result<void> copy_to_sink(const agentlib::TarReader::Read& read, const ArchiveSink& sink) {
  for (std::string part(256 << 10, 0);;) {
    const auto size = read(part.data(), part.size());
    if (!size) return size.error();
    if (*size == 0) return {};
    if (auto sent = sink({part.data(), *size}); !sent) return sent;
  }
}

ImageSpool::ImageSpool(const Scope& scope) {
  if (scope.project == default_project) return;
  const auto project = scope.client.project_api().get(scope.project).get();
  const auto roles = project ? scope.client.role_api().list().get() : project.error();
  if (roles) budgets_ = registry::disk_budgets(*roles, project->role);
}

Result<SpooledBlob> ImageSpool::add(
    const std::function<Result<void>(const ArchiveSink&)>& produce) {
  if (!layout_) {
    auto made = transfers::new_image_layout();
    if (!made) return made.error();
    layout_ = *std::move(made);
    for (const char* part : {"/blobs", "/blobs/sha256"})
      ::mkdir((layout_->directory + part).c_str(), 0700);
  }
  const std::string path = layout_->directory + "/partial";
  const agentlib::OwnedFile file(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (!file) return agentlib::system_error("create " + path, errno);
  SpooledBlob blob;
  Sha256 checksum;
  std::string magic;
  const auto produced = produce([&](std::string_view part) -> Result<void> {
    const auto space = agentlib::read_disk_space(layout_->directory);
    if (space && (space->free_bytes < spool_reserve || space->is_full(true)))
      return Error{Errc::disk_full, "the master has no room for the image in " +
                                        layout_->directory + "; use a registry"};
    bytes_ += part.size();
    // Agents may have some of its layers, so only `store` can tell whether a smaller image fits.
    for (const registry::DiskBudget& budget : budgets_) {
      if (static_cast<double>(bytes_) > budget.limit) return budget.check_room(bytes_);
    }
    magic += part.substr(0, 4 - magic.size());
    checksum.add(part);
    blob.size += part.size();
    return agentlib::write_whole(file.get(), part);
  });
  if (!produced) return produced.error();
  blob.digest = "sha256:" + checksum.hex();
  blob.compression = magic.starts_with("\x1f\x8b") ? "+gzip"
                     : magic == "\x28\xb5\x2f\xfd" ? "+zstd"
                                                   : "";
  if (::rename(path.c_str(), path_of(blob).c_str()) != 0)
    return agentlib::system_error("rename " + path, errno);
  return blob;
}

Result<SpooledBlob> ImageSpool::add_json(const Json& json) {
  return add([&](const ArchiveSink& sink) { return sink(printed(json)); });
}

std::string ImageSpool::path_of(const SpooledBlob& blob) const {
  return agentlib::path_of_blob(layout_->directory, blob.digest);
}

Result<Json> ImageSpool::read_json(const SpooledBlob& blob) const {
  return parse_json(agentlib::read_file(path_of(blob), spooled_json_max).value_or(""));
}

Result<std::vector<SpooledImage>> ImageSpool::read_archive(agentlib::TarReader& archive) {
  const auto index = spool_entries(archive, *this);
  if (!index) return index.error();
  const auto file = index->find("manifest.json");
  if (!file) return file.error();
  const auto manifest = read_json(*file);
  if (!manifest || manifest->empty()) return bad_image_archive("lists no images in manifest.json");
  if (manifest->size() > archive_entries_max) return bad_image_archive("has too many images");
  std::vector<SpooledImage> images;
  for (const Json& entry : *manifest) {
    const auto config = index->find(text_in(entry, "Config"));
    if (!config) return config.error();
    images.push_back({.config = *config, .tags = texts_in(entry, "RepoTags")});
    const auto json = read_json(*config);
    const auto digests = texts_in(field_in(json ? *json : Json(), "rootfs"), "diff_ids");
    const auto names = texts_in(entry, "Layers");
    if (names.empty() || digests.size() != names.size())
      return bad_image_archive("has a configuration that does not list its layers");
    for (std::size_t i = 0; i < names.size(); ++i) {
      const auto layer = index->find(names[i]);
      if (!layer) return layer.error();
      // A compressed layer has a checksum of its own, which the agents verify.
      if (layer->compression.empty() && layer->digest != digests[i])
        return bad_image_archive("has the damaged layer " + names[i]);
      images.back().layers.push_back(*layer);
    }
  }
  return images;
}

Result<void> ImageSpool::write_archive(const std::vector<SpooledImage>& images,
                                       const ArchiveSink& sink) {
  std::map<std::string, SpooledBlob> files;
  const auto name_of = [&](const SpooledBlob& blob) {
    return files.emplace(agentlib::path_of_blob("", blob.digest).substr(1), blob).first->first;
  };
  Json manifest = Json::array();
  for (const SpooledImage& image : images) {
    manifest.push_back({{"Config", name_of(image.config)}, {"RepoTags", image.tags}});
    for (const SpooledBlob& layer : image.layers)
      manifest.back()["Layers"].push_back(name_of(layer));
  }
  const auto listed = add_json(manifest);
  if (!listed) return listed.error();
  files["manifest.json"] = *listed;
  for (const auto& [name, blob] : files) {
    if (auto written = write_entry(name, blob, sink); !written) return written;
  }
  return sink(agentlib::tar_end());
}

Result<void> ImageSpool::write_entry(const std::string& name, const SpooledBlob& blob,
                                     const ArchiveSink& sink) const {
  const agentlib::OwnedFile file(::open(path_of(blob).c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) return agentlib::system_error("open " + name, errno);
  auto done = sink(agentlib::tar_header('0', {.path = name, .size = blob.size, .mode = 0644}));
  const agentlib::ByteSource source = agentlib::read_from(file.get());
  if (done)
    done = copy_to_sink([&](char* to, std::size_t size) { return source(to, size, {}); }, sink);
  const std::string padding = agentlib::tar_padding(blob.size);
  return done && !padding.empty() ? sink(padding) : done;
}

Result<Json> ImageSpool::store(const Scope& scope, const SpooledImage& image) {
  Json manifest = {{"schemaVersion", 2},
                   {"mediaType", "application/vnd.oci.image.manifest.v1+json"},
                   {"config", blob_descriptor("config.v1+json", image.config)}};
  for (const SpooledBlob& layer : image.layers)
    manifest["layers"].push_back(blob_descriptor("layer.v1.tar", layer));
  const auto blob = add_json(manifest);
  return blob ? store_manifest(scope, *blob) : blob.error();
}

Result<Json> ImageSpool::store_built(const Scope& scope,
                                     std::unique_ptr<transfers::ImageLayout> layout) {
  ImageSpool spool;
  spool.layout_ = std::move(layout);
  return spool.store_manifest(scope, {spool.layout_->digest});
}

Result<Json> ImageSpool::store_manifest(const Scope& scope, const SpooledBlob& manifest) const {
  const auto parts = read_json(manifest);
  const auto config = parts ? read_json({text_in(field_in(*parts, "config"), "digest")}) : parts;
  if (!config) return config;
  // Without a record, nobody could release the stored image.
  if (printed(field_in(*config, "config")).size() > hosting::record_size_max / 2)
    return Error{Errc::too_large,
                 "the image's configuration is too large; shorten its labels and variables"};
  const auto stored = scope.client.image_api()
                          .store("docker-" + scope.project, layout_->directory, manifest.digest)
                          .get();
  if (!stored) return stored.error();
  Json record = {{"digest", manifest.digest},
                 {"source", stored->image},
                 {"size", stored->bytes},
                 {"held", true},
                 {"pulled", stamp_of(wall_now())}};
  for (const char* name : {"config", "created", "author", "architecture"})
    record[name] = field_in(*config, name);
  return record;
}

}  // namespace cluster::docker
