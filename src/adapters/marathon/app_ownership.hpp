// Gives the service of an app the project, the role and the network of its team. Pure.
#pragma once

#include <optional>
#include <string>

#include "adapters/marathon/answer.hpp"
#include "adapters/marathon/conversion/app_conversion.hpp"
#include "adapters/marathon/reading.hpp"

namespace cluster::marathon {

// Qualifies the names in the job, but not the service's dependencies. `current` may be null.
void assign_to_team(const TeamScope&, const App* current, const Json& definition,
                    ConvertedService&);

// Refuses a role outside the caller's team, and the lack of one where the caller has several.
std::optional<HttpResponse> refusal_of_role(const TeamScope&, const std::string& id,
                                            const JobSpec& assigned);

}  // namespace cluster::marathon
