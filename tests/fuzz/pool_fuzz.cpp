// link: cluster::jobfile
// runs: 10000
// Reads pool files, the documents of pools and limits, and the output of provider programs.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/job_ages.hpp"
#include "api/model/pool.hpp"
#include "api/model/size_limits.hpp"
#include "base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto spec = PoolSpec::parse(text)) {
    const PoolRecord pool{.spec = *spec};
    const auto again = parse_pool_document<PoolRecord>(encode_pool_document(pool));
    CLUSTER_CHECK(again && *again == pool, "a valid pool can be stored");
  }
  static_cast<void>(parse_pool_document<PoolStatusRecord>(text));
  static_cast<void>(parse_pool_document<PoolMachineRecord>(text));
  static_cast<void>(parse_size_limits(text));
  static_cast<void>(parse_shares_record(text));
  static_cast<void>(parse_job_ages(text));
  const auto output = parse_provider_output("list", text);
  CLUSTER_CHECK(output || !output.error().context.empty(), "an error says why");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {
      "name='a'\nprovider='ec2'\nidle_max='1m'\nattributes.cloud='a'\n[[types]]\nname='m'"
      "\nresources='cpus:2;mem:1GiB'\nprice=0.1\n",
      R"({"machines":[{"machine":"a-1","provider_id":"i-1","interrupted":true}]})",
      R"({"error":"sold_out","message":"no"})",
      R"({"info":{"id":"a-1","since":5,"state":"joined"},"pool":"a"})"};
}
