// Encodes and decodes the members inside of messages.
#pragma once

#include "replog/protocol/configuration.hpp"
#include "runtime/framing/capnp_io.hpp"
#include "schema/log.capnp.h"

namespace cluster::replog {

void write_configuration(schema::LogConfiguration::Builder, const Configuration&);
// Returns an empty configuration if this one is not valid, and tells `decoding` why.
Configuration read_configuration(wire::Decoding& decoding, schema::LogConfiguration::Reader,
                                 Position since);

}  // namespace cluster::replog
