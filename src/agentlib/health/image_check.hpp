// Converts the HEALTHCHECK of an image, with Docker's defaults. Pure.
#pragma once

#include <optional>

#include "api/images/image.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::agentlib {

// This file of a run directory has the check as the JSON of `TaskSettings`, so that a restarted
// agent continues it.
inline constexpr const char* image_check_file = "image_check";

// Returns none if the image has no check, or `settings` does not enable it.
std::optional<HealthCheck> check_of_image(const ImageConfig& image, const ImageCheck& settings);

}  // namespace cluster::agentlib
