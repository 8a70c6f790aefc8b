"""The examples of the last release and the samples of its manual work with this tree, after the edits of
upgrade_steps.toml. An example or a tutorial that is still the same is left to the test of today's version.

Usage: test_last_release.py BUILD CXX [UNITTEST-ARGUMENT...]
"""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
import unittest
from pathlib import Path
from typing import Any

import samples

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BUILD, CXX = Path(sys.argv[1]).resolve(), sys.argv[2]
sys.path.append(str(ROOT / "tests/install"))

from deploy_story import check_deploy_example  # noqa: E402
from hidden import GO, run  # noqa: E402
from tutorial_pages import steps_of  # noqa: E402

PROGRAMS = BUILD / "apps/cluster"
LIBRARY = BUILD / "bindings/c/libcluster.so"
CACHE = ["ccache"] if shutil.which("ccache") else []


def differs(old: Path, new: Path) -> bool:
    return not new.is_file() or old.read_bytes() != new.read_bytes()


class LastRelease(unittest.TestCase):
    work: Path
    release: Path

    @classmethod
    def setUpClass(cls) -> None:
        commit = (ROOT / "tests/golden/commit.txt").read_text().strip()
        if not shutil.which("git") or subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit], check=False).returncode:
            raise unittest.SkipTest(f"needs git and commit {commit[:8]} (shallow clone: git fetch --unshallow)")
        cls.work = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cluster-release-")))
        cls.release = cls.work / "release"
        run("git", "-C", ROOT, "archive", "--output", cls.work / "release.tar", commit, "README.md", "docs", "examples",
            "bindings/go/examples", "bindings/python/examples", "bindings/python/tests", "tests/examples", "tests/system",
            "tools/demo.d")
        shutil.unpack_archive(cls.work / "release.tar", cls.release)
        for step in tomllib.loads((HERE / "upgrade_steps.toml").read_text()).get("step", []):
            cls.upgrade(step)
        for component in ("development", "runtime"):
            run("cmake", "--install", BUILD, "--prefix", cls.work / "prefix", "--component", component)
        os.environ["CCACHE_BASEDIR"] = str(cls.work)

    @classmethod
    def upgrade(cls, step: dict[str, Any]) -> None:
        changelog = " ".join((ROOT / "CHANGELOG.md").read_text(encoding="utf-8").split())
        assert step["changelog"] in changelog, f"CHANGELOG.md lacks this step: {step}"
        edits = 0
        for path in cls.release.glob(step["files"]):
            text, count = re.subn(step["old"], step["new"], path.read_text(encoding="utf-8"))
            path.write_text(text, encoding="utf-8")
            edits += count
        assert edits, f"this step changes nothing: {step}"

    def changed(self, folder: str) -> list[Path]:
        """Returns the files below the release's folder that today's tree does not have in this form."""
        names = (path.relative_to(self.release / folder) for path in (self.release / folder).rglob("*") if path.is_file())
        return [name for name in names if differs(self.release / folder / name, ROOT / folder / name)]

    def changed_programs(self) -> set[str]:
        """Returns the examples, by their targets, whose sources or CMake commands have changed."""
        names = {name.parts[0].removesuffix(".cpp").replace(".", "_") for name in self.changed("examples")}
        today = (ROOT / "examples/CMakeLists.txt").read_text()
        commands = re.finditer(r"\w+\((\w+) [^()]*\)", (self.release / "examples/CMakeLists.txt").read_text())
        return names | {command[1] for command in commands if command[0] not in today}

    def test_the_examples_in_c_and_cpp_build_on_an_installation_and_pass_their_tests(self) -> None:
        wanted = self.changed_programs() | {"calls"}  # One always runs, so that this test keeps working.
        build = self.work / "build"
        shutil.copy(HERE / "examples.cmake", self.release / "CMakeLists.txt")
        run("cmake", "-S", self.release, "-B", build, "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={self.work}/prefix",
            f"-DCMAKE_CXX_COMPILER={CXX}", f"-DCMAKE_CXX_COMPILER_LAUNCHER={''.join(CACHE)}", f"-DPROGRAMS={PROGRAMS}")
        targets = set(re.findall(r"(?m)^(\w+): phony", run("ninja", "-C", build, "-t", "targets", "all")))
        tests = {}
        for test in json.loads(run("ctest", "--test-dir", build, "--show-only=json-v1"))["tests"]:
            programs = {Path(word).stem.removeprefix("lib") for word in test["command"]}
            if programs & wanted:
                tests[test["name"]] = programs

        run("ninja", "-C", build, *targets & wanted.union(*tests.values()))

        run("ctest", "--test-dir", build, "--output-on-failure", "--no-tests=error", "-R", "|".join(tests))
        if "deploy" in wanted:
            check_deploy_example(self, build / "apps/cluster/deploy")

    def test_the_samples_in_c_and_cpp_compile(self) -> None:
        for language, command in (("c", ["cc", "-std=c99", "-Werror=implicit", "-Werror=incompatible-pointer-types"]),
                                  ("cpp", [CXX, "-std=c++23"])):
            with self.subTest(language):
                (self.work / f"samples.{language}").write_text(samples.c_source(self.release, language))
                run(*CACHE, *command, "-Iprefix/include", "-c", f"samples.{language}", cwd=self.work)

    def test_the_python_examples_pass_their_tests(self) -> None:
        changed = self.changed("bindings/python/examples")
        if not changed:
            return
        package = self.release / "bindings/python"
        shutil.copytree(ROOT / "bindings/python", package, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("examples", "tests"))
        for name in ("include", "tools/bindings", "tools/bindings.d"):
            (self.release / name).symlink_to(ROOT / name)
        run("/usr/bin/python3", ROOT / "tests/bindings/run_python.py", self.release, self.work, LIBRARY,
            PROGRAMS / "cluster-supervisor", "-k", "example")
        if Path("deploy.py") in changed:
            check_deploy_example(self, f"PYTHONPATH={self.work}/python", f"CLUSTER_LIBRARY={LIBRARY}", "/usr/bin/python3",
                                 "-u", package / "examples/deploy.py")

    @unittest.skipUnless(shutil.which("mypy"), "mypy is not installed")
    def test_the_python_samples_have_the_right_types(self) -> None:
        folder = self.work / "typed"
        shutil.copytree(ROOT / "bindings/python/pylibcluster", folder / "pylibcluster")
        run(sys.executable, ROOT / "tools/bindings", "--python", folder)
        shutil.copy(self.release / "bindings/python/examples/simulated_bank.py", folder)
        sources = samples.python_sources(self.release)
        for name, text in sources.items():
            (folder / name).write_text(text.replace("pylibcluster_client", "pylibcluster"))  # It has the same modules.
        run("mypy", "--cache-dir=/dev/null", "--follow-imports=silent", "--ignore-missing-imports", "--check-untyped-defs",
            *sources, cwd=folder)

    @unittest.skipUnless(GO, "there is no Go")
    def test_the_go_samples_compile_and_the_examples_pass_their_tests(self) -> None:
        examples = "bindings/go/examples"
        (self.work / "samples.go").write_text(samples.go_source(self.release))
        changed = self.changed(examples)
        replaced = {f"{ROOT}/{examples}/{name}": f"{self.release}/{examples}/{name}" for name in changed}
        replaced[f"{ROOT}/{examples}/manual/samples.go"] = f"{self.work}/samples.go"
        (self.work / "overlay.json").write_text(json.dumps({"Replace": replaced}))
        run("/usr/bin/python3", ROOT / "tests/bindings/run_go.py", ROOT, self.work / "go", LIBRARY,
            "./examples/..." if changed else "./examples/manual",
            env=os.environ | {"CLUSTER_GOFLAGS": f"-overlay={self.work}/overlay.json"})

    def test_the_job_files_are_accepted(self) -> None:
        files = {f"examples/{name}": (self.release / "examples" / name).read_text()
                 for name in self.changed("examples") if name.suffix == ".toml"}
        files |= {f"{page}:{line}": code for page, line, code in samples.blocks(self.release, "toml")
                  if not re.search(r"(?m)^provider =", code)}  # A pool is no job.
        folder = self.release / "examples"
        for place, text in files.items():
            if not re.search(r"\b(shell|command|image) =", text):
                text = 'shell = "true"\n' + text
            for upload in re.findall(r'(?m)^uploads = \["([^"]+)"', text):
                (folder / upload).touch()
            (folder / "sample.toml").write_text(text)
            values = [word for name in re.findall(r"(?m)^(\w+) = {}", text) for word in ("-p", f"{name}=1")]
            with self.subTest(place):
                self.assertIn("is right", run(PROGRAMS / "cluster", "submit", "--check", "sample.toml", *values, cwd=folder))
        (folder / "sample.toml").unlink()

    def test_the_tutorials_and_the_commands_of_the_readme_work_as_printed(self) -> None:
        def commands(page: Path) -> list[Any]:
            text = page.read_text(encoding="utf-8") if page.exists() else ""
            if page.name != "README.md":
                return steps_of(self, text)
            return [block for block in text.split("```")[1::2] if re.search(r"(?m)^(sudo )?cluster ", block)]

        system = [ROOT / "tests/system/test_tutorials.py", "-k"]
        for page, test in {
            "README.md": [*system, "readme", "-k", "three_machines"],
            "docs/start/tutorial-laptop.md": [*system, "laptop"],
            "docs/start/tutorial-machines.md": [*system, "three_machines"],
            "docs/start/tutorial-embedding.md": [ROOT / "tests/install/test_install.py", BUILD, ROOT, CXX, "-k", "tutorial"],
        }.items():
            if commands(self.release / page) != commands(ROOT / page):
                with self.subTest(page):
                    run(sys.executable, *test, env=os.environ | {
                        "CLUSTER_DOCS": f"{self.release}/docs", "CLUSTER_PROGRAM": f"{PROGRAMS}/cluster",
                        "CLUSTER_TEST_SLOWNESS": "3"})


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
