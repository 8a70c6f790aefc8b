// The calls of `Client::secret_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/client/access.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/options.hpp"
#include "cluster/op.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Secrets for tasks.
class Client::SecretApi {
 public:
  explicit SecretApi(Client client) : client_(std::move(client)) {}

  // Lists the secrets, without their values.
  Op<std::vector<SecretInfo>> list() const;
  // Yields an entry of `list`, or fails with `not_found`.
  Op<SecretInfo> get(std::string name) const;
  // Stores a secret or replaces its value. Fails if `connect` has named remote masters without TLS.
  Op<SecretInfo> set(std::string name, Bytes value, ChangeOptions options = {}) const;
  // Removes a secret. Running tasks keep its value, but cannot start again.
  Op<void> remove(std::string name, ChangeOptions options = {}) const;
  // Yields the ids of the active jobs that use the secret, as far as the caller may see them.
  Op<std::vector<std::string>> jobs_using(std::string name) const;
  // Encrypts all secrets again with the masters' newest key, and yields them.
  Op<std::vector<SecretInfo>> reseal() const;

 private:
  Client client_;
};

inline Client::SecretApi Client::secret_api() const { return SecretApi(*this); }

}  // namespace cluster
