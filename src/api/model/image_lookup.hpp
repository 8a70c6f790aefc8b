// The words by which a client finds a failed lookup of an image in the summary of a plan.
#pragma once

namespace cluster {

inline constexpr const char* image_lookup_failure = "cannot look up the image ";
// It ends the summary if no agent can get the image, so that a retry cannot help.
inline constexpr const char* missing_image_advice = "; check its name and your access to it";

}  // namespace cluster
