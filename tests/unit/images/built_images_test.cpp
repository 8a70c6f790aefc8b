#include <filesystem>
#include <fstream>

#include "agentlib/images/built_images/image_replicas.hpp"
#include "tests/catch.hpp"
#include "tests/unit/agentlib/support.hpp"

namespace cluster::agentlib {
namespace {

// The agents are named by letters. Agent "a" begins with the image.
struct ReplicaWorld {
  ReplicaWorld() {
    for (const char name : ranks)
      stores[name] = std::make_shared<BlobStore>(folder.path() + "/" + name);
    layer = put(std::string(600'000, 'x'));
    image.digest = put(R"({"config":{"digest":")" + put("{}") + R"("},"layers":[{"digest":")" +
                       layer + "\"}]}");
    REQUIRE(stores['a']->keep(image));
  }

  std::string put(const std::string& data) {
    std::string digest = "sha256:" + sha256_hex(data);
    REQUIRE(stores['a']->serve(
        wire::PutImageBlob{.digest = digest, .data = Bytes(ByteView(data)), .is_last = true}));
    return digest;
  }

  ImageReplicas agent(char name) {
    const auto locate = [this](const wire::AdminBody&, const auto& respond) {
      if (ranks.empty()) return respond(Error{Errc::timed_out, "no leader"});
      wire::ImageLocation row{.is_used = is_used};
      for (const char one : ranks) row.agents.push_back({.id = AgentId(std::string(1, one))});
      respond(wire::AdminBody(wire::ImageLocations{.rows = {row}}));
    };
    const auto ask = [this](const auto& peer, const wire::AdminBody& request, const auto& respond) {
      respond(stores.at(peer->id.value().front())->serve(request));
    };
    return {.self = AgentId(std::string(1, name)),
            .store = stores.at(name),
            .ask_masters = locate,
            .ask_agent = ask};
  }

  // Lets one agent repair so many hours from now. Returns those that have the image.
  std::string repair(char name, int hours = 0) {
    agent(name).repair(BlobStore::Clock::now() + std::chrono::hours(hours), false, {});
    std::string holders;
    for (const auto& [one, store] : stores) {
      if (std::filesystem::exists(path_of_blob(store->directory(), layer))) holders += one;
    }
    return holders;
  }

  agent_test::TestDirectory folder;
  std::string ranks = "abcde";  // Empty: no master answers.
  bool is_used = true;
  std::map<char, std::shared_ptr<BlobStore>> stores;
  BuiltImageName image{.name = "web", .digest = ""};
  std::string layer;
};

}  // namespace

TEST_CASE("agents restore three replicas of an image, and remove only spare or unused ones",
          "[built]") {
  ReplicaWorld world;
  CHECK(world.repair('a') == "abc");
  world.ranks = "bcde";
  CHECK(world.repair('b', 1000) == "abcd");
  world.ranks = "abcde";
  CHECK(world.repair('d') == "abcd");
  CHECK(world.repair('d', 2) == "abc");

  world.is_used = false;
  CHECK(world.repair('a', 100) == "abc");
  CHECK(world.repair('a', 200) == "bc");
  world.ranks.clear();
  CHECK(world.repair('b', 200) == "bc");
}

TEST_CASE("a damaged replica does not spread, and is replaced", "[built]") {
  ReplicaWorld world;
  REQUIRE(world.repair('a') == "abc");
  std::ofstream(path_of_blob(world.stores['a']->directory(), world.layer)) << "damaged";
  CHECK(world.agent('e').fetch(world.image, {}));
  world.ranks = "adb";
  CHECK(world.repair('a') == "bce");
  CHECK(world.repair('b') == "abcde");
}

TEST_CASE("an interrupted transfer of an image continues where it stopped", "[built]") {
  ReplicaWorld world;
  bool is_cut = true;
  const auto push = [&] {
    return push_image(world.stores['a']->directory(), world.image,
                      [&](const wire::AdminBody& request) -> Result<wire::AdminBody> {
                        const auto* put = request.get_if<wire::PutImageBlob>();
                        if (is_cut && put != nullptr && put->offset > 0)
                          return Error{Errc::unreachable, "cut"};
                        return world.stores['b']->serve(request);
                      });
  };
  CHECK_FALSE(push());
  CHECK(world.stores['b']->list().empty());
  is_cut = false;
  CHECK(push().value() == 600'000 - (512U << 10));
  CHECK(push().value() == 0);
}

TEST_CASE("names of images and blobs cannot lead out of the store", "[built]") {
  ReplicaWorld world;
  BlobStore& store = *world.stores['a'];
  CHECK(store.serve(wire::ReadImageBlob{.digest = "sha256:../x"}).error().code ==
        Errc::invalid_argument);
  CHECK(store.serve(wire::PutImageBlob{.digest = "sha256:../x"}).error().code ==
        Errc::invalid_argument);
  CHECK(store.serve(wire::KeepImage{"cluster://../x@" + world.image.digest}).error().code ==
        Errc::invalid_argument);
}

}  // namespace cluster::agentlib
