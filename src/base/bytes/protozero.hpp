// Includes protozero, which reads and writes the wire format of Protocol Buffers. Its readers throw
// `protozero::exception` for malformed input.
#pragma once

// Its namespace is renamed, so that a program can use another version.
#define protozero cluster_protozero

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
