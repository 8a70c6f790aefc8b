"""A kept layer is unchanged or fully converted after any fault. CLUSTER_TEST_SEED repeats a run."""
import os
import random
import shutil
import stat
import struct
import unittest
from pathlib import Path

from namespaces import run_in_namespaces
from ordinary_user import OrdinaryUser

ACL = "system.posix_acl_access"


def contents_of(top):
    found = {}
    for path in top.rglob("*"):
        info = path.lstat()
        data = os.readlink(path) if path.is_symlink() else path.is_file() and path.read_bytes()
        attributes = {name: os.getxattr(path, name, follow_symlinks=False)
                      for name in os.listxattr(path, follow_symlinks=False)}
        found[str(path.relative_to(top))] = "whiteout" if path.is_char_device() else (
            info.st_uid, info.st_gid, info.st_mode, info.st_nlink, info.st_mtime, data, attributes)
    return found


@unittest.skipUnless(shutil.which("newuidmap"), "needs newuidmap")
class LayerConversionTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.user = OrdinaryUser()
        self.program = shutil.copy(os.environ["CLUSTER_CONVERT_LAYER"], self.user.home)
        self.layer = Path(self.user.home, "layer")
        self.expected = {kept: self.write_layer(kept) for kept in (0, 7, 999)}

    def write_layer(self, kept):
        """Writes the files of a container in which the user `kept` is the agent's user."""
        def outside(inside):
            if inside == kept:
                return self.user.uid, self.user.gid
            return tuple(first + (inside or 65520) - 1 for first in (self.user.first_subuid, self.user.first_subgid))

        shutil.rmtree(self.layer, ignore_errors=True)
        upper = self.layer / "upper"
        (upper / "d").mkdir(0o700, parents=True)
        (self.layer / "origin").write_text("image")
        if kept:  # Release 1.0 has no such record.
            (self.layer / "ids").write_text(f"{kept} {kept}\n")
        for path in self.layer, *self.layer.iterdir():
            os.chown(path, self.user.uid, self.user.gid)
        rows = upper / "d/rows"
        rows.write_text("rows")
        os.link(rows, upper / "twin")
        (upper / "link").symlink_to("d/rows")
        os.mknod(upper / "socket", stat.S_IFSOCK | 0o600)
        os.mknod(upper / "deleted", stat.S_IFCHR)
        for name, owner in {".": 0, "d": 999, "twin": 7, "link": 50, "socket": 999, "deleted": 0}.items():
            os.lchown(upper / name, *outside(owner))
            os.utime(upper / name, (1, 1), follow_symlinks=False)
        os.setxattr(upper / "d", "user.overlay.opaque", b"y")
        os.setxattr(rows, "user.note", b"x")
        os.setxattr(rows, "security.capability", struct.pack("<6I", 0x3000001, 1 << 10, 0, 0, 0, outside(0)[0]))
        entries = (1, -1), (2, outside(999)[0]), (4, -1), (8, outside(7)[1]), (16, -1), (32, -1)
        os.setxattr(rows, ACL, struct.pack("<I", 2) + b"".join(struct.pack("<HHi", tag, 4, who) for tag, who in entries))
        rows.chmod(0o4550)
        return contents_of(upper)

    def convert(self, kept, fault="none", step=0):
        before = contents_of(self.layer / "upper")
        done = self.user.run(self.program, self.layer, str(kept), str(step), fault)
        context = f"{fault} at call {step} towards {kept}: {done.stdout}{done.stderr}"
        self.assertIn(done.returncode, (0,) if fault == "none" else (0, 1), context)
        after = contents_of(self.layer / "upper")
        if done.returncode == 0 or after != before:
            self.assertEqual(self.expected[kept], after, context)
        self.assertEqual("image", (self.layer / "origin").read_text(), context)
        return done

    def test_a_repetition_completes_a_conversion_after_any_fault(self):
        seed = int(os.environ.get("CLUSTER_TEST_SEED", random.randrange(1 << 32)))
        print("seed", seed, flush=True)
        chance = random.Random(seed)
        calls = int(self.convert(7).stdout)
        failures = 0
        for step in chance.sample(range(1, calls + 1), calls // 3):
            with self.subTest(seed=seed, step=step):
                first, second, third = chance.sample(list(self.expected), 3)
                self.write_layer(first)
                failures += self.convert(second, "fail", step).returncode
                self.convert(third, chance.choice(("crash", "crash", "full", "cancel")), chance.randint(1, calls))
                self.convert(chance.choice((first, second, third)))
                self.assertFalse(self.layer.with_suffix(".draft").exists())
        self.assertGreater(failures, 0)


if __name__ == "__main__":
    run_in_namespaces("--net")
