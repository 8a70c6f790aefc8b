#include "runtime/net/unix_socket.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>

namespace cluster::net {
namespace {

constexpr int waiting_max = 128;  // Connections that may wait to be accepted.

// A path in the system's format. `folder` must stay open while the name is used.
struct UnixName {
  SocketAddress address;
  Descriptor folder;
};

Result<UnixName> name_of(const std::string& path) {
  auto wrong = [&](const std::string& why) {
    return Error{Errc::invalid_argument, "'" + path + "' cannot be a socket: " + why};
  };
  if (path.find('\0') != std::string::npos) return wrong("it has a zero byte");
  auto slash = path.rfind('/');
  std::string file = slash == std::string::npos ? path : path.substr(slash + 1);
  if (file.empty()) return wrong("the file's name is missing");

  UnixName name;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::string text = path;
  if (text.size() >= sizeof address.sun_path) {
    const std::string folder = slash == 0 ? "/" : path.substr(0, slash);
    if (slash == std::string::npos) return wrong("the name is too long");
    name.folder =
        Descriptor([&] { return ::open(folder.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC); });
    if (name.folder.get() < 0) return wrong(folder + ": " + describe_errno(errno));
    text = "/proc/self/fd/" + std::to_string(name.folder.get()) + "/" + file;
    if (text.size() >= sizeof address.sun_path) return wrong("the file's name is too long");
  }
  std::memcpy(address.sun_path, text.data(), text.size());
  std::memcpy(&name.address.storage, &address, sizeof address);
  name.address.size = sizeof address;
  return name;
}

Descriptor open_socket() {
  return Descriptor(
      [] { return ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0); });
}

Error listen_error(const std::string& path, Errc code, const std::string& why) {
  return {code, "cannot listen on unix:" + path + ": " + why};
}

// Removes a socket on which nobody listens any more.
Result<void> remove_stale(const std::string& path) {
  struct stat status {};
  if (::lstat(path.c_str(), &status) != 0) return {};  // The file was removed in the meantime.
  if (!S_ISSOCK(status.st_mode)) {
    return listen_error(path, Errc::already_exists, "another file is there");
  }
  if (may_have_listener(path)) {
    return listen_error(path, Errc::address_in_use, "another process listens there");
  }
  if (::unlink(path.c_str()) == 0 || errno == ENOENT) return {};
  return listen_error(path, Errc::permission, describe_errno(errno));
}

}  // namespace

Result<Descriptor> open_unix_listener(const std::string& path) {
  auto name = name_of(path);
  if (!name) return std::move(name).error();
  Descriptor socket = open_socket();
  // The file gets the socket's mode when it is created, so that nobody else can connect at any
  // time.
  if (socket.get() < 0 || ::fchmod(socket.get(), S_IRUSR | S_IWUSR) != 0) {
    return listen_error(path, Errc::failed, describe_errno(errno));
  }
  auto bind = [&] {
    return ::bind(socket.get(), name->address.data(), name->address.size) == 0 ? 0 : errno;
  };
  int failure = bind();
  if (failure == EADDRINUSE) {
    if (auto removed = remove_stale(path); !removed) return std::move(removed).error();
    failure = bind();
  }
  if (failure != 0) {
    bool is_refused = failure == EACCES || failure == EPERM || failure == EROFS;
    return listen_error(path, is_refused ? Errc::permission : Errc::failed,
                        describe_errno(failure));
  }
  if (::listen(socket.get(), waiting_max) != 0) {
    return listen_error(path, Errc::failed, describe_errno(errno));
  }
  return socket;
}

Result<Descriptor> connect_unix(const std::string& path) {
  auto name = name_of(path);
  if (!name) return std::move(name).error();
  Descriptor socket = open_socket();
  if (socket.get() >= 0 && ::connect(socket.get(), name->address.data(), name->address.size) == 0) {
    return socket;
  }
  const int number = errno;
  switch (number) {
    case ENOENT: return Error{Errc::unreachable, "there is no such socket; does the program run?"};
    case ECONNREFUSED:
      return Error{Errc::unreachable, "nobody listens there any more; does the program run?"};
    case EACCES: return Error{Errc::unreachable, "only the user that runs the program may connect"};
    case EAGAIN: return Error{Errc::unreachable, "too many wait there already"};
    default: return Error{Errc::unreachable, describe_errno(number)};
  }
}

bool may_have_listener(const std::string& path) {
  const auto name = name_of(path);
  if (!name) return false;
  const Descriptor socket = open_socket();
  return socket.get() < 0 ||
         ::connect(socket.get(), name->address.data(), name->address.size) == 0 || errno == EAGAIN;
}

std::string abstract_peer_name(int socket) {
  constexpr std::size_t begin = offsetof(sockaddr_un, sun_path) + 1;
  sockaddr_un address{};
  socklen_t size = sizeof address;
  if (::getpeername(socket, reinterpret_cast<sockaddr*>(&address), &size) != 0 ||
      address.sun_family != AF_UNIX || size <= begin || size > sizeof address ||
      address.sun_path[0] != '\0')
    return {};
  return {address.sun_path + 1, size - begin};
}

}  // namespace cluster::net
