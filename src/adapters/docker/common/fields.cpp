#include "adapters/docker/common/fields.hpp"

#include <algorithm>
#include <cctype>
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

Result<std::vector<std::string>> warnings_of(const Json& body, const Findings& findings) {
  std::vector<std::string> warnings;
  std::string refusals;
  for (const marathon::Finding& finding : findings) {
    if (finding.what == "is not supported" && finding.place.starts_with('/')) {
      const Json::json_pointer place(finding.place);
      if (body.contains(place) && !is_really_set(body.at(place))) continue;
    }
    std::string text = finding.place.empty() ? "the body" : finding.place.substr(1);
    std::ranges::replace(text, '/', '.');
    text += " " + finding.what;
    if (finding.is_refusal) {
      refusals += (refusals.empty() ? "" : "; ") + text;
    } else {
      warnings.push_back(std::move(text));
    }
  }
  if (!refusals.empty()) return Error{Errc::invalid_argument, refusals};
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

void read_health_check(ObjectReader& parent, CheckPurpose purpose, TaskSettings& settings) {
  constexpr Duration usual = std::chrono::seconds(30);
  constexpr Duration shortest = std::chrono::milliseconds(100);
  ObjectReader in(parent, parent.has("HealthCheck") ? "HealthCheck" : "Healthcheck");
  HealthCheck check{.purpose = purpose,
                    .interval = std::max(read_nanoseconds(in, "Interval", usual), shortest),
                    .timeout = read_nanoseconds(in, "Timeout", usual)};
  if (const std::uint32_t retries = in.whole("Retries", 0, 1'000'000)) check.failures_max = retries;
  // Docker's first check comes after one interval. Here, that time passes with quicker ones.
  check.grace = std::max(read_nanoseconds(in, "StartPeriod"), check.interval);
  check.start_interval = std::clamp(read_nanoseconds(in, "StartInterval", std::chrono::seconds(1)),
                                    shortest, check.interval);
  const std::vector<std::string> test = in.texts("Test");
  in.finish();
  if (in.is_missing() || (!test.empty() && test.front() == "NONE")) return;
  if (test.empty()) return in.note("Test", "is missing, and the image's health check is not used");
  if (test.size() < 2 || (test.front() != "CMD" && test.front() != "CMD-SHELL"))
    return in.fatal("Test", "must be NONE, or CMD or CMD-SHELL with a command");
  if (test.front() == "CMD-SHELL") check.command = {"/bin/sh", "-c"};
  check.command.insert(check.command.end(), test.begin() + 1, test.end());
  settings.checks.push_back(std::move(check));
}

void read_ulimits(ObjectReader& parent, TaskSettings& settings) {
  parent.each("Ulimits", [&](const Json& item, const std::string& place) {
    ObjectReader in(item, place, parent.findings());
    const auto limit = [&](const char* name) {
      const double value = in.number(name, 0);
      return value < 0 || value > 1e18 ? unlimited_process_limit
                                       : static_cast<std::uint64_t>(value);
    };
    settings.limits[in.text("Name")] = {.soft = limit("Soft"), .hard = limit("Hard")};
    in.finish();
  });
}

std::vector<std::string> read_capabilities(ObjectReader& in, std::string_view name) {
  std::vector<std::string> names = in.texts(name);
  for (std::string& one : names) {
    for (char& c : one) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    if (one.starts_with("CAP_")) one.erase(0, 4);
  }
  return names;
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
