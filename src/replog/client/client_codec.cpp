// Encodes and decodes the messages between a log's clients and its members as Cap'n Proto.
#include <algorithm>
#include <limits>

#include "replog/client/client_messages.hpp"
#include "runtime/framing/capnp_io.hpp"
#include "schema/log_client.capnp.h"

namespace cluster::replog {
namespace {

using Wire = schema::LogClientMessage;
using wire::Decoding;

void put(Wire::Builder to, const ClientHello& body) {
  to.setHello(body.cluster.value());
  to.setLog(body.log.value());
}
void put(Wire::Builder to, const ClientWelcome& body) {
  auto welcome = to.initWelcome();
  welcome.setLeaderHost(wire::to_text(body.leader.host));
  welcome.setLeaderPort(body.leader.port);
  welcome.setLeads(body.leads);
  welcome.setCommandBytesMax(body.command_bytes_max);
  welcome.setVersion(body.version);
  auto members = welcome.initMembers(wire::list_size(body.members));
  for (unsigned i = 0; i < members.size(); ++i) members.set(i, wire::to_text(body.members[i]));
  welcome.setGeneration(body.generation);
  to.setLog(body.log.value());
}
void put(Wire::Builder to, const ClientAppend& body) {
  to.setAppend(wire::to_data(body.data.view()));
}
void put(Wire::Builder to, const ClientRead& body) {
  auto read = to.initRead();
  read.setFrom(body.from.value());
  read.setTo(body.to.value());
  read.setBytesMax(body.bytes_max);
}
void put(Wire::Builder to, const ClientCatchUp&) { to.setCatchUp(); }
void put(Wire::Builder to, Position at) { to.setAppended(at.value()); }
void put(Wire::Builder to, const std::vector<Entry>& entries) {
  auto list = to.initEntries(wire::list_size(entries));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setPosition(entries[i].position.value());
    list[i].setData(wire::to_data(entries[i].data.view()));
  }
}
void put(Wire::Builder to, const LogRange& range) {
  to.initRange().setFirst(range.first.value());
  to.getRange().setEnd(range.end.value());
}
void put_failure(Wire::Failed::Builder failed, const Error& error) {
  failed.setErrc(static_cast<std::uint16_t>(error.code));
  failed.setMaybe(error.outcome == Outcome::maybe);
  failed.setContext(wire::to_text(error.context));
}
void put(Wire::Builder to, const Error& error) { put_failure(to.initFailed(), error); }
void put(Wire::Builder to, const ClientQuery& body) {
  to.setQuery(wire::to_data(body.request.view()));
}
void put(Wire::Builder to, const QueryAnswer& body) {
  if (body.error) return put_failure(to.initQueryRejected(), *body.error);
  to.setAnswer(wire::to_data(body.data.view()));
}
void put(Wire::Builder to, const ClientPropose& body) {
  auto list = to.initPropose(wire::list_size(body.entries));
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, wire::to_data(body.entries[i].view()));
}
void put(Wire::Builder to, const std::vector<ProposalOutcome>& outcomes) {
  auto list = to.initOutcomes(wire::list_size(outcomes));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setStatus(static_cast<std::uint8_t>(outcomes[i].status));
    list[i].setSession(outcomes[i].session);
    list[i].setNumber(outcomes[i].number);
    list[i].setResult(wire::to_data(outcomes[i].result.view()));
  }
}

ClientPropose read_proposals(capnp::List<capnp::Data>::Reader list) {
  ClientPropose body;
  for (auto entry : list) body.entries.push_back(wire::from_data(entry));
  return body;
}

std::vector<ProposalOutcome> read_outcomes(Decoding& decoding,
                                           capnp::List<Wire::Outcome>::Reader list) {
  std::vector<ProposalOutcome> outcomes;
  for (auto from : list) {
    outcomes.push_back(
        {wire::read_enum(decoding, from.getStatus(), ProposalStatus::key_forgotten, "status"),
         from.getSession(), from.getNumber(), wire::from_data(from.getResult())});
  }
  return outcomes;
}

std::vector<Entry> read_entries(Decoding& decoding, capnp::List<Wire::Entry>::Reader list) {
  std::vector<Entry> entries;
  entries.reserve(list.size());
  for (auto from : list) {
    Entry entry{Position(from.getPosition()), wire::from_data(from.getData())};
    bool is_next = entries.empty() || entries.back().position < entry.position;
    if (!entry.position || !is_next) decoding.fail("its entries are out of order");
    entries.push_back(std::move(entry));
  }
  return entries;
}

Error read_failure(Decoding& decoding, Wire::Failed::Reader failed) {
  Errc code = wire::read_enum(decoding, failed.getErrc(), errc_last, "error");
  if (code == Errc::ok) decoding.fail("an error without a code");
  return Error{code, wire::from_text(failed.getContext()),
               failed.getMaybe() ? Outcome::maybe : Outcome::not_applied};
}

ClientBody read_body(Decoding& decoding, Wire::Reader from) {
  switch (from.which()) {
    case Wire::HELLO: return ClientHello{ClusterUid(from.getHello()), LogId(from.getLog())};
    case Wire::WELCOME: {
      auto welcome = from.getWelcome();
      std::vector<std::string> members;
      for (auto member : welcome.getMembers()) members.push_back(wire::from_text(member));
      return ClientWelcome{{wire::from_text(welcome.getLeaderHost()), welcome.getLeaderPort()},
                           welcome.getLeads(),
                           LogId(from.getLog()),
                           welcome.getCommandBytesMax(),
                           welcome.getVersion(),
                           std::move(members),
                           welcome.getGeneration()};
    }
    case Wire::APPEND: return ClientAppend{wire::from_data(from.getAppend())};
    case Wire::READ: {
      auto read = from.getRead();
      return ClientRead{Position(read.getFrom()), Position(read.getTo()), read.getBytesMax()};
    }
    case Wire::CATCH_UP: return ClientCatchUp{};
    case Wire::APPENDED:
      if (from.getAppended() == 0) decoding.fail("positions start at 1");
      return Position(from.getAppended());
    case Wire::ENTRIES: return read_entries(decoding, from.getEntries());
    case Wire::RANGE: {
      LogRange range{Position(from.getRange().getFirst()), Position(from.getRange().getEnd())};
      if (!range.first || range.end < range.first) decoding.fail("its range is reversed");
      return range;
    }
    case Wire::PROPOSE: return read_proposals(from.getPropose());
    case Wire::OUTCOMES: return read_outcomes(decoding, from.getOutcomes());
    case Wire::FAILED: return read_failure(decoding, from.getFailed());
    case Wire::QUERY: return ClientQuery{wire::from_data(from.getQuery())};
    case Wire::ANSWER: return QueryAnswer{.data = wire::from_data(from.getAnswer())};
    case Wire::QUERY_REJECTED:
      return QueryAnswer{.error = read_failure(decoding, from.getQueryRejected())};
  }
  decoding.fail("it is of a kind that this version does not know");
  return ClientHello{};
}

ClientMessage read_message(Wire::Reader from, Decoding& decoding) {
  ClientMessage message;
  message.tag = from.getTag();
  message.body = read_body(decoding, from);
  message.timeout_ms = from.getTimeoutMs();
  return message;
}

}  // namespace

// Rounds up, so that the client's own deadline comes first. A timeout that does not fit is sent
// as 0, which means no limit.
std::uint32_t timeout_ms_until(Time deadline, Time now) {
  if (deadline == time_never) return 0;
  auto left = std::max<std::int64_t>((deadline - now).count(), 0) / 1000 + 1;
  return left > std::numeric_limits<std::uint32_t>::max() ? 0 : static_cast<std::uint32_t>(left);
}

Bytes encode(const ClientMessage& message) {
  return wire::encode_as<Wire>([&](Wire::Builder to) {
    to.setTag(message.tag);
    to.setTimeoutMs(message.timeout_ms);
    std::visit([&](const auto& body) { put(to, body); }, message.body);
  });
}

Result<ClientMessage> decode_client_message(const Bytes& bytes) {
  return wire::decode_as<Wire>(bytes.view(), Errc::protocol, "a log client's message",
                               read_message);
}

}  // namespace cluster::replog
