// Makes the record table for the resolvers of an agent's tasks
// (agentlib/network/dns/task_zone.hpp). Pure.
#pragma once

#include <string>

#include "agentlib/network/proxy/address_book.hpp"
#include "agentlib/network/proxy/routes.hpp"

namespace cluster::proxy {

std::string record_table(const RouteTable&, const AddressBook&);

}  // namespace cluster::proxy
