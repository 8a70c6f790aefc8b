// Tests the reading of /etc/subuid. tests/system/test_rootless_ids.py runs containers with it.
#include "agentlib/container/subordinate_ids.hpp"
#include "tests/catch.hpp"

TEST_CASE("subordinate ranges are found by name or uid, and follow the own id", "[container]") {
  using namespace cluster::agentlib;
  const char* const text =
      "anna:100000:65536\n#ann:1:1\nann:200000:1000\nann:200999:5\nann:90:20\nann:x:1\nann:7:0\n"
      "100:400000:10\nann:4294967290:10\n1000:300000:64536";

  const auto ranges = parse_subordinate_ids(text, {.name = "ann", .user = 1000, .own_id = 100});

  CHECK(ranges == std::vector<IdRange>{{0, 100, 1}, {1, 200000, 1000}, {1001, 300000, 64536}});
}

TEST_CASE("subordinate ranges may come from a name service", "[container]") {
  using namespace cluster::agentlib;
  CHECK(subordinate_id_service("passwd: files\nsubid:\nSubid:\tsss files\n") == "sss");
  CHECK(subordinate_id_service("#subid: sss\nsubid: files").empty());
  CHECK(subordinate_file_of("0: ann lee 2147483648 65536\n\nwrong\n1: ann lee 7 1") ==
        "ann lee:2147483648:65536\nann lee:7:1\n");
}
