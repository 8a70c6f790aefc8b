// Tests sessions over a socket in the file system: its owner and its permissions.
#include "runtime/net/unix_socket.hpp"

#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "cluster/text.hpp"
#include "tests/unit/net/support.hpp"

using namespace net_test;
using cluster::unix_endpoint;
namespace fs = std::filesystem;

namespace {

class SocketFolder {
 public:
  SocketFolder() {
    std::string path = fs::temp_directory_path() / "cluster-unix-XXXXXX";
    REQUIRE(::mkdtemp(path.data()) != nullptr);
    path_ = path;
  }
  ~SocketFolder() { fs::remove_all(path_); }
  std::string of(const std::string& name) const { return path_ + "/" + name; }

 private:
  std::string path_;
};

Result<ListenerId> listen(World& world, const std::string& path) {
  return world.on_node([&] { return world.host.transport().listen(unix_endpoint(path)); });
}

// Sends a message and waits for the echo.
bool talks(const std::string& path) {
  Recorder server, client;
  World world{{}, {}};  // No security is needed, because the file's permissions protect the socket.
  auto listener = listen(world, path);
  if (!listener) FAIL(listener.error().context);
  world.on_node([&] { world.host.transport().serve(*listener, Lane::admin, &server); });
  server.when_message = [&](SessionId id, const Bytes& message) {
    world.host.transport().send(id, message);
  };
  const SessionId id = world.dial(unix_endpoint(path), Lane::admin, client);
  world.send(id, bytes("hello"));
  return client.wait_messages(1) && client.messages[0].view() == "hello";
}

}  // namespace

TEST_CASE("a socket in the file system carries sessions without certificates", "[net][unix]") {
  SocketFolder folder;
  CHECK(talks(folder.of("socket")));
}

TEST_CASE("a socket's path may be longer than the system's names", "[net][unix]") {
  SocketFolder folder;
  std::string deep = folder.of("a");
  for (int i = 0; i < 20; ++i) deep += "/another-folder";
  fs::create_directories(deep);
  CHECK(talks(deep + "/socket"));
}

TEST_CASE("only its owner may open a socket, whatever the process lets others do", "[net][unix]") {
  SocketFolder folder;
  const mode_t before = ::umask(0);
  World world;
  auto listener = listen(world, folder.of("socket"));
  ::umask(before);
  REQUIRE(listener);
  struct stat status {};
  REQUIRE(::stat(folder.of("socket").c_str(), &status) == 0);
  CHECK((status.st_mode & 0777) == 0600);
}

TEST_CASE("a socket goes with its listener, and one that a dead process left is replaced",
          "[net][unix]") {
  SocketFolder folder;
  const std::string path = folder.of("socket");
  {
    World world;
    auto listener = listen(world, path);
    REQUIRE(listener);
    world.on_node([&] { world.host.transport().stop_listening(*listener); });
    CHECK_FALSE(fs::exists(path));
    REQUIRE(listen(world, path));  // The socket is not removed, as after a crash.
  }
  REQUIRE(fs::exists(path));
  CHECK(talks(path));
}

TEST_CASE("a socket that is listened on, and a file that is none, are left alone", "[net][unix]") {
  SocketFolder folder;
  World world;
  REQUIRE(listen(world, folder.of("socket")));
  auto second = listen(world, folder.of("socket"));
  REQUIRE_FALSE(second);
  CHECK(second.error().code == Errc::address_in_use);

  std::ofstream(folder.of("file")) << "text";
  auto file = listen(world, folder.of("file"));
  REQUIRE_FALSE(file);
  CHECK(file.error().code == Errc::already_exists);
  CHECK(fs::file_size(folder.of("file")) == 4);
}

TEST_CASE("a listener that hangs with a full backlog keeps its socket", "[net][unix]") {
  SocketFolder folder;
  const std::string path = folder.of("socket");
  {
    const auto hanging = cluster::net::open_unix_listener(path);
    REQUIRE(hanging);
    REQUIRE(::listen(hanging->get(), 1) == 0);
    for (int i = 0; cluster::net::connect_unix(path); ++i) REQUIRE(i < 100);

    CHECK(cluster::net::may_have_listener(path));
    const auto second = cluster::net::open_unix_listener(path);
    REQUIRE_FALSE(second);
    CHECK(second.error().code == Errc::address_in_use);
  }
  CHECK_FALSE(cluster::net::may_have_listener(path));
}

TEST_CASE("a dialer hears why nobody answers at a socket", "[net][unix]") {
  SocketFolder folder;
  Recorder client;
  World world;
  world.dial(unix_endpoint(folder.of("socket")), Lane::admin, client);
  REQUIRE(client.wait_closed());
  CHECK(client.errors[0].code == Errc::unreachable);
  CHECK_THAT(client.errors[0].context, Catch::Contains("there is no such socket"));
}
