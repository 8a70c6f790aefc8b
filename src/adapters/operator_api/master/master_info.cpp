#include "adapters/operator_api/master/master_info.hpp"

#include "base/text/parse.hpp"

namespace cluster::gateway {
namespace {

// The address in network order, as MasterInfo has it; 0 if it is not one of IPv4.
std::uint32_t packed_address(const std::string& address) {
  const std::vector<std::string_view> parts = split(address, ".");
  if (parts.size() != 4) return 0;
  std::uint32_t packed = 0;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const auto byte = to_number<std::uint8_t>(parts[i]);
    if (!byte) return 0;
    packed |= std::uint32_t{*byte} << (8 * i);
  }
  return packed;
}

}  // namespace

void write(const MasterFacts& master, mesos::MasterInfo& to) {
  using Capability = mesos::MasterInfo::Capability;
  to.set_id(master.id);
  to.set_ip(packed_address(master.http.host));
  to.set_port(master.http.port);
  to.set_pid("master@" + to_string(master.http));
  to.set_hostname(master.hostname);
  to.set_version(mesos_version);
  to.mutable_address()->set_hostname(master.hostname);
  to.mutable_address()->set_ip(master.http.host);
  to.mutable_address()->set_port(master.http.port);
  for (auto type : {Capability::AGENT_UPDATE, Capability::AGENT_DRAINING, Capability::QUOTA_V2}) {
    to.add_capabilities()->set_type(type);
  }
}

}  // namespace cluster::gateway
