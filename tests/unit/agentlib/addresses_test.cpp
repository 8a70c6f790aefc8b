#include <cstdlib>
#include <filesystem>

#include "agentlib/advertised_address.hpp"
#include "agentlib/known_masters.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::agentlib;

TEST_CASE("an agent advertises an address at which others reach it", "[agent][addresses]") {
  const auto chosen = [](const AddressOptions& options, const MasterRoute& route) {
    return to_string(
        next_address(options, initial_address(options), route, [](const std::string& host) {
          if (!host.starts_with("10.")) return HostKind::name;
          return host.ends_with(".9") ? HostKind::own_address : HostKind::other_address;
        }));
  };
  const MasterRoute route{"10.0.0.9", "10.0.0.1"};
  const AddressOptions unset{.bound = {"127.0.0.1", 7}, .is_default = true};
  const AddressOptions any{.bound = {"0.0.0.0", 7}, .hostname = "web"};

  CHECK(chosen(unset, route) == "10.0.0.9:7");
  CHECK(chosen(unset, {"10.0.0.9", "10.0.0.9"}) == "127.0.0.1:7");
  CHECK(chosen(any, route) == "10.0.0.9:7");
  CHECK(chosen(any, {"127.0.0.1", "127.0.0.1"}) == "web:7");
  CHECK(chosen(any, {"127.0.0.1", "127.0.0.1", {"web", "10.0.0.9"}}) == "10.0.0.9:7");
  CHECK(chosen(any, {"fd00::9", "fd00::1"}) == "web:7");
  CHECK(chosen(any, {"10.0.0.9", "10.0.0.1", {"web"}}) == "web:7");
  CHECK(chosen(any, {"10.0.0.9", "10.0.0.1", {"web", "10.0.0.9"}}) == "10.0.0.9:7");
  CHECK(chosen(any, {"10.0.0.9", "10.0.0.1", {"10.0.0.8", "10.1.0.9"}}) == "10.1.0.9:7");
  CHECK(chosen({.bound = {"10.1.0.9", 7}}, route) == "10.1.0.9:7");
  CHECK(chosen({.bound = {"10.0.0.8", 7}}, route) == "10.0.0.9:7");
  CHECK(chosen({.bound = any.bound, .advertise = {"outside", 0}}, route) == "outside:7");
  CHECK(chosen({.bound = any.bound, .advertise = {"", 8}}, route) == "10.0.0.9:8");
}

TEST_CASE("an agent remembers the masters until it is given other ones", "[agent][addresses]") {
  std::string folder = std::filesystem::temp_directory_path() / "cluster-masters-XXXXXX";
  REQUIRE(::mkdtemp(folder.data()) != nullptr);
  const Endpoint first{"a", 1};
  const Endpoint later{"b", 1};
  const Endpoint of_copy{"a", 2};
  KnownMasters known(folder, {first});

  CHECK(known.update({later}));
  CHECK_FALSE(known.update({}));
  CHECK(known.save() == 0);

  CHECK(KnownMasters(folder, {first}).all() == std::vector{later, first});
  CHECK(KnownMasters(folder, {of_copy}).all() == std::vector{of_copy});
  CHECK(KnownMasters(folder, {}).all().empty());
  std::filesystem::remove_all(folder);
}
