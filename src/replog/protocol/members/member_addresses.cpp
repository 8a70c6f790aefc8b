#include "replog/protocol/members/member_addresses.hpp"

#include <algorithm>
#include <utility>

#include "base/bytes/crc32c.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t former_endpoints_max = 16;

std::uint32_t endpoint_checksum(const Endpoint& endpoint) { return crc32c(to_string(endpoint)); }

}  // namespace

void move_member(Member& member, const Endpoint& to) {
  member.has_moved_itself = false;
  if (member.endpoint == to) return;
  std::vector<std::uint32_t>& former = member.former_endpoints;
  std::erase(former, endpoint_checksum(to));
  if (former.size() >= former_endpoints_max) former.erase(former.begin());
  former.push_back(endpoint_checksum(member.endpoint));
  member.endpoint = to;
}

bool is_outdated_address(const Member& member, const Endpoint& address, bool listens_there) {
  const bool has_returned = listens_there && member.has_moved_itself;
  return !has_returned &&
         std::ranges::count(member.former_endpoints, endpoint_checksum(address)) > 0;
}

std::optional<Configuration> with_announced_addresses(const Configuration& present,
                                                      std::vector<const MemberProfile*> announced) {
  std::erase_if(announced, [&](const MemberProfile* one) {
    const Member* member = present.find(one->id);
    return member == nullptr || member->endpoint == one->address ||
           is_outdated_address(*member, one->address, one->listens_there);
  });
  // All move at once, because members may have exchanged their addresses.
  while (!announced.empty()) {
    std::vector<Member> members = present.all();
    for (const MemberProfile* one : announced) {
      Member& member = *std::ranges::find(members, one->id, &Member::id);
      move_member(member, one->address);
      member.has_moved_itself = true;
    }
    const auto collides = [&](const MemberProfile* one) {
      return std::ranges::count(members, one->address, &Member::endpoint) > 1;
    };
    if (std::erase_if(announced, collides) == 0) {
      return Configuration(Position{}, std::move(members), present.ids_end());
    }
  }
  return std::nullopt;
}

}  // namespace cluster::replog
