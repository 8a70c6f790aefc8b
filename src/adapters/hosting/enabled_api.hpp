// The work that an enabled API does on its own threads: requests, and the leader's cleanup.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <stop_token>
#include <string>

#include "adapters/hosting/master_access.hpp"
#include "adapters/hosting/optional_api.hpp"

namespace cluster::hosting {

inline constexpr std::size_t requests_max = 2048;
inline constexpr std::size_t streams_max = requests_max - 256;  // The rest is for short calls.

struct EnabledApi {
  MasterAccess& master;
  OptionalApi& api;
  const std::string name;
  const ApiSetting setting;
  std::stop_source stop{};  // The API was disabled or changed, or the master stops.
  std::atomic<std::size_t> requests = 0;
  std::atomic<std::size_t> streams = 0;
  std::atomic<bool> is_cleaning = false;
};

// Admits the caller, and runs the API's handler.
void serve_request(EnabledApi&, http::HttpRequest, std::shared_ptr<http::HttpReply>);
// Runs `OptionalApi::clean_up` for each project, and deletes the records of those that are gone.
void clean_up_projects(EnabledApi&);

}  // namespace cluster::hosting
