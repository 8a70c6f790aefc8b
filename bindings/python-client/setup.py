"""Adds the shared modules to wheels and source distributions."""
import runpy

from setuptools import setup
from setuptools.command.build_py import build_py
from setuptools.command.sdist import sdist

add_shared_modules = runpy.run_path("shared_modules.py")["add_shared_modules"]


class Build(build_py):
    def run(self) -> None:
        super().run()
        add_shared_modules(self.build_lib)


class SourceDistribution(sdist):
    def make_release_tree(self, base_dir: str, files: list[str]) -> None:
        super().make_release_tree(base_dir, files)
        add_shared_modules(base_dir)


setup(license="Apache-2.0", cmdclass={"build_py": Build, "sdist": SourceDistribution})
