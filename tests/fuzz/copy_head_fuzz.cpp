// link: cluster::replog
// runs: 20000
// No list of files crashes its decoder, and no accepted name leads out of a directory.
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "replog/copy/copy_head.hpp"

using namespace cluster;
using namespace cluster::replog;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const ByteView bytes(reinterpret_cast<const char*>(data), size);
  if (const auto held = decode_held_files(bytes)) {
    CLUSTER_CHECK(decode_held_files(encode_held_files(*held).view()).value() == *held,
                  "a list can be encoded again");
  }
  const auto head = decode_copy_head(bytes);
  if (!head) return 0;
  for (const CopiedFile& file : head->files) {
    const auto path = (std::filesystem::path("/copy") / file.name).lexically_normal();
    CLUSTER_CHECK(path.string() == "/copy/" + file.name, "a name stays in its directory");
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  const CopyHead head{{Position(9), 7, Configuration::of_voters({NodeId(1)})},
                      100,
                      true,
                      {{"a/"}, {"a/..b", 5, 1}}};
  return {std::string(encode_copy_head(head).view()),
          std::string(encode_held_files({{"a", 5, std::string(32, 'x'), true}}).view())};
}
