// link: cluster::agentlib
// Reads what registries, archives and users say about images and downloads. Nothing may lead out of
// the directory that it is for.
//
// The first byte of an input selects the kind: an image's name, manifest or configuration, a reply
// of skopeo, a tar archive, a registry's question who asks, a file with credentials, or a
// Dockerfile.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "agentlib/files/plain_tar_reader.hpp"
#include "agentlib/files/tar_reader.hpp"
#include "agentlib/health/image_check.hpp"
#include "api/images/dockerfile.hpp"
#include "api/images/image_codec.hpp"
#include "api/images/image_name.hpp"
#include "api/model/image_volumes.hpp"
#include "api/model/project_logins.hpp"
#include "base/check.hpp"
#include "base/files/confined_directory.hpp"

namespace {

using namespace cluster;
using namespace cluster::agentlib;

void read_name(std::string_view text) {
  auto name = parse_image_name(text, "docker.io");
  if (!name) {
    CLUSTER_CHECK(!name.error().context.empty(), "a refusal says why");
    return;
  }
  auto again = parse_image_name(to_string(*name), "other.example");
  CLUSTER_CHECK(again && to_string(*again) == to_string(*name), "a full name means the same");
}

void read_manifest(std::string_view text) {
  if (const auto blobs = decode_manifest_blobs(text)) {
    for (const std::string& digest : *blobs)
      CLUSTER_CHECK(is_digest(digest), "a blob's name is safe in a path");
  }
  auto layers = decode_manifest(text);
  if (!layers) return;
  for (const LayerBlob& layer : *layers) {
    CLUSTER_CHECK(is_digest(layer.digest), "a layer's digest can be part of a path");
  }
}

void read_image_config(std::string_view text) {
  static_cast<void>(with_descriptor(text, "sha256:0", 1));
  const auto config = decode_image_config(text);
  if (!config) return;
  static_cast<void>(check_of_image(*config, {.enabled = true}));
  const auto paths = unmounted_volumes(config->volumes, {});
  const auto sent = parse_image_volumes(image_volumes_text(paths));
  CLUSTER_CHECK(sent && unmounted_volumes(*sent, {}) == paths, "masters and agents agree on paths");
}

void read_dockerfile(std::string_view text) {
  std::size_t end = 0;
  for (const DockerfileImage& image : images_in_dockerfile(text, {}, "")) {
    CLUSTER_CHECK(image.offset >= end, "the names can be replaced one by one");
    end = image.offset + image.size;
  }
  CLUSTER_CHECK(end <= text.size(), "the names are within the text");
}

template <class Reader>
void read_tar(std::string_view text) {
  std::size_t at = 0;
  Reader archive([&](char* to, std::size_t size) -> Result<std::size_t> {
    const std::size_t count = std::min(size, text.size() - at);
    text.copy(to, count, at);
    at += count;
    return count;
  });
  for (;;) {
    auto entry = archive.next();
    if (!entry || !*entry) return;
    for (const auto& path : {plain_path((*entry)->path), path_in_archive((*entry)->path)}) {
      if (!path) continue;
      CLUSTER_CHECK(("/" + *path + "/").find("/../") == std::string::npos, "a path leads down",
                    *path);
    }
    char buffer[300];
    for (;;) {
      if constexpr (requires { archive.skip_hole(); }) {
        if (!archive.skip_hole()) break;
      }
      auto count = archive.read(buffer, sizeof buffer);
      if (!count || *count == 0) break;
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view text(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0] % 8) {
    case 0: read_name(text); break;
    case 1: read_manifest(text); break;
    case 2: read_image_config(text); break;
    case 3:
      static_cast<void>(decode_skopeo_reply(text));
      static_cast<void>(accepts_every_image(text));
      break;
    case 4:
      read_tar<TarReader>(text);
      read_tar<PlainTarReader>(text);
      break;
    case 5: static_cast<void>(decode_challenge(text)); break;
    case 7: read_dockerfile(text); break;
    default:
      static_cast<void>(decode_registry_token(text));
      static_cast<void>(cluster::project_logins_in(text));
      static_cast<void>(merge_logins(text, text, {.host = "host", .path = "team/app"}));
      static_cast<void>(find_credentials(text, {.host = "host", .path = "team/app"}));
      break;
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  std::vector<std::string> corpus;
  auto add = [&](char kind, const std::string& text) { corpus.push_back(kind + text); };
  const std::string digest = "sha256:" + std::string(64, 'a');
  for (const char* name : {"alpine:3", "docker://[::1]:5000/a/b:c", "oci:/a:b", "x.y/z"}) {
    add(0, name);
  }
  add(0, "host:5000/team/app:1@" + digest);
  add(1, "{\"layers\":[{\"digest\":\"" + digest + "\",\"size\":12}]}");
  add(2,
      R"({"config":{"Entrypoint":["/a"],"Cmd":["b"],"Env":["A=b"],"User":"c","Volumes":{"/d":{}}}})");
  add(2, R"({"config":{"Healthcheck":{"Test":["CMD","a"],"Interval":9},"Labels":{"a":"b"}}})");
  add(3, R"({"success":true,"value":"x","pipeid":7,"error":""})");
  // An extended header, and a file to which it belongs.
  auto block = [](const std::string& name, const std::string& size, char type) {
    std::string head = name;
    head.resize(100);
    for (const char* number : {"0000644", "0000000", "0000000"}) {
      head += number;
      head += '\0';
    }
    head += size + '\0' + std::string("00000000000") + '\0' + std::string(8, ' ') + type;
    head.resize(512);
    unsigned sum = 0;
    for (char c : head) sum += static_cast<unsigned char>(c);
    for (std::size_t i = 0; i < 6; ++i) {
      head[148 + i] = static_cast<char>('0' + (sum >> (15 - 3 * i) & 7));
    }
    head[154] = '\0';
    return head;
  };
  std::string record = "14 path=a/../b\n";
  record.replace(0, 2, std::to_string(record.size()));
  record.resize(512);
  add(4, block("x", "00000000017", 'x') + record + block("file", "00000000005", '0') + "hello");
  record = "22 GNU.sparse.size=99\n27 GNU.sparse.map=7,2,50,3\n";
  record.resize(512);
  add(4, block("x", "00000000061", 'x') + record + block("file", "00000000005", '0') + record);
  add(5, "Bearer realm=\"https://a/token\",service=\"a\",scope=\"repository:b:pull\"");
  add(6, R"({"token":"x","auths":{"host/team":{"auth":"YTpi"}}})");
  add(7, "ARG A=b\nFROM ${A:-c} AS d\nCOPY --from=e \\\n f g\nRUN --mount=from=h <<E\nE\n");
  return corpus;
}
