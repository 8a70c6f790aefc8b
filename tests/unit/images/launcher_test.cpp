// Tests tasks whose images, downloads and volumes the launcher prepares, with the real supervisor.
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <condition_variable>

#include "tests/unit/images/launcher_world.hpp"

using namespace image_test;

namespace fs = std::filesystem;

TEST_CASE("twenty tasks start from an image with one download, each with its own files",
          "[images][launcher]") {
  PreparingWorld world;
  auto busybox = busybox_layer();
  if (!busybox || !world.has_images()) return;
  PlayedRegistry registry(make_image({*busybox}, "\"Env\":[\"PATH=/bin\"]"));
  world.open();
  for (int i = 0; i < 20; ++i) {
    world.launch(image_task("t" + std::to_string(i), registry.name(),
                            "[ ! -e /mine ] && touch /mine && ls /"));
  }
  for (int i = 0; i < 20; ++i) {
    const std::string task = "t" + std::to_string(i);
    INFO(task << " " << world.output(task, "stderr"));
    CHECK(world.await_end(task) == TaskEnd{.exit = TaskExit{}});
    CHECK(world.output(task).find("mine") != std::string::npos);
  }
  CHECK(registry.blobs_sent == 1);
}

TEST_CASE("an image's command, user, directory and environment are those of docker run",
          "[images][launcher]") {
  PreparingWorld world;
  auto busybox = busybox_layer();
  if (!busybox || !world.has_images()) return;
  const TestImage image =
      make_image({*busybox, tar_of({{.path = "srv/", .type = '5', .mode = 0755}})},
                 "\"Env\":[\"PATH=/bin\",\"WHO=image\"],\"Entrypoint\":[\"sh\",\"-c\"],"
                 "\"Cmd\":[\"pwd; id -u; echo $WHO\"],\"User\":\"7\",\"WorkingDir\":\"/srv\"");
  const std::string name = write_layout(image, world.path() + "/layout");
  world.open();
  TaskSpec own = image_task("own", name, "");
  world.launch(own);
  TaskSpec changed = image_task("changed", name, "");
  changed.command.argv = {"echo $WHO"};
  changed.command.environment = {{"WHO", "task"}};
  world.launch(changed);
  CHECK(world.await_end("own") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("own") == "/srv\n7\nimage\n");
  CHECK(world.await_end("changed") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("changed") == "task\n");
}

TEST_CASE("without overlayfs each task gets a copy of its image", "[images][launcher]") {
  PreparingWorld world;
  auto busybox = busybox_layer();
  if (!busybox || !world.has_images()) return;
  world.files.has_overlay = false;
  const std::string name = write_layout(
      make_image({*busybox, tar_of({{.path = "bin/.wh.cat"}})}, "\"Env\":[\"PATH=/bin\"]"),
      world.path() + "/layout");
  world.open();
  for (const char* task : {"a", "b"}) {
    world.launch(image_task(task, name, "[ ! -e /bin/cat ] && [ ! -e /mine ] && touch /mine"));
    const TaskEnd end = world.await_end(task);
    INFO(end.message << world.output(task, "stderr"));
    CHECK(end == TaskEnd{.exit = TaskExit{}});
  }
}

TEST_CASE("a pull delays no other task, and a kill ends its task although the registry hangs",
          "[images][launcher]") {
  PreparingWorld world;
  if (!world.has_images()) return;
  PlayedRegistry registry(make_image({tar_of({{.path = "x"}})}, ""));
  registry.hangs = true;
  world.open();
  world.launch(image_task("slow", registry.name(), "true"));
  REQUIRE(eventually([&] { return !world.seen.progress_of("slow").empty(); }));
  CHECK(world.seen.progress_of("slow") == "pulling " + registry.name());
  world.launch(shell_task("quick", "echo hi"));
  CHECK(world.await_end("quick") == TaskEnd{.exit = TaskExit{}});
  CHECK_FALSE(world.seen.end_of("slow"));

  world.destroy("slow");
  const TaskEnd end = world.await_end("slow");
  CHECK(end.exit == std::nullopt);
  CHECK(end.message == "killed while it was prepared");
  CHECK_FALSE(world.seen.has_started("slow"));
}

TEST_CASE("a restarted agent begins an interrupted preparation again", "[images][launcher]") {
  PreparingWorld world;
  auto busybox = busybox_layer();
  if (!busybox || !world.has_images()) return;
  PlayedRegistry registry(make_image({*busybox}, "\"Env\":[\"PATH=/bin\"]"));
  registry.hangs = true;
  const TaskSpec spec = image_task("t", registry.name(), "echo done");
  world.open();
  world.launch(spec);
  REQUIRE(eventually([&] { return !world.seen.progress_of("t").empty(); }));
  world.close();
  registry.hangs = false;
  world.open({starting_row(spec)});
  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("t") == "done\n");
}

TEST_CASE("a wrong image name is the task's failure, a broken registry the agent's",
          "[images][launcher]") {
  PreparingWorld world;
  if (!world.has_images()) return;
  PlayedRegistry registry(make_image({tar_of({{.path = "x"}})}, ""));
  world.open();
  std::string wrong = registry.name();
  wrong.back() = '2';
  world.launch(image_task("wrong", wrong, "true"));
  CHECK(world.await_end("wrong").reason == "launch_failed");
  registry.is_broken = true;
  world.launch(image_task("broken", registry.name(), "true"));
  const TaskEnd broken = world.await_end("broken");
  CHECK(is_of_agent(broken.reason));
  CHECK(broken.message.find(registry.name()) != std::string::npos);
}

TEST_CASE("downloads are in the sandbox before the command runs", "[images][launcher]") {
  PreparingWorld world;
  std::ofstream(world.path() + "/tool") << "#!/bin/sh\necho from a tool\n";
  ::chmod((world.path() + "/tool").c_str(), 0644);
  world.open();
  TaskSpec spec = shell_task("t", "./tool");
  spec.settings.downloads = {{.url = world.path() + "/tool", .executable = true}};
  world.launch(spec);
  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("t") == "from a tool\n");
}

TEST_CASE("volumes outlive tasks, and host paths need the operator's permission",
          "[images][launcher]") {
  PreparingWorld world;
  const std::string shared = world.path() + "/shared";
  fs::create_directory(shared);
  std::ofstream(shared + "/text") << "from the host\n";
  world.files.volumes.host_paths = {shared};
  // Without mounts, volumes are links in the sandbox.
  world.files.volumes.has_mounts = GENERATE(true, false);
  world.open();
  TaskSpec writer = shell_task("writer", "echo kept >data/file && cat host/text");
  writer.settings.volumes = {
      {.kind = VolumeKind::persistent, .source = "results", .target = "/data"},
      {.kind = VolumeKind::host, .source = shared, .target = "/host"}};
  world.launch(writer);
  INFO(world.output("writer", "stderr"));
  CHECK(world.await_end("writer") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("writer") == "from the host\n");

  TaskSpec reader = shell_task("reader", "cat data/file");
  reader.settings.volumes = {writer.settings.volumes[0]};
  world.launch(reader);
  CHECK(world.await_end("reader") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("reader") == "kept\n");

  TaskSpec thief = shell_task("thief", "cat host/passwd");
  thief.settings.volumes = {{.kind = VolumeKind::host, .source = "/etc", .target = "/host"}};
  world.launch(thief);
  const TaskEnd refused = world.await_end("thief");
  CHECK(refused.reason == "launch_failed");
  CHECK(refused.message.find("--host-path") != std::string::npos);
}

TEST_CASE("a task with an image sees its volumes at their targets", "[images][launcher]") {
  PreparingWorld world;
  auto busybox = busybox_layer();
  if (!busybox || !world.has_images()) return;
  const std::string name =
      write_layout(make_image({*busybox}, "\"Env\":[\"PATH=/bin\"]"), world.path() + "/layout");
  world.open();
  TaskSpec spec = image_task("t", name,
                             "echo 1 >/data/kept && echo 2 >/tmp/fast/x && echo 3 >/own/x && "
                             "cat /sandbox/part/x && ! touch /again/x");
  spec.settings.volumes = {
      {.kind = VolumeKind::persistent, .source = "v", .target = "/data"},
      {.kind = VolumeKind::persistent, .source = "v", .target = "/again", .read_only = true},
      {.kind = VolumeKind::tmpfs, .target = "/tmp/fast", .size_max = 1 << 20},
      {.kind = VolumeKind::sandbox, .source = "part", .target = "/own"}};
  world.launch(spec);
  const TaskEnd end = world.await_end("t");
  INFO(end.message << world.output("t", "stderr"));
  CHECK(end == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("t") == "3\n");
  CHECK(contents_of(world.path() + "/agent/volumes/v/kept") == "1\n");
}

TEST_CASE("a task that uses more disk space than it asked for is killed", "[images][disk]") {
  PreparingWorld world;
  world.open();
  TaskSpec hog = shell_task("hog", "head -c 8388608 /dev/zero >big; echo written; sleep 1000");
  hog.resources = Resources::parse("cpus:0.1;mem:64;disk:4").value();
  TaskSpec modest = shell_task(
      "modest", "head -c 1000000 /dev/zero >small; until [ -e go ]; do sleep 0.02; done");
  modest.resources = hog.resources;
  world.launch(modest);
  world.launch(hog);
  const TaskEnd end = world.await_end("hog");
  CHECK(end.reason == "disk_limit");
  CHECK(end.message.find("MB of disk, more than its 4 MB") != std::string::npos);
  CHECK_FALSE(world.seen.end_of("modest"));
  std::ofstream(sandbox_directory(world.path() + "/agent", key_of("modest")) + "/go") << "";
  CHECK(world.await_end("modest") == TaskEnd{.exit = TaskExit{}});
}

TEST_CASE("a task waits while its volume is saved or restored", "[images][volume]") {
  PreparingWorld world;
  world.open();
  VolumeHold hold = world.files.volumes.holds->take("v");
  REQUIRE(hold);
  CHECK_FALSE(world.files.volumes.holds->take("v"));
  TaskSpec task = shell_task("t", "cat data/file");
  task.settings.volumes = {{.kind = VolumeKind::persistent, .source = "v", .target = "/data"}};
  world.launch(task);
  REQUIRE(eventually([&] { return !world.seen.progress_of("t").empty(); }));
  CHECK(world.seen.progress_of("t").find("backup or restore of its volume v") != std::string::npos);
  fs::create_directories(world.path() + "/agent/volumes/v");
  std::ofstream(world.path() + "/agent/volumes/v/file") << "restored\n";

  hold.reset();

  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("t") == "restored\n");
}

TEST_CASE("a task is ended when its volume is larger than its size", "[images][disk]") {
  PreparingWorld world;
  world.open();
  TaskSpec hog = shell_task("hog", "head -c 8388608 /dev/zero >data/big; sleep 1000");
  hog.resources = Resources::parse("cpus:0.1;mem:64;disk:4").value();
  hog.settings.volumes = {
      {.kind = VolumeKind::persistent, .source = "v", .target = "/data", .size_max = 4 << 20}};
  world.launch(hog);
  const TaskEnd end = world.await_end("hog");
  CHECK(end.reason == "disk_limit");
  CHECK(end.message.find("its volume v is full") == 0);
  CHECK(fs::exists(world.path() + "/agent/volumes/v/big"));
}

TEST_CASE("volumes that an earlier agent has not completed are removed in the background",
          "[images][volume]") {
  TestDirectory directory;
  const std::string volumes = directory.path() + "/volumes";
  fs::create_directories(volumes + "/creating,a1b2c3/volume/data");
  fs::create_directories(volumes + "/kept");
  CHECK(find_unfinished_volumes({.directory = volumes}) ==
        std::vector<std::string>{volumes + "/creating,a1b2c3"});
  TaskFilesOptions options{.modules = all_agent_modules()};
  options.images.directory = directory.path() + "/images";
  options.downloads.directory = directory.path() + "/downloads";
  options.volumes.directory = volumes;
  const TaskFiles files(options, {});
  CHECK(eventually([&] { return !fs::exists(volumes + "/creating,a1b2c3"); }));
  CHECK(fs::exists(volumes + "/kept"));
}
