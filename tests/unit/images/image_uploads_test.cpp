// Tests how an agent bounds the unused images of a team.
#include "agentlib/images/built_images/image_uploads.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <set>
#include <string>

#include "agentlib/images/built_images/image_service.hpp"
#include "api/images/image_layout.hpp"
#include "cluster/runtime.hpp"
#include "tests/catch.hpp"
#include "tests/unit/agentlib/support.hpp"

namespace cluster::agentlib {
namespace {

// Each letter of an image's name is a layer. A team has room for two layers.
struct ImageUploadWorld {
  ImageUploadWorld() { restart(); }

  void restart() {
    const auto locate = [this](const wire::AdminBody& request, const auto& respond) {
      on_request();
      if (!has_leader) return respond(Error{Errc::timed_out, "no leader"});
      wire::ImageLocations found;
      for (const std::string& image : request.get<wire::LocateImages>().images)
        found.rows.push_back({.is_used = used.contains(parse_built_image(image).value().name),
                              .agents = {{.id = AgentId("b")}}});
      on_located();
      respond(wire::AdminBody(found));
    };
    const auto ask = [this](const auto&, const wire::AdminBody&, const auto& respond) {
      on_request();
      respond(wire::AdminBody(wire::Done{}));
    };
    store = std::make_shared<BlobStore>(folder.path() + "/agent");
    replicas = std::make_shared<ImageReplicas>(ImageReplicas{
        .self = AgentId("a"), .store = store, .ask_masters = locate, .ask_agent = ask});
    uploads = std::make_unique<ImageUploads>(replicas);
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
                      [&](const wire::AdminBody& request) -> Result<wire::AdminBody> {
                        if (is_cut()) return Error{Errc::unreachable, "cut"};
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

  // Unlike `keep`, this does not count as a use.
  bool has(const std::string& name) const {
    for (const BlobStore::Stored& one : store->list()) {
      if (one.image.name != name) continue;
      const auto blobs = blobs_of_image(store->directory(), one.image.digest);
      return blobs && std::ranges::all_of(*blobs, [&](const std::string& blob) {
               return store->size_of(blob) > 0;
             });
    }
    return false;
  }

  void repair_after(std::chrono::hours pause, bool is_disk_low) const {
    for (const auto& file : std::filesystem::recursive_directory_iterator(store->directory())) {
      if (!file.is_symlink())
        std::filesystem::last_write_time(file, file.last_write_time() - pause);
    }
    replicas->repair(BlobStore::Clock::now(), is_disk_low, {});
  }

  agent_test::TestDirectory folder;
  BlobStore source{folder.path() + "/client"};
  std::shared_ptr<BlobStore> store;
  std::shared_ptr<ImageReplicas> replicas;
  std::unique_ptr<ImageUploads> uploads;
  std::map<char, std::string> digests;
  std::set<std::string> used;
  bool has_leader = true;
  std::function<void()> on_request = [] {};  // The agent waits for the leader or another agent.
  std::function<void()> on_located = [] {};  // The leader's response is on its way.
  std::function<bool()> is_cut = [] { return false; };  // True: a client's request is lost.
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

TEST_CASE("an image stays if a job names it while the agent counts", "[built]") {
  ImageUploadWorld world;
  REQUIRE(world.build("ab"));
  world.on_located = [&] { world.used = {"ab"}; };

  REQUIRE(world.build("cd"));

  CHECK(world.has("ab"));
}

TEST_CASE("a team's uploads that wait for the leader do not delay another team", "[built]") {
  ImageUploadWorld world;
  REQUIRE(world.build("ab"));  // The agent asks about this image.
  std::promise<void> asked;
  std::promise<void> released;
  std::promise<bool> stored;
  std::once_flag first;
  world.on_request = [&] {
    std::call_once(first, [&] {
      asked.set_value();
      released.get_future().wait();
    });
  };
  const wire::PutImageBlob part{.digest = world.put("x"), .data = Bytes("x"), .is_last = true};
  Runtime threads = Runtime::threads({.security = Insecure{}});
  std::optional<ImageService> service;
  runtime::run_on_node(threads.host(), [&] {
    service.emplace(threads.host(), world.replicas);
    for (int i = 0; i < 200; ++i) service->serve_upload(part, {"shop", 0}, [](const auto&) {});
  });
  asked.get_future().wait();

  auto result = stored.get_future();
  runtime::run_on_node(threads.host(), [&] {
    service->serve_upload(part, {"blog", 1}, [&](const auto& response) {
      stored.set_value(static_cast<bool>(response));
    });
  });

  CHECK(result.wait_for(std::chrono::seconds(30)) == std::future_status::ready);
  released.set_value();
  CHECK(result.get());
  runtime::run_on_node(threads.host(), [&] { service.reset(); });
}

TEST_CASE("under random faults an agent removes all unused images, and no other", "[built]") {
  const auto seed = GENERATE(range(1U, 11U));
  CAPTURE(seed);
  std::mt19937 random(seed);
  const auto one_in = [&](unsigned count) { return random() % count == 0; };
  ImageUploadWorld world;
  const auto use_some = [&](bool starts_here) {
    auto all = world.store->list();
    std::ranges::sort(all, {}, [](const BlobStore::Stored& one) { return one.image.name; });
    for (const BlobStore::Stored& one : all) {
      if (!one_in(8)) continue;
      world.used.insert(one.image.name);
      if (starts_here) REQUIRE(world.store->keep(one.image));
    }
  };
  world.on_request = [&] {
    world.has_leader = !one_in(6);
    use_some(false);
  };
  world.on_located = [&] { use_some(true); };
  world.is_cut = [&] { return one_in(30); };

  int built = 0;
  for (int step = 0; step < 60; ++step) {
    CAPTURE(step);
    std::erase_if(world.used, [&](const std::string&) { return one_in(3); });
    if (one_in(5)) world.restart();
    const std::string name{"abcd"[random() % 4], "efgh"[random() % 4]};
    if (one_in(5)) {
      const bool is_disk_low = one_in(2);
      world.repair_after(std::chrono::hours(random() % 300), is_disk_low);
    } else if (world.build(name, one_in(3) ? "blog" : "shop")) {
      ++built;
      REQUIRE(world.has(name));
    }
    for (const std::string& image : world.used) {
      CAPTURE(image);
      REQUIRE(world.has(image));
    }
  }
  CHECK(built >= 10);

  world.on_request = world.on_located = [] {};
  world.has_leader = true;
  world.used.clear();
  world.repair_after(std::chrono::days(8), false);
  CHECK(world.store->list().empty());
  CHECK(world.layers().empty());
}

TEST_CASE("an agent refuses an image above the limit, and takes the next one", "[built]") {
  ImageUploadWorld world;
  CHECK(world.build("abc").error().code == Errc::permission);
  CHECK(world.layers().empty());
  CHECK(world.build("de"));
}

}  // namespace cluster::agentlib
