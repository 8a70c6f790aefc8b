// The calls of `Client::application_api()`. Programs include cluster/client.hpp.
#pragma once

#include <utility>

#include "cluster/client/applications.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/stream.hpp"

namespace cluster {

// Applications of several jobs.
class Client::ApplicationApi {
 public:
  explicit ApplicationApi(Client client) : client_(std::move(client)) {}

  // Creates the project, stores the secrets, and deploys the jobs in the order of their
  // dependencies, while the stream is read. It changes only what differs, so an interrupted call
  // can be repeated. If a job fails, the others continue, and the stream finally fails with
  // `failed`.
  Stream<ApplicationEvent> deploy(ApplicationSpec application,
                                  ApplicationOptions options = {}) const;

 private:
  Client client_;
};

inline Client::ApplicationApi Client::application_api() const { return ApplicationApi(*this); }

}  // namespace cluster
