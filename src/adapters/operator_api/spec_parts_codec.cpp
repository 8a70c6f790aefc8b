#include "adapters/operator_api/spec_parts_codec.hpp"

#include <string_view>
#include <utility>

#include "api/wire/common_codec.hpp"
#include "base/task/task_settings_json.hpp"

namespace cluster::gateway {

SpecParts read_parts(const Bytes& spec) {
  if (spec.empty()) return {};
  auto parts = wire::decode_as<schema::spec::TaskInfo>(
      spec.view(), Errc::corrupt, "task spec",
      [](schema::spec::TaskInfo::Reader in, wire::Decoding& decoding) {
        SpecParts read;
        read.labels = wire::read(decoding, in.getLabels().getLabels());
        const auto data = in.getData().asChars();
        read.data.assign(data.begin(), data.size());
        if (!in.hasSettings()) return read;
        const std::string settings = wire::from_text(in.getSettings());
        // Few tasks have such settings, and parsing all of them takes long.
        if (settings.find("executor\"") == std::string::npos) return read;
        if (auto known = read_foreign_settings(settings)) {
          read.is_executor = known->is_executor;
          read.executor = known->executor;
        }
        return read;
      });
  return parts ? *std::move(parts) : SpecParts();
}

}  // namespace cluster::gateway
