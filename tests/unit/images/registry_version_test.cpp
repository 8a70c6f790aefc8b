// Tests the question which version a tag has, with registries on loopback.
#include "agentlib/images/image/registry_version.hpp"

#include "api/images/image_codec.hpp"
#include "tests/unit/images/web_server.hpp"

using namespace image_test;

namespace {

const std::string some_digest = "sha256:" + std::string(64, 'a');

ImageName name_at(const WebServer& server) {
  return {.transport = "docker", .host = server.host(), .path = "team/app", .tag = "1"};
}

bool has_header(const WebRequest& request, const std::string& header) {
  return request.headers.find(header) != std::string::npos;
}

}  // namespace

TEST_CASE("a registry that wants a token gets one, with the credentials for its images",
          "[images][registry]") {
  TestDirectory directory;
  std::string host;
  std::atomic<int> downloads{0};
  WebServer server([&](const WebRequest& request) -> WebResponse {
    if (request.path.starts_with("/token?")) {
      // "alice:secret", in lower case like all headers here.
      const bool is_right = has_header(request, "authorization: basic ywxpy2u6c2vjcmv0") &&
                            request.path.find("service=our-registry") != std::string::npos &&
                            request.path.find("&scope=repository%3") != std::string::npos;
      return is_right ? WebResponse{.body = R"({"token":"t0ken"})"} : WebResponse{.status = 403};
    }
    if (request.method != "HEAD") downloads += 1;
    if (!has_header(request, "authorization: bearer t0ken")) {
      return {
          .status = 401,
          .headers = "WWW-Authenticate: Bearer realm=\"http://" + host +
                     "/token\",service=\"our-registry\",scope=\"repository:team/app:pull\"\r\n"};
    }
    return {.headers = "Docker-Content-Digest: " + some_digest + "\r\n"};
  });
  host = server.host();
  const std::string file = directory.path() + "/auth.json";
  std::ofstream(file) << R"({"auths":{")" << host << R"(/team":{"auth":"YWxpY2U6c2VjcmV0"}}})";
  const RegistryAccess access{.auth_file = file, .may_lack_tls = true};
  CHECK(ask_version(name_at(server), access, {}) == some_digest);
  CHECK(ask_version(name_at(server), {.may_lack_tls = true}, {}).empty());
  CHECK(ask_version(name_at(server), {.auth_file = file}, {}).empty());  // It needs TLS.
  CHECK(downloads == 0);
}

TEST_CASE("without a clear answer the version is not known", "[images][registry]") {
  const auto [status, headers] = GENERATE(table<int, std::string>(
      {{200, ""}, {200, "Docker-Content-Digest: latest\r\n"}, {404, ""}, {401, ""}, {503, ""}}));
  WebServer server([status = status, headers = headers](const WebRequest&) {
    return WebResponse{.status = status, .headers = headers};
  });
  CHECK(ask_version(name_at(server), {.may_lack_tls = true}, {}).empty());
  ImageName exact = name_at(server);
  exact.digest = some_digest;
  CHECK(ask_version(exact, {.may_lack_tls = true}, {}).empty());
}

TEST_CASE("credentials are those of the nearest part of a registry", "[images][registry]") {
  const std::string file =
      R"({"auths":{"host":{"auth":"YTox"},"host/team":{"auth":"Yjox"},
                   "https://index.docker.io/v1/":{"auth":"Yzox"}}})";
  CHECK(find_credentials(file, {.host = "host", .path = "team/app"}) == "b:1");
  CHECK(find_credentials(file, {.host = "host", .path = "other/app"}) == "a:1");
  CHECK(find_credentials(file, {.host = "docker.io", .path = "library/app"}) == "c:1");
  for (const std::string alias : {"index.docker.io", "registry-1.docker.io"}) {
    const std::string own = R"({"auths":{")" + alias + R"(":{"auth":"YTox"}}})";
    CHECK(find_credentials(own, {.host = alias, .path = "team/app"}) == "a:1");
  }
  CHECK(find_credentials(file, {.host = "elsewhere", .path = "app"}).empty());
  CHECK(find_credentials("{", {.host = "host", .path = "app"}).empty());
}

TEST_CASE("a pull gets all logins of the secret, but none of its helpers", "[images][registry]") {
  const ImageName image{.host = "host", .path = "team/app"};
  const std::string secret = R"({"credHelpers":{"other":"untrusted"},"auths":{
      "https://host/v2/":{"auth":"YTox"},"mirror":{"auth":"Yjox","identitytoken":"refresh"}}})";
  const std::string own = R"({"credHelpers":{"host":"replaced","cloud":"ecr-login"},
      "auths":{"host/team":{"auth":"Yzox"},"third":{"auth":"Yzox"}}})";
  const std::string file = merge_logins(secret, own, image);
  CHECK(find_credentials(file, image) == "a:1");
  CHECK(find_credentials(file, {.host = "mirror", .path = "app"}) == "b:1");
  CHECK(find_credentials(file, {.host = "third", .path = "app"}) == "c:1");
  CHECK_THAT(file, Catch::Contains("refresh") && Catch::Contains("ecr-login"));
  CHECK_THAT(file, !Catch::Contains("untrusted") && !Catch::Contains("replaced"));
}
