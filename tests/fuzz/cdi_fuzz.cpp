// link: cluster::agentlib
// runs: 5000
// Reads arbitrary bytes as a CDI specification, and gives each of its GPUs to a container.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/cdi/cdi_catalog.hpp"
#include "base/check.hpp"
#include "base/files/record_fields.hpp"
#include "tests/unit/agentlib/cdi_samples.hpp"

using namespace cluster;
using namespace cluster::agentlib;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto spec = parse_cdi_spec({reinterpret_cast<const char*>(data), size});
  if (!spec) return 0;
  const CdiCatalog catalog{.specs = {*spec}};
  const Gpus gpus = gpus_in_catalog(catalog);
  for (const Gpu& gpu : gpus.all) {
    const auto edits = edits_for_gpus(catalog, gpus, gpu.files);
    CLUSTER_CHECK(edits.has_value(), "a GPU of the catalog has edits");
    const ContainerPlan plan{.mounts = edits->mounts, .hooks = edits->hooks};
    std::string order;
    put_plan(order, plan);
    ContainerPlan decoded;
    FieldReader fields(order);
    for (std::string_view name, value; fields.next(name, value);)
      take_plan_field(decoded, name, value);
    CLUSTER_CHECK(decoded == plan, "the supervisor gets the edits unchanged");
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() { return {cdi_samples::nvidia, cdi_samples::json}; }
