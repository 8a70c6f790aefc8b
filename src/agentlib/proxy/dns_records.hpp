// Makes the record table for the resolvers of an agent's tasks (agentlib/dns/task_zone.hpp). Pure.
#pragma once

#include <string>

#include "agentlib/proxy/address_book.hpp"
#include "agentlib/proxy/routes.hpp"

namespace cluster::proxy {

std::string record_table(const RouteTable&, const AddressBook&);

}  // namespace cluster::proxy
