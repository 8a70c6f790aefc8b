"""tools/setup on simulated machines: the package tools are stand-ins, and / is a temporary directory."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

SETUP = pathlib.Path(__file__).resolve().parents[2] / "tools/setup"
# Like Debian's package scripts, this enables a server and starts it, with systemd and without.
INSTALL = r"""
echo "$*" >>calls
[[ $* == *--print-uris* ]] && echo "Need to get 7 MB of archives." && exit
[[ $* == *" install "* ]] || exit 0
all="$*"; names="${all##* install }"; path="${all#*DPkg::Path=}"
for name in $names; do [[ " $ABSENT $BROKEN " == *" $name "* ]] && echo "E: no $name" && exit 100; done
for name in $names; do
  if [[ $0 == *apt-get && $name =~ ^(haproxy|prometheus|docker-registry)$ ]]; then
    echo half-configured >status/$name
    touch {usr/lib/systemd/system,etc/systemd/system/multi-user.target.wants}/$name.service etc/rc2.d/S01$name
    grep -qs '^ConditionPathExists=!/$' etc/systemd/system/$name.service.d/*.conf || touch running/$name
    PATH="${path%%:*}:usr/sbin:$PATH" invoke-rc.d --skip-systemd-native $name start
    [ -z "$SIGNAL" ] || kill -$SIGNAL 0
  fi
  echo installed >status/$name
done
"""
QUERY = 'cd status; for name in *; do read -r status <"$name"; echo "$status $name"; done'
PROGRAMS = {
    "bin/apt-get": INSTALL, "bin/dnf": INSTALL, "bin/rpm": QUERY,
    "bin/dpkg-query": f'[ $# = 3 ] && exec cat "status/$3"; {QUERY}',
    "bin/apt-cache": '[[ " $ABSENT " == *" $2 "* ]] || echo "  Candidate: 1.0"',
    "bin/id": "echo 0",
    "bin/update-rc.d": '[ "$2" = disable ] && rm "etc/rc2.d/S01$1"',
    "bin/python3": 'echo "$3" >>fetched; [[ " $BROKEN " != *" $3 "* ]]',
    "usr/sbin/invoke-rc.d": 'touch "running/$2"',
}


class Setup(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("status", "running", "etc/rc2.d", "etc/systemd/system/multi-user.target.wants",
                       "usr/lib/systemd/system"):
            (self.root / folder).mkdir(parents=True)
        for name, body in PROGRAMS.items():
            self.write(name, f"#!/bin/bash\n{body}\n").chmod(0o755)
        for name in "cat env find grep mkdir mktemp rm rmdir sed sort tail tee touch".split():
            (self.root / "bin" / name).symlink_to(shutil.which(name))
        self.write("etc/os-release", "ID=debian\nVERSION_ID=13\n")

    def write(self, name, text=""):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def setup(self, *arguments, code=0, **variables):
        self.write("calls")
        root = str(self.root)
        # The new session confines the stand-in's signals to this run.
        done = subprocess.run([SETUP, *arguments], cwd=root, text=True, timeout=120, check=False,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              start_new_session=True,
                              env=dict(variables, PATH=f"{root}/bin", HOME=root, TMPDIR=root, CLUSTER_SETUP_ROOT=root))
        self.assertEqual(code, done.returncode, done.stdout)
        return done.stdout

    def installed(self):
        return set(os.listdir(self.root / "status"))

    def names(self, *patterns):
        return [path.name for pattern in patterns for path in self.root.glob(pattern)]

    def active(self):
        return self.names("running/*", "etc/systemd/system/*.wants/*", "etc/rc2.d/S*")

    def blocked(self):
        return self.names("etc/systemd/system/*.d")

    def test_the_demo_gets_only_what_it_needs_and_is_told_the_size(self):
        listed = set(self.setup("--list", "--demo").split())
        self.assertEqual(set(), self.installed())
        self.assertRegex(self.setup("--demo"), r"(?s)installing g\+\+.*7 MB")
        self.assertEqual(listed, self.installed())
        self.assertLessEqual({"zlib1g-dev", "libyaml-dev", "skopeo"}, listed)
        self.assertNotRegex(" ".join(listed), "protobuf|catch|jdk|haproxy|prometheus|chromium")
        self.assertEqual([], self.names("fetched"))

    def test_a_package_build_gets_adapters_but_no_test_tools(self):
        self.setup("--build")
        self.assertLessEqual({"libprotobuf-dev", "dpkg-dev", "file", "patchelf", "python3-cffi"}, self.installed())
        self.assertNotRegex(" ".join(self.installed()), "catch|skopeo|prometheus")

    def test_llhttp_is_the_library_where_the_release_has_it(self):
        self.setup("--demo", ABSENT="libllhttp-dev")
        self.assertIn("node-llhttp", self.installed())
        sources = self.write("usr/share/llhttp/llhttp.c")
        self.assertEqual("", self.setup("--demo", ABSENT="libllhttp-dev"))
        sources.unlink()
        self.setup("--demo")
        self.assertIn("libllhttp-dev", self.installed())

    def test_no_server_is_started_or_enabled(self):
        self.setup()
        self.assertIn("prometheus", self.installed())
        self.assertEqual([], self.active() + self.blocked())

    def test_an_interrupted_run_leaves_no_server(self):
        self.setup(code=130, SIGNAL="TERM")
        self.assertEqual([], self.active())
        self.assertEqual(["haproxy.service.d"], self.blocked())  # dpkg has not finished it.

    def test_servers_stay_blocked_after_a_kill_until_the_next_run_disables_them(self):
        self.setup(code=-9, SIGNAL="KILL")
        self.assertIn("haproxy.service.d", self.blocked())
        self.setup()
        self.assertEqual([], self.active() + self.blocked())

    def test_the_servers_and_the_policy_of_the_administrator_stay(self):
        self.write("status/haproxy", "installed\n")
        self.write("etc/systemd/system/prometheus.service")  # Not from a package.
        for name in ("haproxy", "prometheus"):
            self.write(f"etc/systemd/system/multi-user.target.wants/{name}.service")
        policy = self.write("usr/sbin/policy-rc.d", "exit 0")
        self.setup()
        self.assertCountEqual(["haproxy.service", "prometheus.service"], self.active())
        self.assertNotIn("prometheus", self.installed())
        self.assertEqual("exit 0", policy.read_text())

    def test_what_is_optional_may_fail_and_is_not_tried_at_every_run(self):
        output = self.setup(ABSENT="mold", BROKEN="ffmpeg mesos-go")
        self.assertRegex(output, "(?s)without the optional package mold.*without the optional package ffmpeg")
        self.assertIn("rclone", self.installed())
        fetched = self.write("fetched")
        self.assertEqual("", self.setup())
        self.assertEqual("", (self.root / "calls").read_text())
        self.assertNotIn("mesos-go", fetched.read_text())
        self.setup("--retry")
        self.assertLessEqual({"mold", "ffmpeg"}, self.installed())
        self.assertIn("mesos-go", fetched.read_text())

    def test_a_required_package_must_not_fail(self):
        self.assertIn("E: no ninja-build", self.setup(code=1, BROKEN="ninja-build"))

    def test_ubuntu_gets_no_snap(self):
        self.assertIn("chromium", self.setup("--list"))
        self.write("etc/os-release", "ID=ubuntu\nVERSION_ID=24.04\nID_LIKE=debian\n")
        self.assertNotIn("chromium", self.setup("--list"))

    def test_fedora_gets_its_own_names(self):
        self.write("etc/os-release", "ID=fedora\nVERSION_ID=42\n")
        self.setup()
        self.assertLessEqual({"gcc-c++", "llhttp-devel", "glibc-static", "libstdc++-static"}, self.installed())
        self.assertEqual([], self.names("status/*-dev"))
        self.assertEqual("", self.setup())

    def test_fuzzing_takes_any_clang_that_has_the_runtime(self):
        self.write("bin/clang++-23", "#!/bin/bash\ncat >/dev/null\n").chmod(0o755)
        self.setup("--demo", "--fuzz")
        self.assertNotIn("clang", self.installed())
        self.write("bin/clang++-23", "#!/bin/bash\nexit 1\n")
        self.setup("--demo", "--fuzz")
        self.assertLessEqual({"clang", "libclang-rt-dev"}, self.installed())


if __name__ == "__main__":
    unittest.main()
