#include "replog/copy/copy_head.hpp"

#include <utility>

#include "base/bytes/byte_codec.hpp"

namespace cluster::replog {
namespace {

constexpr std::uint64_t copy_number_max = std::uint64_t{1} << 62;

bool is_confined_name(const std::string& name) {
  if (name.empty() || name.size() > 4096 || name.find('\0') != std::string::npos) return false;
  const std::string path = '/' + name + (name.back() == '/' ? "" : "/");
  for (const char* part : {"//", "/./", "/../"}) {
    if (path.find(part) != std::string::npos) return false;
  }
  return true;
}

}  // namespace

Bytes encode_held_files(const std::vector<HeldFile>& files) {
  ByteWriter to;
  for (const HeldFile& file : files) {
    if (to.size() > copy_list_bytes_max) break;
    to.text(file.name);
    to.number(file.size);
    to.text(file.digest);
    to.byte(file.is_partial ? 1 : 0);
  }
  return Bytes(to.take());
}

Result<std::vector<HeldFile>> decode_held_files(ByteView bytes) {
  ByteReader from(bytes);
  std::vector<HeldFile> files;
  while (!from.at_end()) {
    files.push_back(
        {std::string(from.text()), from.number(), std::string(from.text()), from.flag()});
    if (files.back().digest.size() != 32 || files.back().size == 0) from.fail();
  }
  if (!from.is_sound())
    return Error{Errc::protocol, "the list of the receiver's files is malformed"};
  return files;
}

Bytes encode_copy_head(const CopyHead& head) {
  ByteWriter to;
  to.number(head.place.end.value());
  to.number(head.place.term);
  to.number(head.place.configuration.since().value());
  to.text(encode(head.place.configuration).view());
  to.number(head.estimated_bytes);
  to.byte(head.has_files ? 1 : 0);
  for (const CopiedFile& file : head.files) {
    to.text(file.name);
    to.number(file.size);
    to.number(file.held);
  }
  return Bytes(to.take());
}

Result<CopyHead> decode_copy_head(ByteView bytes) {
  ByteReader from(bytes);
  CopyHead head;
  head.place.end = Position(from.number());
  head.place.term = from.number();
  const Position since(from.number());
  const Bytes members(from.text());
  head.estimated_bytes = from.number();
  head.has_files = from.flag();
  for (std::uint64_t total = 0; !from.at_end();) {
    CopiedFile file{std::string(from.text()), from.number(), from.number()};
    if (!is_confined_name(file.name)) {
      return Error{Errc::protocol, "the name of file " + std::to_string(head.files.size() + 1) +
                                       " of the copy is not a relative path without '.' and '..'"};
    }
    if (!head.files.empty() && file.name <= head.files.back().name) from.fail();
    if (file.name.back() == '/' && (file.size != 0 || file.held != 0)) from.fail();
    if (file.size > copy_number_max - total) from.fail();
    total += file.size;
    head.files.push_back(std::move(file));
  }
  if (!from.is_sound() || !head.place.end || head.place.end.value() > copy_number_max ||
      since.value() > copy_number_max) {
    return Error{Errc::protocol, "the head of the copy is malformed"};
  }
  auto configuration = decode_configuration(members.view(), since);
  if (!configuration) return std::move(configuration).error();
  head.place.configuration = *std::move(configuration);
  return head;
}

}  // namespace cluster::replog
