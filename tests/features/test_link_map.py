"""The demo's example links the core of a node and its CA, and no other optional feature.

Usage: test_link_map.py MAP BUILD
"""
import pathlib
import re
import sys
import unittest

from optional_sources import optional_among, sources_of

MAP, BUILD = sys.argv[1:]


class LinkMap(unittest.TestCase):
    def test_no_linked_library_has_a_source_of_another_feature(self):
        sources = sources_of(BUILD, set(re.findall(r"lib(cluster_\w+)\.a\(", pathlib.Path(MAP).read_text())))
        self.assertLessEqual({"src/node/node.cpp", "src/master/jobs/core.cpp", "src/agentlib/core.cpp"}, sources)
        self.assertEqual([], [name for name in optional_among(sources) if not re.search("/(ca|pki)/", name)])

    def test_the_sources_of_features_are_recognised_in_each_layer(self):
        for layer in ("node", "master", "client", "agent"):
            for feature in ("images", "volumes"):
                sources = sources_of(BUILD, {f"cluster_{layer}_{feature}"})
                self.assertTrue(sources)
                self.assertEqual(sorted(sources), optional_among(sources))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
