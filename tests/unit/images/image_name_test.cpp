// Tests the names of images and the texts that describe them.
#include "api/images/image_name.hpp"
#include "api/images/image_codec.hpp"
#include "tests/unit/images/archives.hpp"

using namespace image_test;

TEST_CASE("image names mean what skopeo and docker mean by them", "[images][name]") {
  const std::string digest = "sha256:" + std::string(64, 'a');
  auto [text, registry, full] = GENERATE_COPY(table<std::string, std::string, std::string>({
      {"alpine", "docker.io", "docker://docker.io/library/alpine:latest"},
      {"alpine:3", "docker.io", "docker://docker.io/library/alpine:3"},
      {"team/app:3", "docker.io", "docker://docker.io/team/app:3"},
      {"app:3", "host:5000/team", "docker://host:5000/team/app:3"},
      {"localhost/app", "docker.io", "docker://localhost/app:latest"},
      {"docker://host.example:5000/a/b:c", "docker.io", "docker://host.example:5000/a/b:c"},
      {"[::1]:5000/a", "docker.io", "docker://[::1]:5000/a:latest"},
      {"alpine@" + digest, "docker.io", "docker://docker.io/library/alpine@" + digest},
      {"alpine:3@" + digest, "docker.io", "docker://docker.io/library/alpine@" + digest},
      {"oci:/images/a:v1", "docker.io", "oci:/images/a:v1"},
      {"docker-archive:/a.tar", "docker.io", "docker-archive:/a.tar"},
  }));
  auto name = parse_image_name(text, registry);
  REQUIRE(name);
  CHECK(to_string(*name) == full);
}

TEST_CASE("a bad image name is refused with what would be right", "[images][name]") {
  auto [text, reason] = GENERATE(table<std::string, std::string>({
      {"", "lower-case"},
      {"Alpine", "lower-case"},
      {"a//b", "lower-case"},
      {"../x", "registry"},
      {"alpine:", "tag"},
      {"alpine:a/b", "registry"},
      {"alpine@sha256:12", "64 digits"},
      {"ho st.x/a", "registry"},
      {"ftp://host/a", "unknown beginning"},
      {"oci:relative:v1", "path that begins with /"},
      {"docker-archive:image.tar", "path that begins with /"},
      {"oci:/a@sha256:0123", "has a digest, which only images of registries can have"},
      {"oci:/a\n", "control characters"},
      {std::string(2000, 'a'), "too long"},
  }));
  INFO(text);
  auto name = parse_image_name(text, "docker.io");
  REQUIRE_FALSE(name);
  CHECK(name.error().code == Errc::invalid_argument);
  CHECK(name.error().context.find(reason) != std::string::npos);
}

TEST_CASE("an image's configuration is read, and a damaged one refused", "[images][name]") {
  auto config = decode_image_config(
      R"({"config":{"Entrypoint":["/run"],"Cmd":["a","b"],"Env":["A=1=2","B="],"User":"app",)"
      R"("WorkingDir":"/srv","Volumes":{"/data":{}}}})");
  REQUIRE(config);
  CHECK(*config == ImageConfig{.entrypoint = {"/run"},
                               .command = {"a", "b"},
                               .environment = {{"A", "1=2"}, {"B", ""}},
                               .user = "app",
                               .directory = "/srv",
                               .volumes = {"/data"}});
  CHECK(decode_image_config("{}").value() == ImageConfig{});
  CHECK_FALSE(decode_image_config("[]"));
  CHECK_FALSE(decode_image_config(R"({"config":{"Cmd":"text"}})"));
  // The digest becomes a part of a path.
  CHECK_FALSE(decode_manifest(R"({"layers":[{"digest":"sha256:../../etc","size":1}]})"));
}
