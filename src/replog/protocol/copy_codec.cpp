#include "replog/protocol/copy_codec.hpp"

#include <variant>

namespace cluster::replog {
namespace {

using CopyWire = schema::LogCopy;

void put_copy(CopyWire::Builder to, const CopyOffered& m) {
  auto b = to.initOffered();
  b.setEnd(m.end.value());
  write_configuration(b.initConfiguration(), m.configuration);
  b.setSince(m.configuration.since().value());
}
void put_copy(CopyWire::Builder to, const CopyRequest& m) {
  auto b = to.initRequest();
  b.setEndMin(m.end_min.value());
  b.setAcceptsFiles(m.accepts_files);
  b.setHeld(wire::to_data(m.held.view()));
}
void put_copy(CopyWire::Builder to, const CopyFetch& m) {
  auto b = to.initFetch();
  b.setNext(m.next);
  b.setEnd(m.end);
  b.setProbe(m.is_probe);
  b.setRepeat(m.is_repeat);
}
void put_copy(CopyWire::Builder to, const CopyChunk& m) {
  auto b = to.initChunk();
  b.setIndex(m.index);
  b.setData(wire::to_data(m.data.view()));
  b.setChecksum(m.checksum);
}
void put_copy(CopyWire::Builder to, const CopyStatus& m) {
  auto b = to.initStatus();
  b.setSent(m.sent);
  b.setWork(m.work);
  b.setQueued(m.is_queued);
}
void put_copy(CopyWire::Builder to, const CopyAborted& m) { to.setAborted(wire::to_text(m.why)); }

}  // namespace

void write_copy_message(CopyWire::Builder to, const CopyMessage& message) {
  to.setId(message.id);
  std::visit([&](const auto& body) { put_copy(to, body); }, message.body);
}

CopyMessage read_copy_message(wire::Decoding& decoding, CopyWire::Reader from,
                              const std::function<Bytes(capnp::Data::Reader)>& share) {
  const auto position = [&](std::uint64_t value) {
    if (value > (std::uint64_t{1} << 62)) decoding.fail("a position is out of range");
    return Position(value);
  };
  const std::uint64_t id = from.getId();
  switch (from.which()) {
    case CopyWire::OFFERED: {
      auto m = from.getOffered();
      return {id,
              CopyOffered{position(m.getEnd()), read_configuration(decoding, m.getConfiguration(),
                                                                   position(m.getSince()))}};
    }
    case CopyWire::REQUEST: {
      auto m = from.getRequest();
      return {id, CopyRequest{position(m.getEndMin()), m.getAcceptsFiles(), share(m.getHeld())}};
    }
    case CopyWire::FETCH: {
      auto m = from.getFetch();
      return {id, CopyFetch{m.getNext(), m.getEnd(), m.getProbe(), m.getRepeat()}};
    }
    case CopyWire::CHUNK: {
      auto m = from.getChunk();
      return {id, CopyChunk{m.getIndex(), share(m.getData()), m.getChecksum()}};
    }
    case CopyWire::STATUS: {
      auto m = from.getStatus();
      return {id, CopyStatus{m.getSent(), m.getWork(), m.getQueued()}};
    }
    case CopyWire::ABORTED: return {id, CopyAborted{wire::from_text(from.getAborted())}};
  }
  decoding.fail("a message about a copy of a kind that this version does not know");
  return {};
}

}  // namespace cluster::replog
