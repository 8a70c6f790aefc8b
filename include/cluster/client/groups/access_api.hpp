// The calls of `Client::access_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/client/access.hpp"
#include "cluster/client/access_records.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/login_link.hpp"
#include "cluster/client/options.hpp"
#include "cluster/op.hpp"

namespace cluster {

// Grants, access tokens and the audit log.
class Client::AccessApi {
 public:
  explicit AccessApi(Client client) : client_(std::move(client)) {}

  // Lists the grants. A caller without the right "permissions" sees only its own.
  Op<std::vector<GrantRecord>> list_grants() const;
  // Adds rights to those that the principal has in this scope. The first grant also stores the
  // caller as "admin". A client's project limits the scope to that project.
  Op<GrantRecord> grant(std::string principal, std::vector<std::string> rights,
                        GrantOptions scope = {}, ChangeOptions options = {}) const;
  // Like `grant`, but replaces the rights and users that the principal has in this scope.
  Op<GrantRecord> set_grant(std::string principal, std::vector<std::string> rights,
                            GrantOptions scope = {}, ChangeOptions options = {}) const;
  // Takes rights from a grant, or all if `rights` is empty, and yields what remains. Fails with
  // `not_found` if the grant does not name one of them.
  Op<GrantRecord> revoke(std::string principal, std::vector<std::string> rights,
                         GrantOptions scope = {}, ChangeOptions options = {}) const;
  // Removes the grant that has this `id` in `list_grants`.
  Op<void> remove_grant(std::string id, ChangeOptions options = {}) const;
  // Lists the access tokens, without their secret parts.
  Op<std::vector<TokenInfo>> list_tokens() const;
  // Creates an access token. One for another principal needs the right "permissions".
  Op<NewToken> create_token(TokenOptions settings = {}, ChangeOptions options = {}) const;
  // Revokes the access token with this id at once.
  Op<void> remove_token(std::string id, ChangeOptions options = {}) const;
  // Creates a link that logs a browser in to the web UI, once and within five minutes. It needs the
  // same permission as `create_token`.
  Op<LoginLink> create_login_link(LoginLinkOptions options = {}) const;
  // Says as whom the masters have authenticated this client.
  Op<CallerInfo> who_am_i() const;
  // Says whether the caller has one right, such as "kill", and why not.
  Op<PermissionCheck> check(std::string right, PermissionOptions scope = {}) const;
  // Lists the workloads whose identity depends on a user who is revoked or has lost their rights.
  Op<std::vector<LapsedWorkload>> lapsed_workloads() const;
  // Lists the workloads that have host privileges, and the grants that lack the right "host".
  Op<HostPrivilegeReport> host_privileges() const;
  // Lists who changed what, and what was refused, from the oldest record to the newest. Fails with
  // `truncated` if records after `after` or `since` were evicted.
  Op<std::vector<AuditEntry>> audit(AuditOptions filter = {}) const;

 private:
  Client client_;
};

inline Client::AccessApi Client::access_api() const { return AccessApi(*this); }

}  // namespace cluster
