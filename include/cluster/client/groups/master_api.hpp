// The calls of `Client::master_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/client/apis.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/masters.hpp"
#include "cluster/client/recovery.hpp"
#include "cluster/op.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The masters, their membership and their optional APIs.
class Client::MasterApi {
 public:
  explicit MasterApi(Client client) : client_(std::move(client)) {}

  // Asks each master about itself. It needs no leader, and lists masters that are down as such.
  Op<std::vector<MasterInfo>> list(MasterListOptions query = {}) const;
  // Lists the members of the masters' log. It needs no leader.
  Op<MembershipInfo> members() const;
  // Adds a master as a learner, which `change_members` can promote. Fails if a member has this
  // endpoint already, so a repeated call never adds two.
  Op<NewMember> add_member(Endpoint endpoint, NewMemberOptions settings = {}) const;
  // Promotes, removes and moves members in one step. Fails if no majority would be up afterwards.
  Op<MembershipInfo> change_members(MemberChange change) const;
  // Makes the stopped master in this directory the only member, with its agent and certificates.
  // Changes that it has not received are lost. Fails if this client reaches enough of the members
  // that the directory names. An interrupted call can be repeated.
  Op<QuorumRecovery> recover_quorum(std::string directory, RecoverQuorumOptions options = {}) const;
  // Makes another voter the leader, without the pause of an election.
  Op<void> transfer_leadership(NodeId member) const;
  // Lists the optional APIs that the masters can serve, such as Docker's, with their addresses.
  Op<std::vector<OptionalApiInfo>> list_apis() const;
  // Lets every master serve "docker", "ecs" or "dcos", and waits until the API responds. If no
  // master can serve it, the call fails and restores the previous port.
  Op<OptionalApiInfo> enable_api(std::string name, OptionalApiOptions settings = {}) const;
  // Closes the API's port and connections. Its records and all workloads stay.
  Op<OptionalApiInfo> disable_api(std::string name) const;

 private:
  Client client_;
};

inline Client::MasterApi Client::master_api() const { return MasterApi(*this); }

}  // namespace cluster
