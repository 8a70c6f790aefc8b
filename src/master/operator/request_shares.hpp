// Counts the unanswered requests of a team towards its share.
#pragma once

#include "master/operator/request.hpp"
#include "master/state/share_ledger.hpp"

namespace cluster::operators {

// Makes `reply` hold a part of the share of the admitted request's caller. If there is none left,
// it fails the request and returns false.
bool hold_request_share(registry::ShareLedger&, const ClusterState&, const Request&, Reply& reply);

}  // namespace cluster::operators
