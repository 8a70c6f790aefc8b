// Tests the image store with layouts, and with registries on loopback.
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>

#include <future>

#include "agentlib/container/ids.hpp"
#include "agentlib/images/image/image_cache.hpp"
#include "api/model/project_logins.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/subprocess.hpp"
#include "tests/unit/images/web_server.hpp"

using namespace image_test;

namespace {

namespace fs = std::filesystem;
using SystemClock = std::chrono::system_clock;

ImageCacheOptions cache_options(const TestDirectory& directory) {
  return {.directory = directory.path() + "/images",
          .host_paths = {directory.path()},
          .ids = image_ids()};
}

TestImage small_image(const std::string& text = "hello") {
  return make_image({gzip(tar_of({{.path = "etc/text", .contents = text}}))}, "\"Cmd\":[\"/run\"]");
}

std::string text_of(const Result<Image>& image) {
  INFO((image ? std::string() : image.error().message()));
  REQUIRE(image);
  return contents_of(image->layers.back() + "/etc/text");
}

std::size_t layers_in(const TestDirectory& directory) {
  std::error_code error;
  fs::directory_iterator all(directory.path() + "/images/layers", error);
  return static_cast<std::size_t>(std::distance(all, fs::directory_iterator()));
}

}  // namespace

TEST_CASE("an image is read from a layout, with its configuration and digest", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  const TestImage source =
      make_image({gzip(tar_of({{.path = "etc/text", .contents = "low"}})),
                  tar_of({{.path = "etc/text", .contents = "high"}})},
                 "\"Cmd\":[\"/run\"],\"User\":\"app\",\"StopSignal\":\"SIGINT\"");
  const std::string name = write_layout(source, directory.path() + "/layout");
  ImageCache cache(cache_options(directory), {});
  auto image = cache.get(name, {});
  CHECK(text_of(image) == "high");
  CHECK(image->digest == source.digest);
  CHECK(image->config == ImageConfig{.command = {"/run"},
                                     .user = "app",
                                     .stop_signal = "SIGINT",
                                     .architecture = architecture});
  REQUIRE(image->layers.size() == 2);
  CHECK(contents_of(image->layers.front() + "/etc/text") == "low");

  // A changed layout is read again.
  write_layout(small_image("new"), directory.path() + "/layout");
  CHECK(text_of(cache.get(name, {})) == "new");
  auto missing = cache.get("oci:" + directory.path() + "/layout:v9", {});
  REQUIRE_FALSE(missing);
  CHECK(missing.error().code == Errc::not_found);
}

TEST_CASE("an archive of docker save is an image", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  const std::string name =
      write_layout(make_image({tar_of({{.path = "etc/text", .contents = "hello"}})}, ""),
                   directory.path() + "/layout");
  const std::string archive = directory.path() + "/image.tar";
  REQUIRE(std::system(("skopeo --insecure-policy copy -q " + name + " docker-archive:" + archive +
                       ":test:v1")
                          .c_str()) == 0);
  ImageCache cache(cache_options(directory), {});
  CHECK(text_of(cache.get("docker-archive:" + archive, {})) == "hello");
}

TEST_CASE("many tasks that want an image at the same time share one download", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  PlayedRegistry registry(small_image());
  ImageCache cache(cache_options(directory), {});
  std::vector<std::thread> tasks;
  std::atomic<int> good{0};
  for (int i = 0; i < 20; ++i) {
    tasks.emplace_back([&] { good += cache.get(registry.name(), {}).has_value(); });
  }
  for (std::thread& task : tasks) task.join();
  CHECK(good == 20);
  CHECK(registry.blobs_sent == 1);
  CHECK(cache.pulls() == 1);
}

TEST_CASE("a registry is asked for the version of a tag, and counts a pull only for a new one",
          "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  const TestImage source = small_image();
  PlayedRegistry registry(source);
  auto options = cache_options(directory);
  options.tag_age_max = {};
  ImageCache cache(options, {});
  CHECK(text_of(cache.get(registry.name(), {})) == "hello");
  const int pulled = registry.manifests_sent;
  CHECK(pulled > 0);
  CHECK(text_of(cache.get(registry.name(), {})) == "hello");
  CHECK(registry.manifests_sent == pulled);

  // The same version by its digest needs no request at all.
  const int requests = registry.requests;
  const std::string exact = registry.name().substr(0, registry.name().rfind(':'));
  CHECK(text_of(cache.get(exact + "@" + source.digest, {})) == "hello");
  CHECK(registry.requests == requests);
}

TEST_CASE("a cached image has its health check while its registry is down", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  PlayedRegistry registry(make_image({gzip(tar_of({{.path = "check"}}))},
                                     R"("Healthcheck":{"Test":["CMD","/check"]})"));
  ImageCache cache(cache_options(directory), {});
  auto image = cache.get(registry.name(), {});
  REQUIRE(image);

  registry.is_broken = true;
  cache.add_health_check(registry.name(), *image, {}, {});

  CHECK(image->config.health_check.test == std::vector<std::string>{"CMD", "/check"});
}

TEST_CASE("layers that an earlier version has unpacked in another way are unpacked again",
          "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  const TestImage source = small_image();
  const std::string old =
      directory.path() + "/images/layers/" + source.layers[0].substr(7) + "/root";
  fs::create_directories(old + "/etc");
  std::ofstream(old + "/etc/text") << "wrong";
  ImageCache cache(cache_options(directory), {});
  CHECK(text_of(cache.get(write_layout(source, directory.path() + "/layout"), {})) == "hello");
  // A task of the earlier version may still use the old files.
  CHECK(cache.hold({old}) != nullptr);
}

TEST_CASE("an image that an earlier version has unpacked is used while the registry is silent",
          "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  const TestImage source = small_image();
  PlayedRegistry registry(source);
  auto options = cache_options(directory);
  options.tag_age_max = {};
  REQUIRE(ImageCache(options, {}).get(registry.name(), {}));
  // Earlier versions had other names for layers, and records with fewer fields.
  const std::string layers = options.directory + "/layers";
  const fs::path unpacked = fs::directory_iterator(layers)->path();
  fs::rename(unpacked, layers + "/" + source.layers[0].substr(7));
  const std::string record = options.directory + "/manifests/" + source.digest.substr(7);
  const std::string text = contents_of(record);
  std::string earlier;
  FieldReader fields(text);
  for (std::string_view key, value; fields.next(key, value);) {
    if (key != "directories") put_field(earlier, key, value);
  }
  std::ofstream(record, std::ios::binary) << earlier;

  registry.is_broken = true;
  ImageCache cache(options, {});
  fs::last_write_time(record, fs::file_time_type::clock::now() - options.age_max - 1h);
  cache.clean(SystemClock::now(), {});
  CHECK(text_of(cache.get(registry.name(), {})) == "hello");
  registry.is_broken = false;
  CHECK(text_of(cache.get(registry.name(), {})) == "hello");
  CHECK(layers_in(directory) == 2);
}

TEST_CASE("a cancelled pull ends although the registry does not answer, and can be repeated",
          "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  PlayedRegistry registry(small_image());
  registry.hangs = true;
  ImageCache cache(cache_options(directory), {});
  std::stop_source stop;
  std::atomic<bool> has_progress{false};
  std::vector<std::string> progress;
  const auto note = [&](const std::string& text) {
    progress.push_back(text);
    has_progress = true;
  };
  auto pull = std::async(std::launch::async, [&] {
    return cache.get(registry.name(), {.cancel = stop.get_token(), .on_progress = note});
  });
  CHECK(eventually([&] { return has_progress.load(); }));
  stop.request_stop();
  const auto image = pull.get();
  for (const std::string& text : progress) CHECK(text.find("pulling 127.0.0.1") == 0);
  REQUIRE_FALSE(image);
  CHECK(image.error().code == Errc::cancelled);
  registry.hangs = false;
  CHECK(text_of(cache.get(registry.name(), {})) == "hello");
}

TEST_CASE("errors name the image, the registry's answer and whose fault it is", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  PlayedRegistry registry(small_image());
  auto options = cache_options(directory);
  options.tag_age_max = {};
  ImageCache cache(options, {});
  std::string wrong = registry.name();
  wrong.back() = '7';
  auto missing = cache.get(wrong, {});
  REQUIRE_FALSE(missing);
  CHECK(missing.error().code == Errc::not_found);
  CHECK(missing.error().context.find("cannot pull the image " + wrong) == 0);
  CHECK(missing.error().context.find("manifest unknown") != std::string::npos);

  registry.is_broken = true;
  auto broken = cache.get(registry.name(), {});
  REQUIRE_FALSE(broken);
  CHECK(broken.error().code == Errc::unreachable);
  registry.is_broken = false;
  REQUIRE(cache.get(registry.name(), {}));
  // An image on this machine is used while the registry does not answer.
  registry.is_broken = true;
  CHECK(text_of(cache.get(registry.name(), {})) == "hello");
}

TEST_CASE("a malicious image is refused, and nothing of it stays", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  auto options = cache_options(directory);
  options.bytes_max = 1 << 20;
  ImageCache cache(options, {});
  // 64 MB of zeros in 64 kB.
  const std::string bomb =
      gzip(tar_of({{.path = "zeros", .contents = std::string(64 << 20, '\0')}}));
  REQUIRE(bomb.size() < 100'000);
  auto [layer, code] = GENERATE_COPY(table<std::string, Errc>({
      {bomb, Errc::too_large},
      {tar_of({{.path = "../../../escaped", .contents = "evil"}}), Errc::invalid_argument},
      {"no archive at all, but long enough to be one" + std::string(600, 'x'), Errc::corrupt},
      {gzip(tar_of({{.path = "x"}})).substr(0, 60), Errc::corrupt},
  }));
  auto image = cache.get(write_layout(make_image({layer}, ""), directory.path() + "/bad"), {});
  REQUIRE_FALSE(image);
  INFO(image.error().message());
  CHECK(image.error().code == code);
  CHECK(layers_in(directory) == 0);
  CHECK(fs::is_empty(directory.path() + "/images/partial"));
  CHECK_FALSE(fs::exists(directory.path() + "/escaped"));
}

TEST_CASE("a layer whose content does not have its digest is refused", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  const TestImage image = make_image({tar_of({{.path = "etc/text", .contents = "good"}})}, "");
  const std::string name = write_layout(image, directory.path() + "/layout");
  const std::string blob = directory.path() + "/layout/blobs/sha256/" + image.layers[0].substr(7);
  std::string data = contents_of(blob);
  data.replace(data.find("good"), 4, "evil");
  std::ofstream(blob, std::ios::binary) << data;
  ImageCache cache(cache_options(directory), {});
  CHECK_FALSE(cache.get(name, {}));
  CHECK(layers_in(directory) == 0);
}

TEST_CASE("cleaning removes old and unused images, but none that a task uses", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  auto options = cache_options(directory);
  auto cache = std::make_unique<ImageCache>(options, Logger());
  const std::string used = write_layout(small_image("used"), directory.path() + "/used");
  const std::string unused = write_layout(small_image("unused"), directory.path() + "/unused");
  auto held = cache->get(used, {});
  REQUIRE(cache->get(unused, {}));
  const auto now = SystemClock::now();
  cache->clean(now, {});
  CHECK(layers_in(directory) == 2);
  cache->clean(now, [&] { return layers_in(directory) < 2; });  // The disk is full.
  CHECK(layers_in(directory) == 1);
  REQUIRE(cache->get(unused, {}));
  cache->clean(now + options.age_max + 1h, {});
  CHECK(layers_in(directory) == 1);
  CHECK(text_of(held) == "used");

  // A restarted agent knows from the task's order what it uses.
  const std::vector<std::string> layers = held->layers;
  held = Error{};
  cache = std::make_unique<ImageCache>(options, Logger());
  auto again = cache->hold(layers);
  cache->clean(now + options.age_max + 1h, {});
  CHECK(layers_in(directory) == 1);
  again = nullptr;
  cache->clean(now + options.age_max + 1h, {});
  CHECK(layers_in(directory) == 0);
}

TEST_CASE("what a dead agent left half unpacked is never used", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  const TestImage image = small_image();
  const std::string name = write_layout(image, directory.path() + "/layout");
  const std::string left =
      directory.path() + "/images/partial/" + image.layers[0].substr(7) + ".1/root/etc";
  fs::create_directories(left);
  std::ofstream(left + "/text") << "hel";
  ImageCache cache(cache_options(directory), {});
  CHECK_FALSE(fs::exists(left));
  CHECK(text_of(cache.get(name, {})) == "hello");
}

namespace {

// A real registry with one account: alice, whose password is "secret".
class RealRegistry {
 public:
  RealRegistry() {
    // A free port; nobody else is likely to take it in the next moment.
    port_ = WebServer([](const WebRequest&) { return WebResponse{}; }).host();
    std::ofstream(directory_.path() + "/accounts")
        << "alice:$2y$04$5C6RviSI7a.tXfvmYcohH.F3GZXkBUEQJjD.odc6PF1wCabc59xDK\n";
    std::ofstream(directory_.path() + "/config.yml")
        << "version: 0.1\nlog:\n  level: error\n  accesslog:\n    disabled: true\n"
           "storage:\n  filesystem:\n    rootdirectory: "
        << directory_.path()
        << "/data\n"
           "http:\n  addr: "
        << port_
        << "\n"
           "auth:\n  htpasswd:\n    realm: test\n    path: "
        << directory_.path() << "/accounts\n";
    std::ofstream(auth_file()) << "{\"auths\":{\"" << port_
                               << "\":{\"auth\":\"YWxpY2U6c2VjcmV0\"}}}";
    auto started = Subprocess::start(
        {.arguments = {"docker-registry", "serve", directory_.path() + "/config.yml"}});
    if (started) process_ = *std::move(started);
  }
  explicit operator bool() const { return process_ != nullptr; }
  std::string auth_file() const { return directory_.path() + "/auth.json"; }
  const std::string& host() const { return port_; }
  bool push(const std::string& image, const std::string& to) const {
    const std::string command =
        "skopeo --insecure-policy copy -q --dest-tls-verify=false "
        "--dest-authfile " +
        auth_file() + " " + image + " docker://" + port_ + "/" + to + " 2>/dev/null";
    return eventually([&] { return std::system(command.c_str()) == 0; });
  }

 private:
  TestDirectory directory_;
  std::string port_;
  std::unique_ptr<Subprocess> process_;
};

}  // namespace

TEST_CASE("a registry's images are pulled by tag and by digest, with credentials",
          "[images][registry]") {
  if (!has_skopeo()) return;
  RealRegistry registry;
  if (!registry) {
    MARK_SKIPPED("docker-registry is not installed");
    return;
  }
  TestDirectory directory;
  const TestImage first = small_image("first");
  REQUIRE(registry.push(write_layout(first, directory.path() + "/first"), "team/app:1"));
  auto options = cache_options(directory);
  {
    ImageCache stranger(options, {});
    auto refused = stranger.get(registry.host() + "/team/app:1", {});
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == Errc::permission);
    CHECK(refused.error().context.find("--registry-auth") != std::string::npos);
  }
  options.auth_file = registry.auth_file();
  options.registry = registry.host() + "/team";
  options.tag_age_max = {};
  ImageCache cache(options, {});
  CHECK(text_of(cache.get("app:1", {})) == "first");

  REQUIRE(registry.push(write_layout(small_image("second"), directory.path() + "/second"),
                        "team/app:1"));
  CHECK(text_of(cache.get("app:1", {})) == "second");
  CHECK(text_of(cache.get("app:1@" + first.digest, {})) == "first");
  auto unknown = cache.get("app@sha256:" + std::string(64, '0'), {});
  REQUIRE_FALSE(unknown);
  CHECK(unknown.error().code == Errc::not_found);
}

TEST_CASE("an image that a project's login has pulled is cached for that project alone",
          "[images][registry]") {
  if (!has_skopeo()) return;
  RealRegistry registry;
  if (!registry) {
    MARK_SKIPPED("docker-registry is not installed");
    return;
  }
  TestDirectory directory;
  const TestImage source = small_image();
  REQUIRE(registry.push(write_layout(source, directory.path() + "/layout"), "team/app:1"));
  const std::string name = registry.host() + "/team/app:1";
  const std::string right = contents_of(registry.auth_file());
  const std::string wrong = R"({"auths":{")" + registry.host() + R"(":{"auth":"YTpi"}}})";
  const auto logins = cluster::with_project_logins;
  auto options = cache_options(directory);
  options.cached_on_auth_error = true;
  ImageCache cache(options, {});

  const auto image = cache.get(name, {}, logins(wrong, {"blog~1", right}));

  CHECK(text_of(image) == "hello");
  for (const std::string& other : {std::string(), logins("", {"blog~2", wrong})}) {
    CHECK_FALSE(cache.get(name, {}, other));
    CHECK_FALSE(cache.get(name + "@" + source.digest, {}, other));
    CHECK_FALSE(cache.get("oci:/none@" + source.digest, {}, other));
    CHECK_FALSE(cache.inspect(name + "@" + source.digest, {}, other));
  }
  CHECK(cache.problems().empty());
  cache.clean(SystemClock::now() + 2 * options.age_max, [] { return true; });
  const std::string expired = logins("", {"blog~1", wrong});
  CHECK(text_of(cache.get(name, {}, expired)) == "hello");
  CHECK(cache.digest_in_use(name, image->layers, expired).value() == source.digest);
  CHECK(text_of(cache.get(name, {}, logins(right, {"shop~3", "{}"}))) == "hello");
}

TEST_CASE("what the cluster's logins have pulled is closed to teams, except for their repositories",
          "[images][cache]") {
  if (!has_skopeo()) return;
  RealRegistry registry;
  if (!registry) {
    MARK_SKIPPED("docker-registry is not installed");
    return;
  }
  TestDirectory directory;
  const TestImage source = small_image();
  REQUIRE(registry.push(write_layout(source, directory.path() + "/layout"), "team/app:1"));
  const std::string name = registry.host() + "/team/app:1";
  const std::string right = contents_of(registry.auth_file());
  const auto of_team = [&](const std::string& shared, bool has_logins = true) {
    return cluster::with_project_logins(
        has_logins ? right : "",
        {.is_of_team = true, .shared_images = {shared}, .cluster_has_logins = has_logins});
  };
  auto options = cache_options(directory);
  options.cached_on_auth_error = true;
  ImageCache cache(options, {});
  REQUIRE(text_of(cache.get(name, {}, right)) == "hello");

  std::string refused = of_team(registry.host() + "/team/other:1");
  SECTION("while the secret exists") {}
  SECTION("after its removal") { refused = of_team("", false); }
  SECTION("in the cache of release 1.1") {
    REQUIRE(std::filesystem::remove_all(options.directory + "/access") > 1);
  }

  CHECK_FALSE(cache.get(name, {}, refused));
  CHECK_FALSE(cache.get(name + "@" + source.digest, {}, refused));
  CHECK_FALSE(cache.get("oci:/none@" + source.digest, {}, refused));
  CHECK_FALSE(cache.inspect(name + "@" + source.digest, {}, refused));
  CHECK(text_of(cache.get(name, {}, of_team(registry.host() + "/team/app:0"))) == "hello");
}

TEST_CASE("a registry that hangs delays a cached image only briefly", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  const TestImage source = small_image();
  PlayedRegistry registry(source);
  auto options = cache_options(directory);
  REQUIRE(ImageCache(options, {}).get(registry.name() + "@" + source.digest, {}));
  options.silence_max = options.cached_silence_max = options.resolve_time_max = 200ms;
  ImageCache cache(options, {});
  registry.is_silent = true;

  CHECK(text_of(cache.get(registry.name(), {})) == "hello");
  CHECK_THAT(cache.problems().at(0), Catch::Contains("does not answer"));
  CHECK_FALSE(cache.resolve(registry.name(), {}));
  const auto other = cache.get(registry.name() + "2", {});
  REQUIRE_FALSE(other);
  CHECK(other.error().code == Errc::unreachable);
}

TEST_CASE("a layer is requested again when its connection closes early", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  PlayedRegistry registry(small_image());
  registry.layers_to_cut = 2;
  ImageCache cache(cache_options(directory), {});
  CHECK(text_of(cache.get(registry.name(), {})) == "hello");
  CHECK(cache.problems().empty());
}

TEST_CASE("a pull ends when a layer never arrives", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  PlayedRegistry registry(small_image());
  registry.hangs = true;
  auto options = cache_options(directory);
  options.silence_max = 1s;
  const auto image = ImageCache(options, {}).get(registry.name(), {});
  REQUIRE_FALSE(image);
  CHECK_THAT(image.error().context, Catch::Contains("has not answered for 1s"));
}

TEST_CASE("the operator chooses whether rejected credentials stop a cached image",
          "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  PlayedRegistry registry(small_image());
  auto options = cache_options(directory);
  options.tag_age_max = {};
  options.cached_on_auth_error = GENERATE(false, true);
  ImageCache cache(options, {});
  REQUIRE(cache.get(registry.name(), {}));
  registry.rejects = true;
  CHECK(cache.get(registry.name(), {}).has_value() == options.cached_on_auth_error);
  CHECK_THAT(cache.problems().at(0), Catch::Contains("rejects the agent's credentials"));
  registry.rejects = false;
  CHECK(cache.get(registry.name(), {}));
  CHECK(cache.problems().empty());
}

TEST_CASE("a secret for another registry does not hide a malformed file of logins",
          "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  PlayedRegistry registry(small_image());
  auto options = cache_options(directory);
  options.tag_age_max = {};
  options.auth_file = directory.path() + "/auth.json";
  const std::string content = GENERATE("", R"({"auths":{)", "[]");
  CAPTURE(content);
  std::ofstream(options.auth_file) << content;
  const auto secret_for = [](const std::string& host) {
    return R"({"auths":{")" + host + R"(":{"auth":"YTox"}}})";
  };
  const std::string name = registry.name();
  ImageCache cache(options, {});

  const auto image = cache.get(name, {}, secret_for("other"));

  REQUIRE_FALSE(image);
  CHECK_THAT(image.error().context, Catch::Contains(options.auth_file));
  // The file does not matter if the secret has the login, or if the cached image is current.
  CHECK(text_of(cache.get(name, {}, secret_for(name.substr(0, name.find('/'))))) == "hello");
  CHECK(text_of(cache.get(name, {}, secret_for("other"))) == "hello");
}

TEST_CASE("a pull that lacks space removes unused images", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  auto options = cache_options(directory);
  options.is_full = [&] { return layers_in(directory) >= 2; };
  ImageCache cache(options, {});
  const auto used = cache.get(write_layout(small_image("used"), directory.path() + "/a"), {});
  REQUIRE(cache.get(write_layout(small_image("unused"), directory.path() + "/b"), {}));
  CHECK(
      cache.get(write_layout(small_image(std::string(9 << 20, 'x')), directory.path() + "/c"), {}));
  CHECK(text_of(used) == "used");
  CHECK(layers_in(directory) == 2);
}

TEST_CASE("a pinned local image is never replaced by other content", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  ImageCache cache(cache_options(directory), {});
  const std::string name = write_layout(small_image(), directory.path() + "/layout");
  const std::string pinned = name + "@" + cache.resolve(name, {}).value();
  CHECK(text_of(cache.get(pinned, {})) == "hello");
  write_layout(small_image("new"), directory.path() + "/layout");
  CHECK(text_of(cache.get(pinned, {})) == "hello");
  cache.clean(SystemClock::now(), [] { return false; });
  const auto lost = cache.get(pinned, {});
  REQUIRE_FALSE(lost);
  CHECK_THAT(lost.error().context, Catch::Contains("deploy the service again"));
}

TEST_CASE("skopeo finds the digest that a registry publishes", "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  const TestImage source = small_image();
  PlayedRegistry registry(source);
  const ImageName name = parse_image_name(registry.name(), "").value();
  CHECK(inspect_digest({.directory = directory.path(), .auth_file = {}, .may_lack_tls = true}, name,
                       {})
            .value() == source.digest);
}

TEST_CASE("a layer may end without padding if its digest matches and its files are whole",
          "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  ImageCache cache(cache_options(directory), {});
  const std::string whole = tar_of({{.path = "etc/text", .contents = "hello"}});
  const auto get = [&](const TestImage& image, const char* name) {
    return cache.get(write_layout(image, directory.path() + name), {});
  };
  TestImage truncated = make_image({whole}, "");
  truncated.blobs[digest_of(whole)].resize(517);

  CHECK(text_of(get(make_image({gzip(whole.substr(0, 517))}, ""), "/unpadded")) == "hello");
  CHECK_FALSE(get(make_image({gzip(whole.substr(0, 516))}, ""), "/incomplete"));
  CHECK_FALSE(get(truncated, "/truncated"));
}

TEST_CASE("a pull fails if a layer has another size than announced or is unreadable",
          "[images][cache]") {
  if (!has_skopeo()) return;
  TestDirectory directory;
  auto options = cache_options(directory);
  const auto problem_with = [&](const std::string& name) {
    const auto pulled = ImageCache(options, {}).get(name, {});
    CHECK(layers_in(directory) == 0);
    return pulled ? std::string() : pulled.error().context;
  };
  const std::string layout = directory.path() + "/layout";
  TestImage image = small_image();
  std::string& blob = image.blobs[image.layers[0]];

  blob += std::string(1 << 20, 'x');
  CHECK(problem_with(write_layout(image, layout)) != "");

  blob.resize(20);
  const std::string name = write_layout(image, layout);
  CHECK(problem_with(name).find("has only 20 of") != std::string::npos);
  CHECK(problem_with(PlayedRegistry(image).name()).find("has only 20 of") != std::string::npos);

  // A directory has a size, and reading it fails as on a damaged disk.
  const std::string path = layout + "/blobs/sha256/" + image.layers[0].substr(7);
  fs::remove(path);
  for (char c = 'a'; c <= 'z'; ++c) fs::create_directories(path + "/" + std::string(40, c));
  options.silence_max = 300ms;
  CHECK(problem_with(name).find("copy the image again") != std::string::npos);
}
