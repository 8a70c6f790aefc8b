"""tools/bench reads the output of benchmarks, and renders it to tables and plots."""
import json
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock
from xml.etree import ElementTree

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tools/bench.d"), str(ROOT / "tools/acceptance.d")]

import figures  # noqa: E402
import measuring  # noqa: E402
import mixed_load  # noqa: E402
import page  # noqa: E402
from records import Failure, find, median_figures, median_run, parse  # noqa: E402


def array_records(rate, same_leader=True):
    return [{"bench": "array", "tasks": 1000, "per_s": rate, "same_leader": same_leader, "target": {"per_s": 4000}}]


class Parsing(unittest.TestCase):
    def test_a_record_is_found_by_the_fields_that_it_has_and_lacks(self):
        records = parse('{"bench":"log","n":1,"failed":0}\n{"bench":"log","n":2,"tls":true}\n')
        self.assertEqual([1, 2], [find(records, "log", tls=tls)["n"] for tls in (None, True)])
        self.assertRaisesRegex(Failure, "found 2", find, records, "log")
        self.assertRaisesRegex(Failure, "found 0", find, records, "etcd")

    def test_broken_output_and_failed_operations_are_errors(self):
        for line in ('{"bench":"log"', "7", "{}", '{"bench":"log","per_s":inf}', '{"bench":"log","failed":3}',
                     '{"bench":"log","ops_per_s":0}'):
            with self.subTest(line), self.assertRaises(Failure) as caught:
                parse(line)
            self.assertIn(line, str(caught.exception))

    def test_the_median_run_shows_the_range_of_all(self) -> None:
        run = median_run([{"ops_per_s": rate} for rate in (30, 4000, 200)])
        self.assertEqual("200 (30 to 4,000)", page.with_range(run, "ops_per_s"))

    def test_each_figure_has_its_own_median(self) -> None:
        runs = [{"bench": "nomad", "ms": ms, "idle": {"mib": mib}} for ms, mib in ((9, 20), (1, 30), (2, 10))]
        self.assertEqual({"bench": "nomad", "ms": 2, "idle": {"mib": 20}, "repeats": 3}, median_figures(runs))

    def test_headlines_are_medians_of_three_alternating_runs(self) -> None:
        for part, setups in ((measuring.launches, 2), (measuring.kubernetes, 1)):
            with self.subTest(part.__name__), mock.patch.object(measuring, "programs"):
                setup = mock.Mock(quick=False)
                setup.run.side_effect = [[{"projects": 7, "ms": ms}] for ms in (90, 1, 20, 2, 10, 9)] * setups
                self.assertEqual([20, 2] * setups, [record["ms"] for record in part(setup)])

    def test_systems_take_turns_and_a_slow_workload_runs_once(self) -> None:
        def run(*command: object) -> list[dict[str, object]]:
            turns.append(next((name for name in measuring.FUNCTION_SYSTEMS if name in command), "c++"))
            return [{"bench": name, "wall_s": 60 if (name, turns[-1]) == ("nested", "ray") else 1}
                    for name in ("empty", "nested") if name in command]

        turns: list[str] = []
        with mock.patch.object(measuring, "programs"):
            records = measuring.functions(mock.Mock(quick=False, system=None, workloads=("empty", "nested"), run=run))
        self.assertEqual(["libcluster", "ray", "dask", "c++"] * 3, turns)
        self.assertEqual([1, 3, 3], [find(records, name, system=system)["repeats"]
                                     for name, system in (("nested", "ray"), ("empty", "ray"), ("nested", "dask"))])

    def test_an_array_that_two_leaders_ran_is_not_published(self):
        self.assertRaisesRegex(Failure, "leader changed", page.arrays, array_records(1, same_leader=False))

    def test_latencies_on_a_busy_machine_are_not_published(self) -> None:
        mixed_load.require_idle({"busy_percent": 36, "nginx_percent": 33})
        self.assertRaisesRegex(Failure, "97 % busy", mixed_load.require_idle, {"busy_percent": 97, "nginx_percent": 33})


class Rendering(unittest.TestCase):
    def test_numbers_have_three_significant_digits(self):
        self.assertEqual(["0", "0.00123", "1.5", "100", "1,230,000"],
                         [figures.number(value) for value in (0, 0.001234, 1.5, 99.99, 1234567)])

    def test_bars_are_proportional_and_labels_are_escaped(self):
        chart = ElementTree.fromstring(figures.chart("a & b", [("x < y", 1, 4), ("none", 0, 0)]))
        self.assertEqual([100, 400, 0, 0], [float(bar.get("width")) for bar in chart.findall("{*}rect[@x]")])
        self.assertIn("x < y", list(chart.itertext()))

    def test_a_repeated_part_replaces_only_its_own_figures(self):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in (page.RESULTS, "docs/images", "docs/reference"):
            (root / folder).mkdir(parents=True)
        for name in ("README.md", "docs/reference/benchmarks.md"):
            shutil.copy(ROOT / name, root / name)
        for rate, note in ((777_000_000, {"note": "A bead stuck."}), (12_345, {})):
            result = {"date": "2026-01-02", "machine": "an abacus", "seconds": 5, "records": array_records(rate)}
            (root / page.RESULTS / "arrays.json").write_text(json.dumps(result | note))
            for path, text in page.render(root).items():
                path.write_text(text)
            self.assertEqual(bool(note), "A bead stuck." in (root / "docs/reference/benchmarks.md").read_text())
        before, after = ((folder / "docs/reference/benchmarks.md").read_text() for folder in (ROOT, root))
        self.assertIn("| 12,300 | 4,000 | 3.1 |", after)
        self.assertIn("2026-01-02: an abacus", after)
        self.assertNotIn("777,000,000", after)
        self.assertEqual(before.split("bench:arrays")[::2], after.split("bench:arrays")[::2])
        self.assertEqual((ROOT / "README.md").read_text(), (root / "README.md").read_text())

    def test_the_readme_compares_only_with_peers_and_limits(self) -> None:
        headlines = page.render(ROOT)[ROOT / "README.md"].split("bench:headlines")[1]
        self.assertRegex(headlines, r"\| [\d,]+ \| the same network hops and syncs without consensus: [\d,]+ \|")
        self.assertNotIn("commit", headlines)

    def test_the_headline_of_launches_is_from_the_usual_setup_of_nomad(self) -> None:
        idle = {"memory_mib": 1, "cpu_percent": 1}
        same = {"version": "1", "instances": 5, "one_ms": 1, "empty": idle, "loaded": idle}
        section = page.launches([{"bench": name, "root": root, "many_ms": ms, **same} for name, root, ms in (
            ("cluster", None, 10), ("nomad", None, 50), ("cluster", True, 20), ("nomad", True, 40))])
        self.assertEqual(("launch 5 tasks (ms)", 20, 40), section.headline)
        self.assertIn("| 10 | 50 | 0.2 |", section.text)

    def test_kubernetes_is_compared_only_on_the_same_tasks(self) -> None:
        ours = {"bench": "fill", "agents": 10, "tasks": 300, "cpu_s": 1, "memory_mb": 20, "seconds": 2}
        peer = ours | {"bench": "kubernetes", "version": "1", "cpu_s": 10}
        self.assertIn("| 300 | 30 | 10 |", page.kubernetes([ours, peer]).text)
        self.assertRaisesRegex(Failure, "different numbers", page.kubernetes, [ours, peer | {"tasks": 600}])

    def test_a_cluster_that_lost_its_leader_under_load_is_not_published(self) -> None:
        self.assertRaisesRegex(Failure, "step page", page.shape, [{"step": "page", "agents": 5, "same_leader": False}])

    def test_copies_of_volumes_are_shown_as_ratios(self) -> None:
        backup = {"megabytes": 200, "page_kib": 8, "changed_bytes": 2 << 20, "sent_bytes": 5 << 20}
        self.assertIn("| 2 | 5 | 2.5 |", page.backups([backup]).text)
        link = {"bench": "migration_link", "megabytes": 9, "copy_mib_s": 30, "download_mib_s": 40,
                "pauses_of_one_volume_s": [2, 1, 9], "pauses_of_ten_volumes_s": [3, 3, 8]}
        for row in ("| 30 | 40 | 0.75 |", "| 3 | 2 | 1.5 |"):
            self.assertIn(row, page.migration([link]).text)

    def test_latency_beside_batch_work_is_relative_to_running_alone(self) -> None:
        same = dict.fromkeys(("rate", "nginx_percent", "busy_percent", "p50_ms", "p99_ms_min", "p99_ms_max"), 1)
        runs = [{"bench": "mixed", "mode": mode, "p99_ms": p99, **same}
                for mode, p99 in (("no classes", 8), ("alone", 2), ("best-effort", 2.2))]
        self.assertIn("| p99 relative to running alone | 1 | 1.1 | 4 |", page.mixed(runs).text)

    def test_functions_are_judged_by_their_ratio_to_ray(self) -> None:
        records = [{"bench": "build", "text": "a toy"}]
        for system, seconds, repeats in (("libcluster", 1, 3), ("ray", 4, 1)):
            same = {"system": system, "wall_s": seconds, "cpu_s": 2, "size": 100}
            records += [same | {"bench": "start", "version": "", "repeats": 3}, same | {"bench": "empty", "repeats": 3},
                        same | {"bench": "result", "caller_mb": 160, "repeats": repeats}]
        text = page.functions(records).text
        for part in ("| 10,000 / 20,000 | 40,000 / 20,000 | 0.25 | 0.05: missed |", "| 4 / 2 (once) | 0.25 | 0.5: met |",
                     "| 1.6 | 1.6 | 1.5: missed |", "ran from a toy"):
            self.assertIn(part, text)

    def test_a_region_without_its_end_is_an_error(self):
        self.assertRaisesRegex(Failure, "/bench:log", page.replace_region, "<!-- bench:log -->\nprose", "log", "")

    def test_the_pages_show_the_kept_results(self):
        for path, text in page.render(ROOT).items():
            self.assertEqual(text, path.read_text(), "run tools/bench --render")


class Command(unittest.TestCase):
    def test_a_build_must_have_the_programs_and_be_a_release_build(self):
        build = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (build / "bench").mkdir()
        (build / "bench/log_bench").touch()
        (build / "CMakeCache.txt").write_text("CMAKE_BUILD_TYPE:STRING=Debug\n")
        for part, message in (("allocator", f"ninja -C {build} allocator_bench"), ("log", "not a release build")):
            done = subprocess.run([ROOT / "tools/bench", "--build", build, "--only", part], capture_output=True,
                                  text=True, check=False)
            self.assertEqual(1, done.returncode)
            self.assertIn(message, done.stderr)


if __name__ == "__main__":
    unittest.main()
