#include "api/pki/holder/folder.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "base/files/owned_file.hpp"
#include "runtime/net/socket.hpp"
#include "runtime/net/text_file.hpp"

namespace cluster::pki {
namespace {

// A `net::Descriptor` is opened under a lock that every new connection needs, and a disk may hang.
using agentlib::OwnedFile;

Error cannot_write(const std::string& path, int number) {
  return {Errc::storage, "cannot write " + path + ": " + net::describe_errno(number)};
}

bool sync_directory(const std::string& path) {
  const OwnedFile directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory.get() >= 0 && ::fsync(directory.get()) == 0;
}

bool write_whole(int file, ByteView content) {
  while (!content.empty()) {
    const ssize_t size = ::write(file, content.data(), content.size());
    if (size < 0 && errno != EINTR) return false;
    if (size > 0) content.remove_prefix(static_cast<std::size_t>(size));
  }
  return ::fsync(file) == 0;
}

// A command that root runs must leave the files readable for the daemon's user.
bool inherit_owner(int file, const std::string& folder) {
  struct stat status {};
  return ::geteuid() != 0 ||
         (::stat(folder.c_str(), &status) == 0 &&
          (status.st_uid == 0 || ::fchown(file, status.st_uid, status.st_gid) == 0));
}

}  // namespace

Folder::Folder(const std::string& directory) {
  std::error_code ignored;
  path_ = (std::filesystem::absolute(directory, ignored) / "pki").lexically_normal();
}

bool Folder::has(const char* name) const { return ::access(path_of(name).c_str(), F_OK) == 0; }

Result<void> Folder::create() const {
  const std::string parent = std::filesystem::path(path_).parent_path();
  std::error_code error;
  std::filesystem::create_directories(parent, error);
  if (error) return cannot_write(parent, error.value());
  if ((::mkdir(path_.c_str(), 0700) != 0 && errno != EEXIST) || !sync_directory(parent))
    return cannot_write(path_, errno);
  return {};
}

Result<std::string> Folder::read(const char* name) const {
  const std::string path = path_of(name);
  const OwnedFile file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return net::cannot_read(path);
  std::string content;
  std::array<char, 8192> buffer{};
  while (const ssize_t size = ::read(file.get(), buffer.data(), buffer.size())) {
    if (size < 0 && errno != EINTR) return net::cannot_read(path);
    if (size > 0) content.append(buffer.data(), static_cast<std::size_t>(size));
  }
  return content;
}

Result<void> Folder::write(const char* name, const std::string& content) const {
  if (const auto present = read(name); present && *present == content) return {};
  const std::string path = path_of(name);
  std::string draft = path + ".XXXXXX";
  const OwnedFile file(::mkostemp(draft.data(), O_CLOEXEC));
  if (file.get() < 0) return cannot_write(path, errno);
  if (inherit_owner(file.get(), path_) && write_whole(file.get(), content) &&
      ::rename(draft.c_str(), path.c_str()) == 0 && sync_directory(path_))
    return {};
  const int number = errno;
  ::unlink(draft.c_str());
  return cannot_write(path, number);
}

Result<HolderState> Folder::load() const {
  const auto text = read(state_file);
  if (!text) return text.error();
  auto state = decode_record<HolderState>(*text);
  if (state) return state;
  return Error{Errc::corrupt, path_of(state_file) + " is damaged (" + state.error().context +
                                  "); remove it, and join again with a new token"};
}

Result<void> Folder::save(const HolderState& state) const {
  if (auto written = write("ca.pem", state.trust.authorities); !written) return written;
  if (auto written = write("cert.pem", state.certificate); !written) return written;
  return write(state_file, encode_record(state));
}

}  // namespace cluster::pki
