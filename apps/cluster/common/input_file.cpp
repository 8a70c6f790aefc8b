#include "input_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "cluster/text.hpp"

namespace cluster::app {
namespace {

constexpr std::size_t input_size_max = 256u << 20;

Error unreadable(const std::string& path, int why) {
  return {Errc::invalid_argument, file_name_of(path) + ": cannot be read: " + std::strerror(why)};
}

Result<std::string> text_in(const std::string& path, std::string bytes) {
  auto text = decode_text(std::move(bytes));
  if (!text) return Error{text.error().code, file_name_of(path) + ":" + text.error().context};
  return text;
}

}  // namespace

std::string file_name_of(const std::string& path) { return path == "-" ? "standard input" : path; }

Result<std::string> read_bytes(const std::string& path) {
  const int file = path == "-" ? STDIN_FILENO : ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return unreadable(path, errno);
  std::string bytes;
  std::array<char, 65536> part;
  ssize_t got = 0;
  do {
    got = ::read(file, part.data(), part.size());
    if (got > 0 && bytes.size() + static_cast<std::size_t>(got) > input_size_max) break;
    if (got > 0) bytes.append(part.data(), static_cast<std::size_t>(got));
  } while (got > 0 || (got < 0 && errno == EINTR));
  const int why = errno;
  if (file != STDIN_FILENO) ::close(file);
  if (got > 0) return Error{Errc::too_large, file_name_of(path) + ": is larger than 256 MiB"};
  if (got < 0) return unreadable(path, why);
  return bytes;
}

Result<std::string> read_text(const std::string& path) {
  auto bytes = read_bytes(path);
  return bytes ? text_in(path, *std::move(bytes)) : std::move(bytes);
}

bool has_byte_order_mark(std::string_view bytes) {
  return bytes.starts_with("\xef\xbb\xbf") || bytes.starts_with("\xff\xfe") ||
         bytes.starts_with("\xfe\xff");
}

}  // namespace cluster::app
