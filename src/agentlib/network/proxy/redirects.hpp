// Lets clients use any port at a service's address although HAProxy listens at another one. So a
// service with port 5432 does not keep the machine's own programs from listening there.
//
// Only root may change the machine's packet filter.
#pragma once

#include <string>
#include <vector>

#include "agentlib/network/proxy/haproxy_plan.hpp"
#include "agentlib/network/proxy/ipv4.hpp"

namespace cluster::proxy {

// Replaces all redirects of this block. Returns false if the machine cannot do that.
bool set_redirects(const AddressBlock&, const std::vector<Listener>&);
bool has_redirects(const AddressBlock&);  // `set_redirects` has succeeded before.
void remove_redirects(const AddressBlock&);

// Returns the input for iptables-restore.
std::string redirect_rules(const AddressBlock&, const std::vector<Listener>&);

}  // namespace cluster::proxy
