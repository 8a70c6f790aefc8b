"""A Conan 2 recipe for the log, the registry and the allocator, with the system's libraries (docs/start/installation.md)."""
import re
from pathlib import Path
from typing import Any

from conan import ConanFile
from conan.errors import ConanInvalidConfiguration
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, cmake_layout
from conan.tools.files import copy

SYSTEM_LIBRARIES = {"CapnProto::capnp": ["capnp", "kj"], "OpenSSL::SSL": ["ssl", "crypto"],
                    "OpenSSL::Crypto": ["crypto"], "Threads::Threads": ["pthread"]}


class Libcluster(ConanFile):
    name = "libcluster"
    description = "A replicated log, a key-value store and a resource allocator"
    license = "Apache-2.0"
    package_type = "static-library"
    settings: Any = "os", "arch", "compiler", "build_type"
    generators = "CMakeToolchain"
    exports_sources = "CMakeLists.txt", "LICENSE", "apps/*", "cmake/*", "include/*", "schema/*", "share/*", "src/*", "web/*"
    test_package_folder = "tests/install/conan"

    def set_version(self) -> None:
        project = Path(self.recipe_folder, "CMakeLists.txt").read_text()
        self.version = re.findall(r"project\(cluster VERSION (\S+)", project)[0]

    def validate(self) -> None:
        if self.settings.os != "Linux":
            raise ConanInvalidConfiguration("libcluster needs Linux")
        check_min_cppstd(self, 23)

    def layout(self) -> None:
        cmake_layout(self)

    def build(self) -> None:
        cmake = CMake(self)
        cmake.configure(build_script_folder="cmake/conan")
        cmake.build()

    def package(self) -> None:
        CMake(self).install()
        copy(self, "LICENSE", self.source_folder, f"{self.package_folder}/licenses")

    def package_info(self) -> None:
        self.cpp_info.set_property("cmake_file_name", "cluster")
        lines = Path(self.package_folder, "res/layers.txt").read_text().splitlines()
        layers = dict(line.split("=", 1) for line in lines)
        for layer, linked in layers.items():
            component = self.cpp_info.components[layer]
            component.set_property("cmake_target_name", f"cluster::{layer}")
            component.libs = [f"cluster_{layer}"]
            component.requires = [other for other in layers if f"cluster_{other}" in linked.split(";")]
            component.system_libs = re.findall(r"INSTALL_INTERFACE:(\w+)>", linked) + [
                name for item in linked.split(";") for name in SYSTEM_LIBRARIES.get(item, [])]
