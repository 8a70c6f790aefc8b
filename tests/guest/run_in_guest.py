"""Runs programs in a virtual machine with a Linux kernel of its own, for tests that need what this
machine's kernel does not offer, such as cgroup v2.

  run_in_guest.py [--kernel FILE] [--file PATH]... -- PROGRAM [ARGUMENT]... [-- PROGRAM ...]...

The machine has busybox, /proc, /sys, cgroup v2, and the programs with the shared libraries that they
load, all at the same paths as here; `--file` adds further files. It has no disk and no network. The
exit code is 0 if all programs succeed, and 77 if there is no qemu, busybox or kernel: then the output
says what is missing. The kernel is CLUSTER_TEST_KERNEL, the one that tools/setup has downloaded, or
the newest of /boot.
"""
import argparse
import glob
import os
import platform
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../tools/acceptance.d"))

from installation import Cache, Missing  # noqa: E402

# For each architecture: the package of qemu, its options, and the serial console.
MACHINES = {"x86_64": ("qemu-system-x86", [], "ttyS0"),
            "aarch64": ("qemu-system-arm", ["-machine", "virt", "-cpu", "cortex-a72"], "ttyAMA0")}
SKIPPED = 77
DONE = "guest: all programs have ended, failures: "
MEMORY_MB = 1024
SECONDS_MAX = 900  # The processor is emulated, which takes about ten times as long.


def find(program: str, package: str) -> str:
    path = shutil.which(program)
    if path is None:
        raise Missing(f"{program} is not installed (package {package})")
    return path


def find_kernel() -> str:
    try:
        return str(Cache(offline=True).kernel())
    except Missing as missing:
        kernels = [path for path in glob.glob("/boot/vmlinuz-*") if os.access(path, os.R_OK)]
        if not kernels:
            raise Missing(f"{missing}; CLUSTER_TEST_KERNEL can name another kernel") from None
        return max(kernels, key=os.path.getmtime)


def libraries_of(program: str) -> list[str]:
    """Returns the shared libraries that a program loads."""
    listed = subprocess.run(["ldd", program], capture_output=True, text=True, check=False).stdout
    return [word for line in listed.splitlines() for word in line.split() if word.startswith("/")]


def put(root: str, path: str, source: str) -> None:
    place = root + os.path.abspath(path)
    if os.path.exists(place):
        return
    os.makedirs(os.path.dirname(place), exist_ok=True)
    # Without debugging information, the files fit into the machine's memory.
    is_stripped = subprocess.run(["strip", "-o", place, source], capture_output=True,
                                 check=False).returncode == 0
    if not is_stripped:
        shutil.copy(source, place)
    shutil.copymode(source, place)


def make_root(root: str, busybox: str, programs: list[list[str]], files: list[str]) -> None:
    for directory in ("proc", "sys", "dev", "tmp", "etc"):
        os.makedirs(f"{root}/{directory}")
    put(root, "/bin/busybox", busybox)
    for path in [program[0] for program in programs] + files:
        put(root, path, path)
        for library in libraries_of(path):
            # Without ld.so.cache, libraries are found only in the usual folders, and the compiler's may be elsewhere.
            is_usual = library.startswith(("/lib", "/usr/lib"))
            put(root, library if is_usual else "/lib/" + os.path.basename(library), os.path.realpath(library))
    with open(f"{root}/etc/passwd", "w", encoding="utf-8") as accounts:
        accounts.write("root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n")
    commands = "\n".join(f"{shlex.join(program)} || [ $? = {SKIPPED} ] || failures=$((failures + 1))"
                         for program in programs)
    # Containers need a root that can be replaced, which the kernel's first one cannot.
    write_program(f"{root}/init", """
/bin/busybox mkdir /new
/bin/busybox mount -t tmpfs -o size=80%,mode=755 root /new
for name in /*; do [ "$name" = /new ] || /bin/busybox cp -a "$name" /new; done
exec /bin/busybox switch_root /new /start
""")
    write_program(f"{root}/start", f"""
export PATH=/sbin:/usr/sbin:/bin:/usr/bin HOME=/
/bin/busybox mkdir -p /sbin /usr/bin /usr/sbin
/bin/busybox --install -s
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
mkdir -p /dev/shm /dev/pts
mount -t tmpfs tmp /dev/shm
mount -t cgroup2 cgroup /sys/fs/cgroup
ip link set lo up
failures=0
cd /tmp
{commands}
echo "{DONE}$failures"
poweroff -f
""")
    os.chmod(f"{root}/tmp", 0o1777)


def write_program(path: str, text: str) -> None:
    with open(path, "w", encoding="utf-8") as file:
        file.write("#!/bin/busybox sh" + text)
    os.chmod(path, 0o755)


def run(kernel: str, programs: list[list[str]], files: list[str]) -> int:
    if platform.machine() not in MACHINES:
        raise Missing(f"no virtual machine is defined for {platform.machine()}")
    package, options, console = MACHINES[platform.machine()]
    emulator = find(f"qemu-system-{platform.machine()}", package)
    busybox = find("busybox", "busybox-static")
    if libraries_of(busybox):
        raise Missing("busybox needs shared libraries; install the package busybox-static")
    kernel = kernel or find_kernel()
    with tempfile.TemporaryDirectory(prefix="cluster-guest-") as base:
        make_root(f"{base}/root", busybox, programs, files)
        with open(f"{base}/initrd", "wb") as initrd:
            names = subprocess.run(["find", "."], cwd=f"{base}/root", capture_output=True,
                                   check=True).stdout
            subprocess.run([busybox, "cpio", "-o", "-H", "newc"], cwd=f"{base}/root", input=names,
                           stdout=initrd, stderr=subprocess.DEVNULL, check=True)
        return watch([emulator, *options, "-accel", "tcg", "-m", str(MEMORY_MB), "-smp", "2", "-nographic",
                      "-no-reboot", "-nic", "none", "-kernel", kernel, "-initrd", f"{base}/initrd",
                      "-append", f"console={console} quiet panic=-1 no_timer_check"])


def watch(machine: list[str]) -> int:
    """Runs the machine to its end and prints what it prints. Returns 0 if all programs succeeded."""
    result = 1
    with subprocess.Popen(machine, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                          errors="replace") as process:
        limit = threading.Timer(SECONDS_MAX, process.kill)
        limit.start()
        for line in process.stdout or ():
            print(line, end="", flush=True)
            if line.strip() == f"{DONE}0":
                result = 0
        limit.cancel()
    return result


def main() -> int:
    own, *rest = split(sys.argv[1:])
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kernel", default=os.environ.get("CLUSTER_TEST_KERNEL", ""))
    parser.add_argument("--file", action="append", default=[])
    options = parser.parse_args(own)
    if not rest or not all(rest):
        parser.error("name a program after --")
    try:
        return run(options.kernel, rest, options.file)
    except Missing as missing:
        print("skipped:", missing)
        return SKIPPED


def split(arguments: list[str]) -> list[list[str]]:
    """Divides the arguments at each "--"."""
    parts: list[list[str]] = [[]]
    for argument in arguments:
        if argument == "--":
            parts.append([])
        else:
            parts[-1].append(argument)
    return parts


if __name__ == "__main__":
    sys.exit(main())
