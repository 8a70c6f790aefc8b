// Tests how an agent bounds the unused images of a team.
#include "agentlib/images/built_images/image_uploads.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "tests/catch.hpp"
#include "tests/unit/agentlib/support.hpp"

namespace cluster::agentlib {
namespace {

// Each letter of an image's name is a layer. A team has room for two layers.
struct ImageUploadWorld {
  ImageUploadWorld() { restart(); }

  void restart() {
    const auto locate = [this](const wire::AdminBody& request, const auto& respond) {
      if (!has_leader) return respond(Error{Errc::timed_out, "no leader"});
      wire::ImageLocations found;
      for (const std::string& image : request.get<wire::LocateImages>().images)
        found.rows.push_back({.is_used = used.contains(parse_built_image(image).value().name)});
      respond(wire::AdminBody(found));
    };
    store = std::make_shared<BlobStore>(folder.path() + "/agent");
    uploads = std::make_unique<ImageUploads>(std::make_shared<ImageReplicas>(ImageReplicas{
        .self = AgentId("a"), .store = store, .ask_masters = locate, .ask_agent = {}}));
  }

  std::string put(const std::string& data) {
    std::string digest = "sha256:" + sha256_hex(data);
    REQUIRE(source.serve(
        wire::PutImageBlob{.digest = digest, .data = Bytes(ByteView(data)), .is_last = true}));
    return digest;
  }

  Result<std::uint64_t> build(const std::string& name, const std::string& team = "shop") {
    std::string manifest = R"({"config":{"digest":")" + put("{}") + R"("},"layers":[)";
    for (const char letter : name) {
      digests[letter] = put(std::string(10'000, letter));
      manifest += R"({"digest":")" + digests[letter] + "\"},";
    }
    manifest.back() = ']';
    return push_image(source.directory(), {name, put(manifest + "}")},
                      [&](const wire::AdminBody& request) {
                        return uploads->serve(request, {team, 25'000}, {});
                      });
  }

  std::string layers() const {
    std::string stored;
    for (const auto& [letter, digest] : digests) {
      if (store->size_of(digest) > 0) stored += letter;
    }
    return stored;
  }

  agent_test::TestDirectory folder;
  BlobStore source{folder.path() + "/client"};
  std::shared_ptr<BlobStore> store;
  std::unique_ptr<ImageUploads> uploads;
  std::map<char, std::string> digests;
  std::set<std::string> used;
  bool has_leader = true;
};

}  // namespace

TEST_CASE("a build replaces its team's unused images, and keeps their shared layers", "[built]") {
  ImageUploadWorld world;
  for (const char* name : {"ab", "ac", "ad", "ef"}) {
    REQUIRE(world.build(name));
    CHECK(world.layers() == name);
    world.restart();
  }
}

TEST_CASE("a build removes no image that is used, or that others have built", "[built]") {
  ImageUploadWorld world;
  world.used = {"ab"};
  REQUIRE(world.build("cd", "blog"));
  REQUIRE(world.build("ef", ""));
  for (const char* name : {"ab", "cd", "ef", "gh", "ij"}) REQUIRE(world.build(name));
  CHECK(world.layers() == "abcdefij");

  world.has_leader = false;
  CHECK(world.build("kl").error().code == Errc::timed_out);
  CHECK(world.layers() == "abcdefij");
}

TEST_CASE("an agent refuses an image above the limit, and takes the next one", "[built]") {
  ImageUploadWorld world;
  CHECK(world.build("abc").error().code == Errc::permission);
  CHECK(world.layers().empty());
  CHECK(world.build("de"));
}

TEST_CASE("a refusal is not taken for an image allowance", "[built]") {
  ImageAllowance allowance;
  for (const char* text : {"7 shop", "\n", "\n7", "\n7 ", "\n-7 shop", "\n7shop"})
    CHECK_FALSE(decode_image_allowance(text, allowance));
  CHECK(decode_image_allowance("", allowance));
  CHECK(allowance.team.empty());
}

}  // namespace cluster::agentlib
