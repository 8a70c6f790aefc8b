// Tests what a task in a container can reach and do, with real processes. Each statement must hold
// for an agent that runs as root and for one of an ordinary user.
#include <signal.h>

#include "agentlib/container/ids.hpp"
#include "tests/unit/agentlib/container/support.hpp"

using namespace container_test;

namespace {

// Runs a shell script in a busybox image, as the agent of this user would.
std::string in_image(const std::string& script, const TaskSettings& settings = {}) {
  OpenDirectory directory;
  auto image = make_busybox_image(directory.path());
  if (!image) return {};
  TaskSpec spec = shell_task("t", script);
  spec.settings = settings;
  return output_of(spec, &*image);
}

// Runs it as the agent of root, where the test may, and of an ordinary user.
std::string for_both(const std::string& script, const TaskSettings& settings = {}) {
  const std::string own = in_image(script, settings);
  const std::string ordinary = as_ordinary_user([&] { return in_image(script, settings); });
  CHECK(ordinary == own);
  return own;
}

bool has_busybox() {
  OpenDirectory directory;
  return make_busybox_image(directory.path()).has_value();
}

}  // namespace

TEST_CASE("a task with an image sees only its own processes and files", "[container]") {
  if (!has_busybox()) return;
  CHECK(for_both("ls /; cd /proc; set -- [0-9]*; echo $#") ==
        "bin\ndev\netc\nproc\nsandbox\nsys\ntmp\n2\n");  // Init and the shell.
  CHECK(for_both("kill -9 -1 2>/dev/null; kill -9 1; kill -0 1 && echo alive") == "alive\n");
  CHECK(for_both("ls /proc/1/fd") == "1\n2\n3\n");  // The output, and the pipe for the exit status.
}

TEST_CASE("a task with an image cannot change the machine's settings", "[container]") {
  if (!has_busybox()) return;
  const std::string script =
      "for f in /proc/sys/kernel/hostname /proc/sysrq-trigger /sys/kernel/uevent_seqnum; do "
      "(echo 1 >$f) 2>/dev/null && echo wrote $f; done; "
      "for d in /sys/fs/cgroup /sys/fs/cgroup/*; do mkdir $d/new 2>/dev/null && echo made $d; "
      "done; "
      "mount -t tmpfs none /tmp 2>/dev/null && echo mounted; "
      "unshare -r true 2>/dev/null && echo unshared; "
      "cat /proc/timer_list 2>/dev/null | wc -c";
  CHECK(for_both(script) == "0\n");
}

TEST_CASE("root in an image is an unprivileged user of the machine", "[container]") {
  if (!has_busybox()) return;
  OpenDirectory directory;
  auto image = make_busybox_image(directory.path());
  REQUIRE(image);
  ContainedTask task(directory.path(), shell_task("t", "id -u; touch /sandbox/mine"), &*image);
  CHECK(task.await_end().kind == ExitRecord::Kind::exited);
  CHECK(task.output() == "0\n");
  struct stat info {};
  REQUIRE(::stat((task.sandbox() + "/mine").c_str(), &info) == 0);
  CHECK(info.st_uid == image_ids().outside);
  CHECK(info.st_uid != 0);
}

TEST_CASE("a task has only the capabilities that it asks for", "[container]") {
  if (!has_busybox()) return;
  const std::string script = "grep -E 'CapEff|CapBnd' /proc/self/status";
  CHECK(for_both(script) == "CapEff:\t00000000a80425fb\nCapBnd:\t00000000a80425fb\n");
  TaskSettings few;
  few.drop_capabilities = {"ALL"};
  few.add_capabilities = {"CHOWN"};
  CHECK(for_both(script, few) == "CapEff:\t0000000000000001\nCapBnd:\t0000000000000001\n");
  few.user = "app";
  CHECK(for_both(script, few) == "CapEff:\t0000000000000001\nCapBnd:\t0000000000000001\n");
  few.add_capabilities = {"FLY"};
  CHECK(for_both(script, few).find("add_capabilities: there is no capability 'FLY'") !=
        std::string::npos);
}

TEST_CASE("a set-user-id program gives a task no privileges", "[container]") {
  if (!has_busybox()) return;
  OpenDirectory directory;
  auto image = make_busybox_image(directory.path());
  REQUIRE(image);
  std::filesystem::permissions(image->layers[0] + "/bin/busybox", std::filesystem::perms::set_uid,
                               std::filesystem::perm_options::add);
  TaskSpec spec = shell_task("t", "/bin/id -u; grep NoNewPrivs /proc/self/status");
  spec.settings.user = "app";
  CHECK(output_of(spec, &*image) == "1000\nNoNewPrivs:\t1\n");
}

TEST_CASE("a task runs as the user of its settings, or of its image", "[container]") {
  if (!has_busybox()) return;
  TaskSettings settings;
  settings.user = "app";
  CHECK(in_image("id -u; id -g; echo $HOME", settings) == "1000\n1000\n/srv/app\n");
  settings.user = "7:staff";
  CHECK(in_image("id -u; id -g", settings) == "7\n50\n");
  settings.user = "nobody-here";
  CHECK(for_both("id", settings) ==
        "launch failed: user: there is no user 'nobody-here' in its /etc/passwd");
}

TEST_CASE("a task has the host name of its settings", "[container]") {
  if (!has_busybox()) return;
  TaskSettings settings;
  settings.hostname = "web-7";
  CHECK(for_both("hostname; cat /etc/hostname", settings) == "web-7\nweb-7\n");
}

TEST_CASE("links in an image do not lead to the machine's files", "[container]") {
  if (!has_busybox()) return;
  OpenDirectory directory;
  auto image = make_busybox_image(directory.path());
  REQUIRE(image);
  const std::string outside = directory.path() + "/outside";
  std::filesystem::create_directories(outside);
  std::filesystem::permissions(outside, std::filesystem::perms::all);
  const std::string layer = image->layers[0];
  std::string up;
  for (int i = 0; i < 20; ++i) up += "../";
  std::filesystem::create_symlink(up + outside, layer + "/sandbox");
  std::filesystem::create_symlink(outside + "/created", layer + "/etc/hosts");
  output_of(shell_task("t", "true"), &*image);
  CHECK(std::filesystem::is_empty(outside));
}

TEST_CASE("a task without an image keeps the machine's files and can be isolated otherwise",
          "[container]") {
  TaskSettings settings;
  settings.isolate = {LinuxNamespace::pid, LinuxNamespace::ipc, LinuxNamespace::network};
  settings.read_only = true;
  const auto run = [&] {
    TaskSpec spec = shell_task("t",
                               "set -- /proc/[0-9]*; echo $#; ls /sys/class/net /proc/self/net/dev "
                               ">/dev/null; grep -c : /proc/net/dev; touch mine && echo writes; "
                               "touch /tmp/mine 2>/dev/null || echo protected");
    spec.settings = settings;
    return output_of(spec);
  };
  const std::string expected = "2\n1\nwrites\nprotected\n";
  CHECK(run() == expected);
  CHECK(as_ordinary_user(run) == expected);
}

TEST_CASE("a root agent runs isolated tasks as another user, and plain tasks as before",
          "[container]") {
  if (::geteuid() != 0) {
    MARK_SKIPPED("this needs root");
    return;
  }
  TaskSpec spec = shell_task("t", "id -u; touch mine && echo writes");
  CHECK(output_of(spec) == "0\nwrites\n");
  spec.settings.isolate = std::vector{LinuxNamespace::ipc};
  CHECK(output_of(spec) == "65534\nwrites\n");
  spec.settings.user = "root";
  CHECK(output_of(spec) == "0\nwrites\n");
}

TEST_CASE("an agent of an ordinary user refuses other users and capabilities", "[container]") {
  const auto run = [](TaskSettings settings) {
    return as_ordinary_user([&] {
      TaskSpec spec = shell_task("t", "true");
      spec.settings = settings;
      return output_of(spec);
    });
  };
  TaskSettings settings;
  settings.user = "root";
  CHECK(run(settings).find("cannot run tasks as 'root'") != std::string::npos);
  settings = {};
  settings.add_capabilities = {"NET_ADMIN"};
  CHECK(run(settings).find("does not run as root") != std::string::npos);
}

TEST_CASE("a dropped capability is an exception from adding all", "[container]") {
  if (!has_busybox()) return;
  TaskSettings settings;
  settings.add_capabilities = {"ALL"};
  settings.drop_capabilities = {"CHOWN"};
  CHECK(for_both("grep CapBnd /proc/self/status", settings) == "CapBnd:\t000001fffffffffe\n");
}
