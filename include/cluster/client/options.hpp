// The options of a `Client` (cluster/client.hpp), and those that all its changes accept.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct ClientOptions {
  std::vector<Endpoint> masters{};  // One is enough: the client finds the leader and the others.
  // Replaces `masters`: the directory of a node on this machine that runs as the same user, or the
  // socket in it. It needs no certificate.
  std::string socket{};
  std::string token{};  // An access token. Default: the runtime's certificate names the caller.
  Duration timeout = std::chrono::seconds(15);  // How long each request waits for a leader.
  // Called when a request has waited a second for a leader, so that a program can tell its user.
  std::function<void()> on_waiting{};
  // Without `token`, each request reads its token from this file, which may be replaced.
  std::string token_file{};
  CLUSTER_FIELDS(masters, socket, token, timeout)
};

struct ChangeOptions {
  // The change fails with `conflict` unless the service, schedule, job, secret, role or agent has
  // this `revision`. 0: it must not exist.
  std::optional<std::uint64_t> expected_revision{};
  // A change that is repeated with the same key takes effect once, and yields its first result.
  // A key lasts for 24 hours. Default: a random one, which covers the client's own retries.
  std::string idempotency_key{};
  bool force = false;  // Overrides the safety check that the call describes.
  CLUSTER_FIELDS(expected_revision, idempotency_key, force)
};

}  // namespace cluster
