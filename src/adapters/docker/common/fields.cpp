#include "adapters/docker/common/fields.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>

namespace cluster::docker {

bool is_really_set(const Json& value) {
  if (value.is_structured()) return std::any_of(value.begin(), value.end(), is_really_set);
  return !value.is_null() && value != false && value != 0 && value != "";
}

void warn_if_set(ObjectReader& in, std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) {
    const Json* value = in.take(name);
    if (value != nullptr && is_really_set(*value) && *value != -1)
      in.note(name, "has no effect in this cluster");
  }
}

Result<std::vector<std::string>> warnings_of(const Json& body, Findings findings) {
  constexpr Wording wording{.root = "the body"};
  std::erase_if(findings, [&](const Finding& finding) {
    if (finding.kind != FindingKind::unsupported_field || !finding.place.starts_with('/'))
      return false;
    const Json::json_pointer place(finding.place);
    return body.contains(place) && !is_really_set(body.at(place));
  });
  if (std::string refusals = refusals_text(findings, wording); !refusals.empty())
    return Error{Errc::invalid_argument, std::move(refusals)};
  std::vector<std::string> warnings;
  for (const Finding& finding : findings) warnings.push_back(finding_text(finding, wording));
  return warnings;
}

Duration read_nanoseconds(ObjectReader& in, std::string_view name, Duration if_zero) {
  const double value = in.number(name, 0);
  if (value < 0) in.fatal(name, "must not be negative");
  if (value <= 0) return if_zero;
  return std::chrono::ceil<std::chrono::milliseconds>(
      std::chrono::nanoseconds(std::llround(std::min(value, 1e17))));
}

Labels read_environment(ObjectReader& in) {
  Labels environment;
  for (const std::string& variable : in.texts("Env")) {
    const std::size_t sign = variable.find('=');
    if (sign == variable.npos) {
      environment.erase(variable);
    } else {
      environment[variable.substr(0, sign)] = variable.substr(sign + 1);
    }
  }
  return environment;
}

container::HealthOptions read_health_options(ObjectReader& parent, CheckPurpose purpose) {
  ObjectReader in(parent, parent.has("HealthCheck") ? "HealthCheck" : "Healthcheck");
  container::HealthOptions health{.test = in.texts("Test"),
                                  .purpose = purpose,
                                  .interval = read_nanoseconds(in, "Interval"),
                                  .timeout = read_nanoseconds(in, "Timeout"),
                                  .start_period = read_nanoseconds(in, "StartPeriod"),
                                  .start_interval = read_nanoseconds(in, "StartInterval"),
                                  .retries = in.whole("Retries", 0, 1'000'000)};
  in.finish();
  return health;
}

std::vector<container::Ulimit> read_ulimit_options(ObjectReader& parent) {
  std::vector<container::Ulimit> limits;
  parent.each("Ulimits", [&](const Json& item, const std::string& place) {
    ObjectReader in(item, place, parent.findings());
    limits.push_back({in.text("Name"), in.number("Soft", 0), in.number("Hard", 0)});
    in.finish();
  });
  return limits;
}

}  // namespace cluster::docker
