// Converts the messages of a copy to Cap'n Proto and back.
#pragma once

#include <functional>

#include "replog/protocol/configuration_codec.hpp"
#include "replog/protocol/copy_messages.hpp"

namespace cluster::replog {

void write_copy_message(schema::LogCopy::Builder, const CopyMessage&);
// `share` returns the bytes of a field, if possible without copying them.
CopyMessage read_copy_message(wire::Decoding&, schema::LogCopy::Reader,
                              const std::function<Bytes(capnp::Data::Reader)>& share);

}  // namespace cluster::replog
