#include "replog/protocol/configuration_codec.hpp"

#include <capnp/any.h>

#include <set>
#include <utility>
#include <vector>

#include "replog/protocol/types.hpp"

namespace cluster::replog {
namespace {

using StoredMembersWire = schema::StoredLogConfiguration;

void write_stored_members(StoredMembersWire::Builder to, const Configuration& configuration) {
  const ReplicaRecord& record = configuration.record();
  to.setFounding(record.founding.value);
  to.setJoinSecret(record.join_secret);
  to.setState(static_cast<std::uint8_t>(record.state));
  to.setAdmission(static_cast<std::uint8_t>(record.admission));
  to.setWasWitness(record.was_witness);
  to.setIsSecondLog(record.is_second_log);
  write_configuration(capnp::AnyStruct::Builder(kj::cp(to)).as<schema::LogConfiguration>(),
                      configuration);
}

ReplicaRecord read_replica_record(wire::Decoding& decoding, StoredMembersWire::Reader from) {
  const ReplicaRecord record{.founding = {from.getFounding()},
                             .state = static_cast<StateHome>(from.getState()),
                             .admission = static_cast<Admission>(from.getAdmission()),
                             .join_secret = from.getJoinSecret(),
                             .was_witness = from.getWasWitness(),
                             .is_second_log = from.getIsSecondLog()};
  if (record.state > StateHome::elsewhere || record.admission > Admission::token) {
    decoding.fail("the replica's record needs a later release of libcluster");
  }
  return record;
}

}  // namespace

void write_configuration(schema::LogConfiguration::Builder to, const Configuration& configuration) {
  to.setIdsEnd(configuration.ids_end().value());
  auto members = to.initMembers(wire::list_size(configuration.all()));
  for (unsigned i = 0; i < members.size(); ++i) {
    const Member& member = configuration.all()[i];
    members[i].setId(member.id.value());
    members[i].setIncarnation(member.incarnation);
    members[i].setRole(static_cast<std::uint8_t>(member.role));
    members[i].setJoinSecret(member.join_secret);
    members[i].setHost(wire::to_text(member.endpoint.host));
    members[i].setPort(member.endpoint.port);
    members[i].setMovedItself(member.has_moved_itself);
    if (const auto& former = member.former_endpoints; !former.empty()) {
      members[i].setFormerEndpoints(kj::arrayPtr(former.data(), former.size()));
    }
  }
}

Configuration read_configuration(wire::Decoding& decoding, schema::LogConfiguration::Reader from,
                                 Position since) {
  auto wrong = [&](const char* problem) {
    decoding.fail(problem);
    return Configuration();
  };
  std::vector<Member> members;
  std::set<NodeId> ids;
  bool has_voter = false;
  const std::uint64_t ids_end = from.getIdsEnd();
  if (ids_end == 0 || ids_end > member_id_max + 1)
    return wrong("the end of the ids is out of range");
  for (auto m : from.getMembers()) {
    if (m.getId() == 0 || m.getId() >= ids_end) return wrong("a member's id is out of range");
    if (m.getRole() > static_cast<std::uint8_t>(MemberRole::learner)) {
      return wrong("a role is unknown");
    }
    if (!ids.insert(NodeId(m.getId())).second) return wrong("a member is named twice");
    const auto role = static_cast<MemberRole>(m.getRole());
    has_voter = has_voter || role == MemberRole::voter;
    members.push_back(Member{.id = NodeId(m.getId()),
                             .incarnation = m.getIncarnation(),
                             .role = role,
                             .join_secret = m.getJoinSecret(),
                             .endpoint = {wire::from_text(m.getHost()), m.getPort()},
                             .has_moved_itself = m.getMovedItself()});
    for (std::uint32_t one : m.getFormerEndpoints()) members.back().former_endpoints.push_back(one);
  }
  if (!has_voter) return wrong("a configuration has no voter");
  return Configuration(since, std::move(members), NodeId(ids_end));
}

Bytes encode(const Configuration& configuration) {
  if (configuration.record() != ReplicaRecord{}) {
    return wire::encode_as<StoredMembersWire>(
        [&](StoredMembersWire::Builder to) { write_stored_members(to, configuration); });
  }
  return wire::encode_as<schema::LogConfiguration>(
      [&](schema::LogConfiguration::Builder to) { write_configuration(to, configuration); });
}

Result<Configuration> decode_configuration(ByteView bytes, Position since) {
  return wire::decode_as<StoredMembersWire>(
      bytes, Errc::corrupt, "the members set at position " + to_field(since),
      [since](StoredMembersWire::Reader from, wire::Decoding& decoding) {
        const auto members = capnp::AnyStruct::Reader(from).as<schema::LogConfiguration>();
        return read_configuration(decoding, members, since)
            .with_record(read_replica_record(decoding, from));
      });
}

}  // namespace cluster::replog
