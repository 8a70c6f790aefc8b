"""`conan create` builds and runs a program with each library of the package."""
import tempfile

from conan import ConanFile
from conan.tools.cmake import CMake, cmake_layout


class Consumer(ConanFile):
    settings = "os", "arch", "compiler", "build_type"
    generators = "CMakeDeps", "CMakeToolchain"

    def requirements(self) -> None:
        self.requires(self.tested_reference_str)

    def layout(self) -> None:
        cmake_layout(self)

    def build(self) -> None:
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def test(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            self.run(f"./append '{folder}/log' | grep 'one two three'")
            self.run(f"./keys '{folder}/keys' | grep -Fx {self.dependencies['libcluster'].ref.version}")
        self.run("./place | grep cpus:4")
