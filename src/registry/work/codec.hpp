// Encodes rows. The decoders accept arbitrary bytes and fail with `corrupt`, or with `unsupported`
// for rows of a newer version.
#pragma once

#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "registry/work/model.hpp"

namespace cluster::work {

Bytes encode(const Member&);
Bytes encode(const Contact&);
Bytes encode(const WorkSpec&);
// Says what is wrong with the specification; empty if it is valid.
std::string problem_of(const WorkSpec&);
Bytes encode_provided(const std::vector<WorkSpec>&);
Bytes encode(const Table&);
Bytes encode_versions(const std::vector<std::uint32_t>&);
Bytes encode(const Report&);

Result<Member> decode_member(ByteView);
Result<Contact> decode_contact(ByteView);
Result<WorkSpec> decode_spec(ByteView);
Result<std::vector<WorkSpec>> decode_provided(ByteView);
Result<Table> decode_table(ByteView);
Result<std::vector<std::uint32_t>> decode_versions(ByteView);
Result<Report> decode_report(ByteView);

}  // namespace cluster::work
