"""Images of PostgreSQL, Redis, nginx and Python for the shop, made from the programs of Debian's packages.

Like the official images, the servers start as root, change the owners of their files, and drop their privileges.
"""
from __future__ import annotations

import pathlib
import platform
import re
import shutil
import subprocess

import installation

SHOP = pathlib.Path(__file__).resolve().parent / "shop"
POSTGRES = pathlib.Path("/usr/lib/postgresql/15")
PYTHON = pathlib.Path("/usr/bin/python3.11")
# Debian's redis-server is a link to this program, in a package that starts a server when it is installed.
REDIS = pathlib.Path("/usr/bin/redis-check-rdb")
BUSYBOX = pathlib.Path("/usr/bin/busybox")
SETPRIV = pathlib.Path("/usr/bin/setpriv")
UID = "999"

PACKAGES = {"buildah": pathlib.Path("/usr/bin/buildah"), "skopeo": pathlib.Path("/usr/bin/skopeo"),
            "haproxy": pathlib.Path("/usr/sbin/haproxy"), "postgresql-15": POSTGRES / "bin/postgres",
            "redis-tools": REDIS, "python3.11": PYTHON, "busybox": BUSYBOX}

# Name -> options of `buildah config`.
IMAGES = {
    "postgres": ["--entrypoint", '["/app/postgres.sh"]', "--cmd", "postgres -c listen_addresses=*",
                 "--env", "PGDATA=/var/lib/postgresql/data", "--volume", "/var/lib/postgresql/data",
                 "--stop-signal", "SIGINT", "--healthcheck", "CMD pg_isready -h 127.0.0.1",
                 "--healthcheck-interval", "1s", "--healthcheck-start-period", "2m"],
    "redis": ["--entrypoint", '["/app/redis.sh"]', "--cmd", "redis-server --protected-mode no",
              "--workingdir", "/var/lib/redis", "--volume", "/var/lib/redis"],
    "nginx": ["--cmd", "nginx -e /dev/stderr -c /app/nginx.conf", "--stop-signal", "SIGQUIT"],
    "web": ["--cmd", "python3", "--stop-signal", "SIGINT"],
}


def check_packages() -> None:
    missing = [package for package, path in PACKAGES.items() if not path.exists()]
    if missing:
        raise installation.Missing(f"install the Debian packages {' '.join(missing)}")


def copy_programs(root: pathlib.Path, nginx: pathlib.Path) -> None:
    """Copies the programs with the libraries that they need."""
    ignored = shutil.ignore_patterns("bitcode", "llvmjit*", "pgxs", "__pycache__", "test", "idlelib", "config-*")
    for folder in (POSTGRES, pathlib.Path("/usr/share/postgresql/15"), pathlib.Path("/usr/lib/python3.11")):
        shutil.copytree(folder, root / folder.relative_to("/"), symlinks=True, ignore=ignored,
                        ignore_dangling_symlinks=True)
    (root / "usr/bin").mkdir(parents=True)
    for source, name in ((PYTHON, "python3"), (REDIS, "redis-server"), (BUSYBOX, "busybox"), (SETPRIV, "setpriv"),
                         (nginx, "nginx")):
        shutil.copy(source, root / "usr/bin" / name)
    programs = [*(root / "usr/bin").iterdir(), *(root / "usr/lib/postgresql/15/bin").iterdir(),
                *(root / "usr/lib/python3.11/lib-dynload").glob("*.so")]
    # The image's loader does not search the folder of a newer compiler, whose libraries this machine may prefer.
    output = subprocess.run(["env", f"LD_LIBRARY_PATH=/lib/{platform.machine()}-linux-gnu", "ldd", *map(str, programs)],
                            capture_output=True, text=True, check=False).stdout
    for library in set(re.findall(r"(?:=> |^\t)(/\S+)", output, re.MULTILINE)):
        target = root / library.lstrip("/")
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(library, target)
    (root / "bin").mkdir(exist_ok=True)
    for name in ("sh", "rm", "cat", "chown", "chmod", "id"):
        (root / "bin" / name).symlink_to("/usr/bin/busybox")


def make(directory: pathlib.Path, cache: installation.Cache) -> str:
    """Makes the images. Each is called PREFIX/NAME; returns the prefix."""
    root = directory / "root"
    copy_programs(root, cache.debian("nginx") / "usr/sbin/nginx")
    shutil.copytree(SHOP, root / "app", ignore=shutil.ignore_patterns("*.yaml", "__pycache__"))
    for script in root.glob("app/*.sh"):
        script.chmod(0o755)
    (root / "var/lib/nginx").mkdir(parents=True)
    (root / "etc").mkdir(exist_ok=True)
    (root / "etc/passwd").write_text(f"root:x:0:0::/root:/bin/sh\nserver:x:{UID}:{UID}::/tmp:/bin/sh\n")
    (root / "etc/group").write_text(f"root:x:0:\nserver:x:{UID}:\n")
    (root / "etc/nsswitch.conf").write_text("hosts: files dns\n")
    (root / "tmp").mkdir()
    (root / "tmp").chmod(0o1777)
    own = directory / "own"  # Its files belong to the servers' user.
    for path in ("lib/postgresql/data", "lib/redis", "run/postgresql"):
        (own / path).mkdir(parents=True, mode=0o700)

    storage = ["--root", str(directory / "storage"), "--runroot", str(directory / "run"), "--storage-driver", "vfs",
               "--log-level", "error"]

    def buildah(*arguments: str) -> str:
        return subprocess.run(["buildah", *storage, *arguments], stdout=subprocess.PIPE, text=True,
                              check=True).stdout.strip()

    container = buildah("from", "scratch")
    buildah("copy", "-q", container, str(root), "/")
    buildah("copy", "-q", "--chown", f"{UID}:{UID}", container, str(own), "/var")
    buildah("config", "--env", f"PATH=/bin:/usr/bin:{POSTGRES}/bin", container)
    base = buildah("commit", "-q", container)
    prefix = f"docker-archive:{directory}"
    for name, options in IMAGES.items():
        # Only Docker's format has health checks.
        container = buildah("from", "--format", "docker", base)
        buildah("config", *options, container)
        buildah("commit", "-q", "--format", "docker", "--disable-compression", container, f"{prefix}/{name}")
    return prefix
