#include "replog/forming/note_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <fstream>
#include <iterator>

#include "base/bytes/crc32c.hpp"
#include "replog/storage/disk_error.hpp"

namespace cluster::forming {
namespace {

constexpr std::string_view magic = "cluster forming 1\n";

std::string path_of(const std::string& directory) { return directory + "/formation"; }

std::string checksum_of(ByteView bytes) {
  char text[10];
  std::snprintf(text, sizeof text, "%08x\n", static_cast<unsigned>(crc32c(bytes)));
  return text;
}

Result<void> sync_and_close(int file, const std::string& what) {
  int code = ::fsync(file) == 0 ? 0 : errno;
  ::close(file);
  return code == 0 ? Result<void>{} : Result<void>(replog::disk_error("sync " + what, code));
}

}  // namespace

Result<Note> read_note(const std::string& directory) {
  errno = 0;
  std::ifstream file(path_of(directory), std::ios::binary);
  if (!file && errno == ENOENT) return Note{};
  // Treating this as "no note" would forget the plan to which the directory is bound.
  if (!file) return replog::disk_error("read " + path_of(directory), errno);
  std::string text{std::istreambuf_iterator<char>(file), {}};
  constexpr std::size_t header = magic.size() + 9;
  bool is_whole = text.size() > header && text.starts_with(magic) &&
                  text.substr(magic.size(), 9) == checksum_of(ByteView(text).substr(header));
  auto note = is_whole ? decode_note(Bytes(ByteView(text).substr(header)))
                       : Result<Note>(Errc::corrupt, "it is not whole");
  if (note) return note;
  return Error{Errc::corrupt, path_of(directory) + " is damaged (" + note.error().context +
                                  "); use another, empty directory"};
}

Result<void> write_note(const std::string& directory, const Note& note) {
  const Bytes body = encode(note);
  const std::string text = std::string(magic) + checksum_of(body.view()) + std::string(body.view());
  const std::string draft = path_of(directory) + ".new";
  int file = ::open(draft.c_str(), O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0600);
  if (file < 0) return replog::disk_error("make " + draft, errno);
  if (::write(file, text.data(), text.size()) != static_cast<ssize_t>(text.size())) {
    int code = errno == 0 ? ENOSPC : errno;
    ::close(file);
    return replog::disk_error("write " + draft, code);
  }
  if (auto synced = sync_and_close(file, draft); !synced) return synced;
  if (::rename(draft.c_str(), path_of(directory).c_str()) != 0) {
    return replog::disk_error("rename " + draft, errno);
  }
  int folder = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0) return replog::disk_error("open " + directory, errno);
  return sync_and_close(folder, directory);
}

}  // namespace cluster::forming
