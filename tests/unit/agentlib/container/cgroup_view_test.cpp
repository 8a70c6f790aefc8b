// Tests what a container sees of its cgroup. tests/guest repeats this with cgroup v2, on a kernel
// without overlayfs.
#include "tests/unit/agentlib/container/support.hpp"

using namespace container_test;

TEST_CASE("a container sees its limits and cannot change them", "[container][cgroup]") {
  TestCgroups cgroups;
  OpenDirectory directory;
  const auto image = make_busybox_image(directory.path());
  if (!image || !cgroups.has("devices")) return;
  TaskSpec spec = shell_task("t", R"(cd /sys/fs/cgroup
      echo $(cat memory.max cpu.max ||
             cat memory/memory.limit_in_bytes cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us)
      while read -r id parent device root rest; do
        case $root in /..*) echo "the JVM would take $rest";; esac
      done </proc/self/mountinfo
      [ -e /sys/class/net/lo/mtu ] || echo incomplete; (: >/sys/x) && echo created
      cd memory; (: >>cgroup.procs) && echo writable
      (: </dev/x) && echo read; (: >/dev/x) && echo written)");
  spec.resources = Resources::parse("cpus:0.1;mem:64").value();
  spec.settings.cpu_burst = true;
  spec.settings.cpus_max = 0.7;
  spec.settings.devices = {"/dev/full:/dev/x:r"};
  spec.settings.own_system_files = GENERATE(false, true);
  spec.settings.init = !spec.settings.own_system_files;
  spec.settings.network.mode = GENERATE(NetworkMode::host, NetworkMode::none);

  ContainedTask task(directory.path(), spec, &*image, cgroups.get(), {}, false);

  CHECK(task.await_end().message == "");
  CHECK(task.output() == "67108864 70000 100000\nread\n");
}
