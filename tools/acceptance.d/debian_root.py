"""A bare Debian system in a directory, made by mmdebstrap from the mirror that this machine's apt uses."""
from __future__ import annotations

import os
import pathlib
import shutil
import subprocess

import installation
import steps

# The command runs in mount and PID namespaces of its own, so that its mounts and processes end with it. After a
# plain chroot the kernel would allow no user namespaces.
ENTER = """set -e
mount --bind "$0" "$0" && cd "$0"
mount -t proc proc proc && mount --rbind /sys sys && mount --rbind /dev dev
mkdir -p root/.cache/ccache && mount --bind "$1" root/.cache/ccache
pivot_root . mnt && umount -l /mnt && cd /
exec env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/root LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive \\
  http_proxy="$http_proxy" bash -ec "$2; exit"
"""
# As on a booted system, everybody may open /dev/net/tun.
LOG_IN = """id alice || useradd --create-home --shell /bin/bash alice
if [ -d /dev/net ]; then mount -t tmpfs -o mode=755 tmpfs /dev/net && mknod -m 666 /dev/net/tun c 10 200; fi
su --login alice -c 'bash -eux -o pipefail /script'"""
TOOLCHAIN = ("cc", "c++", "gcc", "g++", "cmake", "cpack", "ctest", "go")


def mirror() -> list[str]:
    """Returns apt's Debian mirror, or nothing for mmdebstrap's default."""
    listed = subprocess.run(["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"],
                            capture_output=True, text=True, check=False)
    return listed.stdout.split()[:1]


class DebianRoot:
    def __init__(self, cache: installation.Cache, release: str, path: pathlib.Path) -> None:
        """Makes a new system at `path`. Its base and the compiler's cache are kept for later runs."""
        if os.geteuid() != 0:
            raise installation.Missing("it needs root")
        installation.require(mmdebstrap="mmdebstrap", ip="iproute2")
        self.path = path
        self.compiler_cache = cache.path / f"{release}-ccache"
        self.compiler_cache.mkdir(parents=True, exist_ok=True)
        base = cache.path / f"{release}.tar"
        if cache.offline:
            raise installation.Missing("--offline, and it installs packages")
        if not base.exists():
            partial = base.with_suffix(".partial.tar")
            steps.run(f"installing Debian {release}", "unshare", "--mount", "mmdebstrap", "--variant=apt",
                      "--include=mount", "--dpkgopt=force-unsafe-io", release, partial, *mirror())
            partial.rename(base)
        path.mkdir()
        subprocess.run(["tar", "--numeric-owner", "-xf", base, "-C", path], check=True)
        for name in ("etc/hosts", "etc/resolv.conf"):
            shutil.copy("/" + name, path / name)

    def run(self, what: str, script: str, has_network: bool = True) -> str:
        offline = [] if has_network else ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
        return steps.run(what, *offline, "unshare", "--mount", "--pid", "--kill-child", "sh", "-c", ENTER, self.path,
                         self.compiler_cache, script.strip())

    def run_as_user(self, what: str, script: str) -> str:
        """Runs it in the home directory of an ordinary user, with only loopback."""
        (self.path / "script").write_text(script)
        (self.path / "script").chmod(0o644)
        return self.run(what, LOG_IN, has_network=False)

    def install(self, *packages: str) -> None:
        self.run(f"installing {' '.join(packages)}",
                 f"apt-get -q update && apt-get -qy --no-install-recommends install {' '.join(packages)}")

    def copy_toolchain(self) -> None:
        """Gives the system this machine's GCC, CMake and Go, because Debian's are too old."""
        def said(*command: str) -> str:
            return subprocess.check_output(command, text=True).strip()

        programs = [pathlib.Path(path) for name in TOOLCHAIN if (path := shutil.which(name))]
        gcc = pathlib.Path(said("g++", "-print-libgcc-file-name")).resolve().parents[4]
        cmake = pathlib.Path(str(shutil.which("cmake"))).resolve().parents[1]
        if pathlib.Path("/usr") in (gcc, cmake):
            raise installation.Missing("it needs GCC and CMake in folders of their own, not in /usr")
        steps.run("copying the toolchain", "cp", "-a", "--parents", gcc, cmake, said("go", "env", "GOROOT"), self.path)
        for program in programs:
            if program.parent == pathlib.Path("/usr/local/bin"):  # It is a link or a wrapper.
                shutil.copy(program, self.path / "usr/local/bin", follow_symlinks=False)
            else:
                (self.path / "usr/local/bin" / program.name).symlink_to(program)
        (self.path / "etc/ld.so.conf.d/00-gcc.conf").write_text(f"{gcc}/lib\n{gcc}/lib64\n")
        self.install("g++", "ninja-build")  # The first brings the C library's headers, and runs ldconfig.

    def clone(self) -> None:
        """Puts the committed source into /src."""
        steps.run("cloning HEAD", "git", "clone", "--quiet", "--no-hardlinks", steps.ROOT, self.path / "src")
