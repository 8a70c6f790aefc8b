"""Tests the Debian packages of this build: cpack creates them, dpkg installs them, and programs use
them without anything else.

They are installed into a separate root: an overlay of this machine's file system that receives all
writes and hides the source tree. The machine itself is not changed.

Usage: test_packages.py BUILD SOURCE
"""
import glob
import os
import shutil
import sys
import unittest

from hidden import GO, NO_MOUNT, released, run, run_hidden, scratch
from providers import check_providers

BUILD, SOURCE = (os.path.realpath(path) for path in sys.argv[1:3])
OURS = ("libcluster1", "libcluster-dev", "libcluster-tools", "python3-pylibcluster", "golang-libcluster-dev")

# $1 is the folder for the new root. The other arguments are folders to hide there.
MAKE_ROOT = """set -e
mkdir "$1"
mount -t tmpfs tmpfs "$1"
cd "$1"
shift
mkdir upper work root
mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root
rm -f root/var/lib/man-db/auto-update  # Otherwise dpkg indexes all manual pages again, which is slow.
for folder in proc sys dev; do mount --rbind "/$folder" "root/$folder"; done
for folder in /tmp "$@"; do
  mkdir -p "root$folder"  # One that is below another was hidden with it.
  mount -t tmpfs tmpfs "root$folder"
done"""


class Packages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        missing = [tool for tool in ("dpkg-deb", "dpkg-shlibdeps", "file") if not shutil.which(tool)]
        if missing:
            raise unittest.SkipTest(f"packages are made with {', '.join(missing)}, which is not here")
        if not released("*.deb"):
            run("cpack", "--config", os.path.join(BUILD, "CPackConfig.cmake"), "-B", scratch("packages"),
                "-D", "CPACK_DEBIAN_COMPRESSION_TYPE=none")  # Compressing is slow.
        cls.files = {os.path.basename(path).split("_")[0]: path
                     for path in released("*.deb") or glob.glob(scratch("packages", "*.deb"))}

    def field(self, package, name):
        return run("dpkg-deb", "--field", self.files[package], name).strip()

    def make_root(self, name):
        if NO_MOUNT:
            self.skipTest(f"this machine gives no root of its own to install into: {NO_MOUNT}")
        run("sh", "-c", MAKE_ROOT, "sh", scratch(name), BUILD, SOURCE)
        self.root = scratch(name, "root")
        self.tmp = os.path.join(self.root, "tmp")
        for package in OURS:
            shutil.copy(self.files[package], os.path.join(self.tmp, package + ".deb"))

    def inside(self, command, **more):
        environment = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/tmp", "LC_ALL": "C.UTF-8", **more}
        return run("chroot", self.root, "sh", "-c", f"cd /tmp && {command}", env=environment)

    def other_package(self, name, version, files):
        """Creates a package of another project with these files, which are programs or Python
        modules."""
        folder = os.path.join(self.tmp, name)
        control = {"DEBIAN/control": f"Package: {name}\nVersion: {version}\nArchitecture: all\n"
                                     "Maintainer: nobody <nobody@localhost>\nDescription: a stand-in\n"}
        for path, text in (control | files).items():
            os.makedirs(os.path.dirname(os.path.join(folder, path)), exist_ok=True)
            with open(os.path.join(folder, path), "w", encoding="utf-8") as file:
                file.write(text)
            os.chmod(os.path.join(folder, path), 0o755)
        self.inside(f"dpkg-deb --build {name} {name}.deb && rm -r {name}")

    def install(self, *packages):
        self.inside(f"dpkg --install --force-unsafe-io {' '.join(package + '.deb' for package in packages)}")

    def test_each_package_says_what_it_needs(self):
        self.assertEqual(set(OURS), set(self.files))
        version = self.field("libcluster1", "Version")
        for package in ("libcluster1", "libcluster-tools"):  # The libraries that its programs need.
            self.assertRegex(self.field(package, "Depends"), r"libc6 \(>= .*libssl3(t64)? \(>= ")
        self.assertIn(f"libcluster1 (= {version})", self.field("libcluster-dev", "Depends"))
        self.assertIn(f"libcluster1 (>= {version})", self.field("python3-pylibcluster", "Depends"))
        self.assertIn(f"libcluster-dev (>= {version})", self.field("golang-libcluster-dev", "Depends"))
        brought = ", ".join(self.field("libcluster-tools", name) for name in ("Depends", "Recommends"))
        self.assertLessEqual(set(run(os.path.join(SOURCE, "tools/runtime-packages"), "--list").split()),
                             {*brought.split(", "), "wireguard-tools"})
        self.assertNotIn("wireguard-tools", brought)  # It would bring a kernel.
        self.assertIn("wireguard-tools", self.field("libcluster-tools", "Suggests"))
        for package in ("python3-pylibcluster", "golang-libcluster-dev"):
            self.assertEqual("all", self.field(package, "Architecture"))

    def test_the_apparmor_profile_is_installed_once_apparmor_understands_it(self):
        self.make_root("apparmor")
        profile = self.root + "/etc/apparmor.d/cluster-supervisor"
        # Without its parser, no profile reaches this machine's kernel.
        self.inside("rm -rf /etc/apparmor.d /usr/bin/aa-enabled /usr/sbin/apparmor_parser")
        self.other_package("newer-apparmor", "4", {"etc/apparmor.d/abi/4.0": ""})

        self.install("libcluster-tools")
        self.assertTrue(os.path.isdir(self.root + "/etc/cluster"))
        self.assertFalse(os.path.exists(profile))
        self.inside("dpkg --install --force-overwrite newer-apparmor.deb")
        self.assertTrue(os.path.exists(profile))
        self.inside("dpkg --remove libcluster-tools")
        self.assertFalse(os.path.exists(profile))

    def test_what_is_installed_compiles_links_imports_and_runs_a_cluster(self):
        self.make_root("used")
        shutil.copy(os.path.join(SOURCE, "tests/bindings/strict.c"), self.tmp)
        shutil.copytree(os.path.join(SOURCE, "tests/install/outside"), os.path.join(self.tmp, "outside"))

        self.install(*OURS)
        self.inside("cc -o strict strict.c $(pkg-config --cflags --libs cluster) && ./strict")
        self.inside("cmake -S outside -B built -G Ninja && cmake --build built --target append")
        self.assertEqual("one two three \n", self.inside("built/append log"))
        self.inside("/usr/bin/python3 -m pylibcluster.demo")
        self.assertIn("Usage", self.inside("cluster --help"))
        self.assertIn("libcluster up", self.inside("zcat /usr/share/man/man1/libcluster.1.gz"))
        for name in ("libcluster", "cluster"):
            self.inside(f"{name} completion bash | cmp - /usr/share/bash-completion/completions/{name} && "
                        f"{name} completion zsh | cmp - /usr/share/zsh/vendor-completions/_{name} && "
                        f"{name} completion fish | cmp - /usr/share/fish/vendor_completions.d/{name}.fish")
        self.inside("! command -v systemd-analyze || systemd-analyze verify /usr/lib/systemd/system/cluster-*.service")
        self.inside("libcluster up --dir state --masters 1 --agents 1")
        try:
            self.assertIn("hello", self.inside("libcluster run --dir state -- echo hello"))
            check_providers(self, self.inside, "libcluster", "state")
        finally:
            self.inside("libcluster down --dir state")
        self.compile_in_go()
        self.inside(f"dpkg --purge {' '.join(reversed(OURS))}")
        self.assertEqual("", self.inside("find /usr -name '*cluster*' -newer strict.c"))

    def compile_in_go(self):
        if not GO:
            return
        environment = {"GO": GO, "GOCACHE": run(GO, "env", "GOCACHE").strip(), "GOTOOLCHAIN": "local",
                       "GONOSUMDB": "libcluster.internal", "GOPROXY": "file:///usr/share/libcluster/go-proxy",
                       "GOFLAGS": "-modcacherw"}
        os.makedirs(os.path.join(self.tmp, "counter"))
        shutil.copy(os.path.join(SOURCE, "bindings/go/examples/counter/main.go"), os.path.join(self.tmp, "counter"))
        self.inside("cd counter && $GO mod init counter && $GO get libcluster.internal/cluster && $GO build", **environment)

    def test_they_leave_the_other_projects_that_use_the_same_names_as_they_are(self):
        self.make_root("beside")
        self.other_package("graphviz", "99", {"usr/bin/cluster": "#!/bin/sh\necho graphs\n"})
        self.other_package("python3-cluster", "1.4.1", {
            "usr/lib/python3/dist-packages/cluster/__init__.py": "other = True\n"})
        self.install("graphviz", "python3-cluster", *OURS)
        self.assertEqual("graphs\n", self.inside("cluster"))
        self.assertIn("Usage", self.inside("libcluster --help"))
        self.inside("/usr/bin/python3 -c 'import cluster, pylibcluster; assert cluster.other and pylibcluster.Node'")

        self.inside("dpkg --purge --force-depends graphviz python3-cluster")
        self.assertIn("Usage", self.inside("cluster --help"))

        self.install("graphviz", "python3-cluster")
        self.assertEqual("graphs\n", self.inside("cluster"))
        self.inside(f"dpkg --purge {' '.join(reversed(OURS))}")
        self.assertEqual("graphs\n", self.inside("cluster"))
        self.inside("/usr/bin/python3 -c 'import cluster; assert cluster.other'")

    def test_an_upgrade_turns_the_link_to_the_go_sources_into_a_directory(self):
        # Only for 1.1.0: delete this test with cmake/debian/go/preinst.
        self.make_root("upgraded")
        sources = "usr/share/gocode/src"
        self.inside(f"mkdir -p old/{sources}/libcluster.internal && ln -s ../cluster old/{sources}/libcluster.internal")
        os.rename(os.path.join(self.tmp, "old"), os.path.join(self.tmp, "golang-libcluster-dev"))
        os.rename(os.path.join(self.tmp, "golang-libcluster-dev.deb"), os.path.join(self.tmp, "new.deb"))
        self.other_package("golang-libcluster-dev", "1.0", {f"{sources}/cluster/go.mod": "module old"})
        self.install("golang-libcluster-dev")

        self.inside("dpkg --install --force-depends new.deb")

        self.assertFalse(os.path.lexists(f"{self.root}/{sources}/cluster"))
        self.assertIn("module libcluster.internal", self.inside(f"cat /{sources}/libcluster.internal/cluster/go.mod"))


if __name__ == "__main__":
    run_hidden()
