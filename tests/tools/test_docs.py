"""The documentation agrees with the source."""
import ast
import os
import re
import textwrap
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def read(name):
    with open(os.path.join(ROOT, name), encoding="utf-8") as file:
        return file.read()


def pages():
    names = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"]
    for folder, _, inside in os.walk(os.path.join(ROOT, "docs")):
        names += [os.path.relpath(os.path.join(folder, n), ROOT) for n in inside if n.endswith(".md")]
    return sorted(names)


def prose(page):
    """Returns a page without its code blocks, in which [&](Piece piece) looks like a link."""
    return re.sub(r"```.*?```", "", read(page), flags=re.DOTALL)


def anchors(page):
    text = prose(page)
    headings = re.findall(r"^#+ (.*)", text, re.MULTILINE)
    return ([re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings]
            + re.findall(r'<a id="(.*?)">', text))


def patterns_of_texts(source):
    """Returns a regular expression for each text in Python code, with `.+` for inserted values."""
    for node in ast.walk(ast.parse(source)):
        parts = node.values if isinstance(node, ast.JoinedStr) else [node]
        texts = [part.value if isinstance(part, ast.Constant) else None for part in parts]
        # Shorter ones, such as f"{a} {b}", would match everything.
        if sum(len(text) for text in texts if isinstance(text, str)) > 15:
            yield "".join(re.escape(text) if isinstance(text, str) else ".+" for text in texts)


class Docs(unittest.TestCase):
    def test_the_example_in_the_readme_is_part_of_the_program_that_the_tests_run(self):
        blocks = re.findall(r"```cpp\n(.*?)```", read("README.md"), re.DOTALL)
        programs = ["examples/wordcount/wordcount.cpp", "examples/deploy.cpp", "examples/tickets.cpp"]
        for code, program in zip(blocks, programs, strict=True):
            for part in re.split(r" *// \.\.\.\n", code):
                self.assertIn(textwrap.indent(part, "  "), read(program))

    def test_the_program_of_the_embedding_tutorial_has_at_most_25_lines(self):
        [program] = re.findall(r"cat > app.cpp <<'END'\n(.*?)END\n", read("docs/start/tutorial-embedding.md"), re.DOTALL)
        self.assertLessEqual(len(program.splitlines()), 25)
        self.assertLessEqual(max(map(len, program.splitlines())), 110)

    def test_the_lines_of_the_demo_in_the_readme_are_lines_that_it_prints(self):
        [shown] = re.findall(r"<!-- demo-output -->\n```\n(.*?)```", read("README.md"), re.DOTALL)
        patterns = [pattern for part in ("story", "shop_story", "checks")
                    for pattern in patterns_of_texts(read(f"tools/demo.d/{part}.py"))]
        for line in shown.splitlines():
            text = re.fullmatch(r" *[\d.]+ s  (?:  ok: )?(.+)", line)
            self.assertIsNotNone(text, line)
            self.assertTrue(any(re.fullmatch(pattern, text[1]) for pattern in patterns), line)

    def test_the_coroutine_that_the_log_page_shows_is_the_example_that_the_tests_run(self):
        shown = [code for code in re.findall(r"```cpp\n(.*?)```", read("docs/concepts/replicated-log.md"), re.DOTALL)
                 if "co_return" in code]
        self.assertEqual(1, len(shown))
        self.assertIn(shown[0], read("examples/calls.cpp"))

    def test_the_simulations_that_the_testing_page_shows_are_examples_that_the_tests_run(self):
        shown = [code for code in re.findall(r"```cpp\n(.*?)```", read("docs/library/simulation.md"), re.DOTALL)
                 if "LocalCluster" not in code]
        self.assertEqual(5, len(shown))
        examples = read("examples/simulated_bank.cpp") + read("examples/simulated_scheduler.cpp")
        for code in shown:
            self.assertIn(code, examples)

    def test_code_that_a_page_attributes_to_an_example_is_in_it(self):
        shown = 0
        for page in pages():
            for name, code in re.findall(r"`(examples/[\w./]+)`:\n\n```\w+\n(.*?)```", read(page), re.DOTALL):
                self.assertIn(code, read(name), f"{page} shows {name}")
                shown += 1
        self.assertGreater(shown, 1)

    def test_links_between_pages_lead_somewhere(self):
        for page in pages():
            for target, anchor in re.findall(r"\]\(([^)#:]*)(?:#([^)]+))?\)", prose(page)):
                path = os.path.join(os.path.dirname(page), target) if target else page
                with self.subTest(f"{page} links to {target}#{anchor}"):
                    self.assertTrue(os.path.exists(os.path.join(ROOT, path)))
                    if anchor:
                        self.assertIn(anchor, anchors(path))

    def test_every_page_is_in_the_navigation_and_on_the_first_page(self):
        there = {page.removeprefix("docs/") for page in pages() if re.match("docs/(?!adr/)", page)}
        for listing in ("mkdocs.yml", "docs/index.md"):
            self.assertEqual(set(), there - {"index.md", *re.findall(r"[\w/-]+\.md", read(listing))}, listing)

    def test_standard_terms_are_in_a_heading_or_the_first_sentence_of_a_section(self):
        for page, terms in {
            "concepts/agent": ["rootless", "sidecar", "oversubscription"],
            "applications/batch": ["cron", "DAG", "webhook"],
            "applications/discovery": ["service discovery", "network policy"],
            "reference/jobfile": ["anti-affinity"],
            "concepts/jobs": ["dry run", "backoff"],
            "concepts/key-value-store": ["key-value", "leader election"],
            "operations/security": ["RBAC", "mTLS", "network policy", "single sign-on"],
            "applications/services": ["autoscaling", "rolling update", "canary", "blue-green", "webhook"],
            "operations/quotas-and-priorities": ["preemption", "backfill", "gang scheduling"],
        }.items():
            openings = re.findall(r"^#.*\n\n(?s:.*?)(?:\.\s|\n\n)", prose(f"docs/{page}.md"), re.MULTILINE)
            text = " ".join(" ".join(openings).lower().split())
            self.assertEqual([], [term for term in terms if term.lower() not in text], page)

    def test_every_job_file_key_has_a_type_a_default_and_an_example(self):
        declarations = read("src/base/task/task_settings_fields.hpp") + read("include/cluster/service_settings.hpp")
        declarations += "".join(re.findall(r"(?s)struct \w+Settings {.*?\n};", read("include/cluster/job_spec.hpp")))
        declarations = re.sub(r'\w+ \| named\("(\w+)"\)', r"\1", declarations)
        lists = re.findall(r"CLUSTER_FIELDS(?:\(|_OF\((?!Stage)\w+,)([^)]*)", declarations)
        keys = set(re.findall(r"\w+", " ".join(lists)))
        self.assertGreater(len(keys), 100)
        manual = "".join(read(f"docs/{page}.md")
                         for page in ("reference/jobfile", "applications/services", "applications/ingress", "applications/csi-volumes"))
        rows = re.findall(r"^\| `(?:\w+\.)?(\w+)` \| [^|]+ \| [^|]+ \| `[^|]+ \| .+ \|$", manual, re.MULTILINE)
        generated = {"digest", "files_from", "results_from", "more_routes", "submitter", "is_master", "rights",
                     "project_rights"}
        in_parent_row = {"soft", "hard", "from", "change"}
        self.assertEqual(set(), keys - generated - in_parent_row - set(rows))

    def test_every_decision_is_in_the_list_of_decisions(self):
        listed = set(re.findall(r"\]\((\d{4}-[^)]+)\)", read("docs/adr/README.md")))
        there = {n for n in os.listdir(os.path.join(ROOT, "docs/adr")) if re.match(r"\d{4}-", n)}
        self.assertEqual(there, listed)

    def test_every_decision_has_context_decision_consequences_and_what_was_rejected(self):
        for name in os.listdir(os.path.join(ROOT, "docs/adr")):
            if name != "README.md":
                for part in ("**Context.**", "**Decision.**", "**Consequences.**", "**Rejected.**"):
                    self.assertIn(part, read("docs/adr/" + name), name)

    def test_the_diagram_shows_each_folder_above_those_that_it_may_include(self):
        lines = re.search(r"```text\n(.*?)```", read("docs/architecture.md"), re.S)[1].splitlines()
        rows = {name: row for row, line in enumerate(lines) for name in re.findall(r"\w+", line)}
        self.assertEqual(sorted(os.listdir(os.path.join(ROOT, "src"))), sorted(rows))
        # Each subfolder of `formats` belongs to the layer that includes it.
        layers = re.sub(r"(,| src/)formats/\w+", "", read("tools/layers.txt"))
        rules = dict(re.findall(r"^layer src/(\w+) +: src/\{?([\w,]+)", layers, re.M))
        self.assertEqual(set(rows) - {"base", "formats"}, set(rules))
        for folder, allowed in rules.items():
            self.assertLess(rows[folder], min(rows[name] for name in allowed.split(",")), folder)

    def test_files_that_the_architecture_names_are_there(self):
        for name in re.findall(r"`((?:src|include|apps|tests|tools|schema)/[\w./*-]+)`",
                               read("docs/architecture.md")):
            if "*" not in name:
                self.assertTrue(os.path.exists(os.path.join(ROOT, name)), name)


if __name__ == "__main__":
    unittest.main()
