// Gives a directory its first certificate: see `Credentials::enroll`.
#pragma once

#include <string>

#include "cluster/enrollment.hpp"
#include "cluster/result.hpp"

namespace cluster::pki {

Result<void> enroll(const std::string& directory, const Enrollment&);

}  // namespace cluster::pki
