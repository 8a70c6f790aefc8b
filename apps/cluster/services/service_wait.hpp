// Waits until a service has what a command has asked for.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client.hpp"
#include "wire/service_messages.hpp"

namespace cluster::app {

// The state of a service that a command waits for.
struct ServiceWish {
  // The version that is deployed. None: the instances of the version that serves are meant.
  std::optional<std::uint32_t> version{};
  bool goes_back = false;  // A deployment that is rolled back is what was asked for.
  // The number of instances that the command has set. None: that of the service.
  std::optional<std::uint32_t> instances{};
};

struct ServiceProgress {
  enum class State : std::uint8_t { goes_on, done, failed };
  State state = State::goes_on;
  std::string text;  // "version 2: running, 1 of 3 instances of version 2 ready"
};

ServiceProgress progress_of(const wire::ServiceRow&, const ServiceWish&);

// Sends a request with `wants_version`, and returns what it has begun.
Result<wire::Deployed> ask_for_version(CliClient&, const std::string& service,
                                       const wire::AdminBody&);
ServiceWish wish_of(const wire::Deployed&);

// For older masters, which return no version: infers whether a request has begun a deployment.
// `before` is the service before the command; none: there was no such service.
ServiceWish wish_after_deploy(const std::optional<ServiceRecord>& before, const ServiceRecord& now);

std::optional<ServiceRecord> record_of(CliClient&, const std::string& service);

// Shows the progress until it is done, failed, or waits for an operator. Returns the exit code: 0
// if the service has what was asked for. There is no time limit.
int wait_for(CliClient&, const std::string& service, const ServiceWish&);

// The same for the instances of a job that belongs to no service.
int wait_for_instances(CliClient&, const JobId&, std::uint32_t instances);

}  // namespace cluster::app
