"""The demo estimates the rest of its build from recorded costs."""
import pathlib
import runpy
import unittest

Estimate = runpy.run_path(str(pathlib.Path(__file__).resolve().parents[2] / "tools/demo.d/build_progress.py"))["Estimate"]


class Progress(unittest.TestCase):
    def test_many_small_objects_do_not_hide_a_large_one(self):
        costs = {"large": 90, "built earlier": 500, **{f"small {i}": 1 for i in range(10)}}
        estimate = Estimate([name for name in costs if name != "built earlier"], costs, 1)
        for i in range(10):
            estimate.finish(f"small {i}")
        self.assertAlmostEqual(0.1, estimate.share())
        self.assertAlmostEqual(270, estimate.seconds_left(elapsed=30))  # This machine is three times slower.

    def test_an_unknown_object_costs_as_much_as_a_usual_one(self):
        estimate = Estimate(["a", "new"], {"a": 1, "b": 3, "c": 50}, 1)
        estimate.finish("a")
        self.assertAlmostEqual(3, estimate.seconds_left(elapsed=1))

    def test_a_finished_build_has_nothing_left(self):
        self.assertEqual(0, Estimate([], {"a": 1}, 8).seconds_left(elapsed=20))


if __name__ == "__main__":
    unittest.main()
