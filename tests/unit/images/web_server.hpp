// A registry of images on loopback that a test controls.
#pragma once

#include <algorithm>
#include <atomic>
#include <string>

#include "tests/unit/images/archives.hpp"
#include "tests/web_server.hpp"

namespace image_test {

using cluster::test::WebRequest;
using cluster::test::WebResponse;
using cluster::test::WebServer;

// Answers like a registry that has `image` as "test:v1", and counts how often blobs are sent.
class PlayedRegistry {
 public:
  explicit PlayedRegistry(TestImage image)
      : image_(std::move(image)),
        server_([this](const WebRequest& request) { return answer(request); }) {}

  std::string name() const { return server_.host() + "/test:v1"; }
  std::atomic<int> blobs_sent{0};
  std::atomic<bool> hangs{false};      // Blobs never arrive.
  std::atomic<bool> is_broken{false};  // Answers everything with an error of its own.
  std::atomic<bool> is_silent{false};  // Accepts connections and answers nothing.
  std::atomic<bool> rejects{false};    // Accepts no credentials.
  std::atomic<int> layers_to_cut{0};   // Their connections close early.
  std::atomic<int> requests{0};
  std::atomic<int> manifests_sent{0};  // Docker Hub counts these.

 private:
  WebResponse answer(const WebRequest& request) {
    requests += 1;
    if (is_silent) return server_.never();
    if (rejects) {
      return {.status = 401,
              .body = R"({"errors":[{"code":"UNAUTHORIZED","message":"authentication required"}]})",
              .headers = "Content-Type: application/json\r\n"};
    }
    if (is_broken) return {.status = 503};
    if (request.path == "/v2/") return {.body = "{}"};
    const std::string last = request.path.substr(request.path.rfind('/') + 1);
    if (request.path.find("/manifests/") != std::string::npos) {
      if (last != "v1" && last != image_.digest) {
        return {
            .status = 404,
            .body =
                "{\"errors\":[{\"code\":\"MANIFEST_UNKNOWN\",\"message\":\"manifest unknown\"}]}",
            .headers = "Content-Type: application/json\r\n"};
      }
      if (request.method == "GET") manifests_sent += 1;
      return {.body = image_.manifest,
              .headers =
                  "Content-Type: application/vnd.oci.image.manifest.v1+json\r\n"
                  "Docker-Content-Digest: " +
                  image_.digest + "\r\n"};
    }
    const auto blob = image_.blobs.find(last);
    if (blob == image_.blobs.end()) return {.status = 404};
    const bool is_layer =
        std::find(image_.layers.begin(), image_.layers.end(), last) != image_.layers.end();
    if (is_layer && hangs) return server_.never();
    if (is_layer) blobs_sent += 1;
    if (is_layer && layers_to_cut-- > 0)
      return {.body = blob->second.substr(0, 40), .missing = blob->second.size() - 40};
    return {.body = blob->second, .headers = "Content-Type: application/octet-stream\r\n"};
  }

  const TestImage image_;
  WebServer server_;  // The last member, because it uses the others.
};

}  // namespace image_test
