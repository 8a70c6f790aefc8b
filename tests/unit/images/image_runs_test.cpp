// Tests that images run as with Docker: what their authors declare, and what their files are like.
#include <signal.h>
#include <sys/stat.h>
#include <algorithm>

#include "tests/unit/images/launcher_world.hpp"

using namespace image_test;

namespace fs = std::filesystem;

namespace {

constexpr const char* with_path = "\"Env\":[\"PATH=/bin\"]";

// Runs one task of an image with busybox, one further layer and this configuration.
struct RunImage {
  PreparingWorld world;
  std::string name;
  bool can_run = false;

  explicit RunImage(const std::vector<TarFile>& files, const std::string& config = with_path) {
    auto busybox = busybox_layer();
    can_run = busybox && world.has_images();
    if (!can_run) return;
    name = write_layout(make_image({*busybox, tar_of(files)}, config), world.path() + "/layout");
    world.open();
  }
  std::string output_of(const TaskSpec& spec) {
    world.launch(spec);
    const TaskEnd end = world.await_end(spec.id.value());
    const std::string code = end.exit ? std::to_string(end.exit->code) : end.reason;
    return world.output(spec.id.value()) + world.output(spec.id.value(), "stderr") + end.message +
           code;
  }
};

// Writes "32" and exits with the error of keyctl(2), which every filter refuses. For 32-bit x86.
std::string small_program() {
  constexpr std::string_view hex =
      "7f454c460101010000000000000000000200030001000000548004083400000000000000000000003400200001"
      "000000000000000100000000000000008004080080040888000000880000000500000000100000b804000000bb"
      "01000000b985800408ba03000000cd80b82001000031dbb9fdffffff31d2cd80f7d889c3b801000000cd803332"
      "0a";
  std::string program;
  for (std::size_t i = 0; i < hex.size(); i += 2) {
    program += static_cast<char>(std::stoi(std::string(hex.substr(i, 2)), nullptr, 16));
  }
  return program;
}

}  // namespace

TEST_CASE("a user above 65535 owns its files, and needs no account", "[images][docker]") {
  RunImage image({{.path = "data", .type = '5', .mode = 0700, .user = 100000},
                  {.path = "odd", .user = 1600000},
                  {.path = "etc/passwd", .contents = "root:x:0:0::/root:/bin/sh\n"}},
                 "\"Env\":[\"PATH=/bin\"],\"User\":\"100000\"");
  if (!image.can_run) return;
  const std::string script = "id -u; touch /data/x && ls -n /data | /bin/busybox awk '{print $3}'";
  CHECK(image.output_of(image_task("t", image.name, script)) == "100000\n\n100000\n0");
  // Files of users whom nobody knows, as build machines leave them, are files like others for root.
  TaskSpec root = image_task("root", image.name,
                             "echo >>/odd && /bin/busybox chown 7 /odd && ls -n /odd | "
                             "/bin/busybox awk '{print $3}'");
  root.settings.user = "root:0";
  if (::geteuid() == 0) {
    CHECK(image.output_of(root) == "7\n0");
  } else {
    MARK_SKIPPED("only root can change the owner of a file");
  }
  TaskSpec other = image_task("other", image.name, "id -u");
  other.settings.user = "2000000000";
  CHECK(image.output_of(other) == "2000000000\n0");
  // Its containers share a user namespace, which has the ids of all.
  TaskSpec both = image_task("both", image.name, "id -u");
  both.settings.network.mode = NetworkMode::none;
  both.settings.containers = {
      {.name = "setup", .kind = ContainerKind::init, .command = {"id", "-u"}, .user = "300000"}};
  CHECK(image.output_of(both) == "100000\n0");
  CHECK(image.world.output("both", "setup.stdout") == "300000\n");
}

TEST_CASE("files of the network replace links that lead to nothing", "[images][docker]") {
  RunImage image({{.path = "etc/resolv.conf", .type = '2', .link = "/run/systemd/stub.conf"},
                  {.path = "etc/hosts", .type = '2', .link = "../var/hosts"}});
  if (!image.can_run) return;
  TaskSpec spec = image_task("t", image.name, "cat /etc/resolv.conf; [ -s /etc/hosts ]");
  spec.settings.network.dns = {"10.0.0.9"};
  CHECK(image.output_of(spec) == "nameserver 10.0.0.9\n0");
}

TEST_CASE("an image with a directory instead of a file is its own fault", "[images][docker]") {
  RunImage image({{.path = "etc/resolv.conf", .type = '5', .mode = 0755},
                  {.path = "loop", .type = '2', .link = "loop"}});
  if (!image.can_run) return;
  CHECK(image.output_of(image_task("t", image.name, "true")).ends_with("launch_failed"));
}

TEST_CASE("volumes of an image can be written although its root cannot", "[images][docker]") {
  RunImage image({{.path = "data/given", .contents = "1"}},
                 "\"Env\":[\"PATH=/bin\"],\"Volumes\":{\"/data\":{},\"/new/volume\":{}}");
  if (!image.can_run) return;
  TaskSpec spec = image_task("t", image.name,
                             "cat /data/given; touch /data/x /new/volume/x && echo; "
                             "touch /x /new/x 2>/dev/null || echo protected");
  spec.settings.read_only = true;
  CHECK(image.output_of(spec) == "1\nprotected\n0");
}

TEST_CASE("a new persistent volume begins with the image's files, and stays as tasks leave it",
          "[images][docker]") {
  RunImage image({{.path = "db", .type = '5', .mode = 0711, .user = 7},
                  {.path = "db/config", .contents = "default"},
                  {.path = "way", .type = '2', .link = "/db"}});
  if (!image.can_run) return;
  TaskSpec first = image_task("first", image.name,
                              "cat /way/config; /bin/busybox stat -c ' %a %u' /way/; "
                              "echo own >/way/config");
  first.settings.volumes = {{.kind = VolumeKind::persistent, .source = "v", .target = "/way"}};
  const std::string owner = ::geteuid() == 0 ? "7" : "0";
  CHECK(image.output_of(first) == "default 711 " + owner + "\n0");
  TaskSpec second = image_task("second", image.name, "cat /db/*");
  second.settings.volumes = {{.kind = VolumeKind::persistent, .source = "v", .target = "/db"}};
  CHECK(image.output_of(second) == "own\n0");
  CHECK(std::count_if(fs::directory_iterator(image.world.path() + "/agent/volumes"),
                      fs::directory_iterator(),
                      [](const auto& entry) { return entry.is_directory(); }) == 1);
}

TEST_CASE("an image without a working directory runs in its root", "[images][docker]") {
  RunImage image({{.path = "app", .contents = "#!/bin/sh\npwd\n", .mode = 0755}},
                 "\"Env\":[\"PATH=/bin\"],\"Cmd\":[\"./app\"]");
  if (!image.can_run) return;
  CHECK(image.output_of(image_task("t", image.name, "")) == "/\n0");
}

TEST_CASE("32-bit programs run, and the same system calls are refused to them",
          "[images][docker]") {
#ifdef __x86_64__
  RunImage image({{.path = "small", .contents = small_program(), .mode = 0755}});
  if (!image.can_run) return;
  const std::string output = image.output_of(image_task("t", image.name, "/small"));
  if (output.find("not found") != std::string::npos || output.find("format") != std::string::npos) {
    MARK_SKIPPED("this kernel runs no 32-bit programs");
    return;
  }
  CHECK(output == "32\n1");
#else
  MARK_SKIPPED("the 32-bit program of this test needs x86-64");
#endif
}

TEST_CASE("the image's signal goes to the main process, which can end in order",
          "[images][docker]") {
  // The child writes if it gets a signal, too.
  const std::string script =
      "sh -c 'trap \"echo child\" QUIT TERM; while :; do sleep 0.02; done' & "
      "trap 'echo quit; exit 3' QUIT; echo up; while :; do sleep 0.02; done";
  RunImage image({}, "\"Env\":[\"PATH=/bin\"],\"StopSignal\":\"SIGQUIT\"");
  if (!image.can_run) return;
  const auto stop = [&](const std::string& id, const std::string& signal, bool has_image) {
    TaskSpec spec = has_image ? image_task(id, image.name, script) : shell_task(id, script);
    spec.settings.stop_signal = signal;
    image.world.launch(spec);
    CHECK(eventually([&] { return image.world.output(id) == "up\n"; }));
    image.world.terminate(id);
    const TaskEnd end = image.world.await_end(id);
    return image.world.output(id) + (end.exit ? std::to_string(end.exit->code) : end.message);
  };
  CHECK(stop("image", "", true) == "up\nquit\n3");
  CHECK(stop("plain", "QUIT", false) == "up\nquit\n3");
}

TEST_CASE("a container's command can replace the image's entrypoint or its command",
          "[images][docker]") {
  RunImage image({},
                 "\"Env\":[\"PATH=/bin\"],\"Entrypoint\":[\"echo\",\"entry\"],\"Cmd\":[\"own\"]");
  if (!image.can_run) return;
  TaskSpec spec = image_task("t", image.name, "");
  spec.settings.containers = {
      {.name = "args", .kind = ContainerKind::init, .command = {"echo", "x"}},
      {.name = "command",
       .kind = ContainerKind::init,
       .command = {"echo", "x"},
       .image_entrypoint = false}};
  CHECK(image.output_of(spec) == "entry own\n0");
  CHECK(image.world.output("t", "args.stdout") == "entry echo x\n");
  CHECK(image.world.output("t", "command.stdout") == "x\n");
}

TEST_CASE("an image that buildah makes from a program runs", "[images][docker]") {
  PreparingWorld world;
  if (!busybox_layer() || !world.has_images()) return;
  if (::geteuid() != 0 || std::system("command -v buildah >/dev/null") != 0) {
    MARK_SKIPPED("this needs root and buildah");
    return;
  }
  // As docs/concepts/agent.md shows, but without the machine's own store.
  const std::string buildah = "buildah --root " + world.path() + "/store --runroot " +
                              world.path() + "/store/run --storage-driver vfs ";
  if (std::system((buildah + "from scratch 2>&1 | grep -q 'not find .netavark'").c_str()) == 0) {
    return MARK_SKIPPED("this version of buildah needs netavark");
  }
  const std::string name = "oci:" + world.path() + "/web:1";
  const std::string script = "image=$(" + buildah + "from scratch) && " + buildah +
                             "copy -q $image /bin/busybox /bin/busybox && " + buildah +
                             "config --cmd '[\"/bin/busybox\", \"echo\", \"hello\"]' $image && " +
                             buildah + "commit -q $image " + name + " >/dev/null";
  REQUIRE(std::system(script.c_str()) == 0);
  world.open();
  world.launch(image_task("t", name, ""));
  const TaskEnd end = world.await_end("t");
  INFO(end.message << world.output("t", "stderr"));
  CHECK(world.output("t") == "hello\n");
}
