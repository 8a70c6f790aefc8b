#include "agentlib/images/image/image_records.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/images/image/directory_layer.hpp"
#include "agentlib/images/image/kept_layers.hpp"
#include "api/images/image_codec.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whiteout.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

namespace fs = std::filesystem;

namespace {

// Identifies the contents of a layout or archive on this machine; empty for registries.
std::string stamp_of(const ImageName& name) {
  if (name.is_remote()) return {};
  struct stat info {};
  const std::string path = name.path + (name.transport == "oci" ? "/index.json" : "");
  if (::stat(path.c_str(), &info) != 0) return "missing";
  return std::to_string(info.st_ino) + " " + std::to_string(info.st_size) + " " +
         std::to_string(info.st_mtim.tv_sec) + "." + std::to_string(info.st_mtim.tv_nsec);
}

}  // namespace

ImageRecords::ImageRecords(std::string directory, LayerStore& layers, Clock::duration tag_age_max)
    : directory_(std::move(directory)), layers_(layers), tag_age_max_(tag_age_max) {
  std::error_code ignored;
  for (const char* name : {"/names", "/manifests", "/directories", "/configs", "/access"}) {
    fs::create_directories(directory_ + name, ignored);
  }
}

ImageRecords ImageRecords::of(ImageUser user) const {
  ImageRecords records = *this;
  records.user_ = std::move(user);
  return records;
}

std::string ImageRecords::file_of(const ImageName& name) const {
  return sha256_hex(user_.owner + to_string(name));
}

// The name of a private file is no digest, so no image can name it.
std::string ImageRecords::file_of(const std::string& digest) const {
  return digest.substr(digest.find(':') + 1) +
         (user_.owner.empty() ? "" : "-" + sha256_hex(user_.owner));
}

std::string ImageRecords::path_of(const ImageName& name) const {
  return directory_ + "/names/" + file_of(name);
}

std::string ImageRecords::manifest_of(const std::string& digest) const {
  return directory_ + "/manifests/" + file_of(digest);
}

// The image's further layer: see directory_layer.hpp.
std::string ImageRecords::directories_of(const std::string& digest) const {
  return directory_ + "/directories/" + file_of(digest);
}

std::optional<ImageRecords::KnownName> ImageRecords::find_name(const ImageName& name) const {
  const std::string path = path_of(name);
  auto text = read_file(path);
  struct stat info {};
  if (!text || ::stat(path.c_str(), &info) != 0) {
    // The image may have been pulled by another name.
    if (name.digest.empty() || !is_complete(name.digest)) return std::nullopt;
    return KnownName{.digest = name.digest, .published = name.digest, .is_fresh = true};
  }
  KnownName known;
  std::string stamp;
  FieldReader fields(*text);
  for (std::string_view key, value; fields.next(key, value);) {
    if (key == "digest") known.digest = std::string(value);
    if (key == "published") known.published = std::string(value);
    if (key == "stamp") stamp = std::string(value);
  }
  if (!fields.is_whole() || !is_digest(known.digest)) return std::nullopt;
  const auto age = Clock::now() - Clock::from_time_t(info.st_mtime);
  known.is_fresh = !name.digest.empty() ||
                   (stamp == stamp_of(name) && (!name.is_remote() || age < tag_age_max_));
  return known;
}

void ImageRecords::confirm_name(const ImageName& name) const {
  ::utimensat(AT_FDCWD, path_of(name).c_str(), nullptr, 0);
}

// Returns the places of the unpacked layers, the lowest first, or none if one is missing.
std::optional<std::vector<std::string>> ImageRecords::layers_in(
    std::string_view manifest, bool accepts_earlier, std::vector<LayerStore::Hold>& holds) const {
  const auto blobs = decode_manifest(manifest);
  if (!blobs) return std::nullopt;
  std::vector<std::string> layers;
  for (const LayerBlob& blob : *blobs) {
    std::string path = layers_.path_of(blob.digest);
    holds.push_back(layers_.hold_path(path));
    if (!holds.back() && accepts_earlier) {
      path = layers_.earlier_path_of(blob.digest);
      holds.back() = layers_.hold_path(path);
    }
    if (!holds.back()) return std::nullopt;
    // Overlayfs takes each directory once. A layer that is there twice, as empty ones often are,
    // counts at its highest place, because it shows and hides the same there.
    std::erase(layers, path);
    // Overlayfs does not read this mark of the root directory.
    if (is_opaque(path)) layers.clear();
    layers.push_back(path);
  }
  return layers;
}

std::optional<Image> ImageRecords::read(const std::string& digest, bool accepts_earlier) const {
  const auto record = read_file(manifest_of(digest));
  if (!record || !may_find(digest)) return std::nullopt;
  Image image{.digest = digest};
  auto holds = std::make_shared<std::vector<LayerStore::Hold>>();
  bool has_config = false;
  std::string_view directories;  // Earlier versions did not write this field.
  std::string ids;               // The `subordinate_layer_suffix` of its directories.
  FieldReader fields(*record);
  for (std::string_view key, value; fields.next(key, value);) {
    if (key == "manifest") {
      auto layers = layers_in(value, accepts_earlier, *holds);
      if (!layers) return std::nullopt;
      image.layers = *std::move(layers);
    }
    if (key == "config") {
      auto config = decode_image_config(value);
      if (!config) return std::nullopt;
      image.config = *std::move(config);
      has_config = true;
    }
    if (key == "directories") directories = value;
    if (key == "ids") ids = value;
  }
  if (!fields.is_whole() || !has_config) return std::nullopt;
  if ((directories.empty() || ids != subordinate_layer_suffix()) && !accepts_earlier)
    return std::nullopt;
  if (directories == "own") {
    image.layers.push_back(directories_of(digest) + (ids.empty() ? "" : ids + "/root"));
    if (::access(image.layers.back().c_str(), F_OK) != 0) return std::nullopt;
  }
  image.hold = std::move(holds);
  return image;
}

Result<void> ImageRecords::save(const ImageName& name, const PulledImage& image) const {
  if (auto noted = note_access(image.digest); !noted) return noted;
  if (!load(image.digest)) {
    if (auto saved = save_image(image); !saved) return saved;
  }
  if (auto saved = save_name(name, image); !saved) return saved;
  if (!name.digest.empty() && !name.tag.empty()) {
    // Tasks that name only the tag can use this image while the registry does not answer.
    ImageName tag = name;
    tag.digest.clear();
    if (const auto known = find_name(tag); known && is_complete(known->digest)) return {};
    PulledImage tagged = image;
    tagged.published = name.digest;
    tagged.is_unconfirmed = true;
    return save_name(tag, tagged);
  }
  if (image.published.empty() || !name.digest.empty()) return {};
  ImageName exact = name;
  exact.digest = image.published;
  return save_name(exact, image);
}

Result<void> ImageRecords::save_image(const PulledImage& image) const {
  std::vector<LayerStore::Hold> holds;
  const auto layers = layers_in(image.manifest, false, holds);
  if (!layers) return Error{Errc::failed, "its files were removed by somebody else"};
  const std::string ids = subordinate_layer_suffix();
  const std::string directories = directories_of(image.digest) + ids;
  // Tasks may use the directories of an earlier record, so they are never changed.
  std::string made = directories + ".XXXXXX";
  if (::mkdtemp(made.data()) == nullptr) return system_error("create " + made, errno);
  const auto has_own = make_directory_layer(*layers, made + "/root");
  if (has_own && *has_own)
    std::rename((ids.empty() ? made + "/root" : made).c_str(), directories.c_str());
  remove_tree(made);
  if (!has_own) return has_own.error();
  std::string record;
  put_field(record, "manifest", image.manifest);
  put_field(record, "config", image.config);
  put_field(record, "directories", *has_own ? "own" : "none");
  if (!ids.empty()) put_field(record, "ids", ids);
  const int code = write_file(directory_ + "/manifests", file_of(image.digest), record, {});
  return code == 0 ? Result<void>() : system_error("write to " + directory_, code);
}

Result<void> ImageRecords::save_name(const ImageName& name, const PulledImage& image) const {
  std::string meaning;
  put_field(meaning, "name", to_string(name));
  if (!user_.owner.empty()) put_field(meaning, "owner", user_.owner);
  put_field(meaning, "digest", image.digest);
  put_field(meaning, "stamp", image.is_unconfirmed ? "unconfirmed" : stamp_of(name));
  if (!image.published.empty()) put_field(meaning, "published", image.published);
  const int code = write_file(directory_ + "/names", file_of(name), meaning, {});
  return code == 0 ? Result<void>() : system_error("write to " + directory_, code);
}

std::optional<ImageConfig> ImageRecords::load_config(const std::string& digest) const {
  if (!may_find(digest)) return std::nullopt;
  auto config =
      decode_image_config(read_file(directory_ + "/configs/" + file_of(digest)).value_or(""));
  return config ? std::optional(*std::move(config)) : std::nullopt;
}

void ImageRecords::save_config(const std::string& digest, std::string_view json) const {
  if (note_access(digest)) write_file(directory_ + "/configs", file_of(digest), json, {});
}

bool ImageRecords::may_find(const std::string& digest) const {
  if (!user_.owner.empty() || user_.finds == ImageUser::Finds::all) return true;
  const auto access = read_file(directory_ + "/access/" + file_of(digest));
  return access ? *access == "open" : user_.finds == ImageUser::Finds::not_closed;
}

// An image is open once anybody has got it without the cluster's logins.
Result<void> ImageRecords::note_access(const std::string& digest) const {
  const std::string folder = directory_ + "/access";
  if (!user_.owner.empty() || read_file(folder + "/" + file_of(digest)) == "open") return {};
  const int code = write_file(folder, file_of(digest), user_.has_cluster_logins ? "closed" : "open",
                              {.durable = user_.has_cluster_logins});
  return code == 0 ? Result<void>() : system_error("write to " + directory_, code);
}

bool ImageRecords::is_complete(const std::string& digest) const {
  const auto record = read_file(manifest_of(digest));
  if (!record || !may_find(digest)) return false;
  FieldReader fields(*record);
  std::string_view key;
  std::string_view manifest;
  if (!fields.next(key, manifest) || key != "manifest") return false;
  auto layers = decode_manifest(manifest);
  return layers && std::all_of(layers->begin(), layers->end(), [&](const LayerBlob& layer) {
           return ::access(layers_.path_of(layer.digest).c_str(), F_OK) == 0 ||
                  ::access(layers_.earlier_path_of(layer.digest).c_str(), F_OK) == 0;
         });
}

bool ImageRecords::names_complete_image(const std::string& record) const {
  const std::string text = read_file(record).value_or("");
  FieldReader fields(text);
  std::string owner;
  for (std::string_view key, value; fields.next(key, value);) {
    if (key == "owner") owner = value;
    if (key == "digest")
      return is_digest(value) && of({.owner = owner}).is_complete(std::string(value));
  }
  return false;
}

void ImageRecords::forget_incomplete(Clock::time_point now, Clock::duration age_max) const {
  for (const char* folder : {"/manifests", "/configs", "/names", "/access"}) {
    std::error_code error;
    for (fs::directory_iterator at(directory_ + folder, error), last; !error && at != last;
         at.increment(error)) {
      struct stat info {};
      if (::stat(at->path().c_str(), &info) != 0) continue;
      if (Clock::from_time_t(info.st_mtime) + age_max > now) continue;
      const std::string name = at->path().filename().string();
      const bool is_manifest = folder == std::string_view("/manifests");
      const bool is_name = folder == std::string_view("/names");
      if (is_name ? names_complete_image(at->path().string()) : is_complete(name)) continue;
      ::unlink(at->path().c_str());
      if (!is_manifest) continue;
      remove_tree(directories_of(name));
      remove_tree(directories_of(name) + subordinate_layer_suffix());
    }
  }
}

}  // namespace cluster::agentlib
