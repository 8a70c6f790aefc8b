// link: cluster::agentlib
// Reads /etc/subuid and tar's listings. Any ranges must give maps that the kernel accepts.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "agentlib/container/ids.hpp"
#include "agentlib/container/rootless_ids.hpp"
#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/volumes/tar_listing.hpp"
#include "base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster::agentlib;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  static_cast<void>(parse_tar_listing(text));
  static_cast<void>(subordinate_id_service(text));
  static_cast<void>(subordinate_file_of(text));
  const auto available = parse_subordinate_ids(text, {.name = "ann", .user = 1000, .own_id = 1000});
  if (available.size() == 1) return 0;
  for (const std::uint32_t kept : {0u, 1u, 999u, 65520u, 65536u, 1000650000u}) {
    const auto map = map_rootless_ids(available, kept, {});
    CLUSTER_CHECK(outside_id(map, kept) == 1000, "the kept id is the agent's");
    CLUSTER_CHECK(count_ids(map) == count_ids(available), "all ids are mapped");
    CLUSTER_CHECK(compose_ids(map, reverse_ids(map)).size() == map.size(), "no ranges overlap");
    CLUSTER_CHECK(outside_id(map, 0) == rootless_owner(available, 0, kept), "root owns its files");
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {"bob:100000:65536\nann:165536:65536\n", "1000:2000:1\nann:900:200\nann:5000:4294960000",
          "subid: sss\n0: ann 100000 65536\n",
          R"(-rw-------+ 999/50 5 2026-01-01 10:00 "./a\"\n\303" -> "b")"};
}
