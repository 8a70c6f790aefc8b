// Turns the losses of a container's options into findings at the fields that they came from.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "adapters/container/container_options.hpp"
#include "adapters/marathon/object_reader.hpp"

namespace cluster::marathon {

// An importer prints a finding with `is_refusal` as a warning, while an API rejects the request.
enum class LossAudience : std::uint8_t { importer, api };

// `fields` has paths below `place`, such as "healthcheck/test". Other losses are reported at
// `place`.
inline void report_losses(const container::Losses& losses, LossAudience audience,
                          const std::string& place, Findings& findings,
                          const std::map<container::Option, std::string_view>& fields = {}) {
  using container::Severity;
  const bool is_api = audience == LossAudience::api;
  for (const container::Loss& loss : losses) {
    const auto field = fields.find(loss.option);
    findings.push_back(
        {.place = place + (field == fields.end() ? "" : "/" + std::string(field->second)),
         .what = loss.what,
         .is_refusal = loss.severity >= (is_api ? Severity::invalid : Severity::warning),
         .is_fatal = loss.severity >= (is_api ? Severity::invalid : Severity::refusal)});
  }
}

inline void report_losses(const container::Losses& losses, LossAudience audience, ObjectReader& in,
                          const std::map<container::Option, std::string_view>& fields) {
  report_losses(losses, audience, in.place(), in.findings(), fields);
}

}  // namespace cluster::marathon
