#include "runtime/net/text_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "base/files/owned_file.hpp"
#include "cluster/text.hpp"
#include "runtime/net/socket.hpp"

namespace cluster::net {

Error cannot_read(const std::string& path) {
  const Errc code = errno == ENOENT   ? Errc::not_found
                    : errno == EACCES ? Errc::permission
                                      : Errc::failed;
  return Error{code, "cannot read " + path + ": " + describe_errno(errno)};
}

namespace {

Result<std::string> read_small_file(const std::string& path) {
  constexpr std::size_t size_max = 1 << 20;
  const agentlib::OwnedFile file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return cannot_read(path);
  std::string text;
  std::array<char, 4096> buffer;
  for (;;) {
    const ssize_t size = ::read(file.get(), buffer.data(), buffer.size());
    if (size == 0) return text;
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return cannot_read(path);
    text.append(buffer.data(), static_cast<std::size_t>(size));
    if (text.size() > size_max) {
      return Error{Errc::too_large, path + " is too large to hold keys or certificates"};
    }
  }
}

}  // namespace

Result<std::string> read_file(const std::string& path) {
  auto bytes = read_small_file(path);
  if (!bytes) return bytes;
  auto text = decode_text(*bytes);
  return text ? std::move(text) : std::move(bytes);
}

}  // namespace cluster::net
