// Turns the losses of a container's options into findings at the fields that they came from.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "adapters/container/container_options.hpp"
#include "adapters/json/object_reader.hpp"

namespace cluster::container {

// An importer prints a finding with `is_refusal` as a warning, while an API rejects the request.
enum class LossAudience : std::uint8_t { importer, api };

// `fields` has paths below `place`, such as "healthcheck/test". Other losses are reported at
// `place`.
inline void report_losses(const Losses& losses, LossAudience audience, const std::string& place,
                          json::Findings& findings,
                          const std::map<Option, std::string_view>& fields = {}) {
  const bool is_api = audience == LossAudience::api;
  for (const Loss& loss : losses) {
    const auto field = fields.find(loss.option);
    findings.push_back(
        {.place = place + (field == fields.end() ? "" : "/" + std::string(field->second)),
         .what = loss.what,
         .is_refusal = loss.severity >= (is_api ? Severity::invalid : Severity::warning),
         .is_fatal = loss.severity >= (is_api ? Severity::invalid : Severity::refusal)});
  }
}

inline void report_losses(const Losses& losses, LossAudience audience, json::ObjectReader& in,
                          const std::map<Option, std::string_view>& fields) {
  report_losses(losses, audience, in.place(), in.findings(), fields);
}

}  // namespace cluster::container
