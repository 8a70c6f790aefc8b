"""Each check in tools/check.d finds the violation that it is meant for and accepts everything
else."""
import contextlib
import io
import json
import os
import shutil
import subprocess
import sys
import tempfile
import textwrap
import unittest
from unittest import mock

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tools", "check.d"))
import formats
import layers
import messages
import names
import scripts
import shape
import sources
import standalone
import tidy
import tree
import words

TABLE = """
layer include/cluster : -
layer src/base        : include/cluster
layer src/replog      : include/cluster src/base schema
layer src/net         : include/cluster src/base
layer tests           : include/cluster src/* tests
"""
HEADERS = """
header asio.hpp asio/* : src/net/asio.hpp
header lmdb.h          : src/*/lmdb_*.cpp
header schema/*.capnp.h : src/*/codec.cpp
header thread          :
    src/net/*
"""


class Tree(unittest.TestCase):
    """A tree of files in a folder of its own, which is no git repository."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = folder.name
        self.output = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.put("tools/layers.txt", TABLE)
        self.put("tools/headers.txt", HEADERS)

    def put(self, name, text):
        path = os.path.join(self.root, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(textwrap.dedent(text))

    def expect(self, found, *fragments):
        self.assertEqual(len(found), len(fragments), found)
        for problem, fragment in zip(found, fragments):
            self.assertIn(fragment, problem)


class Commands(Tree):
    def test_no_private_header_reaches_a_command(self):
        self.put("tools/layers.txt", tree.read(ROOT, "tools/layers.txt"))
        self.put("src/base/private.hpp", "")
        for name in ("rescue/tool.cpp", "rescue/inner.hpp", "sim/sim.hpp"):
            self.put("apps/cluster/" + name, '#include "base/private.hpp"\n')
        self.put("apps/cluster/rescue/outer.hpp", '#include "inner.hpp"\n')
        self.put("apps/cluster/rescue/tool.hpp", "#include <string>\n")
        self.put("apps/cluster/jobs/run.cpp", '#include "rescue/tool.hpp"\n')
        self.expect(layers.check(self.root))
        for header in ("base/private.hpp", "rescue/outer.hpp", "sim/sim.hpp"):
            self.put("apps/cluster/jobs/run.cpp", f'#include "{header}"\n')
            self.expect(layers.check(self.root), "run.cpp:1: apps/cluster may not include")


class Scripts(Tree):
    def test_a_syntax_error_is_found_in_scripts_of_any_name(self):
        self.put("tools/fine", "#!/bin/sh\necho fine\n")
        self.put("tools/fine.py", "print('fine')\n")
        self.expect(scripts.check(self.root))
        self.put("tools/shell", "#!/bin/bash\nif\n")
        self.assertIn("tools/shell", " ".join(scripts.check(self.root)))
        os.remove(os.path.join(self.root, "tools/shell"))
        self.put("tools/python", "#!/usr/bin/env python3\ndef\n")
        self.assertIn("tools/python", " ".join(scripts.check(self.root)))

    @unittest.skipUnless(shutil.which("shellcheck") and shutil.which("pyflakes3"), "the linters are not installed")
    def test_findings_of_linters_are_problems(self):
        self.put("tools/shell", "#!/bin/sh\n[ $1 == x ]\n")
        self.put("one.py", "print(undefined)\n")
        self.expect(scripts.check(self.root), "tools/shell:2", "one.py:1:7: undefined name")


@unittest.skipUnless(shutil.which("git"), "git is not installed")
class NewFiles(Tree):
    FAULT = "inline double half(int number) { return 1.0 * (number / TWO); }\n"

    def setUp(self):
        super().setUp()
        shutil.copy(os.path.join(ROOT, ".clang-tidy"), self.root)
        self.enterContext(mock.patch.dict(os.environ, XDG_CACHE_HOME=os.path.join(self.root, "build/cache")))
        self.put(".gitignore", "build\n")
        self.put("src/old.hpp", self.FAULT)
        self.put("tools/old.py", "number: int = 'one'\n")
        self.put("build/Unity/unity.cxx", f'#include "{self.root}/src/new.cpp"\n')
        self.put("build/compile_commands.json", json.dumps([{
            "file": f"{self.root}/build/Unity/unity.cxx",
            "command": f"g++ -DTWO=2 -isystem {ROOT}/cmake/capnp_0_9 -std=gnu++23 "
                       "-fno-ipa-modref -Wno-restrict -Werror -include pch.hxx -c unity.cxx"}]))
        self.git("init")
        self.commit()
        self.enterContext(mock.patch.object(tree, "BASELINE", self.git("rev-parse", "HEAD").strip()))

    def git(self, *arguments):
        return subprocess.run(["git", "-c", "user.name=a", "-c", "user.email=a@localhost", *arguments], cwd=self.root,
                              env={"PATH": os.environ["PATH"]}, capture_output=True, text=True, check=True).stdout

    def commit(self):
        self.git("add", ".")
        self.git("commit", "-m", "Add files")

    def test_an_old_file_stays_exempt_if_it_is_rewritten_and_then_moved(self):
        self.put("src/old.hpp", "int rewritten();\n")
        self.put("src/new.hpp", "struct New;\n")
        self.commit()
        self.git("mv", "src", "lib")
        self.commit()
        self.assertEqual(["lib/new.hpp"], tree.added_files(self.root, "linter"))

    @unittest.skipUnless(tidy.PROGRAM, "clang-tidy is not installed")
    def test_tidy_checks_new_sources_and_headers_but_no_moved_ones(self):
        self.git("mv", "src/old.hpp", "src/moved.hpp")
        self.put("src/new.cpp", '#include "moved.hpp"\n' + self.FAULT.replace("half", "other"))
        self.commit()
        self.put("tests/new.hpp", self.FAULT)
        for _ in range(2):
            found = tidy.check(self.root, "build")
            self.expect(found, "src/new.cpp:2", "tests/new.hpp:1")
            self.expect(found, "integer-division", "integer-division")

    @unittest.skipUnless(tidy.PROGRAM, "clang-tidy is not installed")
    def test_tidy_checks_a_good_file_again_only_after_a_change(self):
        self.put("src/new.cpp", "int one();\n")
        self.expect(tidy.check(self.root, "build"))
        with mock.patch.object(tidy, "problems_of", return_value=["checked"]):
            self.expect(tidy.check(self.root, "build"))
            clone = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "clone")
            shutil.copytree(self.root, clone)
            self.expect(tidy.check(clone, "build"))
            self.put(".clang-tidy", "Checks: 'bugprone-*'\nWarningsAsErrors: '*'\n")
            self.expect(tidy.check(self.root, "build"), "checked")
        self.expect(tidy.check(self.root, "build"))
        self.put("src/new.cpp", self.FAULT)
        self.expect(tidy.check(self.root, "build"), "integer-division")

    @unittest.skipUnless(tidy.PROGRAM, "clang-tidy is not installed")
    def test_tidy_checks_sources_that_include_capnproto(self):
        self.put("src/new.cpp", "#include <capnp/message.h>\n")
        self.put("src/bad.cpp", "#include <capnp/message.h>\n" + self.FAULT)
        self.expect(tidy.check(self.root, "build"), "src/bad.cpp:2")

    @unittest.skipUnless(tidy.PROGRAM, "clang-tidy is not installed")
    def test_tidy_checks_a_file_that_has_passed_only_after_it_or_the_settings_change(self):
        self.put("src/new.cpp", self.FAULT)
        self.commit()
        self.put(tidy.PASSED_FILE, self.git("rev-parse", "HEAD"))
        self.expect(tidy.check(self.root, "build"))
        self.put("src/new.cpp", "\n" + self.FAULT)
        self.expect(tidy.check(self.root, "build"), "src/new.cpp:2")
        self.put("src/new.cpp", self.FAULT)
        self.put(".clang-tidy", "Checks: 'bugprone-*'\nWarningsAsErrors: '*'\n")
        self.expect(tidy.check(self.root, "build"), "src/new.cpp:1")

    def test_edited_sources_must_compile_outside_their_group(self):
        self.put("src/first.cpp", "using Json = int;\n")
        self.put("src/second.cpp", "Json value;\n")
        unit = os.path.join(self.root, "build/Unity/unity_0.cxx")
        self.put(unit, "".join(f'#include "{self.root}/src/{name}.cpp"\n' for name in ("first", "second")))
        self.put("build/compile_commands.json",
                 json.dumps([{"directory": self.root, "file": unit, "command": f"c++ -o unit.o -c {unit}"}]))
        self.commit()
        self.put(tidy.PASSED_FILE, self.git("rev-parse", "HEAD"))
        build = os.path.join(self.root, "build")
        self.expect(sources.check_edited(build, self.root))
        self.put("src/second.cpp", "Json other;\n")
        self.commit()
        self.expect(sources.check_edited(build, self.root), "second.cpp: does not compile alone")

    def test_changed_limits_the_checks_to_edited_and_new_files(self):
        self.put("src/new.hpp", "struct New;\n")
        self.expect(shape.check(self.root), "src/new.hpp", "src/old.hpp")
        with mock.patch.dict(os.environ, CLUSTER_CHECK_SINCE="HEAD"):
            self.expect(shape.check(self.root), "src/new.hpp")

    def test_without_the_baseline_or_git_tidy_says_that_it_is_skipped(self):
        self.put("src/new.cpp", self.FAULT)
        for lack in (mock.patch.object(tree, "BASELINE", "1" * 40), mock.patch.dict(os.environ, PATH=self.root)):
            with lack:
                self.expect(tidy.check(self.root, "build"))
        self.assertEqual(2, self.output.getvalue().count("skipped: clang-tidy needs git"))

    @unittest.skipUnless(shutil.which("mypy"), "mypy is not installed")
    def test_only_new_tools_are_type_checked(self):
        self.put("tools/new", "#!/usr/bin/env python3\nimport old\ntext: str = old.number\n")
        self.put("tests/test_new.py", "def untyped(a): return a\n")
        self.expect(scripts.check(self.root), "tools/new:3")


class Layers(Tree):
    def test_an_include_that_points_down_or_stays_is_fine(self):
        self.put("include/cluster/log.hpp", "#include <vector>\n")
        self.put("src/base/check.hpp", '#include "cluster/log.hpp"\n')
        self.put("src/replog/protocol/core/core.cpp", '#include "base/check.hpp"\n#include "replog/protocol/core/core.hpp"\n')
        self.put("src/replog/protocol/core/core.hpp", "#include <cstdint>\n")
        self.expect(layers.check(self.root))

    def test_an_include_that_points_up_is_found_with_its_line(self):
        self.put("src/replog/protocol/core/core.hpp", "\n")
        self.put("src/base/check.hpp", '\n#include "replog/protocol/core/core.hpp"\n')
        self.expect(layers.check(self.root), "src/base/check.hpp:2: src/base may not include src/replog")

    def test_an_include_that_points_sideways_is_found(self):
        self.put("src/net/host.hpp", "\n")
        self.put("src/replog/protocol/core/core.cpp", '#include "net/host.hpp"\n')
        self.expect(layers.check(self.root), "src/replog may not include src/net")

    def test_a_public_header_includes_nothing_of_third_parties(self):
        self.put("include/cluster/log.hpp", "#include <asio.hpp>\n#include <fmt/format.h>\n")
        self.expect(layers.check(self.root), "<asio.hpp> belongs in src/net/asio.hpp only",
                    "fmt/format.h is neither ours")

    def test_a_third_party_header_stays_in_the_files_that_the_table_names(self):
        self.put("src/replog/storage/lmdb_store.cpp", "#include <lmdb.h>\n")
        self.put("src/replog/protocol/core/core.cpp", "#include <lmdb.h>\n")
        self.put("src/replog/protocol/codec.cpp", '#include "schema/log.capnp.h"\n')
        self.put("src/replog/driver.cpp", '#include "schema/log.capnp.h"\n')
        self.expect(layers.check(self.root), "src/replog/driver.cpp:1", "src/replog/protocol/core/core.cpp:1")

    def test_a_subfolder_includes_only_those_before_it(self):
        self.put("tools/layers.txt", TABLE + "order src/replog : protocol . */tools\n")
        self.put("src/replog/protocol/core.hpp", '#include "replog/driver/driver.hpp"\n')
        self.put("src/replog/driver/driver.hpp", '#include "replog/protocol/core.hpp"\n')
        self.put("src/replog/protocol/tools/dump.hpp", '#include "replog/driver/driver.hpp"\n')
        self.expect(layers.check(self.root), "protocol/core.hpp:1: the order of src/replog")

    def test_a_deny_rule_narrows_a_layer(self):
        self.put("tools/layers.txt", TABLE + "deny src/replog/{a,b} : src/base/files\n")
        self.put("src/base/files/file.hpp", "\n")
        for folder in ("a", "b", "bc"):
            self.put(f"src/replog/{folder}/x.hpp", '#include "base/files/file.hpp"\n')
        self.expect(layers.check(self.root), "a/x.hpp:1: a deny rule", "b/x.hpp:1: a deny rule")

    def test_a_core_has_no_threads(self):
        self.put("src/replog/protocol/core/core.cpp", "#include <thread>\n")
        self.expect(layers.check(self.root), "<thread> belongs in src/net/* only")

    def test_a_file_in_no_layer_is_found(self):
        self.put("src/new/thing.cpp", "\n")
        self.expect(layers.check(self.root), "src/new/thing.cpp:1: no layer")


class Shape(Tree):
    def test_a_header_without_pragma_once_is_found_even_when_a_comment_names_it(self):
        self.put("src/base/a.hpp", "// #pragma once\n")
        self.put("src/base/b.hpp", "// Words.\n#pragma once\n")
        self.expect(shape.check(self.root), "src/base/a.hpp:1")

    def test_a_source_file_includes_its_own_header_first(self):
        self.put("src/base/a.hpp", "#pragma once\n")
        self.put("src/base/a.cpp", '#include <string>\n\n#include "base/a.hpp"\n')
        self.expect(shape.check(self.root), "src/base/a.cpp:1: its own header src/base/a.hpp")

    def test_the_own_header_may_be_a_public_one(self):
        self.put("include/cluster/log.hpp", "#pragma once\n")
        self.put("src/replog/log.cpp", '#include "cluster/log.hpp"\n\n#include <string>\n')
        self.expect(shape.check(self.root))


class Names(Tree):
    def test_two_files_of_a_folder_cannot_use_the_same_private_name(self):
        first = "namespace {\n\nint one() {\n  return 1;\n}\n\nstruct Found {\n};\nint of(int x) {\n}\n\n}  // namespace\n"
        self.put("src/base/a.cpp", first)
        self.put("src/base/b.cpp", first.replace("one", "two").replace("int x", "long x"))
        self.put("src/net/a.cpp", first)
        self.expect(names.check(self.root), "src/base: Found is in a.cpp and b.cpp")

    def test_functions_of_one_name_may_take_other_types(self):
        self.put("src/base/a.cpp", "namespace {\n\nint f(std::map<int, int> a) {\n}\n\n}  // namespace\n")
        self.put("src/base/b.cpp", "namespace {\n\nint f(std::map<int, long> a) {\n}\n\n}  // namespace\n")
        self.expect(names.check(self.root))


class Messages(Tree):
    def test_only_one_file_may_search_a_message(self):
        for code in ('task.why.starts_with("waits")', "error.context.find(mark)", 'status.message == "it ended"',
                     'problem.contains("too large")'):
            self.put("src/base/a.cpp", code)
            self.put("src/base/reasons/sentences.cpp", code)
            self.put("src/base/b.cpp", 'error.reason == reasons::no_agents && name.starts_with("web")')
            self.expect(messages.check(self.root), "src/base/a.cpp:1")


class Formats(Tree):
    def test_only_two_places_may_know_an_old_format(self) -> None:
        self.put(formats.RULES, "inline constexpr std::uint32_t format_of_gangs = 10;")
        self.put("src/master/b.cpp", """
            // It has not used format_of_gangs since format >= 12.
            constexpr std::uint32_t format_of_news = 13;
            bool is_new = state.format() >= format_of_news && descriptor.format == 0;
            """)
        for code in ("a = b >= registry::format_of_gangs;", "constexpr int format_of_own = 11;",
                     "if (state.format() < 12) return;", "return {.format = 10U};"):
            for path in "src/master/a.cpp", "src/master/state/a.cpp", "src/formats/backups/a.cpp":
                self.put(path, code)
            self.expect(formats.check(self.root), "src/master/a.cpp:1")


class Words(Tree):
    def test_bytecode_in_a_source_archive_is_ignored(self) -> None:
        self.put("tools/check.d/__pycache__/words.pyc", "TO" "DO\n")
        self.expect(words.check(self.root))

    def test_only_one_header_calls_from_chars(self) -> None:
        for path in "src/base/a.cpp", words.NUMBER_PARSER, "examples/a.cpp":
            self.put(path, "std::from_chars(first, last, number);\n")
        self.put("src/base/b.cpp", "// Unlike from_chars, it skips spaces.\n")
        self.expect(words.check(self.root), "src/base/a.cpp:1: use to_number")

    def test_unfinished_work_is_found(self):
        self.put("src/base/a.cpp", "// TO" "DO: later\n")
        self.expect(words.check(self.root), "src/base/a.cpp:1: unfinished")

    def test_a_sleep_in_a_test_is_found_and_a_polling_pause_is_not(self):
        self.put("tests/unit/a.cpp", """\
            std::this_thread::sleep_for(1s);
            run("sleep(5)");







            // Polls until the deadline.
            std::this_thread::sleep_for(5ms);
            """)
        self.put("src/net/b.cpp", "std::this_thread::sleep_for(1s);\n")
        self.expect(words.check(self.root), "tests/unit/a.cpp:1")

    def test_a_path_of_one_machine_is_found(self):
        self.put("docs/a.md", "See /ro" "ot/notes and /tmp/x and /home/you.\n")
        self.expect(words.check(self.root), "docs/a.md:1: a path of one machine")

    def test_a_matcher_that_differs_between_versions_of_catch2_is_found(self):
        self.put("tests/catch.hpp", "using Matchers::EndsWith;\n")
        self.put("tests/unit/a.cpp", 'auto a = Catch::Contains("a");\nauto b = Catch::Matchers::Contains("b");\n')
        self.expect(words.check(self.root), "tests/unit/a.cpp:2: Catch::Matchers differs")


class Standalone(Tree):
    def test_a_header_that_relies_on_its_includer_is_found(self):
        self.put("src/base/part.hpp", "#pragma once\n#include <string>\nstruct Part { std::string name; };\n")
        self.put("src/base/good.hpp", """
            #pragma once
            #include "base/part.hpp"
            template <class Kind> struct Whole { Part part; std::string name; Kind::Part other; };
            """)
        self.put("src/base/bad.hpp", "#pragma once\nstruct Other { Part part; std::string name; };\n")
        self.expect(standalone.check(self.root), "src/base/bad.hpp: uses Part: include src/base/part.hpp",
                    "src/base/bad.hpp: uses a type of <string>: include it")


class Sources(Tree):
    def test_a_source_may_not_use_what_an_earlier_one_declares(self):
        self.put("first.cpp", "using Json = int;\n")
        self.put("second.cpp", "Json value;\n")
        self.put("Unity/unity_0.cxx", f'#include "{self.root}/first.cpp"\n#include "{self.root}/second.cpp"\n')
        unit = os.path.join(self.root, "Unity/unity_0.cxx")
        self.put("compile_commands.json",
                 json.dumps([{"directory": self.root, "file": unit, "command": f"c++ -o unit.o -c {unit}"}]))
        problems = sources.check(self.root)
        self.assertEqual([problem.split(": ")[:2] for problem in problems],
                         [[f"{self.root}/second.cpp", "does not compile alone"]])


if __name__ == "__main__":
    unittest.main()
