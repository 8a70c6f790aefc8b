"""What a new user does on a bare Debian 13: the demo, the unit and system tests, and the README's installation."""
from __future__ import annotations

import pathlib
import tempfile

import bare_install
import debian_root
import installation
import steps

TEST_PACKAGES = ("libcatch2-dev", "zstd", "libarchive-tools", "buildah", "netavark", "docker-registry", "busybox-static",
                 "procps", "faketime", "tini", "rclone", "bind9-dnsutils", "redis-tools", "python3-grpcio")
CTEST = "ctest --test-dir /src/build/dev --no-tests=error --output-on-failure -j $((2 * $(nproc)))"
NO_SERVERS = """
if find /etc/systemd/system /etc/rc?.d -type l | grep -E '/(S[0-9]+)?(haproxy|nftables)'; then exit 1; fi
if grep -sx haproxy /proc/[0-9]*/comm; then exit 1; fi
"""


def run(_build: pathlib.Path, cache: installation.Cache) -> None:
    with tempfile.TemporaryDirectory(prefix="cluster-debian13-", dir="/var/tmp") as directory:
        root = debian_root.DebianRoot(cache, "trixie", pathlib.Path(directory, "root"))
        root.clone()
        root.copy_toolchain()
        demo = root.run("tools/demo, which must leave no server", "cd /src; tools/demo; tools/demo --full" + NO_SERVERS)
        print(demo.splitlines()[-1])
        # Without the programs of agents, the system tests of networks and the ingress would be skipped.
        root.run("tools/setup --build --runtime", "/src/tools/setup --build --runtime")
        root.install(*TEST_PACKAGES)
        targets = root.run("configuring the tests", "cd /src; cmake --preset dev -DCLUSTER_UNITY=ON; ninja -C build/dev -t targets all")
        root.run("building the tests",
                 f"ninja -C /src/build/dev -k 0 system_test_programs {' '.join(steps.unit_programs(targets))}")
        steps.print_summary(root.run("the unit tests", f"{CTEST} -R ^unit_"))
        # As in tools/test, a failure under load gets another chance.
        steps.print_summary(root.run("the system tests", f"{CTEST} -R ^system_ --repeat until-pass:2"))
        root.run("building the packages", "cd /src; cmake --workflow --preset package")
        bare_install.check_debian_packages(cache, "trixie", root.path / "src/build/package")
