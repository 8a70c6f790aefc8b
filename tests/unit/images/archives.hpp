// Makes tar archives and OCI image layouts, valid and malicious ones.
#pragma once

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "base/bytes/sha256.hpp"
#include "tests/unit/agentlib/support.hpp"

namespace image_test {

using namespace agent_test;

// This machine's architecture, as OCI images name it.
#if defined(__aarch64__)
inline const std::string architecture = "arm64";
#elif defined(__riscv)
inline const std::string architecture = "riscv64";
#else
inline const std::string architecture = "amd64";
#endif

struct TarFile {
  std::string path;
  std::string contents{};
  char type = '0';  // '1' hard link, '2' symbolic link, '3' device, '5' directory.
  std::string link{};
  unsigned mode = 0644;
  unsigned user = 0;
};

inline std::string octal(std::uint64_t number, std::size_t digits) {
  std::string text;
  for (; digits > 0; --digits, number /= 8) {
    text.insert(text.begin(), static_cast<char>('0' + number % 8));
  }
  return text + '\0';
}

inline std::string padded(std::string text, std::size_t size) {
  text.resize(size);
  return text;
}

// `size` replaces the true size of the contents in the header, if it is given.
inline std::string tar_entry(const TarFile& file, std::optional<std::uint64_t> size = {}) {
  std::string head = padded(file.path, 100) + octal(file.mode, 7) + octal(file.user, 7) +
                     octal(0, 7) + octal(size.value_or(file.contents.size()), 11) + octal(0, 11) +
                     "        " + file.type + padded(file.link, 100) +
                     std::string(
                         "ustar\0"
                         "00",
                         8);
  head.resize(512);
  unsigned sum = 0;
  for (char c : head) sum += static_cast<unsigned char>(c);
  head.replace(148, 7, octal(sum, 6));
  return head + padded(file.contents, (file.contents.size() + 511) / 512 * 512);
}

inline std::string tar_of(const std::vector<TarFile>& files) {
  std::string archive;
  for (const TarFile& file : files) archive += tar_entry(file);
  return archive + std::string(1024, '\0');
}

inline std::string gzip(const std::string& data) {
  TestDirectory directory;
  const std::string path = directory.path() + "/data";
  std::ofstream(path, std::ios::binary) << data;
  REQUIRE(std::system(("gzip -n " + path).c_str()) == 0);
  return contents_of(path + ".gz");
}

// The blobs of an image, by digest, and its manifest.
struct TestImage {
  std::map<std::string, std::string> blobs;
  std::string manifest;
  std::string digest;  // Of the manifest.
  std::vector<std::string> layers;
};

inline std::string digest_of(const std::string& data) { return "sha256:" + sha256_hex(data); }

// `config` has the members of the configuration's "config" in JSON.
inline TestImage make_image(const std::vector<std::string>& layers, const std::string& config) {
  TestImage image;
  auto add = [&](const std::string& data) {
    image.blobs[digest_of(data)] = data;
    return "\"digest\":\"" + digest_of(data) + "\",\"size\":" + std::to_string(data.size()) + "}";
  };
  const std::string type = "{\"mediaType\":\"application/vnd.oci.image.";
  std::string list;
  std::string contents;  // The digests of uncompressed layers; nobody checks those of others.
  for (const std::string& layer : layers) {
    contents += (contents.empty() ? "\"" : ",\"") + digest_of(layer) + "\"";
    image.layers.push_back(digest_of(layer));
    list += (list.empty() ? "" : ",") + type + "layer.v1.tar+gzip\"," + add(layer);
  }
  const std::string settings =
      "{\"architecture\":\"" + architecture + "\",\"os\":\"linux\",\"config\":{" + config +
      "},\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[" + contents + "]}}";
  image.manifest =
      "{\"schemaVersion\":2,\"mediaType\":\"application/vnd.oci.image.manifest.v1+json\","
      "\"config\":" +
      type + "config.v1+json\"," + add(settings) + ",\"layers\":[" + list + "]}";
  image.digest = digest_of(image.manifest);
  return image;
}

// Writes an OCI layout, and returns the image's name.
inline std::string write_layout(const TestImage& image, const std::string& directory,
                                const std::string& tag = "v1") {
  std::filesystem::create_directories(directory + "/blobs/sha256");
  auto blobs = image.blobs;
  blobs[image.digest] = image.manifest;
  for (const auto& [digest, data] : blobs) {
    std::ofstream(directory + "/blobs/sha256/" + digest.substr(7), std::ios::binary) << data;
  }
  std::ofstream(directory + "/oci-layout") << "{\"imageLayoutVersion\":\"1.0.0\"}";
  std::ofstream(directory + "/index.json")
      << "{\"schemaVersion\":2,\"manifests\":[{\"mediaType\":"
         "\"application/vnd.oci.image.manifest.v1+json\",\"digest\":\"" +
             image.digest + "\",\"size\":" + std::to_string(image.manifest.size()) +
             ",\"annotations\":{\"org.opencontainers.image.ref.name\":\"" + tag + "\"}}]}";
  return "oci:" + directory + ":" + tag;
}

// Returns a layer with busybox and a shell, or none, with a note, if busybox is not installed.
inline std::optional<std::string> busybox_layer() {
  const std::string busybox = contents_of("/bin/busybox");
  if (busybox.empty()) {
    MARK_SKIPPED("there is no /bin/busybox; install busybox-static");
    return std::nullopt;
  }
  std::vector<TarFile> files = {{.path = "bin/", .type = '5', .mode = 0755},
                                {.path = "bin/busybox", .contents = busybox, .mode = 0755}};
  for (const char* name :
       {"sh", "cat", "echo", "id", "ls", "pwd", "sleep", "env", "touch", "readlink"}) {
    files.push_back({.path = std::string("bin/") + name, .type = '2', .link = "busybox"});
  }
  return tar_of(files);
}

// False, with a note, if images cannot be read here.
inline bool has_skopeo() {
  if (std::system("command -v skopeo >/dev/null") == 0) return true;
  MARK_SKIPPED("skopeo is not installed");
  return false;
}

}  // namespace image_test
