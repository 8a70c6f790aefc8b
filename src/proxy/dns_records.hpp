// Makes the record table for the resolvers of an agent's tasks (dns/task_zone.hpp). Pure.
#pragma once

#include <string>

#include "proxy/address_book.hpp"
#include "proxy/routes.hpp"

namespace cluster::proxy {

std::string record_table(const RouteTable&, const AddressBook&);

}  // namespace cluster::proxy
