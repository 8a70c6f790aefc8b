// The API of DC/OS: its login, its paths to Mesos and Marathon, and its package service.
#pragma once

#include <memory>

#include "adapters/hosting/optional_api.hpp"

namespace cluster::dcos {

std::unique_ptr<hosting::OptionalApi> make_api();

}  // namespace cluster::dcos
