// Encodes the messages and the note with Cap'n Proto.
#include "replog/forming/messages.hpp"
#include "replog/protocol/types.hpp"
#include "runtime/framing/capnp_io.hpp"
#include "schema/forming.capnp.h"

namespace cluster::forming {
namespace {

using Wire = schema::FormingMessage;
using wire::Decoding;

constexpr std::size_t host_size_max = 255;
constexpr std::size_t token_size_max = 4096;
constexpr std::size_t members_max = 1024;

void put(schema::FormingEndpoint::Builder to, const Endpoint& endpoint) {
  to.setHost(wire::to_text(endpoint.host));
  to.setPort(endpoint.port);
}

Endpoint read_endpoint(Decoding& decoding, schema::FormingEndpoint::Reader from) {
  Endpoint endpoint{.host = wire::from_text(from.getHost()), .port = from.getPort()};
  if (endpoint.host.size() > host_size_max) decoding.fail("a host's name is too long");
  for (char c : endpoint.host) {
    if (c <= ' ' || c == 0x7f) decoding.fail("a host's name has a space or control character");
  }
  return endpoint;
}

void put(schema::FormingPlan::Builder to, const Plan& plan) {
  to.setRound(plan.round);
  to.setCluster(plan.cluster.value());
  auto members = to.initMembers(wire::list_size(plan.members));
  for (unsigned i = 0; i < members.size(); ++i) {
    members[i].setId(plan.members[i].id.value());
    put(members[i].initEndpoint(), plan.members[i].endpoint);
  }
}

Plan read_plan(Decoding& decoding, schema::FormingPlan::Reader from) {
  Plan plan{.round = from.getRound(), .cluster = ClusterUid(from.getCluster()), .members = {}};
  if (from.getMembers().size() > founders_max) {
    decoding.fail("it names too many founders");
    return plan;
  }
  for (auto member : from.getMembers()) {
    Peer founder{.id = NodeId(member.getId()),
                 .endpoint = read_endpoint(decoding, member.getEndpoint())};
    if (!founder.id || founder.id.value() > replog::member_id_max) {
      decoding.fail("a founder's number is none");
    }
    if (founder.endpoint.host.empty() || founder.endpoint.port == 0) {
      decoding.fail("a founder has no address");
    }
    for (const Peer& other : plan.members) {
      if (other.id == founder.id || other.endpoint == founder.endpoint) {
        decoding.fail("a founder is there twice");
      }
    }
    plan.members.push_back(std::move(founder));
  }
  if (!plan.cluster && !plan.members.empty()) decoding.fail("it founds no cluster");
  return plan;
}

void put(Wire::Builder to, const Here& body) {
  auto here = to.initHere();
  put(here.initEndpoint(), body.endpoint);
  here.setLife(body.life);
  here.setFounders(body.founders);
  here.setRound(body.round);
  here.setStage(static_cast<std::uint8_t>(body.stage));
  put(here.initPlan(), body.plan);
  auto known = here.initKnown(wire::list_size(body.known));
  for (unsigned i = 0; i < known.size(); ++i) put(known[i], body.known[i]);
}
void put(Wire::Builder to, const LetIn& body) { put(to.initLetIn(), body.endpoint); }
void put(Wire::Builder to, const Token& body) { to.setToken(wire::to_text(body.text)); }
void put(Wire::Builder to, const Refused& body) {
  auto refused = to.initRefused();
  refused.setErrc(static_cast<std::uint16_t>(body.code));
  refused.setContext(wire::to_text(body.context));
}
void put(Wire::Builder to, const WhoIsUp&) { to.setWhoIsUp(); }
void put(Wire::Builder to, const Up& body) {
  auto up = to.initUp(wire::list_size(body.members));
  for (unsigned i = 0; i < up.size(); ++i) up.set(i, body.members[i].value());
}

Here read_here(Decoding& decoding, Wire::Here::Reader from) {
  Here here;
  here.endpoint = read_endpoint(decoding, from.getEndpoint());
  here.life = from.getLife();
  here.founders = from.getFounders();
  here.round = from.getRound();
  here.stage = wire::read_enum(decoding, from.getStage(), Stage::member, "stage");
  here.plan = read_plan(decoding, from.getPlan());
  if (from.getKnown().size() > known_max) {
    decoding.fail("it knows too many addresses");
    return here;
  }
  for (auto one : from.getKnown()) here.known.push_back(read_endpoint(decoding, one));
  bool is_bound = here.stage == Stage::bound || here.stage == Stage::settled;
  if (here.plan.members.empty() == is_bound) decoding.fail("its plan does not fit its stage");
  if (static_cast<bool>(here.plan) != (here.stage != Stage::seeking)) {
    decoding.fail("its cluster does not fit its stage");
  }
  return here;
}

Message read_body(Decoding& decoding, Wire::Reader from) {
  switch (from.which()) {
    case Wire::HERE: return read_here(decoding, from.getHere());
    case Wire::LET_IN: {
      LetIn asked{read_endpoint(decoding, from.getLetIn())};
      if (asked.endpoint.host.empty() || asked.endpoint.port == 0) {
        decoding.fail("a newcomer names no address");
      }
      return asked;
    }
    case Wire::TOKEN: {
      Token token{wire::from_text(from.getToken())};
      if (token.text.empty() || token.text.size() > token_size_max) decoding.fail("it is no token");
      return token;
    }
    case Wire::REFUSED: {
      Errc code = wire::read_enum(decoding, from.getRefused().getErrc(), errc_last, "error");
      if (code == Errc::ok) decoding.fail("an error without a code");
      return Refused{code, wire::from_text(from.getRefused().getContext())};
    }
    case Wire::WHO_IS_UP: return WhoIsUp{};
    case Wire::UP: {
      Up up;
      if (from.getUp().size() > members_max) decoding.fail("it names too many members");
      if (!decoding.problem().empty()) return up;
      for (std::uint64_t id : from.getUp()) up.members.emplace_back(id);
      return up;
    }
  }
  decoding.fail("it is of a kind that this version does not know");
  return WhoIsUp{};
}

}  // namespace

Bytes encode(const Message& message) {
  return wire::encode_as<Wire>(
      [&](Wire::Builder to) { std::visit([&](const auto& body) { put(to, body); }, message); });
}

Result<Message> decode_message(const Bytes& bytes) {
  if (bytes.size() > message_size_max) {
    return Error{Errc::protocol, "a forming message of " + std::to_string(bytes.size()) +
                                     " bytes; it has at most " + std::to_string(message_size_max)};
  }
  return wire::decode_as<Wire>(
      bytes.view(), Errc::protocol, "a forming message",
      [](Wire::Reader from, Decoding& decoding) { return read_body(decoding, from); });
}

Bytes encode(const Note& note) {
  return wire::encode_as<schema::FormingNote>([&](schema::FormingNote::Builder to) {
    to.setRound(note.round);
    put(to.initPlan(), note.plan);
    to.setSelf(note.self.value());
    to.setSettled(note.is_settled);
    to.setToken(wire::to_text(note.token));
    to.setSecret(wire::to_data(note.secret));
  });
}

Result<Note> decode_note(const Bytes& bytes) {
  auto read = [](schema::FormingNote::Reader from, Decoding& decoding) {
    Note note;
    note.round = from.getRound();
    note.plan = read_plan(decoding, from.getPlan());
    note.self = NodeId(from.getSelf());
    note.is_settled = from.getSettled();
    note.token = wire::from_text(from.getToken());
    note.secret = std::string(wire::from_data(from.getSecret()).view());
    bool is_named = false;
    for (const Peer& member : note.plan.members) is_named = is_named || member.id == note.self;
    if (is_named != static_cast<bool>(note.plan)) decoding.fail("its plan is not its own");
    if (note.is_settled && !note.plan) decoding.fail("nothing is settled");
    return note;
  };
  return wire::decode_as<schema::FormingNote>(bytes.view(), Errc::corrupt, "a founder's note",
                                              read);
}

}  // namespace cluster::forming
