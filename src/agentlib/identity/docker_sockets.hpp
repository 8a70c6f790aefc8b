// Gives tasks with an identity a socket that leads to the Docker API of a master. Each request gets
// the task's current token. Node thread only.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "agentlib/known_masters.hpp"
#include "api/admin/client.hpp"
#include "runtime/host.hpp"
#include "runtime/http/token_relay.hpp"

namespace cluster::agentlib {

class DockerSockets {
 public:
  DockerSockets(runtime::Host&, const KnownMasters&);

  // Opens the socket in an identity's directory, or only replaces its token.
  Result<void> serve(const std::string& directory, const std::string& token);
  void close(const std::string& directory);

 private:
  // Asks the masters in turn where they serve the API.
  struct Search {
    std::string directory;
    http::TokenRelay::OnTarget on_target;
    std::size_t first = 0;
    std::size_t asked = 0;
    Error error{Errc::unreachable, "the agent reaches no master"};
  };
  void ask_next(Search);
  void on_status(Search, const Endpoint& master, const Result<wire::AdminBody>&);

  runtime::Host& host_;
  const KnownMasters& masters_;
  admin::Client client_;
  std::map<std::string, std::string> tokens_;  // By directory.
  std::size_t preferred_ = 0;  // The index of the master that has served the latest request.
  runtime::Lifeline lifeline_;
  http::TokenRelay relay_;
};

}  // namespace cluster::agentlib
