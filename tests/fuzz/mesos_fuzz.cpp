// link: cluster::scheduler_api
// runs: 20000
// Reads calls of Mesos' frameworks as JSON and as protobuf. A valid call can be written and read
// again in both formats, and its tasks are refused with a reason or can be encoded.
//
// The first byte of an input selects the format.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "adapters/mesos/codec.hpp"
#include "adapters/scheduler_api/framework.hpp"
#include "adapters/scheduler_api/task_spec.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/check.hpp"
#include "schema/mesos/scheduler.pb.h"

namespace {

using namespace cluster;
using mesos::scheduler::Call;

void read_tasks(const Call& call) {
  const mesos::FrameworkInfo framework;
  for (const auto& operation : call.accept().operations()) {
    for (const auto& task : operation.launch().task_infos()) {
      const auto spec = gateway::to_task_spec(task, {.framework = framework});
      if (!spec) {
        CLUSTER_CHECK(!spec.error().context.empty(), "a refusal says why");
      } else if (wire::problem_of(*spec).empty()) {
        const auto again = wire::decode_task_spec(wire::encode(*spec).view());
        CLUSTER_CHECK(again && *again == *spec, "a valid task can be sent");
      }
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const ByteView text(reinterpret_cast<const char*>(data) + 1, size - 1);
  const auto format = data[0] % 2 == 0 ? mesos::Format::json : mesos::Format::protobuf;
  Call call;
  if (const auto read = mesos::decode(text, format, call); !read) {
    CLUSTER_CHECK(!read.error().context.empty(), "a refusal says why");
    return 0;
  }
  for (mesos::Format one : {mesos::Format::json, mesos::Format::protobuf}) {
    Call again;
    CLUSTER_CHECK(mesos::decode(mesos::encode(call, one), one, again), "a call can be read again");
  }
  static_cast<void>(gateway::problem_of(call.subscribe().framework_info()));
  read_tasks(call);
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  const std::string json =
      R"({"framework_id":{"value":"f"},"type":"ACCEPT","accept":{"offer_ids":[{"value":"1"}],)"
      R"("operations":[{"type":"LAUNCH","launch":{"task_infos":[{"name":"n","task_id":)"
      R"({"value":"t"},"agent_id":{"value":"a"},"resources":[{"name":"cpus","type":"SCALAR",)"
      R"("scalar":{"value":1}}],"command":{"value":"x"},"container":{"type":"MESOS"}}]}}],)"
      R"("filters":{"refuse_seconds":"5"}}})";
  Call call;
  CLUSTER_CHECK(mesos::decode(json, mesos::Format::json, call), "the example is valid");
  return {'\0' + json, '\1' + mesos::encode(call, mesos::Format::protobuf)};
}
