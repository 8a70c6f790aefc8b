#include "agentlib/health/image_check.hpp"

#include <algorithm>
#include <chrono>

namespace cluster::agentlib {

std::optional<HealthCheck> check_of_image(const ImageConfig& image, const ImageCheck& settings) {
  constexpr Duration usual_time = std::chrono::seconds(30);
  constexpr Duration usual_start_interval = std::chrono::seconds(1);
  constexpr std::uint32_t usual_retries = 3;
  const ImageHealthCheck& declared = image.health_check;
  if (!settings.enabled || declared.test.size() < 2) return std::nullopt;
  HealthCheck check{.purpose = settings.purpose};
  if (declared.test.front() == "CMD-SHELL") {
    check.command = image.shell;
    if (check.command.empty()) check.command = {"/bin/sh", "-c"};
  } else if (declared.test.front() != "CMD") {
    return std::nullopt;
  }
  check.command.insert(check.command.end(), declared.test.begin() + 1, declared.test.end());
  const auto first_set = []<class T>(T own, T of_image, T usual) {
    return own > T() ? own : of_image > T() ? of_image : usual;
  };
  check.interval = first_set(settings.interval, declared.interval, usual_time);
  check.timeout = first_set(settings.timeout, declared.timeout, usual_time);
  check.failures_max = first_set(settings.failures_max, declared.retries, usual_retries);
  // Docker's first check comes after one interval, so earlier failures must not count.
  check.grace =
      std::max(first_set(settings.grace, declared.start_period, Duration()), check.interval);
  check.start_interval = first_set(settings.start_interval, declared.start_interval,
                                   std::min(usual_start_interval, check.interval));
  return check;
}

}  // namespace cluster::agentlib
