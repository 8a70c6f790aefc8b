#include "client/transfers/file_upload.hpp"

#include <sys/mman.h>
#include <cerrno>
#include "base/files/file_records.hpp"
#include "base/files/owned_file.hpp"
#include "client/transfers/uploads.hpp"

namespace cluster::transfers {

Result<std::vector<Bytes>> pack_file(ByteView contents, bool is_executable) {
  const agentlib::OwnedFile memory(::memfd_create("upload", MFD_CLOEXEC));
  if (!memory) return agentlib::system_error("allocate memory for an upload", errno);
  agentlib::RecordWriter out(memory.get());
  out.put({.kind = agentlib::FileRecord::file,
           .mode = is_executable ? 0755U : 0644U,
           .name = "upload"});
  ByteView piece;
  do {
    piece = contents.substr(0, agentlib::piece_size_max);
    out.put_piece(piece.data(), static_cast<std::uint32_t>(piece.size()));
    contents.remove_prefix(piece.size());
  } while (!piece.empty());
  out.put({.kind = agentlib::FileRecord::end});
  if (out.error() != 0) return agentlib::system_error("pack an upload", out.error());
  return split_written(memory.get());
}

}  // namespace cluster::transfers
