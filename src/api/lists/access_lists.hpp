// Converts stored secrets, tokens and audit rows to the records of `Client`.
#pragma once

#include "api/wire/access_messages.hpp"
#include "cluster/client/access.hpp"

namespace cluster::operators {

SecretInfo info_of(SecretRecord);
TokenInfo info_of(TokenRecord);
AuditEntry info_of(AuditRecord);

}  // namespace cluster::operators
