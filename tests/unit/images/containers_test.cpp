// Tests tasks with several containers: their order, what they share, how they end, and that nothing
// of them remains.
#include <signal.h>

#include "tests/unit/images/launcher_world.hpp"

using namespace image_test;

namespace {

TaskContainer shell_container(const std::string& name, const std::string& shell,
                              ContainerKind kind = ContainerKind::sidecar) {
  return {.name = name, .kind = kind, .command = {"sh", "-c", shell}};
}

// Waits in a shell until the file exists.
std::string await_file(const std::string& file) {
  return "until [ -e " + file + " ]; do sleep 0.02; done; ";
}

bool has_processes_of(const std::string& sandbox) {
  for (const pid_t pid : all_processes()) {
    const auto environment = read_file("/proc/" + std::to_string(pid) + "/environ");
    const auto stat = stat_of(pid);
    if (stat && stat->state != 'Z' && environment &&
        environment->find(sandbox) != std::string::npos) {
      return true;
    }
  }
  return false;
}

std::string sandbox_of(const PreparingWorld& world, const std::string& task) {
  return sandbox_directory(world.path() + "/agent", key_of(task));
}

}  // namespace

TEST_CASE("init containers run in order before the command, and sidecars until it has ended",
          "[images][containers]") {
  PreparingWorld world;
  world.open();
  TaskSpec spec = shell_task("t", await_file("up") + "cat order; echo main $WHO");
  spec.command.environment = {{"WHO", "task"}};
  spec.settings.containers = {
      shell_container("first", "echo first >>order; echo $WHO", ContainerKind::init),
      shell_container("side",
                      "echo side >>order; trap 'echo stopped; exit 0' TERM; touch up; "
                      "while :; do sleep 0.02; done"),
      shell_container("second", "sleep 0.1; echo second >>order; echo oops >&2",
                      ContainerKind::init)};
  spec.settings.containers[0].environment = {{"WHO", "container"}};
  world.launch(spec);
  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("t") == "first\nside\nsecond\nmain task\n");
  CHECK(world.output("t", "first.stdout") == "container\n");
  CHECK(world.output("t", "second.stderr") == "oops\n");
  CHECK(world.output("t", "side.stdout") == "stopped\n");
  CHECK_FALSE(has_processes_of(sandbox_of(world, "t")));
}

TEST_CASE(
    "a task is not started before its init containers have succeeded, and can be killed meanwhile",
    "[images][containers]") {
  PreparingWorld world;
  world.open();
  TaskSpec spec = shell_task("t", "echo main");
  spec.settings.containers = {shell_container("side", "sleep 1000"),
                              shell_container("slow", "touch up; sleep 1000", ContainerKind::init)};
  world.launch(spec);
  const std::string sandbox = sandbox_of(world, "t");
  REQUIRE(eventually([&] { return std::filesystem::exists(sandbox + "/up"); }));
  CHECK_FALSE(world.seen.has_started("t"));
  world.destroy("t");
  CHECK(world.await_end("t").exit == TaskExit{.signal = SIGKILL});
  CHECK(world.output("t").empty());
  CHECK_FALSE(world.seen.has_started("t"));
  CHECK_FALSE(has_processes_of(sandbox));
}

TEST_CASE("containers whose exit is ignored run once and may fail", "[images][containers]") {
  PreparingWorld world;
  world.open();
  TaskSpec spec = shell_task("t", await_file("twice") + "cat runs");
  // The other sidecar ends later, so its restart shows that the backoff has passed.
  spec.settings.containers = {
      shell_container("setup", "exit 3", ContainerKind::init),
      shell_container("once", "echo run >>runs"),
      shell_container("clock",
                      await_file("runs") + "sleep 0.2; [ -e first ] && touch twice; touch first")};
  spec.settings.containers[0].ignore_exit = spec.settings.containers[1].ignore_exit = true;
  world.launch(spec);
  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("t") == "run\n");
}

TEST_CASE("a container that fails ends the task, which says so", "[images][containers]") {
  PreparingWorld world;
  world.open();
  TaskSpec setup = shell_task("setup", "echo main");
  setup.settings.containers = {shell_container("db", "exit 3", ContainerKind::init)};
  TaskSpec missing = shell_task("missing", "echo main");
  missing.settings.containers = {{.name = "proxy", .command = {"no-such-program"}}};
  TaskSpec lost = shell_task("lost", "trap 'exit 0' TERM; while :; do sleep 0.02; done");
  lost.settings.containers = {shell_container("proxy", "exit 0")};
  lost.settings.containers[0].essential = true;
  for (const TaskSpec& spec : {setup, missing, lost}) world.launch(spec);

  CHECK(world.await_end("setup") == TaskEnd{.exit = TaskExit{.code = 3},
                                            .reason = "container_failed",
                                            .message = "the container db exited with code 3"});
  CHECK(world.output("setup").empty());
  const TaskEnd unknown = world.await_end("missing");
  CHECK(unknown.reason == "launch_failed");
  CHECK(unknown.message ==
        "the container proxy could not run 'no-such-program': No such file or directory");
  CHECK(world.await_end("lost") == TaskEnd{.exit = TaskExit{},
                                           .reason = "container_failed",
                                           .message = "the container proxy exited with code 0"});
}

TEST_CASE("a sidecar is started again, and the next agent finds the task with its containers",
          "[images][containers]") {
  PreparingWorld world;
  world.open();
  TaskSpec spec = shell_task("t", await_file("twice") + "exit 4");
  spec.settings.containers = {
      shell_container("side", "echo run; [ -e once ] && touch twice; touch once; exit 1")};
  world.launch(spec);
  REQUIRE(eventually([&] { return world.seen.has_started("t"); }));
  world.close();
  TaskRow row = starting_row(spec);
  row.status.state = TaskState::running;
  world.open({row});
  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{.code = 4}});
  CHECK(world.output("t", "side.stdout") == "run\nrun\n");
}

TEST_CASE("containers with images of their own share the network, the volumes and the sandbox",
          "[images][containers]") {
  PreparingWorld world;
  auto busybox = busybox_layer();
  if (!busybox || !world.has_images()) return;
  const std::string name =
      write_layout(make_image({*busybox}, "\"Env\":[\"PATH=/bin\"]"), world.path() + "/layout");
  const std::string other = write_layout(
      make_image(
          {*busybox, tar_of({{.path = "other", .contents = "x"}})},
          "\"Env\":[\"PATH=/bin\"],\"User\":\"7\",\"Cmd\":[\"sh\",\"-c\",\"id -u; ls /other; "
          "touch /sandbox/mine /memory/shared; readlink /proc/self/ns/net; exec "
          "/bin/busybox nc -l -p 80 -e echo hello\"]"),
      world.path() + "/other");
  world.open();
  TaskSpec spec =
      image_task("t", name,
                 await_file("/memory/shared") +
                     "/bin/busybox readlink /proc/self/ns/net; "
                     "until /bin/busybox nc 127.0.0.1 80; do sleep 0.02; done; ls /other");
  spec.settings.network.mode = NetworkMode::none;
  spec.settings.volumes = {{.kind = VolumeKind::tmpfs, .target = "/memory", .size_max = 1 << 20}};
  spec.settings.containers = {{.name = "server", .image = other}};
  world.launch(spec);
  const TaskEnd end = world.await_end("t");
  INFO(end.message << world.output("t", "stderr") << world.output("t", "server.stderr"));
  CHECK(end.exit == TaskExit{.code = 1});  // The file /other is only in the other image.
  std::istringstream server(world.output("t", "server.stdout"));
  std::string user, file, network;
  server >> user >> file >> network;
  CHECK(user == "7");
  CHECK(file == "/other");
  CHECK(world.output("t") == network + "\nhello\n");
}

TEST_CASE("secrets are variables and files of all containers, and never on a disk",
          "[images][containers]") {
  const std::string value = "correct horse battery staple";
  PreparingWorld world;
  world.open();
  TaskSpec spec = shell_task("t", "[ \"$PASSWORD\" = \"$(cat run/key)\" ] && cat run/key | wc -c");
  spec.settings.secrets = {{.name = "web/key", .variable = "PASSWORD", .file = "/run/key"}};
  spec.settings.containers = {
      shell_container("side", "echo ${#PASSWORD}; cat run/key | wc -c", ContainerKind::init)};
  world.give_secrets("t", {{"web/key", Bytes(value)}});
  world.launch(spec);
  const TaskEnd end = world.await_end("t");
  INFO(end.message << world.output("t", "stderr"));
  REQUIRE(end == TaskEnd{.exit = TaskExit{}});
  const std::string size = std::to_string(value.size()) + "\n";
  CHECK(world.output("t") == size);
  CHECK(world.output("t", "side.stdout") == size + size);

  world.restart(spec);  // In place, with the same values.
  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("t") == size + size);
  for (const auto& file : std::filesystem::recursive_directory_iterator(world.path())) {
    INFO(file.path());
    if (file.is_regular_file()) CHECK(contents_of(file.path()).find(value) == std::string::npos);
  }

  spec.id = TaskId("later");  // Nobody has given its values.
  world.launch(spec);
  CHECK(world.await_end("later").reason == "no_secret");
}

TEST_CASE("a secret with a NUL byte can be a file, and no variable", "[images][containers]") {
  PreparingWorld world;
  world.open();
  TaskSpec spec = shell_task("t", "wc -c <run/key");
  spec.settings.secrets = {{.name = "key", .file = "/run/key"}};
  world.give_secrets("t", {{"key", Bytes(std::string("a\0b", 3))}});
  world.launch(spec);
  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("t") == "3\n");
  spec.id = TaskId("variable");
  spec.settings.secrets = {{.name = "key", .variable = "KEY"}};
  world.give_secrets("variable", {{"key", Bytes(std::string("a\0b", 3))}});
  world.launch(spec);
  CHECK(world.await_end("variable").message.find("cannot be the variable KEY") !=
        std::string::npos);
}
