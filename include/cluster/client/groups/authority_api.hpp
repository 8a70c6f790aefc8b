// The calls of `Client::authority_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/client/groups.hpp"
#include "cluster/client/identities.hpp"
#include "cluster/client/options.hpp"
#include "cluster/op.hpp"

namespace cluster {

// The cluster's own CA. These calls fail with `not_found` if it has none.
class Client::AuthorityApi {
 public:
  explicit AuthorityApi(Client client) : client_(std::move(client)) {}

  // Creates a token with which machines join or a user logs in. One for agents needs the right
  // "agents", and all others "permissions".
  Op<NewJoinToken> create_join_token(JoinTokenOptions settings = {}) const;
  // Lists the join tokens, without their secret parts.
  Op<std::vector<JoinTokenInfo>> list_join_tokens() const;
  // Invalidates a join token. Those who have joined with it stay.
  Op<void> remove_join_token(std::string id, ChangeOptions options = {}) const;
  // Lists the machines and users that have certificates from the CA.
  Op<std::vector<IdentityInfo>> list_identities() const;
  // Revokes the identity with this id, all those of a user, or an agent by its id or host name.
  // Their connections are closed, an agent is gone, and a user's tokens are removed. A master is
  // revoked by removing it from the members.
  Op<std::vector<IdentityInfo>> revoke_identity(std::string name) const;
  // Describes the CA, and the progress of its rotation.
  Op<AuthorityInfo> get() const;
  // Changes the lifetime of certificates, or how long expired ones can be renewed.
  Op<AuthorityInfo> configure(AuthoritySettings settings, ChangeOptions options = {}) const;
  // Begins to replace the CA, unless that is under way. `force` locks out agents whose certificates
  // the cluster does not manage.
  Op<AuthorityInfo> rotate(RotateAuthorityOptions rotation = {}, ChangeOptions options = {}) const;
  // Waits until no rotation of the CA is under way.
  Op<AuthorityInfo> wait_until_rotated() const;
  // Makes an existing CA the cluster's own. `certificates` has all trusted CAs, and `key` the
  // private key of one of them, both as PEM text. Fails with `already_exists` if it has another.
  Op<AuthorityInfo> import_existing(std::string certificates, std::string key,
                                    ChangeOptions options = {}) const;

 private:
  Client client_;
};

inline Client::AuthorityApi Client::authority_api() const { return AuthorityApi(*this); }

}  // namespace cluster
